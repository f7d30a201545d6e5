# SPDX-License-Identifier: MIT
# Changes tasks: one, all that match, or a batch.
target_sources(stintcore PRIVATE
  batches.c
  change_matching.c
  change_named.c
  change_task.c
  edit_task.c
  requeue.c
  requeue_children.c
  requeue_tasks.c
  signal_task.c)
