# SPDX-License-Identifier: MIT
# What the commands share.
target_sources(stint-cli PRIVATE
  archive_hint.c
  matching.c
  record.c
  unused.c)

add_subdirectory(fleet)
add_subdirectory(groups)
add_subdirectory(operations)
add_subdirectory(schedules)
add_subdirectory(tasks)
