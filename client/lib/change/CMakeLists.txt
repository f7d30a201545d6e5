# SPDX-License-Identifier: MIT
# Changes tasks: one, all that match, or a batch.
target_sources(stintcore PRIVATE
  batches.c
  change_matching.c
  change_named.c
  change_task.c
  edit_task.c
  signal_task.c)
