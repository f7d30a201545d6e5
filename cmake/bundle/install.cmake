# SPDX-License-Identifier: MIT
# Runs when the component of cmake/bundle.cmake is installed. Copies the libraries
# that `program` needs, and their licences. A library whose licence cannot be
# found is an error.
cmake_policy(VERSION 3.18)
set(to "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}")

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

# lines(VARIABLE COMMAND...): what the command prints; nothing if it fails.
function(lines variable)
  execute_process(COMMAND ${ARGN} OUTPUT_VARIABLE text RESULT_VARIABLE status
                  ERROR_QUIET OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(NOT status EQUAL 0)
    set(text "")
  endif()
  string(REPLACE "\n" ";" text "${text}")
  set(${variable} "${text}" PARENT_SCOPE)
endfunction()

# origin_find(PATH): sets `origin` to the source package of a library, and
# `licences` to the files of its licence. It asks dpkg, then rpm.
function(origin_find path)
  get_filename_component(real "${path}" REALPATH)
  string(REGEX REPLACE "^/usr/" "/" unmerged "${real}")
  set(origin "")
  set(licences "")
  lines(owner dpkg-query -S "*${unmerged}")
  if(owner MATCHES "^(([^:]+)[^ ]*): ")
    set(licences "/usr/share/doc/${CMAKE_MATCH_2}/copyright")
    lines(origin dpkg-query -W [[-f=${source:Package} ${source:Version}]]
          ${CMAKE_MATCH_1})
    # Debian keeps the common texts in one place.
    file(READ "${licences}" text)
    string(REGEX MATCHALL "/usr/share/common-licenses/[-A-Za-z0-9.]*[A-Z0-9]"
           common "${text}")
    list(APPEND licences ${common})
    if(text MATCHES "Lesser General Public") # libcrypt's names no file
      list(APPEND licences /usr/share/common-licenses/LGPL-2.1)
    endif()
  else()
    lines(origin rpm -qf --queryformat "%{SOURCERPM}" "${real}")
    lines(licences rpm -qfL "${real}")
  endif()
  set(origin "${origin}" PARENT_SCOPE)
  set(licences "${licences}" PARENT_SCOPE)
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
set(index "The program comes with these libraries. Each line names the source\n"
          "package that the library was built from. Its licence is in the folder\n"
          "that has the library's name. Where a library asked for glibc 2.36 only for\n"
          "arc4random, its table of versions was changed to ask for an older one.\n\n")
foreach(path IN LISTS libraries)
  library_copy("${path}")
  get_filename_component(name "${path}" NAME)
  string(REGEX REPLACE "\\.so.*" "" folder "${name}")
  origin_find("${path}")
  if(NOT licences)
    message(FATAL_ERROR "neither dpkg nor rpm knows the licence of ${path}")
  endif()
  foreach(licence IN LISTS licences)
    get_filename_component(file "${licence}" NAME)
    if(EXISTS "${licence}")
      configure_file("${licence}" "${to}/licenses/${folder}/${file}" COPYONLY)
    endif()
  endforeach()
  list(APPEND index "${name}: ${origin}\n")
endforeach()
file(WRITE "${to}/licenses/README" ${index})
