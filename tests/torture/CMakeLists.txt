# SPDX-License-Identifier: MIT
# The fault campaign: programs that ./run puts together, and a small one as a
# test. How to run larger ones: the head of ./run.

set(torture_includes
  ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/client/include)

# stint_torture(NAME sources...): a program with the histories' writer.
function(stint_torture name)
  add_executable(${name} history_file.c control.c ${ARGN})
  target_include_directories(${name} PRIVATE ${torture_includes}
    ${PROJECT_SOURCE_DIR}/client/lib)
  target_link_libraries(${name} PRIVATE stint_build)
endfunction()

# Preloaded where no sanitizer's library may be missing: it is never
# sanitized, and stands on the C library only.
add_library(torture_shim MODULE shim.c shim_clock.c)
target_include_directories(torture_shim PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_options(torture_shim PRIVATE -Wall -Wextra)
target_compile_features(torture_shim PRIVATE c_std_23)
target_link_libraries(torture_shim PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(torture_shim PROPERTIES PREFIX "")

add_library(torture_module MODULE
  module.c effect.c tickets.c history_file.c)
target_include_directories(torture_module PRIVATE ${torture_includes})
target_link_libraries(torture_module PRIVATE stint_build)
set_target_properties(torture_module PROPERTIES PREFIX "")

add_library(torture_rounds MODULE rounds_module.c control.c)
target_include_directories(torture_rounds PRIVATE ${torture_includes})
target_link_libraries(torture_rounds PRIVATE stint_build)
set_target_properties(torture_rounds PROPERTIES PREFIX "")

stint_torture(torture_task script_task.c effect.c tickets.c)
stint_torture(torture_resource resource.c)
target_link_libraries(torture_resource PRIVATE PkgConfig::libevent)
stint_torture(torture_proxy proxy.c resp.c)
target_link_libraries(torture_proxy PRIVATE PkgConfig::libevent)

stint_torture(torture_worker worker.c tape.c tickets.c)
target_link_libraries(torture_worker PRIVATE
  stintcore stintworker stintreaper)
target_link_options(torture_worker PRIVATE -Wl,--wrap=store_async_open
  -Wl,--wrap=assigned_take)
set_target_properties(torture_worker PROPERTIES ENABLE_EXPORTS ON) # for the module
stint_torture(torture_client client.c rounds.c rounds_tasks.c spec.c)
target_link_libraries(torture_client PRIVATE stintcore stintreaper stintworker)

stint_torture(torture_workflow rounds_workflow.c)
target_link_libraries(torture_workflow PRIVATE stintcore stintreaper stintworker
  PkgConfig::jansson)

stint_torture(torture torture.c dump.c fleet.c nemesis.c netns.c node.c plan.c
  rounds.c rounds_check.c rounds_tasks.c rounds_judge.c spec.c)
target_link_libraries(torture PRIVATE stintcore stintworker stintreaper)
add_custom_target(torture-all DEPENDS torture torture_shim torture_module
  torture_task torture_resource torture_proxy torture_worker torture_client
  torture_rounds torture_workflow check)

stint_torture(test_pieces test_pieces.c plan.c rounds_judge.c spec.c resp.c)
target_link_libraries(test_pieces PRIVATE PkgConfig::cmocka)
stint_program_test(torture test_pieces)

# Small campaigns at the highest level, so that no task at all may be lost. Their
# seeds are fixed, as a change is to be judged and not the draw.
function(campaign_test name)
  stint_add_test(torture/${name} NEEDS torture-all
    ENV BUILD=${PROJECT_BINARY_DIR} TORTURE_BUILT=1 ASAN_OPTIONS=verify_asan_link_order=0
    COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/run --level 3 ${ARGN})
endfunction()
campaign_test(short_campaign --tasks 1500 --seconds 15 --seed 6)
campaign_test(campaign --tasks 8000 --seconds 40 --seed 6)

# A busy day of a fleet in Python and Node.js, without faults.
set(busy_day ${python} ${CMAKE_CURRENT_SOURCE_DIR}/busy_day.py $<TARGET_FILE:stint-cli>)
stint_add_test(torture/busy_day ENV ${python_env} COMMAND ${busy_day} --seconds 120)
stint_add_test(torture/busy_day_long ENV ${python_env} COMMAND ${busy_day} --seconds 3600)
set_tests_properties(torture/busy_day_long PROPERTIES TIMEOUT 4500)

# Workflows in Python, while workers and Redis are killed.
set(workflows ${python} ${CMAKE_CURRENT_SOURCE_DIR}/workflows.py $<TARGET_FILE:stint-cli>)
stint_add_test(torture/workflows ENV ${python_env}
  COMMAND ${workflows} --workflows 200 --kills 6 --terms 4 --restarts 2)
stint_add_test(torture/workflows_long ENV ${python_env}
  COMMAND ${workflows} --workflows 1000)

# Trees of workflows that are stopped at random, and undo their work.
set(undo ${python} ${CMAKE_CURRENT_SOURCE_DIR}/undo.py $<TARGET_FILE:stint-cli>)
stint_add_test(torture/undo ENV ${python_env}
  COMMAND ${undo} --trees 30 --kills 3 --terms 2 --restarts 1)
stint_add_test(torture/undo_long ENV ${python_env} COMMAND ${undo})

# Orders in Python and Node.js, while a patch is deployed and rolled back.
set(patches ${python} ${CMAKE_CURRENT_SOURCE_DIR}/patches.py $<TARGET_FILE:stint-cli>)
stint_add_test(torture/patches ENV ${python_env}
  COMMAND ${patches} --rollouts 1 --orders 16 --kills 0)
stint_add_test(torture/patches_long ENV ${python_env} COMMAND ${patches})

# Tasks with max_crashes=1 and imported jobs, under partitions and restarts.
set(once ${python} ${CMAKE_CURRENT_SOURCE_DIR}/once.py $<TARGET_FILE:stint-cli>)
stint_add_test(torture/once ENV ${python_env} COMMAND ${once} --rounds 5)
stint_add_test(torture/once_long ENV ${python_env} COMMAND ${once})

# Large values, while workers are killed and Redis loses its last writes.
stint_add_test(torture/large_values ENV ${python_env} COMMAND ${python}
  ${CMAKE_CURRENT_SOURCE_DIR}/large_values.py $<TARGET_FILE:stint-cli> 1)

# The histories of a session, while workers are killed and replies get lost.
set(sessions ${python} ${CMAKE_CURRENT_SOURCE_DIR}/sessions.py $<TARGET_FILE:stint-cli>)
stint_add_test(torture/sessions ENV ${python_env} COMMAND ${sessions} 75 4 1)
stint_add_test(torture/sessions_long ENV ${python_env} COMMAND ${sessions})

# The outbox on PostgreSQL, while senders, workers and Redis are killed.
function(outbox_test name)
  stint_add_test(torture/${name} WITH outbox-python outbox-node
    ENV ${python_env} PYTHONDONTWRITEBYTECODE=
    COMMAND ${databases} ${python} ${CMAKE_CURRENT_SOURCE_DIR}/outbox.py
            $<TARGET_FILE:stint-cli> ${ARGN})
endfunction()
outbox_test(outbox --transactions 600 --faults 6)
outbox_test(outbox_long)

# The archive, while archivers, workers and Redis are killed.
function(archive_test name)
  stint_add_test(torture/${name} WITH duckdb NEEDS noop ENV ${python_env}
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/archive.py $<TARGET_FILE:stint-cli>
            $<TARGET_FILE:noop> ${ARGN})
endfunction()
archive_test(archive --tasks 4000 --waves 4)
archive_test(archive_long)
