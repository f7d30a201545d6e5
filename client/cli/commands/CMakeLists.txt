# SPDX-License-Identifier: MIT
# The commands that need no folder of their own.
target_sources(stint-cli PRIVATE
  change_usage.c
  cmd_batch.c
  cmd_broker.c
  cmd_change.c
  cmd_cron.c
  cmd_doctor.c
  cmd_embedded.c
  cmd_errors.c
  cmd_events.c
  cmd_fleet.c
  cmd_fsck.c
  cmd_graph.c
  cmd_group.c
  cmd_key.c
  cmd_library.c
  cmd_limit.c
  cmd_list.c
  cmd_queue_task.c
  cmd_signal.c
  cmd_spool.c
  cmd_stats.c
  cmd_task_status.c
  cmd_wait.c
  cmd_why.c
  cmd_worker.c
  cmd_workers.c
  follow.c
  matching.c
  queue_file.c
  record.c
  stats_functions.c
  worker_celery.c
  worker_child.c)
