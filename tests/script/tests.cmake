# SPDX-License-Identifier: MIT
# Each file test_*.c is a test with a real redis-server.

# script_object(name [libraries]): compiled once, for many tests.
function(script_object name)
  add_library(${name} OBJECT script/${name}.c)
  target_include_directories(${name} PRIVATE script)
  target_link_libraries(${name} PRIVATE
    stintcore stint_build PkgConfig::cmocka ${ARGN})
endfunction()
script_object(server)
script_object(rules)
set(script_helper $<TARGET_OBJECTS:server> $<TARGET_OBJECTS:rules>)
set(built_below test_bounded test_bounded_steps test_calls test_commands test_nomem)
stint_find_tests(names script/test_*.c ${built_below})
foreach(name IN LISTS names)
  stint_c_test(script ${name} script/${name}.c ${script_helper})
endforeach()

target_compile_definitions(test_public PRIVATE
  SYMBOLS="${PROJECT_SOURCE_DIR}/client/stint.sym"
  HEADERS="${PROJECT_SOURCE_DIR}/client/include/stint")
target_compile_definitions(test_cluster PRIVATE
  CLUSTER_PROGRAM="${PROJECT_SOURCE_DIR}/deploy/cluster")
target_link_libraries(test_names PRIVATE ${CMAKE_DL_LIBS})
target_compile_definitions(test_names PRIVATE _GNU_SOURCE) # RTLD_NEXT
foreach(f pwrite pread fsync ftruncate renameat unlinkat flock)
  target_link_options(test_spool PRIVATE "-Wl,--wrap=${f}")
endforeach()
stint_add_test(script/test_set_limit_many ENV STINT_KEYS=1000000
  COMMAND $<TARGET_FILE:test_set_limit>)

# ---- With the memory server -------------------------------------------------------

if(TARGET stintmemory)
  foreach(name test_bounded test_bounded_steps)
    stint_c_test(script ${name} script/${name}.c script/bounded.c
      $<TARGET_OBJECTS:server>)
    target_link_libraries(${name} PRIVATE stintmemory)
  endforeach()
  script_object(both stintmemory)
  foreach(name IN LISTS both_tests)
    set(both $<TARGET_OBJECTS:both>)
    if(name STREQUAL "test_random")
      set(both script/both.c) # with a definition of its own
    endif()
    stint_c_test(script ${name}_both script/${name}.c ${both} ${script_helper})
    target_link_libraries(${name}_both PRIVATE stintmemory)
    foreach(f redisConnectUnix redisFree redisAppendCommandArgv redisGetReply
            redisvCommand)
      target_link_options(${name}_both PRIVATE "-Wl,--wrap=${f}")
    endforeach()
  endforeach()
  target_compile_definitions(test_random_both PRIVATE BOTH_RECOVERS_ALL)
  set_property(TEST script/test_random_both APPEND PROPERTY ENVIRONMENT STINT_STEPS=1000)
endif()

# ---- Allocations and system calls that fail ----------------------------------------

stint_c_test(script test_nomem script/test_nomem.c $<TARGET_OBJECTS:server>
  script/scarce.c script/scarce_calls.c)
target_link_libraries(test_nomem PRIVATE ${CMAKE_DL_LIBS})
# It is called before a sanitizer is ready, and stands on its malloc.
set_source_files_properties(script/scarce.c script/scarce_calls.c PROPERTIES
  COMPILE_OPTIONS "-fno-builtin;-fno-sanitize=all;-U_FORTIFY_SOURCE")
if(STINT_SANITIZE MATCHES "address|thread")
  target_compile_definitions(test_nomem PRIVATE IS_SANITIZED)
endif()

# The same failures for the program, by LD_PRELOAD.
add_library(scarce MODULE script/scarce.c script/scarce_calls.c
            script/scarce_preload.c)
target_link_libraries(scarce PRIVATE PkgConfig::hiredis ${CMAKE_DL_LIBS}
                      Threads::Threads)
set_target_properties(scarce PROPERTIES OUTPUT_NAME stint-scarce)
target_compile_features(scarce PRIVATE c_std_11)
target_compile_options(scarce PRIVATE
  -fno-builtin -U_FORTIFY_SOURCE -Wall -Wextra)
if(NOT STINT_SANITIZE)
  stint_c_test(script test_calls script/test_calls.c $<TARGET_OBJECTS:server>)
  target_compile_definitions(test_calls PRIVATE
    STINT_PROGRAM="$<TARGET_FILE:stint-cli>"
    SCARCE_LIBRARY="$<TARGET_FILE:scarce>"
    NOOP_MODULE="${CMAKE_CURRENT_BINARY_DIR}/noop.so"
    CHILD_HELPER="$<TARGET_FILE:child_helper>")
  add_dependencies(test_calls scarce stint-cli child_helper noop)
endif()
