# SPDX-License-Identifier: MIT
# Tests: unit (no I/O), script (a real redis-server), system (processes).
# To add one, add its name to its list.

pkg_check_modules(cmocka REQUIRED IMPORTED_TARGET cmocka)
find_program(BASH_PROGRAM bash REQUIRED)
set(guard ${CMAKE_CURRENT_SOURCE_DIR}/guard) # ends what a killed test has started

# Some hundred programs link all objects, which mold does several times faster.
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=mold has_mold)
if(has_mold AND CMAKE_C_COMPILER_ID STREQUAL GNU)
  add_link_options(-fuse-ld=mold -Wl,--no-threads)
endif()

# stint_test(label name [more sources]): tests/LABEL/NAME.c with all objects.
function(stint_test label name)
  add_executable(${name} ${label}/${name}.c ${ARGN})
  target_include_directories(${name} PRIVATE
    ${label} ${PROJECT_SOURCE_DIR}/client/lib)
  target_link_libraries(${name} PRIVATE
    stintcore stintworker stintreaper stint_build PkgConfig::cmocka)
  target_compile_options(${name} PRIVATE -Og -g1) # to optimize takes longer than to run
  add_test(NAME ${label}/${name} COMMAND ${guard} $<TARGET_FILE:${name}>)
  set_tests_properties(${label}/${name} PROPERTIES
    LABELS "${label}")
endfunction()

# ---- unit --------------------------------------------------------------------

set(unit_tests
  test_capture
  test_cgroup
  test_conf
  test_confine
  test_cores
  test_error_digest
  test_cron
  test_cron_oracle
  test_frame
  test_echo
  test_last_line
  test_json_text
  test_log
  test_pool_ahead
  test_program
  test_reaper
  test_releases
  test_reply_arena
  test_sentence
  test_slots
  test_spool_format
  test_task
  test_template
  test_thread
  test_time_text
  test_vectors
  test_worker_config
  test_zone)
foreach(name IN LISTS unit_tests)
  stint_test(unit ${name})
endforeach()
# The HTTP face, of public headers.
stint_test(unit test_api unit/fake_call.c
  ${PROJECT_SOURCE_DIR}/broker/api/api_input.c
  ${PROJECT_SOURCE_DIR}/broker/api/api_json.c
  ${PROJECT_SOURCE_DIR}/core/task/public_json.c
  ${PROJECT_SOURCE_DIR}/core/text/json_build.c)
target_include_directories(test_api PRIVATE
  ${PROJECT_SOURCE_DIR}/broker)
stint_test(unit test_openapi)
target_link_libraries(test_openapi PRIVATE stinthttp m)
# Modules, a good one and one that was built for another ABI.
foreach(name good_module other_abi_module)
  add_library(${name} MODULE unit/module.c)
  target_link_libraries(${name} PRIVATE stint_build)
  target_include_directories(${name} PRIVATE
    ${PROJECT_SOURCE_DIR}/client/include)
  set_target_properties(${name} PROPERTIES PREFIX "")
  string(TOUPPER ${name} id)
  target_compile_definitions(test_worker_config PRIVATE
    ${id}="./$<TARGET_FILE_NAME:${name}>")
  add_dependencies(test_worker_config ${name})
endforeach()
target_compile_definitions(other_abi_module PRIVATE OTHER_ABI)
target_compile_definitions(test_worker_config PRIVATE
  MODULE_DIR="$<TARGET_FILE_DIR:good_module>")
# Children need a program that misbehaves.
add_executable(child_helper unit/child_helper.c)
target_link_libraries(child_helper PRIVATE PkgConfig::jansson stint_build)
foreach(name test_children test_isolation)
  stint_test(unit ${name} unit/children_fixture.c)
  add_dependencies(${name} child_helper)
  target_compile_definitions(${name} PRIVATE
    CHILD_HELPER="$<TARGET_FILE:child_helper>")
endforeach()
# Of the program, which is no library.
stint_test(unit test_text ${PROJECT_SOURCE_DIR}/client/cli/output/safe_text.c)
target_include_directories(test_text PRIVATE ${PROJECT_SOURCE_DIR}/client/cli)
stint_test(unit test_terminal ${PROJECT_SOURCE_DIR}/client/cli/output/safe_text.c
  ${PROJECT_SOURCE_DIR}/client/cli/output/terminal.c)
target_include_directories(test_terminal PRIVATE
  ${PROJECT_SOURCE_DIR}/client/cli)
set(top_parts output/safe_text
  top/top_frame top/top_model top/top_panes top/top_view)
list(TRANSFORM top_parts REPLACE "(.+)"
     "${PROJECT_SOURCE_DIR}/client/cli/\\1.c")
stint_test(unit test_top ${top_parts})
target_include_directories(test_top PRIVATE ${PROJECT_SOURCE_DIR}/client/cli)
# What reads files of tasks.
set(entries_parts input/csv input/csv_task input/empty_url input/entries
  input/entry_options input/options
  input/source output/print output/safe_text)
list(TRANSFORM entries_parts REPLACE "(.+)"
     "${PROJECT_SOURCE_DIR}/client/cli/\\1.c")
list(APPEND entries_parts ${PROJECT_SOURCE_DIR}/core/text/json_build.c)
stint_test(unit test_entries ${entries_parts})
target_include_directories(test_entries PRIVATE
  ${PROJECT_SOURCE_DIR}/client/cli)
stint_test(unit test_histogram ${PROJECT_SOURCE_DIR}/client/cli/bench/histogram.c)
if(TARGET test_histogram)
  target_include_directories(test_histogram PRIVATE
    ${PROJECT_SOURCE_DIR}/client/cli)
  target_link_libraries(test_histogram PRIVATE m)
endif()

# Of the HTTP face, which is the program's.
foreach(name test_gate test_http_auth test_http_request test_metrics
        test_text_file)
  stint_test(unit ${name})
  target_link_libraries(${name} PRIVATE stinthttp)
endforeach()

# Of the module behind memory:, which is built where there is Lua.
if(TARGET stintmemory)
  stint_test(unit test_memory_redis)
  target_link_libraries(test_memory_redis PRIVATE stintmemory)
  # As a program of a user's: the library finds the module beside itself.
  add_executable(test_testing unit/test_testing.c)
  add_dependencies(test_testing stint-memory)
  target_link_libraries(test_testing PRIVATE
    stint stint_build PkgConfig::cmocka)
  add_test(NAME unit/test_testing COMMAND ${guard} $<TARGET_FILE:test_testing>)
  set_tests_properties(unit/test_testing PROPERTIES LABELS unit)
  add_executable(test_scenarios unit/test_scenarios.c)
  add_dependencies(test_scenarios stint-memory)
  target_link_libraries(test_scenarios PRIVATE
    stint stint_build PkgConfig::cmocka PkgConfig::jansson)
  target_compile_definitions(test_scenarios PRIVATE
    VECTORS_DIR="${CMAKE_CURRENT_SOURCE_DIR}/vectors")
  add_test(NAME unit/test_scenarios COMMAND ${guard} $<TARGET_FILE:test_scenarios>)
  set_tests_properties(unit/test_scenarios PROPERTIES LABELS unit)
endif()

# ---- script ------------------------------------------------------------------

set(script_tests
  test_access
  test_alike
  test_assign
  test_async
  test_async_threads
  test_awaited
  test_batches
  test_broadcast
  test_close_breaker
  test_cluster
  test_close_offer
  test_declared
  test_fleet_owner
  test_moves
  test_old_schedules
  test_resume_task
  test_retire_schedule
  test_schedule_orders
  test_schedules
  test_stop_run
  test_delete_task
  test_depends
  test_dependents
  test_disable_task
  test_duties
  test_embed
  test_edit_task
  test_enable_task
  test_event_pages
  test_events
  test_expire
  test_family
  test_find
  test_fleet_command
  test_fleet_list
  test_fsck
  test_gates
  test_heartbeat
  test_history
  test_kept_ids
  test_limits
  test_list
  test_locate
  test_lost_reply
  test_measures
  test_names
  test_offer
  test_order
  test_parts
  test_parts_counts
  test_pause_group
  test_payload
  test_postpone_task
  test_progress
  test_prune
  test_public
  test_queue_task
  test_quiet
  test_random
  test_recover
  test_refused
  test_release
  test_repair
  test_report
  test_requeue_task
  test_rewind
  test_run_now
  test_save_state
  test_signal_task
  test_search
  test_server_usage
  test_set_breaker
  test_set_limit
  test_set_priority
  test_settings
  test_spool
  test_start
  test_stats
  test_stop_task
  test_store
  test_storm
  test_unique
  test_wait
  test_watch
  test_wake
  test_why
  test_wire)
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
foreach(name IN LISTS script_tests)
  stint_test(script ${name} ${script_helper})
endforeach()
target_compile_definitions(test_public PRIVATE
  SYMBOLS="${PROJECT_SOURCE_DIR}/client/stint.sym"
  HEADERS="${PROJECT_SOURCE_DIR}/client/include/stint")
# As a program of a user's, who has not compiled it since that release.
add_executable(test_old_program
  script/test_old_program.c $<TARGET_OBJECTS:server>)
target_include_directories(test_old_program BEFORE PRIVATE
  golden/0.1.0/include script)
target_link_libraries(test_old_program PRIVATE
  stint stint_build PkgConfig::hiredis PkgConfig::cmocka)
add_test(NAME script/test_old_program COMMAND ${guard} $<TARGET_FILE:test_old_program>)
set_tests_properties(script/test_old_program PROPERTIES
  LABELS script)
foreach(name test_dependents test_event_pages)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/client/lib)
endforeach()
if(TARGET stintmemory)
  foreach(name test_bounded test_bounded_steps)
    stint_test(script ${name} script/bounded.c $<TARGET_OBJECTS:server>)
    target_link_libraries(${name} PRIVATE stintmemory)
  endforeach()
endif()

# Tests of the rules once more, with the memory server beside Redis: see both.c.
set(both_tests
  test_alike
  test_assign
  test_await_children
  test_await_signal
  test_complete_step
  test_fail_step
  test_load_steps
  test_open_call
  test_sleep_step
  test_store_part
  test_batches
  test_broadcast
  test_close_breaker
  test_close_offer
  test_declared
  test_fleet_owner
  test_resume_task
  test_retire_schedule
  test_schedule_orders
  test_schedules
  test_stop_run
  test_delete_task
  test_depends
  test_disable_task
  test_edit_task
  test_enable_task
  test_events
  test_expire
  test_family
  test_fleet_command
  test_fleet_list
  test_fsck
  test_gates
  test_heartbeat
  test_limits
  test_list
  test_measures
  test_offer
  test_order
  test_parts
  test_pause_group
  test_postpone_task
  test_progress
  test_prune
  test_queue_task
  test_random
  test_recover
  test_release
  test_report
  test_requeue_task
  test_rewind
  test_run_now
  test_save_state
  test_signal_task
  test_search
  test_set_breaker
  test_set_limit
  test_set_priority
  test_start
  test_stats
  test_stop_task
  test_unique
  test_why
  test_workflows)
set(both_options)
foreach(f redisConnectUnix redisFree redisAppendCommandArgv redisGetReply
        redisvCommand)
  list(APPEND both_options "-Wl,--wrap=${f}")
endforeach()
if(TARGET stintmemory)
  script_object(both stintmemory)
  # Commands by a seed make sense with both only.
  foreach(name IN LISTS both_tests ITEMS test_commands)
    set(both $<TARGET_OBJECTS:both>)
    if(name STREQUAL "test_random")
      set(both script/both.c) # with a definition of its own
    endif()
    add_executable(${name}_both script/${name}.c ${both} ${script_helper})
    target_include_directories(${name}_both PRIVATE
      script ${PROJECT_SOURCE_DIR}/client/lib)
    target_link_libraries(${name}_both PRIVATE
      stintcore stintworker stintreaper stintmemory stint_build
      PkgConfig::cmocka)
    target_compile_options(${name}_both PRIVATE -Og -g1)
    target_link_options(${name}_both PRIVATE ${both_options})
    add_test(NAME script/${name}_both
             COMMAND ${guard} $<TARGET_FILE:${name}_both>)
    set_tests_properties(script/${name}_both PROPERTIES LABELS "script;plain")
    if(TARGET ${name})
      set_property(TEST script/${name} APPEND PROPERTY LABELS long)
    endif()
  endforeach()
  target_compile_definitions(test_random_both PRIVATE BOTH_RECOVERS_ALL)
  set_property(TEST script/test_random_both PROPERTY ENVIRONMENT STINT_STEPS=1000)
endif()

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/script/test_nomem.c)
  stint_test(script test_nomem $<TARGET_OBJECTS:server> script/scarce.c
             script/scarce_calls.c)
  target_link_libraries(test_nomem PRIVATE ${CMAKE_DL_LIBS})
  # It is called before a sanitizer is ready, and stands on its malloc.
  set_source_files_properties(script/scarce.c script/scarce_calls.c PROPERTIES
    COMPILE_OPTIONS "-fno-builtin;-fno-sanitize=all;-U_FORTIFY_SOURCE")
  if(STINT_SANITIZE MATCHES "address|thread")
    target_compile_definitions(test_nomem PRIVATE IS_SANITIZED)
  endif()
endif()

if(TARGET test_names)
  target_link_libraries(test_names PRIVATE ${CMAKE_DL_LIBS})
  target_compile_definitions(test_names PRIVATE _GNU_SOURCE) # RTLD_NEXT
endif()

if(TARGET test_spool)
  foreach(f pwrite pread fsync ftruncate renameat unlinkat flock)
    target_link_options(test_spool PRIVATE "-Wl,--wrap=${f}")
  endforeach()
endif()
# The program with the same before it.
add_library(scarce MODULE script/scarce.c script/scarce_calls.c
            script/scarce_preload.c)
target_link_libraries(scarce PRIVATE PkgConfig::hiredis ${CMAKE_DL_LIBS}
                      Threads::Threads)
set_target_properties(scarce PROPERTIES OUTPUT_NAME stint-scarce)
target_compile_features(scarce PRIVATE c_std_11)
target_compile_options(scarce PRIVATE
  -fno-builtin -U_FORTIFY_SOURCE -Wall -Wextra)
if(NOT STINT_SANITIZE)
  stint_test(script test_calls $<TARGET_OBJECTS:server>)
  target_compile_definitions(test_calls PRIVATE
    STINT_PROGRAM="$<TARGET_FILE:stint-cli>"
    SCARCE_LIBRARY="$<TARGET_FILE:scarce>"
    NOOP_MODULE="${CMAKE_CURRENT_BINARY_DIR}/noop.so"
    CHILD_HELPER="$<TARGET_FILE:child_helper>")
  add_dependencies(test_calls scarce stint-cli child_helper noop)
endif()

if(TARGET test_cluster)
  target_compile_definitions(test_cluster PRIVATE
    CLUSTER_PROGRAM="${PROJECT_SOURCE_DIR}/deploy/cluster")
endif()

# ---- system ------------------------------------------------------------------

# A module with C functions for the workers under test.
add_library(noop MODULE system/noop.c)
target_link_libraries(noop PRIVATE stint_build)
target_include_directories(noop PRIVATE ${PROJECT_SOURCE_DIR}/client/include)
set_target_properties(noop PROPERTIES PREFIX "")

# A disk that fails, for LD_PRELOAD.
add_library(eio MODULE system/eio.c)
target_link_libraries(eio PRIVATE stint_build ${CMAKE_DL_LIBS})
set_target_properties(eio PROPERTIES PREFIX "")

set(system_tests
  test_acl
  test_audit
  test_batch
  test_bench
  test_brevity
  test_change_many
  test_changes
  test_key_rotation
  test_broadcast
  test_broker_acl
  test_breaker
  test_declare
  test_schedules
  test_schedules_sync
  test_schedules_import
  test_exports
  test_broker_auth
  test_broker_limits
  test_broker_life
  test_broker_proxy
  test_broker_shared
  test_generated_client
  test_children
  test_cli
  test_clock
  test_cluster
  test_collect
  test_completion
  test_control
  test_cron
  test_depends
  test_deploy
  test_drain
  test_doctor
  test_durability
  test_evalsha
  test_events
  test_examples
  test_expire
  test_failover
  test_files
  test_find
  test_fleet
  test_follow
  test_fsck
  test_golden
  test_groups
  test_guard
  test_hardening
  test_hung_primary
  test_headers
  test_herd
  test_guides
  test_http_doc
  test_idle
  test_idle_calls
  test_woken
  test_hand_over
  test_kills
  test_fast_paths
  test_keys_doc
  test_linker
  test_lua_json
  test_languages
  test_steps
  test_inside_runs
  test_install_clients
  test_limit
  test_limits
  test_log
  test_missed
  test_man
  test_metrics
  test_nestjs
  test_no_writes
  test_node_libraries
  test_notify
  test_operations_doc
  test_orphans
  test_packages
  test_parts
  test_pause
  test_poison
  test_queue_file
  test_recipes
  test_recover
  test_redis_bounds
  test_sandboxed
  test_shards
  test_signals
  test_redis_disk
  test_redis_life
  test_redis_restart
  test_redis_settings
  test_reload
  test_replica
  test_reproducible
  test_backlog
  test_releases
  test_requeue
  test_reshard
  test_reshard_clients
  test_python_apps
  test_rest
  test_results
  test_rotation
  test_runbooks
  test_sbom
  test_seal
  test_sentinel
  test_spool
  test_stop
  test_subproject
  test_symbols
  test_tables
  test_together
  test_threats
  test_tls
  test_top
  test_trace
  test_units
  test_unwoken
  test_versions
  test_errors
  test_webhooks
  test_attach
  test_log_output
  test_namesakes
  test_pool_end
  test_pool_room
  test_pool_start
  test_pool_width
  test_many_functions
  test_preload
  test_shutdown
  test_verbs
  test_why
  test_workflow_relay
  test_workflow_steering
  test_workflow_stranded
  test_zoneless)
foreach(name IN LISTS system_tests)
  add_test(NAME system/${name} COMMAND ${guard} ${BASH_PROGRAM}
           ${CMAKE_CURRENT_SOURCE_DIR}/system/${name}.sh)
  set_tests_properties(system/${name} PROPERTIES
    LABELS system
    ENVIRONMENT "STINT=$<TARGET_FILE:stint-cli>;NOOP_MODULE=$<TARGET_FILE:noop>;CHILD_HELPER=$<TARGET_FILE:child_helper>")
endforeach()

# A kernel that refuses what sandboxes refuse.
add_executable(sandbox system/sandbox.c)
target_link_libraries(sandbox PRIVATE stint_build)
set_property(TEST system/test_sandboxed APPEND PROPERTY
  ENVIRONMENT "SANDBOX=$<TARGET_FILE:sandbox>")

# Servers and workers with wrong clocks.
add_library(clock_shim MODULE system/clock_shim.c torture/shim_clock.c)
target_include_directories(clock_shim PRIVATE torture)
target_link_libraries(clock_shim PRIVATE stint_build)
set_target_properties(clock_shim PROPERTIES PREFIX "")
set_property(TEST system/test_clock system/test_namesakes APPEND PROPERTY
  ENVIRONMENT "CLOCK_SHIM=$<TARGET_FILE:clock_shim>")

# Some of them under the users of deploy/users.acl; the others so by hand, see
# users.sh.
foreach(name control depends fleet recover)
  if(TEST system/test_${name})
    add_test(NAME system/test_${name}_acl COMMAND ${guard} ${BASH_PROGRAM}
             ${CMAKE_CURRENT_SOURCE_DIR}/system/test_${name}.sh)
    set_tests_properties(system/test_${name}_acl PROPERTIES
      LABELS "system;plain"
      ENVIRONMENT "STINT_TEST_ACL=1;STINT=$<TARGET_FILE:stint-cli>;NOOP_MODULE=$<TARGET_FILE:noop>;CHILD_HELPER=$<TARGET_FILE:child_helper>")
  endif()
endforeach()

# What needs the module behind memory:.
if(TARGET stint-memory)
  add_test(NAME system/test_testing_doc COMMAND ${guard} ${BASH_PROGRAM}
           ${CMAKE_CURRENT_SOURCE_DIR}/system/test_testing_doc.sh)
  set_tests_properties(system/test_testing_doc PROPERTIES
    LABELS system
    ENVIRONMENT "STINT=$<TARGET_FILE:stint-cli>")
endif()

# The embedded Redis by itself, through a helper instead of the program.
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/system/embedded_helper.c)
  add_executable(embedded_helper system/embedded_helper.c)
  target_link_libraries(embedded_helper PRIVATE
    stintcore stintworker stintreaper stint_build)
  add_test(NAME system/test_embedded COMMAND ${guard}
           ${CMAKE_CURRENT_SOURCE_DIR}/system/test_embedded.sh
           $<TARGET_FILE:embedded_helper>)
  set_tests_properties(system/test_embedded PROPERTIES
    LABELS system)
endif()

# ---- node: the package for Node.js --------------------------------------------

# Debian's modules are in /usr/share/nodejs.
find_program(NODE_PROGRAM NAMES node nodejs)
set(node_tests
  schedules
  application
  child
  client
  cluster
  context
  control
  gather
  hooks
  job
  json
  overlap
  readme
  reply_order
  seal
  trace
  vectors
  worker
  workflow_worker)
if(NODE_PROGRAM)
  foreach(name IN LISTS node_tests)
    add_test(NAME node/${name} COMMAND ${guard} ${NODE_PROGRAM} --test
             ${PROJECT_SOURCE_DIR}/client/node/test/${name}.test.mjs)
    set_tests_properties(node/${name} PROPERTIES
      LABELS node
      ENVIRONMENT "NODE_PATH=/usr/share/nodejs;STINT=$<TARGET_FILE:stint-cli>;STINT_LIBRARY=${PROJECT_BINARY_DIR}/lua/library.lua")
  endforeach()
  set_property(TEST node/trace APPEND PROPERTY LABELS long)
else()
  message(STATUS "node is not there: tests of client/node skipped")
endif()

# ---- browser: the dashboard -----------------------------------------------------

add_test(NAME browser/lint COMMAND ${guard} ${BASH_PROGRAM}
         ${CMAKE_CURRENT_SOURCE_DIR}/browser/lint.sh)
set_tests_properties(browser/lint PROPERTIES LABELS "browser;plain")
add_test(NAME browser/test_dashboard COMMAND ${guard} ${BASH_PROGRAM}
         ${CMAKE_CURRENT_SOURCE_DIR}/browser/test_dashboard.sh)
set_tests_properties(browser/test_dashboard PROPERTIES
  LABELS "browser;plain" SKIP_RETURN_CODE 77
  ENVIRONMENT "STINT=$<TARGET_FILE:stint-cli>")
foreach(mode 1280-light-mouse 1280-dark-keys 390-light-mouse 390-dark-keys)
  add_test(NAME browser/${mode} COMMAND ${guard} ${BASH_PROGRAM}
           ${CMAKE_CURRENT_SOURCE_DIR}/browser/test_dashboard.sh)
  set_tests_properties(browser/${mode} PROPERTIES
    LABELS "browser;plain;long" SKIP_RETURN_CODE 77 RESOURCE_LOCK network
    ENVIRONMENT "STINT=$<TARGET_FILE:stint-cli>;MODE=${mode};MANY=100000")
endforeach()

# ---- Tests for the thread sanitizer ------------------------------------------

set(thread_tests unit/test_confine unit/test_thread script/test_async
  script/test_async_threads script/test_embed)
set(thread_targets)
foreach(test IN LISTS thread_tests)
  if(TEST ${test})
    get_filename_component(target ${test} NAME)
    list(APPEND thread_targets ${target})
    set_property(TEST ${test} APPEND PROPERTY LABELS threads)
  endif()
endforeach()
add_custom_target(thread-tests DEPENDS ${thread_targets})

# ---- What all clients share ---------------------------------------------------

if(TARGET test_vectors)
  target_compile_definitions(test_vectors PRIVATE
    VECTORS_DIR="${CMAKE_CURRENT_SOURCE_DIR}/vectors")
endif()

# ---- python ------------------------------------------------------------------

# The system's Python, for which there is a package of redis-py.
find_program(PYTHON_PROGRAM python3 PATHS /usr/bin NO_DEFAULT_PATH)
set(python_tests
  test_aio
  test_calling
  test_child
  test_client
  test_control
  test_gather
  test_package
  test_processes
  test_queueing
  test_readme
  test_runs
  test_schedules
  test_seal
  test_serve
  test_status_fields
  test_vectors
  test_workflow_worker)
foreach(name IN LISTS python_tests)
  if(PYTHON_PROGRAM)
    add_test(NAME python/${name} COMMAND ${guard} ${PYTHON_PROGRAM} -W error
             -W ignore::ResourceWarning -m unittest ${name}
             WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/client/python/tests)
    set_tests_properties(python/${name} PROPERTIES
      LABELS python
      ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/client/python;PYTHONDONTWRITEBYTECODE=1;STINT=$<TARGET_FILE:stint-cli>;STINT_LIBRARY=${PROJECT_BINARY_DIR}/lua/library.lua")
  endif()
endforeach()
if(PYTHON_PROGRAM)
  add_test(NAME python/with_extras COMMAND ${guard} sh with_extras
           ${PYTHON_PROGRAM} ${PROJECT_BINARY_DIR}/python-extras
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/client/python/tests)
  get_property(python_env TEST python/test_aio PROPERTY ENVIRONMENT)
  set_tests_properties(python/with_extras PROPERTIES
    LABELS "python;plain;long" SKIP_RETURN_CODE 77 ENVIRONMENT "${python_env}")
  foreach(version 5.3.0 5.7.0) # the oldest and the newest release of Celery
    add_test(NAME python/celery_${version} COMMAND ${guard} sh with_celery
             ${PYTHON_PROGRAM} ${PROJECT_BINARY_DIR}/python-celery-${version} ${version}
             WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/client/python/tests)
    set_tests_properties(python/celery_${version} PROPERTIES
      LABELS "python;plain" COST 100 SKIP_RETURN_CODE 77 ENVIRONMENT "${python_env}")
  endforeach()
  set_property(TEST python/celery_5.3.0 APPEND PROPERTY LABELS long)
  foreach(version 5.2 6.0 6.1) # of Django
    add_test(NAME python/django_${version} COMMAND ${guard} sh with_django
             ${PYTHON_PROGRAM} ${PROJECT_BINARY_DIR}/python-django-${version} ${version}
             WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/client/python/tests)
    set_tests_properties(python/django_${version} PROPERTIES
      LABELS "python;plain" COST 50 SKIP_RETURN_CODE 77 ENVIRONMENT "${python_env}")
  endforeach()
  set_property(TEST python/django_6.0 APPEND PROPERTY LABELS long)
endif()

# Workflows with 10,000 steps, and with 10,000 children.
foreach(test python/test_workflow_worker node/workflow_worker)
  if(TEST ${test})
    get_property(env TEST ${test} PROPERTY ENVIRONMENT)
    if(test MATCHES "^python")
      add_test(NAME ${test}_many COMMAND ${guard} ${PYTHON_PROGRAM} -m unittest
               test_workflow_worker.Workflows.test_many_steps_and_children
               WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/client/python/tests)
    else()
      add_test(NAME ${test}_many COMMAND ${guard} ${NODE_PROGRAM} --test
               ${PROJECT_SOURCE_DIR}/client/node/test/workflow_worker.test.mjs)
    endif()
    set_tests_properties(${test}_many PROPERTIES
      LABELS "plain;long" ENVIRONMENT "${env};MANY=1")
  endif()
endforeach()

# ---- testing() of both packages -----------------------------------------------

if(PYTHON_PROGRAM AND NODE_PROGRAM)
  set(with_lua ${guard} ${CMAKE_CURRENT_SOURCE_DIR}/with_lua)
  add_test(NAME python/test_testing COMMAND ${with_lua} python
           ${PYTHON_PROGRAM} -B -W error -m unittest test_testing
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/client/python/tests)
  add_test(NAME node/testing COMMAND ${with_lua} node ${NODE_PROGRAM} --test
           ${PROJECT_SOURCE_DIR}/client/node/test/testing.test.mjs)
  add_test(NAME python/test_workflows COMMAND ${with_lua} python
           ${PYTHON_PROGRAM} -B -W error -m unittest test_workflows
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/client/python/tests)
  add_test(NAME node/workflows COMMAND ${with_lua} node ${NODE_PROGRAM} --test
           ${PROJECT_SOURCE_DIR}/client/node/test/workflows.test.mjs)
  set_tests_properties(python/test_testing node/testing
                       python/test_workflows node/workflows PROPERTIES
    LABELS plain SKIP_RETURN_CODE 77
    ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/client/python;NODE_PATH=/usr/share/nodejs;STINT_LIBRARY=${PROJECT_BINARY_DIR}/lua/library.lua")
  foreach(language python node) # the tutorial has a step that uses testing()
    add_test(NAME system/test_tutorial_${language} COMMAND ${guard} ${BASH_PROGRAM}
             ${CMAKE_CURRENT_SOURCE_DIR}/system/test_tutorial.sh ${language})
    set_tests_properties(system/test_tutorial_${language} PROPERTIES
      LABELS "system;plain" SKIP_RETURN_CODE 77
      ENVIRONMENT "STINT=$<TARGET_FILE:stint-cli>;PYTHON=${PYTHON_PROGRAM}")
  endforeach()
endif()

# ---- install: the packages of pip and npm --------------------------------------

# install_test(name script [arguments])
function(install_test name script)
  add_test(NAME install/${name} COMMAND ${guard} ${BASH_PROGRAM}
           ${CMAKE_CURRENT_SOURCE_DIR}/install/${script}.sh ${ARGN})
  set_tests_properties(install/${name} PROPERTIES
    LABELS "install;plain" COST 200 TIMEOUT 2400
    ENVIRONMENT "STINT=$<TARGET_FILE:stint-cli>")
endfunction()
install_test(build build)
set_property(TEST install/build PROPERTY FIXTURES_SETUP packages)
foreach(name test_pip test_npm)
  install_test(${name} ${name})
  install_test(${name}_all ${name} all)
  set_property(TEST install/${name} install/${name}_all
               PROPERTY FIXTURES_REQUIRED packages)
  set_property(TEST install/${name}_all APPEND PROPERTY LABELS long)
endforeach()
set_property(TEST system/test_nestjs system/test_node_libraries system/test_python_apps
             PROPERTY FIXTURES_REQUIRED packages)
foreach(language python node)
  install_test(tutorial_${language} ../system/test_tutorial ${language} packages)
  set_tests_properties(install/tutorial_${language} PROPERTIES
    FIXTURES_REQUIRED packages LABELS "install;plain;long")
endforeach()
install_test(test_bare_root test_bare_root)
set_tests_properties(install/test_bare_root PROPERTIES FIXTURES_REQUIRED packages
  LABELS "install;plain;long" SKIP_RETURN_CODE 77) # it needs root

# ---- lint: habits of the sources ----------------------------------------------

foreach(name format tidy shell)
  add_test(NAME lint/${name} COMMAND
           ${CMAKE_CURRENT_SOURCE_DIR}/lint/tool ${name} ${PROJECT_BINARY_DIR})
  set_tests_properties(lint/${name} PROPERTIES
    LABELS "lint;plain" SKIP_RETURN_CODE 77)
endforeach()
if(PYTHON_PROGRAM)
  foreach(name layers limits links luacheck rules)
    add_test(NAME lint/${name} COMMAND ${PYTHON_PROGRAM}
             ${CMAKE_CURRENT_SOURCE_DIR}/lint/${name}.py ${PROJECT_SOURCE_DIR})
    set_tests_properties(lint/${name} PROPERTIES LABELS lint)
  endforeach()
  add_test(NAME lint/generated COMMAND ${PYTHON_PROGRAM} -B
           ${PROJECT_SOURCE_DIR}/tools/generate --check)
  add_test(NAME generate/test_options COMMAND ${PYTHON_PROGRAM} -B
           ${CMAKE_CURRENT_SOURCE_DIR}/generate/test_options.py)
  set_tests_properties(lint/generated generate/test_options PROPERTIES
    LABELS "lint;plain")
endif()
foreach(name node python) # exit 77: its linter could not be installed
  add_test(NAME lint/${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint/${name})
  set_tests_properties(lint/${name} PROPERTIES
    LABELS "lint;plain" SKIP_RETURN_CODE 77)
endforeach()

# ---- Tests that show a sanitizer nothing new ----------------------------------

set(plain_tests lint/layers lint/limits lint/links lint/luacheck lint/rules system/test_clock
  system/test_acl system/test_completion system/test_guard system/test_headers
  system/test_fast_paths system/test_linker system/test_lua_json
  system/test_install_clients system/test_operations_doc system/test_runbooks
  system/test_subproject system/test_brevity system/test_recipes
  system/test_nestjs system/test_node_libraries
  system/test_man system/test_packages system/test_reproducible
  system/test_sbom system/test_guides system/test_symbols
  system/test_failover system/test_golden system/test_redis_disk
  system/test_redis_life system/test_redis_settings system/test_replica
  system/test_reshard system/test_reshard_clients system/test_hung_primary
  system/test_sentinel system/test_versions system/test_python_apps
  script/test_calls script/test_storm)
foreach(name IN LISTS node_tests)
  list(APPEND plain_tests node/${name})
endforeach()
foreach(name IN LISTS python_tests)
  list(APPEND plain_tests python/${name})
endforeach()
foreach(test IN LISTS plain_tests)
  if(TEST ${test})
    set_property(TEST ${test} APPEND PROPERTY LABELS plain)
  endif()
endforeach()

# ---- mutants: do they still fit? tests/mutants/run is for hands -----------------

add_test(NAME mutants/fit COMMAND ${BASH_PROGRAM}
         ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run --check)
set_tests_properties(mutants/fit PROPERTIES
  LABELS "mutants;plain")

# ---- Other versions of the servers and of the clients' libraries ---------------

add_test(NAME versions/servers COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/servers/run)
add_test(NAME versions/clients COMMAND ${guard}
         ${CMAKE_CURRENT_SOURCE_DIR}/clients/run --quick)
set_tests_properties(versions/servers versions/clients PROPERTIES
  LABELS "versions;plain" SKIP_RETURN_CODE 77
  ENVIRONMENT BUILD=${PROJECT_BINARY_DIR})

# ---- hosted: imitations of hosted Redis ----------------------------------------

add_test(NAME hosted/install COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/hosted/install)
set_tests_properties(hosted/install PROPERTIES
  LABELS "hosted;plain" FIXTURES_SETUP hosted COST 100)
# hosted_test(name what tests/hosted/run calls it)
function(hosted_test name test)
  add_test(NAME hosted/${name} COMMAND ${guard}
           ${CMAKE_CURRENT_SOURCE_DIR}/hosted/run ${test})
  set_tests_properties(hosted/${name} PROPERTIES
    LABELS "hosted;plain" FIXTURES_REQUIRED hosted SKIP_RETURN_CODE 77
    ENVIRONMENT "STINT=$<TARGET_FILE:stint-cli>")
endfunction()
hosted_test(urls test_urls)
foreach(name aiven azure dragonfly elasticache elasticache_cluster
        elasticache_serverless failover heroku redis_6 sentinel upstash)
  hosted_test(${name} test_services.Services.test_${name})
endforeach()

# ---- sim ---------------------------------------------------------------------

add_subdirectory(sim)

# ---- fuzz --------------------------------------------------------------------

add_subdirectory(fuzz)

# ---- torture: the checker ----------------------------------------------------

include(torture/checker.cmake)

# ---- model -------------------------------------------------------------------

add_subdirectory(model)

# ---- torture: the campaign ----------------------------------------------------

add_subdirectory(torture)

# ---- Which run where -----------------------------------------------------------

# plain      shows a sanitizer nothing new
# long       repeats work, installs packages or tries every failure: tests/run --long
# sanitized  runs in one process, so tests/run leaves it to the address sanitizer
# servers    also runs with other versions of Redis and Valkey
set_property(TEST system/test_reproducible system/test_subproject
             system/test_brevity system/test_recipes system/test_generated_client
             APPEND PROPERTY LABELS long)
foreach(test script/test_calls script/test_nomem system/test_install_clients)
  if(TEST ${test})
    set_property(TEST ${test} APPEND PROPERTY LABELS long)
  endif()
endforeach()
set_property(TEST system/test_control system/test_depends system/test_fleet
             system/test_recover APPEND PROPERTY LABELS long) # they run as *_acl
set_property(TEST script/test_cluster script/test_fsck script/test_heartbeat
             script/test_offer script/test_queue_task script/test_watch
             system/test_control_acl system/test_evalsha system/test_sentinel
             system/test_tls
             APPEND PROPERTY LABELS servers)
option(STINT_SPARE "Build no test with the label long or sanitized" OFF)
add_custom_target(sanitized-tests DEPENDS child_helper noop)
get_property(tests DIRECTORY PROPERTY TESTS)
foreach(test IN LISTS tests)
  get_property(labels TEST ${test} PROPERTY LABELS)
  get_filename_component(target ${test} NAME)
  if(NOT labels MATCHES "unit|script")
    continue()
  elseif(NOT labels MATCHES "plain|long")
    list(APPEND labels sanitized)
    set_property(TEST ${test} PROPERTY LABELS ${labels})
    add_dependencies(sanitized-tests ${target})
  endif()
  if(STINT_SPARE AND labels MATCHES "long|sanitized" AND NOT "servers" IN_LIST labels)
    set_property(TARGET ${target} PROPERTY EXCLUDE_FROM_ALL ON)
    set_property(TEST ${test} PROPERTY DISABLED ON)
  endif()
endforeach()

# ---- How many fit beside each other --------------------------------------------

# Most tests wait more than they compute: tests/run lets four a core run at once.
# None asks for more than one place: ctest would keep it waiting until the end.
# The longest begin first, so that none is left to run alone.
foreach(test browser/test_dashboard lint/python lint/shell lint/tidy
        system/test_python_apps
        python/test_child script/test_calls script/test_find script/test_nomem
        script/test_spool script/test_wire system/test_cluster
        system/test_install_clients unit/test_testing versions/clients versions/servers)
  if(TEST ${test})
    set_property(TEST ${test} PROPERTY COST 100)
  endif()
endforeach()
# Chromium drops its requests when the campaign adds or removes a network link.
set_property(TEST browser/test_dashboard PROPERTY RESOURCE_LOCK network)
