# SPDX-License-Identifier: MIT
# Runs tasks, behind executor.h. This folder has what all executors share.
target_sources(stintworker PRIVATE
  again.c
  capture.c
  collection.c
  ending.c
  environment.c
  frame.c
  result.c
  run_progress.c
  step_ask.c
  step_rules.c
  stint_run.c
  thread.c)

add_subdirectory(base)
add_subdirectory(pool)
add_subdirectory(process)
add_subdirectory(program)
add_subdirectory(sandbox)
