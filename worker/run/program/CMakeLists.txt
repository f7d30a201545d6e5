# SPDX-License-Identifier: MIT
# The executor that starts a program for each run.
target_sources(stintworker PRIVATE
  placeholder.c
  program.c
  program_steps.c
  shell.c
  template.c)
