# SPDX-License-Identifier: MIT
# What exists only for the tests of applications.
target_sources(stintworker PRIVATE
  inline.c
  testing.c)
# It is the only part of libstint that sees both a handle and a worker.
set_source_files_properties(testing.c TARGET_DIRECTORY stintworker PROPERTIES
  INCLUDE_DIRECTORIES ${PROJECT_SOURCE_DIR}/client/lib)

if(TARGET stintmemory)
  add_subdirectory(memory)
endif()
