# SPDX-License-Identifier: MIT
# The commands that queue, show and change tasks.
target_sources(stint-cli PRIVATE
  change_usage.c
  cmd_batch.c
  cmd_change.c
  cmd_errors.c
  cmd_events.c
  cmd_follow.c
  cmd_graph.c
  cmd_id_for.c
  cmd_list.c
  cmd_queue_task.c
  cmd_signal.c
  cmd_task_result.c
  cmd_task_status.c
  cmd_wait.c
  cmd_why.c
  follow.c
  queue_archived.c
  queue_file.c
  steps_print.c)
