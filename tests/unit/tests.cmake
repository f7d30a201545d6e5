# SPDX-License-Identifier: MIT
# Each file test_*.c is a test without a Redis. Below is what some of them need besides.

set(of_memory test_memory_redis test_testing test_scenarios)
stint_find_tests(names unit/test_*.c ${of_memory})
foreach(name IN LISTS names)
  stint_c_test(unit ${name} unit/${name}.c)
endforeach()
set(vectors VECTORS_DIR="${tests_dir}/vectors")
target_compile_definitions(test_vectors PRIVATE ${vectors})

# ---- The broker, which is part of the program ----------------------------------

target_sources(test_api PRIVATE unit/fake_call.c
  ${PROJECT_SOURCE_DIR}/broker/api/api_input.c
  ${PROJECT_SOURCE_DIR}/broker/api/api_json.c
  ${PROJECT_SOURCE_DIR}/broker/http/hide.c
  ${PROJECT_SOURCE_DIR}/core/task/public_json.c
  ${PROJECT_SOURCE_DIR}/core/text/json_build.c)
target_include_directories(test_api PRIVATE ${PROJECT_SOURCE_DIR}/broker)
foreach(name test_gate test_http_auth test_http_request test_metrics test_openapi
        test_text_file)
  target_link_libraries(${name} PRIVATE stinthttp)
endforeach()

# ---- The command line, which is no library ---------------------------------------

# stint_link_cli(TARGET files of client/cli, without .c)
function(stint_link_cli target)
  list(TRANSFORM ARGN REPLACE "(.+)" "${PROJECT_SOURCE_DIR}/client/cli/\\1.c")
  target_sources(${target} PRIVATE ${ARGN})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/client/cli)
endfunction()
stint_link_cli(test_text output/safe_text)
stint_link_cli(test_terminal output/safe_text output/terminal)
stint_link_cli(test_top output/safe_text
  top/top_frame top/top_model top/top_panes top/top_view)
set(entries_parts input/csv input/csv_task input/entries input/entry_options
  input/options input/service_url input/source input/typed_time
  output/log_print output/print output/safe_text ../../core/text/json_build)
stint_link_cli(test_entries ${entries_parts})
stint_link_cli(test_histogram bench/histogram)
target_link_libraries(test_histogram PRIVATE m)

# ---- The worker -------------------------------------------------------------------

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
  target_sources(${name} PRIVATE unit/children_fixture.c)
  add_dependencies(${name} child_helper)
  target_compile_definitions(${name} PRIVATE
    CHILD_HELPER="$<TARGET_FILE:child_helper>")
endforeach()

# ---- The module behind memory:, which is built where there is Lua ------------------

if(TARGET stintmemory)
  stint_c_test(unit test_memory_redis unit/test_memory_redis.c)
  target_link_libraries(test_memory_redis PRIVATE stintmemory)
  # Like a user's program, these link libstint, which finds the module beside itself.
  foreach(name test_testing test_scenarios)
    add_executable(${name} unit/${name}.c)
    add_dependencies(${name} stint-memory)
    target_link_libraries(${name} PRIVATE
      stint stint_build PkgConfig::cmocka PkgConfig::jansson)
    stint_program_test(unit ${name})
  endforeach()
  target_compile_definitions(test_scenarios PRIVATE ${vectors})
endif()
