# SPDX-License-Identifier: MIT
# Reads options, filters and files of tasks.
target_sources(stint-cli PRIVATE
  csv.c
  csv_task.c
  entries.c
  filter.c
  lines.c
  options.c
  source.c)
