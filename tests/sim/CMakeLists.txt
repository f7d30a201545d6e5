# SPDX-License-Identifier: MIT
# The simulator of fleets. It links the product's objects, but for those that
# make real connections, on the program's loop or the caller's.

set(sim_objects
  "$<FILTER:$<TARGET_OBJECTS:stintcore>,EXCLUDE,/(clock|store_(cluster_|open_)?async|sentinel_async|store_fiber|async|async_calls|async_listen|async_wait)\.c>"
  "$<FILTER:$<TARGET_OBJECTS:stintworker>,EXCLUDE,/(announce|config_build|connections|executors|stint_worker|loop|reload|supervisor|testing)\.c>"
  "$<FILTER:$<TARGET_OBJECTS:stintreaper>,EXCLUDE,/duties\.c>")

if(NOT TARGET stintmemory)
  message(STATUS "Lua 5.1 not found: no simulator")
  return()
endif()

add_executable(sim_fleet
  act_bulk.c act_change.c act_command.c act_group.c act_limit.c act_queue.c
  act_flow.c flow_children.c flow_journal.c flow_run.c flow_waits.c
  sim.c sim_actions.c sim_batch.c sim_bounds.c sim_cast.c sim_check.c sim_client.c sim_draw.c sim_events.c
  sim_collect.c sim_declare.c sim_seal.c
  sim_executor.c sim_family.c sim_faults.c sim_fleet.c sim_group.c sim_index.c sim_inputs.c sim_judge.c sim_limits.c sim_record.c
  sim_breaker.c sim_model.c sim_progress.c sim_difference.c sim_steps.c
  sim_probe.c sim_redis.c sim_refuse.c sim_removed.c sim_rollback.c sim_server.c sim_shrink.c sim_starve.c sim_store.c sim_unique.c sim_words.c sim_worker.c
  ${PROJECT_SOURCE_DIR}/tests/script/server.c
  ${sim_objects})
target_include_directories(sim_fleet PRIVATE
  ${PROJECT_SOURCE_DIR}/client/include ${PROJECT_SOURCE_DIR}/core
  ${PROJECT_SOURCE_DIR}/client/lib
  ${PROJECT_SOURCE_DIR}/worker ${PROJECT_SOURCE_DIR}/reaper
  ${PROJECT_SOURCE_DIR}/tests/script)
target_compile_definitions(sim_fleet PRIVATE
  SIM_KEYS="${PROJECT_SOURCE_DIR}/tests/vectors/seal.keys"
  SIM_ROTATED_KEYS="${CMAKE_CURRENT_SOURCE_DIR}/rotated.keys")
target_link_libraries(sim_fleet PRIVATE
  PkgConfig::hiredis PkgConfig::libevent PkgConfig::jansson ${CMAKE_DL_LIBS}
  PkgConfig::seal PkgConfig::openssl m stint_build stintmemory)

# Hundreds of small seeds, some large ones, and some on a real
# redis-server, too; with sanitizers fewer. By hand: tests/sim/run --seeds N.
set(sim_seeds 400)
set(sim_large 20)
set(sim_twice 60)
set(sim_real 8)
if(STINT_SANITIZE)
  set(sim_seeds 200)
  set(sim_large 4)
  set(sim_twice 10)
  set(sim_real 3)
endif()
add_test(NAME sim/fleet COMMAND sim_fleet --seeds ${sim_seeds})
add_test(NAME sim/large COMMAND sim_fleet --seeds ${sim_large} --large)
add_test(NAME sim/twice COMMAND sim_fleet --seeds ${sim_twice} --twice)
add_test(NAME sim/real COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/same
  $<TARGET_FILE:sim_fleet> ${sim_real})
add_test(NAME sim/shrink COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/shrinks
  $<TARGET_FILE:sim_fleet>)
set_tests_properties(sim/fleet sim/large sim/twice sim/real sim/shrink
  PROPERTIES LABELS sim)
set_property(TEST sim/fleet PROPERTY COST 100)
add_test(NAME sim/more COMMAND sim_fleet --from 401 --seeds 2000)
set_tests_properties(sim/more PROPERTIES LABELS "sim;plain;long")

# Rare courses: a task is declared anew during the run that opens its breaker,
# and a rollback brings back a task while it is refused for a cycle.
add_test(NAME sim/anew COMMAND sim_fleet --seed 56 --features all,parts)
add_test(NAME sim/cycle COMMAND sim_fleet --seed 774 --features all,parts)

# A rollback, and a late call, leave the parts of a group with different settings.
add_test(NAME sim/rollback COMMAND sim_fleet --seed 7332)
add_test(NAME sim/late COMMAND sim_fleet --seed 5060)
set_tests_properties(sim/anew sim/cycle sim/rollback sim/late
  PROPERTIES LABELS sim TIMEOUT 300)

# Seeds in which most tasks are workflows.
set(sim_flows 50)
if(STINT_SANITIZE)
  set(sim_flows 10)
endif()
add_test(NAME sim/workflows COMMAND sim_fleet --workflows --seeds ${sim_flows})
add_test(NAME sim/more_workflows
  COMMAND sim_fleet --workflows --from 51 --seeds 450)
set_tests_properties(sim/workflows PROPERTIES LABELS sim)
set_tests_properties(sim/more_workflows PROPERTIES LABELS "sim;plain;long")
