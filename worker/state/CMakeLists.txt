# SPDX-License-Identifier: MIT
# What a worker knows.
target_sources(stintworker PRIVATE
  trouble.c
  worker.c)
