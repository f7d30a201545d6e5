# SPDX-License-Identifier: MIT
# The commands for schedules.
target_sources(stint-cli PRIVATE
  cmd_cron.c
  cmd_schedules.c
  schedules_import.c
  schedules_sync.c)
