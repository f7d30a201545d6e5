# SPDX-License-Identifier: MIT
# Copies the licences of the libraries that come with a program. A library whose
# licence cannot be found is an error.
set(to "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}")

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
# `licences` to the files of its licence. It asks dpkg, then rpm. The compiler
# often comes from neither.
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
  elseif(real MATCHES "/([^/]+)/libgcc(_eh)?\\.a$")
    set(origin "gcc ${CMAKE_MATCH_1}")
    set(licences "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/libgcc/copyright")
  else()
    lines(origin rpm -qf --queryformat "%{SOURCERPM}" "${real}")
    lines(licences rpm -qfL "${real}")
  endif()
  set(origin "${origin}" PARENT_SCOPE)
  set(licences "${licences}" PARENT_SCOPE)
endfunction()

# licences_write(TEXT LIBRARY...): fills licenses/, whose README begins with TEXT.
function(licences_write text)
  file(WRITE "${to}/licenses/README" "${text}\n\n")
  foreach(path IN LISTS ARGN)
    get_filename_component(name "${path}" NAME)
    string(REGEX REPLACE "(\\.so.*|\\.a)$" "" folder "${name}")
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
    file(APPEND "${to}/licenses/README" "${name}: ${origin}\n")
  endforeach()
endfunction()
