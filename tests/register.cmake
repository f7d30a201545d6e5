# SPDX-License-Identifier: MIT
# The functions that register a test, with the labels that sizes.cmake gives it.

# The target LABEL-tests builds only what the tests with that label need.
foreach(label quick sanitized threads)
  add_custom_target(${label}-tests)
endforeach()

# Sets RESULT to whether a pattern of the list LIST matches all of NAME.
function(stint_is_listed result list name)
  set(${result} NO PARENT_SCOPE)
  foreach(pattern IN LISTS ${list})
    if(name MATCHES "^${pattern}$")
      set(${result} YES PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

function(stint_labels_of result name)
  set(labels all)
  foreach(size quick all long) # a later list overrides an earlier one
    stint_is_listed(is_listed ${size}_tests ${name})
    if(is_listed)
      set(labels ${size})
    endif()
  endforeach()
  stint_is_listed(is_plain unsanitized_tests ${name})
  foreach(label sanitized sanitized_long threads newest)
    stint_is_listed(is_listed ${label}_tests ${name})
    if(is_listed AND NOT (is_plain AND label MATCHES "^sanitized"))
      list(APPEND labels ${label})
    endif()
  endforeach()
  if(sanitized_long IN_LIST labels)
    list(REMOVE_ITEM labels sanitized)
  endif()
  set(${result} ${labels} PARENT_SCOPE)
endfunction()

# stint_add_test(NAME [WITH sets] [NEEDS targets] [ENV settings] [DIR folder]
#                COMMAND words)
# WITH names sets of tests/pins, which are fetched before the command runs. NEEDS
# names what has to be built for the test. Exit status 77 means that it was skipped.
function(stint_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "DIR" "WITH;NEEDS;ENV;COMMAND")
  stint_labels_of(labels ${name})
  set(command ${arg_COMMAND})
  if(arg_WITH)
    if("quick" IN_LIST labels)
      message(FATAL_ERROR "${name} downloads packages, so it cannot be a quick test")
    endif()
    list(JOIN arg_WITH "," sets)
    list(PREPEND command ${tests_dir}/fetch --with ${sets})
  endif()
  add_test(NAME ${name} COMMAND ${tests_dir}/guard ${command}
           WORKING_DIRECTORY "${arg_DIR}")
  set(env STINT=$<TARGET_FILE:stint-cli> ${arg_ENV})
  set_tests_properties(${name} PROPERTIES
    LABELS "${labels}" ENVIRONMENT "${env}" SKIP_RETURN_CODE 77)
  foreach(label IN LISTS labels)
    if(arg_NEEDS AND TARGET ${label}-tests)
      add_dependencies(${label}-tests ${arg_NEEDS})
    endif()
  endforeach()

  foreach(property IN LISTS test_properties)
    stint_is_listed(is_listed ${property}_tests ${name})
    if(is_listed)
      set_tests_properties(${name} PROPERTIES ${${property}_properties})
    endif()
  endforeach()

  stint_is_listed(is_listed server_tests ${name})
  if(is_listed)
    foreach(server IN LISTS other_servers)
      stint_add_test(${server}/${name} WITH ${server} ${arg_WITH} NEEDS ${arg_NEEDS}
        ENV ${arg_ENV} DIR ${arg_DIR} COMMAND ${arg_COMMAND})
    endforeach()
  endif()
endfunction()

# stint_program_test(FOLDER TARGET): the test is that program.
function(stint_program_test folder target)
  stint_add_test(${folder}/${target} NEEDS ${target} COMMAND $<TARGET_FILE:${target}>)
endfunction()

# stint_c_test(FOLDER TARGET sources...): a test with all objects of libstint.
function(stint_c_test folder target)
  add_executable(${target} ${ARGN})
  target_include_directories(${target} PRIVATE
    ${folder} script ${PROJECT_SOURCE_DIR}/client/lib)
  target_link_libraries(${target} PRIVATE
    stintcore stintworker stintreaper stint_build PkgConfig::cmocka)
  target_compile_options(${target} PRIVATE -Og -g1) # to optimize takes longer than to run
  stint_program_test(${folder} ${target})
endfunction()

# stint_find_tests(RESULT PATTERN [names to leave out]): the names of the files that
# match the pattern, up to their first dot.
function(stint_find_tests result pattern)
  file(GLOB names CONFIGURE_DEPENDS ${pattern})
  list(TRANSFORM names REPLACE "^.*/([^/.]+)[^/]*$" "\\1")
  list(REMOVE_ITEM names ${ARGN} "")
  set(${result} ${names} PARENT_SCOPE)
endfunction()
