# SPDX-License-Identifier: MIT
# Decides what a worker does next.
target_sources(stintworker PRIVATE
  assigned.c
  collect.c
  drain.c
  leave.c
  offers.c
  pace.c
  rooms.c
  share.c
  standing.c
  stop.c
  tick.c)
