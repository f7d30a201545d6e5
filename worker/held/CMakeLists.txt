# SPDX-License-Identifier: MIT
# The tasks that a worker holds.
target_sources(stintworker PRIVATE
  common_signal.c
  execute.c
  gathering.c
  held.c
  large_values.c
  outcome.c
  sealed.c
  sessions.c
  step.c
  spent.c
  standing.c
  step_calls.c
  step_clock.c
  step_end.c
  stream.c
  zones.c)
