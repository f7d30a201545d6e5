# SPDX-License-Identifier: MIT
# Fuzzing. With STINT_FUZZ (clang; see run) each target is a libFuzzer program
# and all of Stint is built to guide it. Without, it replays its corpus, and
# that is an ordinary test, of every compiler.
# To add a target: fuzz_NAME.c, corpus/NAME with at least one input, its name
# here.

option(STINT_FUZZ "Build tests/fuzz for libFuzzer" OFF)
set(fuzz_targets
  answers
  arena
  config
  cron
  crontab
  entries
  frame
  http
  journal
  json
  record
  reply
  rule
  seal
  steps
  task
  template
  terminal
  text
  time
  url
  zone)
foreach(name IN LISTS fuzz_targets)
  add_executable(fuzz_${name} fuzz_${name}.c)
  target_include_directories(fuzz_${name} PRIVATE
    ${PROJECT_SOURCE_DIR}/client/lib)
  target_link_libraries(fuzz_${name} PRIVATE
    stintcore stintworker stintreaper stint_build PkgConfig::hiredis)
  if(name STREQUAL "http")
    target_link_libraries(fuzz_${name} PRIVATE stinthttp)
  endif()
  if(name STREQUAL "entries")
    stint_link_cli(fuzz_${name} ${entries_parts})
  endif()
  if(name STREQUAL "crontab")
    target_include_directories(fuzz_${name} PRIVATE
      ${PROJECT_SOURCE_DIR}/client/cli)
    target_sources(fuzz_${name} PRIVATE
      ${PROJECT_SOURCE_DIR}/client/cli/input/crontab.c
      ${PROJECT_SOURCE_DIR}/client/cli/input/crontab_import.c
      ${PROJECT_SOURCE_DIR}/core/text/json_build.c)
  endif()
  if(name STREQUAL "terminal") # of the program, which is no library
    target_include_directories(fuzz_${name} PRIVATE
      ${PROJECT_SOURCE_DIR}/client/cli)
    target_sources(fuzz_${name} PRIVATE
      ${PROJECT_SOURCE_DIR}/client/cli/output/terminal.c
      ${PROJECT_SOURCE_DIR}/client/cli/output/safe_text.c)
  endif()
  if(STINT_FUZZ)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    list(APPEND fuzz_programs fuzz_${name})
  else()
    target_sources(fuzz_${name} PRIVATE replay.c)
    stint_add_test(fuzz/${name} NEEDS fuzz_${name}
      COMMAND $<TARGET_FILE:fuzz_${name}> ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  endif()
endforeach()
if(STINT_FUZZ)
  add_custom_target(fuzz-targets DEPENDS ${fuzz_programs})
endif()
