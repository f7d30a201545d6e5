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
  act_bulk.c act_change.c act_command.c act_group.c act_limit.c act_queue.c act_trim.c
  busy_answers.c busy_fleet.c busy_idle.c busy_ledger.c busy_load.c busy_turns.c
  act_flow.c flow_children.c flow_journal.c flow_limits.c flow_phases.c flow_run.c flow_undo.c flow_waits.c
  sim.c sim_actions.c sim_batch.c sim_bounds.c sim_bulk.c sim_cast.c sim_check.c sim_client.c sim_draw.c sim_events.c
  sim_collect.c sim_declare.c sim_deploy.c sim_functions.c sim_seal.c
  sim_executor.c sim_family.c sim_faults.c sim_fleet.c sim_group.c sim_index.c sim_inputs.c sim_judge.c sim_kinds.c sim_limits.c sim_record.c
  sim_breaker.c sim_model.c sim_progress.c sim_difference.c sim_steps.c
  sim_probe.c sim_redis.c sim_refuse.c sim_removed.c sim_retention.c sim_rollback.c sim_server.c sim_shrink.c sim_standing.c sim_starve.c sim_store.c sim_unique.c sim_words.c sim_worker.c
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

# sim_test(NAME options...). By hand: tests/sim/run --seeds N.
function(sim_test name)
  stint_add_test(sim/${name} NEEDS sim_fleet COMMAND $<TARGET_FILE:sim_fleet> ${ARGN})
endfunction()

sim_test(fleet --seeds 60)
sim_test(fleet_more --from 61 --seeds 340)
sim_test(fleet_long --from 401 --seeds 2000)
sim_test(large --seeds 20 --large)
sim_test(twice --seeds 60 --twice)

# Seeds in which most tasks are workflows.
sim_test(workflows --workflows --seeds 10)
sim_test(workflows_more --workflows --from 11 --seeds 40)
sim_test(workflows_long --workflows --from 51 --seeds 450)

# Seeds in which the steps of workflows have limits.
sim_test(step_limits --step-limits --seeds 12)
sim_test(step_limits_long --step-limits --from 13 --seeds 300)
# At running=1, a workflow wakes behind a retry that waits for the rate.
sim_test(step_limits_waking --step-limits --seed 858 --fsck-every 100)

# Seeds in which workers declare schedules, and are deployed and rolled back.
sim_test(deployments --deployments --features fleet --seeds 40)
sim_test(deployments_long --deployments --from 41 --seeds 400)

# Seeds in which tasks inherit the options of their function.
sim_test(functions --functions --features limits,unique,requeue,delete,prefer --seeds 20)
sim_test(functions_long --functions --from 21 --seeds 400)

# Fleets with more work than slots.
sim_test(busy --busy --seeds 20)
sim_test(idle --idle --seeds 20)
sim_test(idle_long --idle --from 21 --seeds 200)
sim_test(busy_more --busy --from 21 --seeds 80)
foreach(from 101 401 701)
  sim_test(busy_${from}_long --busy --from ${from} --seeds 300)
endforeach()
# One worker fails a function at once.
sim_test(busy_broken --busy --faults broken --seeds 8)
sim_test(busy_broken_long --busy --faults broken --from 9 --seeds 300)
# The prefetched tasks of one part go back again and again.
sim_test(busy_part --busy --seed 193)
# A function has little room, and an empty group stands beside a backlog.
sim_test(busy_narrow --busy --seed 530)
# A prefetched task is replaced again and again, at the head of a queue beside lines.
sim_test(busy_replaced --busy --seed 456)
# doctor looks while the only worker of a function lists its tasks.
sim_test(busy_listing --busy --seed 726)

# Rare courses: a task is declared anew during the run that opens its breaker,
# and a rollback brings back a task while it is refused for a cycle.
sim_test(anew --seed 56 --features all,parts)
sim_test(cycle --seed 774 --features all,parts)

# A rollback, and a late call, leave the parts of a group with different settings.
sim_test(rollback --seed 7332)
sim_test(late --seed 5060)

# Some seeds run on a real redis-server, too.
stint_add_test(sim/real NEEDS sim_fleet
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/same $<TARGET_FILE:sim_fleet> 8)
stint_add_test(sim/shrink NEEDS sim_fleet
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/shrinks $<TARGET_FILE:sim_fleet>)
