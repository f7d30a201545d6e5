# SPDX-License-Identifier: MIT
# Stint: a distributed task queue on Redis.
#
# stintcore, stintworker and stintbroker are OBJECT libraries: libstint.so is
# linked from them with hidden symbols, and the tests link the same objects and
# so see everything. Who may include whom is enforced by the include paths.
# Options: BUILD_TESTING, STINT_SANITIZE, STINT_MAINTAINER (of packages).
#
# A project that takes this one in, by add_subdirectory or FetchContent, gets the
# library as stint::stint. Whatever concerns a whole build is that project's: so
# programs, tests and installing are for a build of Stint alone.
cmake_minimum_required(VERSION 3.18)

# The version lives in the public header.
file(STRINGS client/include/stint/base.h version_lines
     REGEX "^#define STINT_VERSION_(MAJOR|MINOR|PATCH) +[0-9]+")
foreach(part MAJOR MINOR PATCH)
  string(REGEX MATCH "STINT_VERSION_${part} +([0-9]+)" _ "${version_lines}")
  set(version_${part} "${CMAKE_MATCH_1}")
endforeach()
project(stint VERSION ${version_MAJOR}.${version_MINOR}.${version_PATCH}
        DESCRIPTION "A distributed task queue on Redis" LANGUAGES C)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             client/include/stint/base.h)

set(STINT_SANITIZE "" CACHE STRING
    "Sanitizers, e.g. address,undefined or thread; empty: none")
string(COMPARE EQUAL "${CMAKE_SOURCE_DIR}" "${PROJECT_SOURCE_DIR}" stint_alone)
if(stint_alone)
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "Build type" FORCE)
  endif()
  # Of a test that hangs; a busy machine may need minutes for one that does not.
  set(DART_TESTING_TIMEOUT 900 CACHE STRING "seconds a test may take")
  include(CTest) # option BUILD_TESTING
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON) # for clang-tidy
endif()
include(GNUInstallDirs)
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(hiredis REQUIRED IMPORTED_TARGET hiredis)
pkg_check_modules(libevent REQUIRED IMPORTED_TARGET libevent)
pkg_check_modules(jansson REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(seal REQUIRED IMPORTED_TARGET libcrypto>=1.1.1 libzstd>=1.4)
pkg_check_modules(openssl REQUIRED IMPORTED_TARGET openssl>=1.1.1)
# Only for the testing mode's module; distributions name it differently.
pkg_search_module(lua51 IMPORTED_TARGET lua5.1 lua-5.1 lua51)

# ---- What holds for every target of ours ------------------------------------

add_library(stint_build INTERFACE)
target_compile_features(stint_build INTERFACE c_std_11)
# POSIX 2008 with XSI (nftw), and what the BSDs have besides (timegm);
# _GNU_SOURCE is for the files that say why.
target_compile_definitions(stint_build INTERFACE
  _XOPEN_SOURCE=700 _DEFAULT_SOURCE=)
if(stint_alone)
  target_compile_options(stint_build INTERFACE
    -Wall -Wextra -Wshadow -Wstrict-prototypes -Wwrite-strings -Wvla
    -Wconversion -Wno-sign-conversion)
else() # another project's -Werror is about its own code
  target_compile_options(stint_build INTERFACE -Wno-error)
endif()
target_link_libraries(stint_build INTERFACE Threads::Threads)
if(STINT_SANITIZE)
  # At -Og gcc does not see how large numbers get, and warns of every snprintf.
  target_compile_options(stint_build INTERFACE
    -fsanitize=${STINT_SANITIZE} -fno-omit-frame-pointer -Og -g1
    $<$<C_COMPILER_ID:GNU>:-Wno-format-truncation>)
  if(STINT_SANITIZE MATCHES "undefined")
    target_compile_options(stint_build INTERFACE -fno-sanitize-recover=undefined)
  endif()
  target_link_options(stint_build INTERFACE -fsanitize=${STINT_SANITIZE})
endif()
include(cmake/harden.cmake)
stint_harden(stint_build)
set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_BUILD_RPATH_USE_ORIGIN ON) # no path of the build in programs

# ---- The rules, embedded -----------------------------------------------------

# The verbs are those of enum script_id, in its order; lua/join names the preludes.
file(STRINGS core/redis/script.h lua_verbs REGEX "^    SCRIPT_[A-Z_]+,$")
list(TRANSFORM lua_verbs REPLACE "^ *SCRIPT_(.*),$" "\\1")
list(TRANSFORM lua_verbs TOLOWER)
file(READ lua/join lua_join)
string(REGEX MATCHALL "prelude(_[a-z]+)*|testing/[a-z]+" lua_files "${lua_join}")
list(TRANSFORM lua_files REPLACE ".+" "${PROJECT_SOURCE_DIR}/lua/\\0.lua")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             core/redis/script.h lua/join)
set(lua_made ${PROJECT_BINARY_DIR}/lua/library.lua
             ${PROJECT_BINARY_DIR}/lua/testing.lua)
foreach(verb IN LISTS lua_verbs)
  list(APPEND lua_files ${PROJECT_SOURCE_DIR}/lua/${verb}.lua)
  list(APPEND lua_made ${PROJECT_BINARY_DIR}/lua/${verb}.lua)
endforeach()
string(REPLACE ";" "," lua_verbs_arg "${lua_verbs}")
add_custom_command(
  OUTPUT ${PROJECT_BINARY_DIR}/lua/scripts.c
  BYPRODUCTS ${lua_made}
  COMMAND ${CMAKE_COMMAND} -D "VERBS=${lua_verbs_arg}"
          -D "IN=${PROJECT_SOURCE_DIR}/lua" -D "OUT=${PROJECT_BINARY_DIR}/lua"
          -P ${PROJECT_SOURCE_DIR}/cmake/embed_lua.cmake
  DEPENDS ${lua_files} ${PROJECT_SOURCE_DIR}/lua/join
          ${PROJECT_SOURCE_DIR}/cmake/embed_lua.cmake
  COMMENT "Embedding lua/"
  VERBATIM)

# ---- Libraries ---------------------------------------------------------------

add_library(stintcore OBJECT
  client/lib/access.c
  client/lib/ask.c
  client/lib/async.c
  client/lib/async_calls.c
  client/lib/async_listen.c
  client/lib/async_wait.c
  client/lib/batch_join.c
  client/lib/batches.c
  client/lib/breakers.c
  client/lib/change_matching.c
  client/lib/change_task.c
  client/lib/client.c
  client/lib/cron_next.c
  client/lib/doctor.c
  client/lib/doctor_fleet.c
  client/lib/doctor_keeping.c
  client/lib/doctor_server.c
  client/lib/doctor_version.c
  client/lib/edit_task.c
  client/lib/event_cursor.c
  client/lib/event_page.c
  client/lib/event_reader.c
  client/lib/events.c
  client/lib/failures.c
  client/lib/fiber.c
  client/lib/fleet.c
  client/lib/follow_task.c
  client/lib/forget.c
  client/lib/fsck.c
  client/lib/fsck_batches.c
  client/lib/fsck_keys.c
  client/lib/graph.c
  client/lib/history.c
  client/lib/ids_exist.c
  client/lib/library.c
  client/lib/limits.c
  client/lib/stray_limits.c
  client/lib/listing.c
  client/lib/locate.c
  client/lib/measures.c
  client/lib/missing.c
  client/lib/open.c
  client/lib/parents.c
  client/lib/parents_there.c
  client/lib/parts.c
  client/lib/queue.c
  client/lib/queue_and_wait.c
  client/lib/queue_check.c
  client/lib/queue_cycle.c
  client/lib/queue_declared.c
  client/lib/queue_confirm.c
  client/lib/queue_order.c
  client/lib/queue_send.c
  client/lib/queue_task.c
  client/lib/regroup.c
  client/lib/repair.c
  client/lib/requeue.c
  client/lib/requeue_tasks.c
  client/lib/search.c
  client/lib/search_ended.c
  client/lib/search_filter.c
  client/lib/server.c
  client/lib/settings.c
  client/lib/signal_task.c
  client/lib/spool.c
  client/lib/spool_aside.c
  client/lib/spool_dir.c
  client/lib/spool_format.c
  client/lib/spool_refused.c
  client/lib/spool_replay.c
  client/lib/spool_send.c
  client/lib/spool_status.c
  client/lib/spool_step.c
  client/lib/status.c
  client/lib/store_fiber.c
  client/lib/time_check.c
  client/lib/wait.c
  client/lib/watch.c
  client/lib/why.c
  core/array.c
  core/err.c
  core/notify.c
  core/redis/args.c
  core/redis/conf.c
  core/redis/conf_query.c
  core/redis/conf_resolve.c
  core/redis/conf_write.c
  core/redis/embedded.c
  core/redis/info.c
  core/redis/memory_link.c
  core/redis/net_name.c
  core/redis/net_tls.c
  core/redis/part.c
  core/redis/reply_arena.c
  core/redis/reply_limit.c
  core/redis/script.c
  core/redis/sentinel.c
  core/redis/sentinel_async.c
  core/redis/slots.c
  core/redis/store_async.c
  core/redis/store_cluster.c
  core/redis/store_cluster_async.c
  core/redis/store_cluster_sync.c
  core/redis/store_net.c
  core/redis/store_open.c
  core/redis/store_open_async.c
  core/redis/store_sync.c
  core/redis/tls_trust.c
  core/sized.c
  core/system_trust.c
  core/task/changes.c
  core/task/durability.c
  core/task/keyring.c
  core/task/seal.c
  core/task/step_value.c
  core/task/task.c
  core/task/task_edit.c
  core/task/task_fields.c
  core/task/task_meaning.c
  core/task/task_name.c
  core/task/task_shown.c
  core/task/task_state.c
  core/task/unique_key.c
  core/text/buf.c
  core/text/crc32c.c
  core/text/error_digest.c
  core/text/json_flat.c
  core/text/json_text.c
  core/text/last_line.c
  core/text/log.c
  core/text/name_map.c
  core/text/sha1.c
  core/text/text_file.c
  core/text/time_text.c
  core/text/utf8.c
  core/text/utf8_clean.c
  core/time/calendar.c
  core/time/clock.c
  core/time/cron.c
  core/time/heartbeat.c
  core/time/zone.c
  core/time/zone_rule.c
  ${PROJECT_BINARY_DIR}/lua/scripts.c)
target_include_directories(stintcore PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include>
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/core>)
target_link_libraries(stintcore
  PUBLIC PkgConfig::hiredis PkgConfig::libevent PkgConfig::jansson
         PkgConfig::seal PkgConfig::openssl ${CMAKE_DL_LIBS}
  PRIVATE stint_build)

add_library(stintbroker OBJECT
  broker/duties.c
  broker/reaper.c
  broker/reaper_list.c)
target_include_directories(stintbroker PUBLIC
  client/include core broker)
target_link_libraries(stintbroker
  PUBLIC PkgConfig::hiredis PkgConfig::libevent PkgConfig::jansson
  PRIVATE stint_build)

add_library(stintworker OBJECT
  worker/announce.c
  worker/calls/assign.c
  worker/calls/batch.c
  worker/calls/call.c
  worker/calls/fleet_heartbeat.c
  worker/calls/groups.c
  worker/calls/heartbeat.c
  worker/calls/left_tasks.c
  worker/calls/live_output.c
  worker/calls/namesakes.c
  worker/calls/offer.c
  worker/calls/parent_results.c
  worker/calls/record.c
  worker/calls/state.c
  worker/calls/unwoken.c
  worker/calls/wakeups.c
  worker/config.c
  worker/config_build.c
  worker/config_task.c
  worker/connections.c
  worker/cores.c
  worker/decide/collect.c
  worker/decide/drain.c
  worker/decide/leave.c
  worker/decide/offers.c
  worker/decide/rooms.c
  worker/decide/share.c
  worker/decide/stop.c
  worker/decide/tick.c
  worker/discover.c
  worker/executors.c
  worker/files.c
  worker/held/common_signal.c
  worker/held/execute.c
  worker/held/gathering.c
  worker/held/held.c
  worker/held/outcome.c
  worker/held/sealed.c
  worker/held/step.c
  worker/held/zones.c
  worker/loop.c
  worker/reload.c
  worker/run/account.c
  worker/run/again.c
  worker/run/capture.c
  worker/run/cgroup.c
  worker/run/child.c
  worker/run/children.c
  worker/run/collection.c
  worker/run/confine.c
  worker/run/echo.c
  worker/run/ending.c
  worker/run/environment.c
  worker/run/frame.c
  worker/run/grant.c
  worker/run/guard.c
  worker/run/inline.c
  worker/run/nursery.c
  worker/run/offspring.c
  worker/run/orphan.c
  worker/run/placeholder.c
  worker/run/pool_end.c
  worker/run/pool_fork.c
  worker/run/pool_place.c
  worker/run/pool_room.c
  worker/run/pool_run.c
  worker/run/pool_sharing.c
  worker/run/pool_start.c
  worker/run/pools.c
  worker/run/proc_file.c
  worker/run/process.c
  worker/run/program.c
  worker/run/program_steps.c
  worker/run/quantity.c
  worker/run/quiet_write.c
  worker/run/reap.c
  worker/run/resident.c
  worker/run/resident_start.c
  worker/run/result.c
  worker/run/run_progress.c
  worker/run/serve.c
  worker/run/stint_run.c
  worker/run/string_list.c
  worker/run/template.c
  worker/run/thread.c
  worker/sources.c
  worker/stint_worker.c
  worker/supervisor.c
  worker/testing.c
  worker/trouble.c
  worker/trusted.c
  worker/worker.c)
target_include_directories(stintworker PUBLIC
  client/include core worker worker/run broker)
set_source_files_properties(worker/testing.c PROPERTIES
  INCLUDE_DIRECTORIES ${PROJECT_SOURCE_DIR}/client/lib) # client_memory.h
target_link_libraries(stintworker
  PUBLIC PkgConfig::hiredis PkgConfig::libevent PkgConfig::jansson
         ${CMAKE_DL_LIBS}
  PRIVATE stint_build)

add_library(stint SHARED)
target_include_directories(stint INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include>
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(stint PRIVATE
  stintcore stintworker stintbroker stint_build)
add_library(stint::stint ALIAS stint)
set_target_properties(stint PROPERTIES LINKER_LANGUAGE C)
if(NOT STINT_SANITIZE)
  target_link_options(stint PRIVATE -Wl,--no-undefined)
endif()
if(PROJECT_VERSION_MAJOR EQUAL 0)
  set(stint_soversion 0.${PROJECT_VERSION_MINOR})
else()
  set(stint_soversion ${PROJECT_VERSION_MAJOR})
endif()
set_target_properties(stint PROPERTIES
  VERSION ${PROJECT_VERSION} SOVERSION ${stint_soversion})

# ---- The testing mode: a module that libstint loads for "memory:" ------------

# As objects, too: tests look inside.
if(lua51_FOUND)
  add_library(stintmemory OBJECT
    core/redis/memory/cmd_hash.c
    core/redis/memory/cmd_list.c
    core/redis/memory/cmd_server.c
    core/redis/memory/cmd_set.c
    core/redis/memory/cmd_stream.c
    core/redis/memory/cmd_string.c
    core/redis/memory/cmd_zset.c
    core/redis/memory/command.c
    core/redis/memory/dict.c
    core/redis/memory/fcall.c
    core/redis/memory/keyspace.c
    core/redis/memory/library.c
    core/redis/memory/list.c
    core/redis/memory/memory.c
    core/redis/memory/module.c
    core/redis/memory/pool.c
    core/redis/memory/reply.c
    core/redis/memory/script.c
    core/redis/memory/store_memory.c
    core/redis/memory/str.c
    core/redis/memory/zset.c)
  target_include_directories(stintmemory
    PUBLIC client/include core core/redis/memory
    PRIVATE ${hiredis_INCLUDE_DIRS})
  target_link_libraries(stintmemory
    PUBLIC PkgConfig::lua51 m PRIVATE stint_build)

  add_library(stint-memory MODULE core/text/buf.c core/err.c
              core/text/sha1.c)
  target_link_libraries(stint-memory PRIVATE stintmemory stint_build)
  target_link_options(stint-memory PRIVATE
    -Wl,--version-script=${PROJECT_SOURCE_DIR}/core/redis/memory/module.map)
  set_target_properties(stint-memory PROPERTIES
    PREFIX "" OUTPUT_NAME libstint-memory
    LINK_DEPENDS ${PROJECT_SOURCE_DIR}/core/redis/memory/module.map)
  message(STATUS "Lua 5.1 found: memory: (stint/testing.h) is built")
else()
  message(STATUS "Lua 5.1 not found: memory: (stint/testing.h) is not built")
endif()

if(NOT stint_alone)
  if(TARGET stint-memory)
    add_dependencies(stint stint-memory) # it lies beside the library
  endif()
  return()
endif()

# ---- The HTTP face: of public headers, for the program ------------------------

pkg_check_modules(libevent_openssl IMPORTED_TARGET libevent_openssl)
pkg_check_modules(zlib REQUIRED IMPORTED_TARGET zlib)
find_library(crypt_LIBRARY crypt REQUIRED)
set(web_files
  actions.js agenda.js api.js app.js audit.js batches.js breaker.js chart.js
  counts.js dialog.js dom.js edit.js errors.js events.js filter.js format.js
  graph.js group.js groups.js history.js icon.svg index.html limits.js live.js
  login.js overview.js parts.css parts.js place.js queue.js scan.js
  schedules.js signal.js stale.js style.css table.js task.js tasks.js theme.js
  traceback.js workers.js zone.js)
list(TRANSFORM web_files PREPEND ${PROJECT_SOURCE_DIR}/broker/web/
     OUTPUT_VARIABLE web_paths)
string(REPLACE ";" "," web_files_arg "${web_files}")
add_custom_command(
  OUTPUT ${PROJECT_BINARY_DIR}/broker/assets.c
  COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/broker
  COMMAND ${CMAKE_COMMAND} -D "FILES=${web_files_arg}"
          -D "IN=${PROJECT_SOURCE_DIR}/broker/web"
          -D "OUT=${PROJECT_BINARY_DIR}/broker/assets.c"
          -P ${PROJECT_SOURCE_DIR}/cmake/embed_web.cmake
  DEPENDS ${web_paths} ${PROJECT_SOURCE_DIR}/cmake/embed_web.cmake
  COMMENT "Embedding broker/web/"
  VERBATIM)

configure_file(broker/api/openapi.json broker/openapi.json @ONLY)
add_custom_command(
  OUTPUT ${PROJECT_BINARY_DIR}/broker/openapi.c
  COMMAND ${CMAKE_COMMAND} -D FILES=openapi.json -D TABLE=openapi
          -D "IN=${PROJECT_BINARY_DIR}/broker"
          -D "OUT=${PROJECT_BINARY_DIR}/broker/openapi.c"
          -P ${PROJECT_SOURCE_DIR}/cmake/embed_web.cmake
  DEPENDS ${PROJECT_BINARY_DIR}/broker/openapi.json
          ${PROJECT_SOURCE_DIR}/cmake/embed_web.cmake
  COMMENT "Embedding broker/api/openapi.json"
  VERBATIM)

# libstint does not need the two files of core/ in this list.
add_library(stinthttp OBJECT
  broker/api/api_actions.c
  broker/api/api_batches.c
  broker/api/api_breaker.c
  broker/api/api_copy.c
  broker/api/api_cron.c
  broker/api/api_errors.c
  broker/api/api_events.c
  broker/api/api_failed.c
  broker/api/api_filter.c
  broker/api/api_groups.c
  broker/api/api_history.c
  broker/api/api_input.c
  broker/api/api_json.c
  broker/api/api_limits.c
  broker/api/api_list.c
  broker/api/api_queue.c
  broker/api/api_service.c
  broker/api/api_tasks.c
  broker/api/api_timeline.c
  broker/api/api_workers.c
  broker/http/access.c
  broker/http/admit.c
  broker/http/answer.c
  broker/http/audit.c
  broker/http/auth.c
  broker/http/broker.c
  broker/http/broker_config.c
  broker/http/conn.c
  broker/http/cors.c
  broker/http/gate.c
  broker/http/gzip.c
  broker/http/handle_login.c
  broker/http/handle_root.c
  broker/http/head.c
  broker/http/http_call.c
  broker/http/https.c
  broker/http/proxy.c
  broker/http/rate.c
  broker/http/request.c
  broker/http/routes.c
  broker/http/secret.c
  broker/http/service_manager.c
  broker/http/session.c
  broker/http/shared_answers.c
  broker/http/stream.c
  broker/http/target.c
  broker/http/verify.c
  broker/metrics/autoscale.c
  broker/metrics/health.c
  broker/metrics/metric_writer.c
  broker/metrics/metrics.c
  broker/metrics/snapshot.c
  broker/webhook/alerts.c
  broker/webhook/webhook.c
  broker/webhook/webhook_config.c
  broker/webhook/webhook_page.c
  broker/webhook/webhook_send.c
  broker/webhook/webhook_sign.c
  core/public_json.c
  core/text/json_build.c
  ${PROJECT_BINARY_DIR}/broker/assets.c
  ${PROJECT_BINARY_DIR}/broker/openapi.c)
target_include_directories(stinthttp PUBLIC
  client/include broker/http broker/api broker/metrics broker/webhook
  core) # public_json.h, bounds.h, err.h, task/changes.h, text/, time/clock.h
target_link_libraries(stinthttp
  PUBLIC m PkgConfig::libevent PkgConfig::jansson ${crypt_LIBRARY}
         PkgConfig::seal PkgConfig::zlib
  PRIVATE stint_build)
if(libevent_openssl_FOUND)
  target_compile_definitions(stinthttp PRIVATE STINT_HAVE_HTTPS)
  target_link_libraries(stinthttp PUBLIC
    PkgConfig::libevent_openssl PkgConfig::openssl)
endif()

# ---- The program: of core/ it sees what the HTTP face sees ---------------

# The screen of stint top; without it there is stint top --once.
pkg_check_modules(ncursesw IMPORTED_TARGET ncursesw)
# It compiles some files of core/ again, because libstint hides their symbols.
add_executable(stint-cli
  client/cli/bench_bulk.c
  client/cli/bench_ceiling.c
  client/cli/bench_clean.c
  client/cli/bench_crew.c
  client/cli/bench_groups.c
  client/cli/bench_load.c
  client/cli/bench_lone.c
  client/cli/bench_open.c
  client/cli/bench_schedule.c
  client/cli/bench_show.c
  client/cli/cmd_batch.c
  client/cli/cmd_bench.c
  client/cli/cmd_broker.c
  client/cli/cmd_change.c
  client/cli/cmd_completion.c
  client/cli/cmd_cron.c
  client/cli/cmd_doctor.c
  client/cli/cmd_embedded.c
  client/cli/cmd_errors.c
  client/cli/cmd_events.c
  client/cli/cmd_fleet.c
  client/cli/cmd_fsck.c
  client/cli/cmd_graph.c
  client/cli/cmd_group.c
  client/cli/cmd_key.c
  client/cli/cmd_library.c
  client/cli/cmd_limit.c
  client/cli/cmd_list.c
  client/cli/cmd_queue_task.c
  client/cli/cmd_signal.c
  client/cli/cmd_spool.c
  client/cli/cmd_stats.c
  client/cli/cmd_task_status.c
  client/cli/cmd_top.c
  client/cli/cmd_wait.c
  client/cli/cmd_why.c
  client/cli/cmd_worker.c
  client/cli/cmd_workers.c
  client/cli/colour.c
  client/cli/completion_bash.c
  client/cli/completion_fish.c
  client/cli/completion_zsh.c
  client/cli/csv.c
  client/cli/csv_task.c
  client/cli/entries.c
  client/cli/filter.c
  client/cli/follow.c
  client/cli/histogram.c
  client/cli/launcher.c
  client/cli/lines.c
  client/cli/log_print.c
  client/cli/main.c
  client/cli/matching.c
  client/cli/options.c
  client/cli/print.c
  client/cli/progress.c
  client/cli/queue_file.c
  client/cli/record.c
  client/cli/safe_text.c
  client/cli/source.c
  client/cli/stats_functions.c
  client/cli/table.c
  client/cli/terminal.c
  client/cli/top_change.c
  client/cli/top_frame.c
  client/cli/top_look.c
  client/cli/top_model.c
  client/cli/top_panes.c
  client/cli/top_view.c
  client/cli/worker_child.c
  core/err.c
  core/system_trust.c
  core/task/changes.c
  core/task/keyring.c
  core/task/seal.c
  core/task/unique_key.c
  core/text/json_text.c
  core/text/last_line.c
  core/text/log.c
  core/text/sha1.c
  core/text/text_file.c
  core/text/time_text.c
  core/text/utf8.c
  core/time/clock.c)
target_link_libraries(stint-cli PRIVATE
  stint stinthttp PkgConfig::jansson PkgConfig::seal PkgConfig::openssl
  stint_build m)
if(ncursesw_FOUND)
  target_sources(stint-cli PRIVATE
    client/cli/top_screen.c client/cli/top_curses.c)
  # Not its flags: they define another _XOPEN_SOURCE.
  target_include_directories(stint-cli SYSTEM PRIVATE
    ${ncursesw_INCLUDE_DIRS})
  target_link_libraries(stint-cli PRIVATE
    ${ncursesw_LINK_LIBRARIES} PkgConfig::libevent)
  target_compile_definitions(stint-cli PRIVATE STINT_HAVE_CURSES)
  message(STATUS "ncurses ${ncursesw_VERSION} found: stint top is built")
else()
  message(STATUS "ncursesw not found: of stint top only --once is built")
endif()
# Where `stint bench` finds the raw scripts' program: as seen from the program.
if(IS_ABSOLUTE "${CMAKE_INSTALL_LIBEXECDIR}")
  set(stint_libexec "${CMAKE_INSTALL_LIBEXECDIR}/stint")
else()
  file(RELATIVE_PATH stint_libexec "/${CMAKE_INSTALL_BINDIR}"
       "/${CMAKE_INSTALL_LIBEXECDIR}/stint")
endif()
set_source_files_properties(client/cli/bench_ceiling.c PROPERTIES
  COMPILE_DEFINITIONS "STINT_LIBEXEC_DIR=\"${stint_libexec}\"")
if(IS_ABSOLUTE "${CMAKE_INSTALL_LIBDIR}")
  set(stint_rpath "${CMAKE_INSTALL_LIBDIR}")
else()
  set(stint_rpath "$ORIGIN/../${CMAKE_INSTALL_LIBDIR}")
endif()
set_target_properties(stint-cli PROPERTIES
  OUTPUT_NAME stint INSTALL_RPATH "${stint_rpath}")

add_subdirectory(bench)
include(cmake/install.cmake)
include(cmake/packages.cmake)
include(cmake/clients.cmake)
include(cmake/bundle.cmake)

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
