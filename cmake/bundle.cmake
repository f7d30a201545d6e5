# SPDX-License-Identifier: MIT
# The program as pip and npm bring it: a folder that works wherever it lies.
# The component `bundle` is bin/stint, the libraries in lib/, and licenses/.

add_executable(glibc_lower EXCLUDE_FROM_ALL cmake/bundle/glibc_lower.c)
target_link_libraries(glibc_lower PRIVATE stint_build)

# It is stint-cli, linked with DT_RPATH: unlike DT_RUNPATH, that also holds for
# the libraries that its libraries need.
add_executable(stint-bundled $<TARGET_OBJECTS:stint-cli>
  cmake/bundle/arc4random.c)
add_dependencies(stint-bundled glibc_lower)
get_target_property(stint_cli_libraries stint-cli LINK_LIBRARIES)
target_link_libraries(stint-bundled PRIVATE ${stint_cli_libraries})
target_link_options(stint-bundled PRIVATE -Wl,--disable-new-dtags)
set_target_properties(stint-bundled PROPERTIES
  LINKER_LANGUAGE C OUTPUT_NAME stint RUNTIME_OUTPUT_DIRECTORY bundle
  INSTALL_RPATH "$ORIGIN/../lib" EXCLUDE_FROM_ALL ON)

install(TARGETS stint-bundled RUNTIME DESTINATION bin
        COMPONENT bundle EXCLUDE_FROM_ALL)
install(FILES LICENSE DESTINATION licenses RENAME stint
        COMPONENT bundle EXCLUDE_FROM_ALL)
install(CODE "set(program [[$<TARGET_FILE:stint-bundled>]])
  set(glibc_lower [[$<TARGET_FILE:glibc_lower>]])
  set(strip [[${CMAKE_STRIP}]])
  include([[${PROJECT_SOURCE_DIR}/cmake/bundle/install.cmake]])"
  COMPONENT bundle EXCLUDE_FROM_ALL)
