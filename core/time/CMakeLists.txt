# SPDX-License-Identifier: MIT
# Clocks, cronlines and time zones.
target_sources(stintcore PRIVATE
  calendar.c
  clock.c
  cron.c
  heartbeat.c
  zone.c
  zone_rule.c)
