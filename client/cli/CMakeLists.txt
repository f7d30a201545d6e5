# SPDX-License-Identifier: MIT
# The program stint.
target_sources(stint-cli PRIVATE
  launcher.c
  main.c
  version.c)

add_subdirectory(archive)
add_subdirectory(bench)
add_subdirectory(check)
add_subdirectory(commands)
add_subdirectory(completion)
add_subdirectory(init)
add_subdirectory(input)
add_subdirectory(output)
add_subdirectory(top)
