# SPDX-License-Identifier: MIT
# Each file test_*.c tests the C library, with the redis-server of script/server.c.

stint_find_tests(names library/test_*.c test_calls test_nomem)
foreach(name IN LISTS names)
  stint_c_test(library ${name} library/${name}.c ${script_helper})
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

# ---- Allocations and system calls that fail ----------------------------------------

stint_c_test(library test_nomem library/test_nomem.c $<TARGET_OBJECTS:server>
  library/scarce.c library/scarce_calls.c)
target_link_libraries(test_nomem PRIVATE ${CMAKE_DL_LIBS})
# It is called before a sanitizer is ready, and stands on its malloc.
set_source_files_properties(library/scarce.c library/scarce_calls.c PROPERTIES
  COMPILE_OPTIONS "-fno-builtin;-fno-sanitize=all;-U_FORTIFY_SOURCE")
if(STINT_SANITIZE MATCHES "address|thread")
  target_compile_definitions(test_nomem PRIVATE IS_SANITIZED)
endif()

# The same failures for the program, by LD_PRELOAD.
add_library(scarce MODULE library/scarce.c library/scarce_calls.c
            library/scarce_preload.c)
target_link_libraries(scarce PRIVATE PkgConfig::hiredis ${CMAKE_DL_LIBS}
                      Threads::Threads)
set_target_properties(scarce PROPERTIES OUTPUT_NAME stint-scarce)
target_compile_features(scarce PRIVATE c_std_23)
target_compile_options(scarce PRIVATE
  -fno-builtin -U_FORTIFY_SOURCE -Wall -Wextra)
if(NOT STINT_SANITIZE)
  stint_c_test(library test_calls library/test_calls.c $<TARGET_OBJECTS:server>)
  target_compile_definitions(test_calls PRIVATE
    STINT_PROGRAM="$<TARGET_FILE:stint-cli>"
    SCARCE_LIBRARY="$<TARGET_FILE:scarce>"
    NOOP_MODULE="${CMAKE_CURRENT_BINARY_DIR}/noop.so"
    CHILD_HELPER="$<TARGET_FILE:child_helper>")
  add_dependencies(test_calls scarce stint-cli child_helper noop)
endif()
