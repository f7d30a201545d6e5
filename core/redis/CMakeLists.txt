# SPDX-License-Identifier: MIT
# Opens a Redis and calls the scripts in it.
target_sources(stintcore PRIVATE
  args.c
  conf_resolve.c
  embedded.c
  info.c
  memory_link.c
  part.c
  script.c
  script_text.c
  store_open.c
  store_open_async.c)

add_subdirectory(cluster)
add_subdirectory(connection)
add_subdirectory(url)
