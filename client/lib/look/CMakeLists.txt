# SPDX-License-Identifier: MIT
# Reads tasks: their status, lists, searches and waiting.
target_sources(stintcore PRIVATE
  cron_next.c
  failed_runs.c
  failures.c
  follow.c
  follow_task.c
  graph.c
  ids_exist.c
  inquiry.c
  large_result.c
  listing.c
  locate.c
  replay.c
  results.c
  schedules.c
  search.c
  search_filter.c
  status.c
  task_steps.c
  wait.c
  watch.c)
