# SPDX-License-Identifier: MIT
# Reads events.
target_sources(stintcore PRIVATE
  event_cursor.c
  event_page.c
  event_reader.c
  events.c)
