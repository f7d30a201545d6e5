# SPDX-License-Identifier: MIT
# What a worker knows.
target_sources(stintworker PRIVATE
  host_note.c
  step_cache.c
  trouble.c
  worker.c)
