# SPDX-License-Identifier: MIT
# A handle: how it calls Redis, and what it knows of groups.
target_sources(stintcore PRIVATE
  ask.c
  audit.c
  client.c
  missing.c
  parts.c
  procedure.c
  time_check.c)
