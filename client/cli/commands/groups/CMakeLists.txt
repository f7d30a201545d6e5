# SPDX-License-Identifier: MIT
# The commands for groups and their limits.
target_sources(stint-cli PRIVATE
  cmd_backlog.c
  cmd_group.c
  cmd_limit.c
  cmd_session.c
  cmd_stats.c
  stats_functions.c)
