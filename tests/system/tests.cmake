# SPDX-License-Identifier: MIT
# Each script TOPIC/test_NAME.sh is the test system/test_NAME of the built program, with
# real processes.

# A module with C functions for the workers under test.
add_library(noop MODULE system/noop.c)
target_link_libraries(noop PRIVATE stint_build)
target_include_directories(noop PRIVATE ${PROJECT_SOURCE_DIR}/client/include)
set_target_properties(noop PROPERTIES PREFIX "")

# A disk that fails, for LD_PRELOAD.
add_library(eio MODULE system/eio.c)
target_link_libraries(eio PRIVATE stint_build ${CMAKE_DL_LIBS})
set_target_properties(eio PROPERTIES PREFIX "")

# A kernel that refuses what sandboxes refuse.
add_executable(sandbox system/sandbox.c)
target_link_libraries(sandbox PRIVATE stint_build)

# Servers and workers with wrong clocks.
add_library(clock_shim MODULE system/clock_shim.c torture/shim_clock.c)
target_include_directories(clock_shim PRIVATE torture)
target_link_libraries(clock_shim PRIVATE stint_build)
set_target_properties(clock_shim PROPERTIES PREFIX "")

# The embedded Redis by itself, through a helper instead of the program.
add_executable(embedded_helper system/embedded_helper.c)
target_link_libraries(embedded_helper PRIVATE
  stintcore stintworker stintreaper stint_build)

# Any test of the program may use these.
set(programs stint-cli stint-bench-ceiling completions node-lua
  noop eio sandbox clock_shim child_helper)
if(TARGET stint-memory)
  list(APPEND programs stint-memory)
endif()
add_dependencies(quick-tests ${programs})
add_dependencies(sanitized-tests child_helper noop)

# system_test(NAME SCRIPT [WITH sets] [NEEDS targets] [ENV settings] [ARGS words])
function(system_test name script)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "WITH;NEEDS;ENV;ARGS")
  file(GLOB path system/*/${script}.sh)
  stint_add_test(${name} WITH ${arg_WITH} NEEDS ${arg_NEEDS}
    ENV NOOP_MODULE=$<TARGET_FILE:noop> CHILD_HELPER=$<TARGET_FILE:child_helper>
        SANDBOX=$<TARGET_FILE:sandbox> CLOCK_SHIM=$<TARGET_FILE:clock_shim> ${arg_ENV}
    COMMAND bash ${path} ${arg_ARGS})
endfunction()

stint_find_tests(names system/*/test_*.sh test_archive test_archive_workflows test_embedded
  test_golden_agents test_golden_celery test_init test_table test_tutorial)
foreach(name IN LISTS names)
  system_test(system/${name} ${name})
endforeach()
system_test(system/test_embedded test_embedded NEEDS embedded_helper
  ARGS $<TARGET_FILE:embedded_helper>)
system_test(system/test_archive test_archive WITH duckdb)
system_test(system/test_archive_workflows test_archive_workflows WITH duckdb)
system_test(system/test_archive_guide test_guides WITH duckdb ARGS archive.md)
system_test(system/test_golden_agents test_golden_agents
  WITH pydantic-ai-new pydantic-ai-needs ai-sdk-new)
system_test(system/test_golden_celery test_golden_celery WITH celery-5.7)
system_test(system/test_init test_init WITH celery-5.7 deploy-tools kubernetes-schemas)
foreach(language python node)
  system_test(system/test_tutorial_${language} test_tutorial ARGS ${language})
endforeach()

system_test(system/test_table_python test_table WITH python-testing ARGS python)
system_test(system/test_table_python_many test_table ENV MANY=1 "PLAYERS=warm turns" ARGS python)
system_test(system/test_table_node test_table WITH node-testing ARGS node)
system_test(system/test_table_node_many test_table ENV MANY=1 "PLAYERS=warm turns" ARGS node)
system_test(system/test_table_go test_table ARGS go)

# Some run under the users of deploy/users.acl, too: see users.sh.
foreach(name control depends fleet recover)
  system_test(system/test_${name}_acl test_${name} ENV STINT_TEST_ACL=1)
endforeach()

# Clients of the oldest and the newest versions, in a cluster whose slots move and
# with a primary that hangs.
foreach(name test_reshard_clients test_hung_primary)
  foreach(age old new)
    foreach(driver node-redis ioredis)
      system_test(drivers/${name}_${driver}-${age} ${name}
        WITH redis-py-${age} ${driver}-${age})
    endforeach()
  endforeach()
endforeach()

# The soak at its full size: ten times as many bytes as a Redis of 64 MB holds.
system_test(system/test_memory_soak_many test_memory_soak
  ENV SOAK_MB=64 SOAK_TIMES=10 SOAK_RESULT_BYTES=4096)
system_test(system/test_memory_backlogs_many test_memory_backlogs
  ENV SOAK_MB=32 SOAK_TIMES=4 SOAK_BACKLOGS=all)

# The procedures of docs/guides/outgrowing.md under a heavier and longer load.
foreach(name test_outgrow test_move_redis)
  system_test(system/${name}_many ${name} ENV RATE=200 TASKS=600)
endforeach()

# Customers with limits on three shards, through more moves and failovers.
system_test(system/test_limits_on_shards_many test_limits_on_shards
  ENV ROUNDS=6 MOVES=4 RATE=150)

# Each option alone in every setting, and each pair in more of them.
system_test(system/test_go_many test_go ENV MANY=1)
system_test(system/test_combinations_many test_combinations ENV LONG=1 SEED=2)

# A rolling upgrade on a server without functions.
system_test(system/test_upgrade_scripts test_upgrade ENV FUNCTIONS=no)
system_test(system/test_upgrade_sessions_scripts test_upgrade_sessions ENV FUNCTIONS=no)
