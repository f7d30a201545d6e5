# SPDX-License-Identifier: MIT
# What all parts of Stint share: errors, bounds and small containers.
target_sources(stintcore PRIVATE
  array.c
  err.c
  home.c
  notify.c
  sized.c
  system_trust.c
  version.c)

add_subdirectory(names)
add_subdirectory(redis)
add_subdirectory(task)
add_subdirectory(text)
add_subdirectory(time)
