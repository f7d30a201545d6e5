# SPDX-License-Identifier: MIT
# The handlers of /api/v1.
target_sources(stinthttp PRIVATE
  api_actions.c
  api_backlog.c
  api_batches.c
  api_breaker.c
  api_copy.c
  api_counts.c
  api_cron.c
  api_id_for.c
  api_errors.c
  api_events.c
  api_failed.c
  api_filter.c
  api_groups.c
  api_history.c
  api_input.c
  api_json.c
  api_kinds.c
  api_limits.c
  api_list.c
  api_queue.c
  api_results.c
  api_schedules.c
  api_service.c
  api_sessions.c
  api_steps.c
  api_tasks.c
  api_timeline.c
  api_troubles.c
  api_workers.c
  api_workflows.c)
