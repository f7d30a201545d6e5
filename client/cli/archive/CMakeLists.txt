# SPDX-License-Identifier: MIT
# stint archive.
target_sources(stint-cli PRIVATE
  archive_file.c
  archive_find.c
  archive_line.c
  archive_locked.c
  archive_values.c
  cmd_archive.c)
