# SPDX-License-Identifier: MIT
# Clocks, cronlines and time zones.
target_sources(stintcore PRIVATE
  calendar.c
  clock.c
  cron.c
  heartbeat.c
  sheet_time.c
  zone.c
  zone_rule.c)
