# SPDX-License-Identifier: MIT
# Starts, watches and ends child processes.
target_sources(stintworker PRIVATE
  child.c
  children.c
  guard.c
  offspring.c
  orphan.c
  process.c
  reap.c)
