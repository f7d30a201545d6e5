# SPDX-License-Identifier: MIT
# The reaper, which one elected worker or broker runs for the fleet.
target_sources(stintreaper PRIVATE
  duties.c
  reaper.c
  reaper_failed.c reaper_list.c
  reaper_memory.c
  reaper_settings.c
  shard.c)
