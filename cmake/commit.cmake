# SPDX-License-Identifier: MIT
# The commit that `stint version` shows. Every build looks it up again. Only the
# program has it, so a new commit compiles one file and leaves libstint alone.

set(STINT_COMMIT "" CACHE STRING
    "The commit for `stint version`; empty: find it out")
set(commit_source ${PROJECT_BINARY_DIR}/commit.c)
add_custom_target(stint-commit
  COMMAND ${CMAKE_COMMAND} -D "GIVEN=${STINT_COMMIT}"
          -D "IN=${PROJECT_SOURCE_DIR}" -D "OUT=${commit_source}"
          -P ${PROJECT_SOURCE_DIR}/cmake/commit_write.cmake
  BYPRODUCTS ${commit_source}
  COMMENT "Looking up the commit"
  VERBATIM)
target_sources(stint-cli PRIVATE ${commit_source})
add_dependencies(stint-cli stint-commit)
