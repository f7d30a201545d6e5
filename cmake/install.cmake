# SPDX-License-Identifier: MIT
# What `cmake --install` puts where.

include(CMakePackageConfigHelpers)
# The components are the packages of cmake/packages.cmake.
install(TARGETS stint-cli
        RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT program)
install(TARGETS stint EXPORT stint-targets
        LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}
        COMPONENT library NAMELINK_COMPONENT dev)
if(TARGET stint-memory)
  install(TARGETS stint-memory
          LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)
endif()
install(DIRECTORY client/include/stint
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT dev)

set(stint_cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/stint)
install(EXPORT stint-targets NAMESPACE stint::
        DESTINATION ${stint_cmake_dir} COMPONENT dev)
configure_package_config_file(cmake/stint-config.cmake.in stint-config.cmake
  INSTALL_DESTINATION ${stint_cmake_dir} NO_SET_AND_CHECK_MACRO)
# A project that asks for an earlier minor version gets this one.
write_basic_package_version_file(stint-config-version.cmake
  COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/stint-config.cmake
              ${PROJECT_BINARY_DIR}/stint-config-version.cmake
        DESTINATION ${stint_cmake_dir} COMPONENT dev)

# Absolute install directories are taken as they are.
foreach(dir LIBDIR INCLUDEDIR)
  if(IS_ABSOLUTE "${CMAKE_INSTALL_${dir}}")
    set(pc_${dir} "${CMAKE_INSTALL_${dir}}")
  else()
    set(pc_${dir} "\${prefix}/${CMAKE_INSTALL_${dir}}")
  endif()
endforeach()
# Found from where the file lies, so that an installation can be moved.
if(IS_ABSOLUTE "${CMAKE_INSTALL_LIBDIR}")
  set(pc_prefix "${CMAKE_INSTALL_PREFIX}")
else()
  file(RELATIVE_PATH pc_up "/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/")
  set(pc_prefix "\${pcfiledir}/${pc_up}")
endif()
configure_file(cmake/stint.pc.in stint.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/stint.pc
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev)

# The manual keeps the layout of the source, so that its links hold.
file(STRINGS docs/manual.txt manual)
foreach(entry ${manual})
  cmake_path(GET entry PARENT_PATH folder)
  cmake_path(APPEND CMAKE_INSTALL_DOCDIR "${folder}" OUTPUT_VARIABLE folder)
  if(IS_DIRECTORY ${PROJECT_SOURCE_DIR}/${entry})
    install(DIRECTORY ${entry} DESTINATION ${folder} COMPONENT program
            REGEX "/(__pycache__|node_modules|\\.gitignore)$" EXCLUDE)
  else()
    install(FILES ${entry} DESTINATION ${folder} COMPONENT program)
  endif()
endforeach()
install(FILES docs/stint.1
        DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT program)
install(FILES docs/libstint.3
        DESTINATION ${CMAKE_INSTALL_MANDIR}/man3 COMPONENT dev)
install(FILES docs/stint-worker.json.5
        DESTINATION ${CMAKE_INSTALL_MANDIR}/man5 COMPONENT program)

# For systemd. Where the program lies is known when it is installed.
install(CODE "set(units_from [[${PROJECT_SOURCE_DIR}/deploy/systemd]])
  set(units_made [[${PROJECT_BINARY_DIR}/systemd]])
  foreach(unit stint-worker@.service stint-broker.service)
    file(READ \"\${units_from}/\${unit}\" text)
    string(REPLACE /usr/bin/stint
           \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/stint\"
           text \"\${text}\")
    file(WRITE \"\${units_made}/\${unit}\" \"\${text}\")
    file(INSTALL \"\${units_made}/\${unit}\"
         DESTINATION \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system\")
  endforeach()" COMPONENT program)
install(FILES deploy/systemd/stint.sysusers
        DESTINATION lib/sysusers.d RENAME stint.conf COMPONENT program)
install(FILES deploy/systemd/stint.tmpfiles
        DESTINATION lib/tmpfiles.d RENAME stint.conf COMPONENT program)
install(FILES deploy/systemd/stint-worker.json deploy/redis/redis.conf
        DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples COMPONENT program)
install(FILES deploy/logrotate/stint RENAME logrotate
        DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples COMPONENT program)

# The program prints what the shells complete. Each shell looks in a directory
# of its own, for a file with a name of its own.
set(completions)
foreach(row
    bash,stint,bash-completion/completions
    zsh,_stint,zsh/site-functions
    fish,stint.fish,fish/vendor_completions.d)
  string(REPLACE "," ";" row ${row})
  list(GET row 0 shell)
  list(GET row 1 name)
  list(GET row 2 dir)
  set(made ${PROJECT_BINARY_DIR}/completions/${shell}/${name})
  add_custom_command(OUTPUT ${made}
    COMMAND ${CMAKE_COMMAND} -E make_directory
            ${PROJECT_BINARY_DIR}/completions/${shell}
    COMMAND stint-cli completion ${shell} > ${made}
    DEPENDS stint-cli
    COMMENT "Making the completion for ${shell}"
    VERBATIM)
  list(APPEND completions ${made})
  install(FILES ${made}
          DESTINATION ${CMAKE_INSTALL_DATADIR}/${dir} COMPONENT program)
endforeach()
add_custom_target(completions ALL DEPENDS ${completions})
