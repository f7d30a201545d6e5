# SPDX-License-Identifier: MIT
# Runs when the component of cmake/bundle.cmake is installed. Copies the libraries
# that `program` needs, and their licences.
cmake_policy(VERSION 4.4)
include(${CMAKE_CURRENT_LIST_DIR}/licences.cmake)

# library_copy(PATH): under the name that the loader asks for, and not as a
# link, because neither a wheel nor an npm package can hold one.
function(library_copy path)
  get_filename_component(name "${path}" NAME)
  configure_file("${path}" "${to}/lib/${name}" COPYONLY)
  execute_process(COMMAND "${glibc_lower}" "${to}/lib/${name}" RESULT_VARIABLE status)
  if(NOT status EQUAL 0)
    message(FATAL_ERROR "the copy of ${path} cannot be changed")
  endif()
endfunction()

# The C library is the host's.
file(GET_RUNTIME_DEPENDENCIES EXECUTABLES "${program}"
     RESOLVED_DEPENDENCIES_VAR libraries
     PRE_EXCLUDE_REGEXES "^ld[-6.]" "^lib(c|m|dl|rt|pthread|resolv)\\.")
set(own ${libraries})
list(FILTER own INCLUDE REGEX "/libstint\\.so[^/]*$")
list(REMOVE_ITEM libraries ${own})

library_copy("${own}")
if(CMAKE_INSTALL_DO_STRIP)
  get_filename_component(name "${own}" NAME)
  execute_process(COMMAND "${strip}" "${to}/lib/${name}")
endif()
foreach(path IN LISTS libraries)
  library_copy("${path}")
endforeach()
licences_write("The program comes with these libraries. Each line names the source
package that the library was built from. Its licence is in the folder
that has the library's name. Where a library asked for glibc 2.36 only for
arc4random, its table of versions was changed to ask for an older one."
  ${libraries})
