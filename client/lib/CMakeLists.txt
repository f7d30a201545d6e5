# SPDX-License-Identifier: MIT
# The client of libstint. This folder opens handles and takes new tasks.
target_sources(stintcore PRIVATE
  library.c
  open.c
  queue_and_wait.c
  queue_task.c
  sync_schedules.c)

add_subdirectory(async)
add_subdirectory(change)
add_subdirectory(diagnose)
add_subdirectory(events)
add_subdirectory(fleet)
add_subdirectory(groups)
add_subdirectory(handle)
add_subdirectory(links)
add_subdirectory(look)
add_subdirectory(queue)
add_subdirectory(spool)
