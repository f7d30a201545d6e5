# SPDX-License-Identifier: MIT
# The program as pip and npm bring it: a folder that works wherever it lies.
#   component bundle             bin/stint, lib/libstint.so and licenses/
#   component bundle-libraries   the other libraries, for npm. A wheel gets them
#                                from auditwheel.

# It is stint-cli, linked with DT_RPATH: unlike DT_RUNPATH, that also holds for
# the libraries that its libraries need.
add_executable(stint-bundled $<TARGET_OBJECTS:stint-cli>)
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
foreach(component bundle bundle-libraries)
  install(CODE "set(component ${component})
    set(program [[$<TARGET_FILE:stint-bundled>]])
    set(strip [[${CMAKE_STRIP}]])
    include([[${PROJECT_SOURCE_DIR}/cmake/bundle_install.cmake]])"
    COMPONENT ${component} EXCLUDE_FROM_ALL)
endforeach()
