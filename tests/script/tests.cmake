# SPDX-License-Identifier: MIT
# Each file test_*.c tests the rules in lua/, with a real redis-server.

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
set(built_below test_bounded test_bounded_steps test_commands)
stint_find_tests(names script/test_*.c ${built_below})
foreach(name IN LISTS names)
  stint_c_test(script ${name} script/${name}.c ${script_helper})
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
