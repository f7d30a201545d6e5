# SPDX-License-Identifier: MIT
# Reads options, filters, files of tasks and crontabs.
target_sources(stint-cli PRIVATE
  archive_lines.c
  crontab.c
  crontab_import.c
  csv.c
  csv_task.c
  doubts.c
  entries.c
  entry_options.c
  filter.c
  lines.c
  options.c
  service_url.c
  source.c
  typed_time.c)
