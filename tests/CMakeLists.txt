# SPDX-License-Identifier: MIT
# The tests. Those of unit/, script/, library/, system/ and the two packages are found by the
# names of their files. sizes.cmake says which of them each form of tests/run runs.

pkg_check_modules(cmocka REQUIRED IMPORTED_TARGET cmocka)
set(tests_dir ${CMAKE_CURRENT_SOURCE_DIR})
set(python python3) # that of tests/pins/runtimes

# Some hundred programs link all objects. That is several times faster with gold, and
# without the data for a debugger, which only a Debug build and the sanitizers keep.
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=gold has_gold)
if(has_gold AND CMAKE_C_COMPILER_ID STREQUAL GNU)
  add_link_options(-fuse-ld=gold)
endif()
if(NOT STINT_SANITIZE)
  add_link_options($<$<NOT:$<CONFIG:Debug>>:LINKER:--strip-debug>)
endif()

include(sizes.cmake)
include(register.cmake)

include(unit/tests.cmake)
include(script/tests.cmake)
include(library/tests.cmake)
include(system/tests.cmake)
include(clients.cmake)
include(install/tests.cmake)
include(lint/tests.cmake)
include(torture/checker.cmake)
add_subdirectory(fuzz)
add_subdirectory(sim)
add_subdirectory(torture)

stint_add_test(model/spin COMMAND ${tests_dir}/model/run)
stint_add_test(mutants/fit COMMAND bash ${tests_dir}/mutants/run --check)
stint_add_test(fuzzing COMMAND ${tests_dir}/fuzz/run 60)
stint_add_test(hiredis-new/build COMMAND ${tests_dir}/hiredis)

# ---- The dashboard -------------------------------------------------------------

set(dashboard bash ${tests_dir}/browser/test_dashboard.sh)
stint_add_test(browser/test_dashboard COMMAND ${dashboard})
foreach(mode 1280-light-mouse 1280-dark-keys 390-light-mouse 390-dark-keys)
  stint_add_test(browser/${mode} ENV MODE=${mode} MANY=100000 COMMAND ${dashboard})
endforeach()

# ---- Imitations of hosted Redis -------------------------------------------------

stint_add_test(hosted/urls COMMAND ${tests_dir}/hosted/run test_urls)
foreach(name aiven azure dragonfly elasticache elasticache_cluster
        elasticache_serverless failover heroku redis_6 sentinel upstash)
  stint_add_test(hosted/${name}
    COMMAND ${tests_dir}/hosted/run test_services.Services.test_${name})
endforeach()
