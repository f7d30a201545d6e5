# SPDX-License-Identifier: MIT
# Keeps new tasks on the disk while Redis is away.
target_sources(stintcore PRIVATE
  spool.c
  spool_aside.c
  spool_dir.c
  spool_format.c
  spool_refused.c
  spool_replay.c
  spool_send.c
  spool_status.c
  spool_step.c)
