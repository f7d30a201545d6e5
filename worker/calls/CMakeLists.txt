# SPDX-License-Identifier: MIT
# A worker's calls to Redis.
target_sources(stintworker PRIVATE
  assign.c
  call.c
  chunk.c
  data_lost.c
  emit.c
  fleet_heartbeat.c
  functions.c
  groups.c
  heartbeat.c
  limit_homes.c
  left_tasks.c
  live_output.c
  modules.c
  namesakes.c
  offer.c
  parent_results.c
  pieces.c
  record.c
  slow_link.c
  stand_back.c
  state.c
  step_answer.c
  steps.c
  steps_confirm.c
  unwoken.c
  wakeups.c)
