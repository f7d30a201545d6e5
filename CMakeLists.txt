# SPDX-License-Identifier: MIT
# Stint: a distributed task queue on Redis.
#
# stintcore, stintworker and stintreaper are OBJECT libraries: libstint.so is
# linked from them with hidden symbols, and the tests link the same objects and
# so see everything. This file makes the targets, and each folder adds its own
# files to them. docs/architecture.md says who may include whom.
# Options: BUILD_TESTING, STINT_SANITIZE, STINT_MAINTAINER (of packages),
# STINT_COMMIT (for source that git does not know).
#
# A project that takes this one in, by add_subdirectory or FetchContent, gets the
# library as stint::stint. Whatever concerns a whole build is that project's: so
# programs, tests and installing are for a build of Stint alone.
cmake_minimum_required(VERSION 4.4)

# The version lives in the public header.
file(STRINGS client/include/stint/base.h version_lines
     REGEX "^#define STINT_VERSION_(MAJOR|MINOR|PATCH) +[0-9]+")
foreach(part MAJOR MINOR PATCH)
  string(REGEX MATCH "STINT_VERSION_${part} +([0-9]+)" _ "${version_lines}")
  set(version_${part} "${CMAKE_MATCH_1}")
endforeach()
project(stint VERSION ${version_MAJOR}.${version_MINOR}.${version_PATCH}
        DESCRIPTION "A distributed task queue on Redis" LANGUAGES C)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Stint needs GCC 16 or newer, but ${CMAKE_C_COMPILER} is "
                      "${CMAKE_C_COMPILER_VERSION}.")
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             client/include/stint/base.h)

set(STINT_SANITIZE "" CACHE STRING
    "Sanitizers, e.g. address,undefined or thread; empty: none")
if(PROJECT_IS_TOP_LEVEL)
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
pkg_check_modules(jansson REQUIRED IMPORTED_TARGET GLOBAL jansson)
pkg_check_modules(seal REQUIRED IMPORTED_TARGET libcrypto>=1.1.1 libzstd>=1.4)
pkg_check_modules(openssl REQUIRED IMPORTED_TARGET openssl>=1.1.1)
# Only for the testing mode's module; distributions name it differently.
pkg_search_module(lua51 IMPORTED_TARGET lua5.1 lua-5.1 lua51)

# ---- What holds for every target of ours ------------------------------------

add_library(stint_build INTERFACE)
target_compile_features(stint_build INTERFACE c_std_23)
# POSIX 2008 with XSI (nftw), and what the BSDs have besides (timegm);
# _GNU_SOURCE is for the files that say why.
target_compile_definitions(stint_build INTERFACE
  _XOPEN_SOURCE=700 _DEFAULT_SOURCE=)
if(PROJECT_IS_TOP_LEVEL)
  target_compile_options(stint_build INTERFACE
    -Wall -Wextra -Wshadow -Wstrict-prototypes -Wwrite-strings -Wvla
    -Wconversion -Wno-sign-conversion
    $<$<C_COMPILER_ID:Clang>:-Wno-enum-float-conversion>) # enums are our constants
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
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_BUILD_RPATH_USE_ORIGIN ON) # no path of the build in programs

# ---- The rules, embedded -----------------------------------------------------

# The verbs are those of enum script_id, in its order.
file(STRINGS core/redis/script.h lua_verbs REGEX "^    SCRIPT_[A-Z_]+,$")
list(TRANSFORM lua_verbs REPLACE "^ *SCRIPT_(.*),$" "\\1")
list(TRANSFORM lua_verbs TOLOWER)
file(GLOB_RECURSE lua_files CONFIGURE_DEPENDS lua/*.lua lua/*.awk testing/lua/*.lua)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS core/redis/script.h)
set(lua_made ${PROJECT_BINARY_DIR}/lua/library.lua
             ${PROJECT_BINARY_DIR}/lua/testing.lua)
foreach(verb IN LISTS lua_verbs)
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
  ${PROJECT_BINARY_DIR}/lua/scripts.c)
target_include_directories(stintcore PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include>
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/core>)
target_link_libraries(stintcore
  PUBLIC PkgConfig::hiredis PkgConfig::libevent PkgConfig::jansson
         PkgConfig::seal PkgConfig::openssl ${CMAKE_DL_LIBS}
  PRIVATE stint_build)
target_include_directories(stintcore PRIVATE client/lib)
add_subdirectory(core)
add_subdirectory(client/lib)

add_library(stintreaper OBJECT)
target_include_directories(stintreaper PUBLIC
  client/include core reaper)
target_link_libraries(stintreaper
  PUBLIC PkgConfig::hiredis PkgConfig::libevent PkgConfig::jansson
  PRIVATE stint_build)
add_subdirectory(reaper)

add_library(stintworker OBJECT)
target_include_directories(stintworker PUBLIC
  client/include core reaper worker)
target_link_libraries(stintworker
  PUBLIC PkgConfig::hiredis PkgConfig::libevent PkgConfig::jansson
         ${CMAKE_DL_LIBS}
  PRIVATE stint_build)
add_subdirectory(worker)

add_library(stint SHARED)
target_include_directories(stint INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include>
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(stint PRIVATE
  stintcore stintworker stintreaper stint_build)
# The headers return values of jansson, which programs must be able to read.
target_link_libraries(stint INTERFACE PkgConfig::jansson)
add_library(stint::stint ALIAS stint)
set_target_properties(stint PROPERTIES LINKER_LANGUAGE C)
if(NOT STINT_SANITIZE)
  target_link_options(stint PRIVATE -Wl,--no-undefined)
endif()
# The soname does not follow the version. It changes only when the ABI breaks,
# because every program that is linked against the library asks for this name.
set(stint_soversion 0.4)
set_target_properties(stint PROPERTIES
  VERSION ${PROJECT_VERSION} SOVERSION ${stint_soversion})

# ---- The testing mode: a module that libstint loads for "memory:" ------------

# As objects, too: tests look inside.
if(lua51_FOUND)
  add_library(stintmemory OBJECT)
  target_include_directories(stintmemory
    PUBLIC client/include core testing/memory
    PRIVATE ${hiredis_INCLUDE_DIRS})
  target_link_libraries(stintmemory
    PUBLIC PkgConfig::lua51 m PRIVATE stint_build)

  add_library(stint-memory MODULE core/text/buf.c core/err.c
              core/text/sha1.c)
  target_link_libraries(stint-memory PRIVATE
    stintmemory PkgConfig::openssl stint_build)
  target_link_options(stint-memory PRIVATE
    -Wl,--version-script=${PROJECT_SOURCE_DIR}/testing/memory/module.map)
  set_target_properties(stint-memory PROPERTIES
    PREFIX "" OUTPUT_NAME libstint-memory
    LINK_DEPENDS ${PROJECT_SOURCE_DIR}/testing/memory/module.map)
  message(STATUS "Lua 5.1 found: memory: (stint/testing.h) is built")
else()
  message(STATUS "Lua 5.1 not found: memory: (stint/testing.h) is not built")
endif()
add_subdirectory(testing)

if(NOT PROJECT_IS_TOP_LEVEL)
  if(TARGET stint-memory)
    add_dependencies(stint stint-memory) # it lies beside the library
  endif()
  return()
endif()

# ---- The HTTP face, for the program -------------------------------------------

pkg_check_modules(libevent_openssl IMPORTED_TARGET libevent_openssl)
pkg_check_modules(zlib REQUIRED IMPORTED_TARGET zlib)
find_library(crypt_LIBRARY crypt REQUIRED)
file(GLOB_RECURSE web_files CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}/broker/web
  broker/web/*.html broker/web/*.css broker/web/*.js broker/web/*.svg)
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

# libstint does not need the files of core/ in this list.
add_library(stinthttp OBJECT
  core/task/public_json.c
  core/task/settings_json.c
  core/text/json_build.c
  ${PROJECT_BINARY_DIR}/broker/assets.c
  ${PROJECT_BINARY_DIR}/broker/openapi.c)
target_include_directories(stinthttp PUBLIC client/include core broker client/lib)
target_link_libraries(stinthttp
  PUBLIC m PkgConfig::libevent PkgConfig::jansson ${crypt_LIBRARY}
         PkgConfig::seal PkgConfig::zlib
  PRIVATE stint_build)
if(libevent_openssl_FOUND)
  target_compile_definitions(stinthttp PRIVATE STINT_HAVE_HTTPS)
  target_link_libraries(stinthttp PUBLIC
    PkgConfig::libevent_openssl PkgConfig::openssl)
endif()
add_subdirectory(broker)

# ---- The program: of core/ it sees what the HTTP face sees ---------------

# The screen of stint top; without it there is stint top --once.
pkg_check_modules(ncursesw IMPORTED_TARGET ncursesw)
# It compiles some files of core/ again, because libstint hides their symbols.
add_executable(stint-cli
  core/err.c
  core/home.c
  core/system_trust.c
  core/task/audit_entry.c
  core/task/changes.c
  core/task/keyed_digest.c
  core/task/keyring.c
  core/task/limit_settings.c
  core/task/option_table.c
  core/task/run_frame.c
  core/task/seal.c
  core/task/task_kind.c
  core/task/unique_key.c
  core/text/buf.c
  core/text/json_read.c
  core/text/json_text.c
  core/text/json_write.c
  core/text/last_line.c
  core/text/log.c
  core/text/sha1.c
  core/text/text_file.c
  core/text/time_text.c
  core/text/utf8.c
  core/text/word_distance.c
  core/time/calendar.c
  core/time/clock.c
  core/time/cron.c
  core/time/sheet_time.c
  core/time/zone.c
  core/time/zone_rule.c)
target_link_libraries(stint-cli PRIVATE
  stint stinthttp PkgConfig::jansson PkgConfig::seal PkgConfig::openssl
  stint_build m)
target_include_directories(stint-cli PRIVATE client/cli)
add_subdirectory(client/cli)
include(cmake/commit.cmake)
include(cmake/carried.cmake)
if(ncursesw_FOUND)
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
set_source_files_properties(client/cli/bench/bench_ceiling.c PROPERTIES
  COMPILE_DEFINITIONS "STINT_LIBEXEC_DIR=\"${stint_libexec}\"")
if(IS_ABSOLUTE "${CMAKE_INSTALL_LIBDIR}")
  set(stint_rpath "${CMAKE_INSTALL_LIBDIR}")
else()
  set(stint_rpath "$ORIGIN/../${CMAKE_INSTALL_LIBDIR}")
endif()
set_target_properties(stint-cli PROPERTIES
  OUTPUT_NAME stint INSTALL_RPATH "${stint_rpath}")
# DT_RUNPATH, which LD_LIBRARY_PATH overrides. Not every linker has this default.
target_link_options(stint-cli PRIVATE LINKER:--enable-new-dtags)

add_subdirectory(bench)
include(cmake/install.cmake)
include(cmake/packages.cmake)
include(cmake/clients.cmake)
include(cmake/bundle.cmake)

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
