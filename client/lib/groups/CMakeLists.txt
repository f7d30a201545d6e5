# SPDX-License-Identifier: MIT
# The settings, limits, breakers and parts of groups.
target_sources(stintcore PRIVATE
  archive.c
  breakers.c
  forget.c
  limits.c
  regroup.c
  sessions.c
  settings.c
  stray_limits.c)
