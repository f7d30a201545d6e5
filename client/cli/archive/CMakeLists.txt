# SPDX-License-Identifier: MIT
# stint archive.
target_sources(stint-cli PRIVATE
  archive_file.c
  archive_line.c
  cmd_archive.c)
