# SPDX-License-Identifier: MIT
# A worker's life: it starts, connects, reloads and stops.
target_sources(stintworker PRIVATE
  announce.c
  config_build.c
  connections.c
  cores.c
  discover.c
  executors.c
  files.c
  loop.c
  other_redis.c
  reload.c
  sources.c
  stint_worker.c
  supervisor.c)

add_subdirectory(calls)
add_subdirectory(config)
add_subdirectory(decide)
add_subdirectory(held)
add_subdirectory(run)
add_subdirectory(state)
