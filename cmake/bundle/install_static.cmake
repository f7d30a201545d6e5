# SPDX-License-Identifier: MIT
# Runs when the component `static` of cmake/bundle.cmake is installed. Copies the
# licence of each archive of which the linker's `map` lists a member.
cmake_policy(VERSION 4.4)
include(${CMAKE_CURRENT_LIST_DIR}/licences.cmake)

file(STRINGS "${map}" libraries REGEX "^/[^ ]*\\.a\\(")
list(TRANSFORM libraries REPLACE "\\(.*" "")
list(REMOVE_DUPLICATES libraries)
licences_write("These libraries are linked into the program, unchanged. Each line names the
source package that the library was built from. Its licence is in the folder
that has the library's name.

The GNU C library and libxcrypt are under the LGPL. To link the program with
your own version of them, get the source of the commit that `stint version`
names, and build the CMake target stint-static. Whoever passes this program on
must also offer that source, and the source packages of these two libraries."
  ${libraries})
