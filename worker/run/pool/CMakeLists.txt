# SPDX-License-Identifier: MIT
# The executor whose processes stay and take run after run.
target_sources(stintworker PRIVATE
  nursery.c
  pool_disturb.c
  pool_end.c
  pool_fork.c
  pool_overstay.c
  pool_entry.c
  pool_room.c
  pool_run.c
  pool_sharing.c
  pool_start.c
  pool_step.c
  pools.c
  resident.c
  resident_start.c
  serve.c)
