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

# The component `static` is bin/stint and licenses/, for hosts without glibc. It
# links the same objects again. Those of libstint become one object first, which
# hides their private names from the program, as the shared library does. Of the
# public functions, the program has stint_code_text a second time.
add_custom_command(OUTPUT libstint.o
  COMMAND ${CMAKE_LINKER} -r -o libstint.o $<TARGET_OBJECTS:stintcore>
          $<TARGET_OBJECTS:stintworker> $<TARGET_OBJECTS:stintreaper>
  COMMAND ${CMAKE_OBJCOPY} --localize-hidden --localize-symbol=stint_code_text libstint.o
  DEPENDS stint COMMAND_EXPAND_LISTS VERBATIM)
add_executable(stint-static EXCLUDE_FROM_ALL $<TARGET_OBJECTS:stint-cli>
  $<TARGET_OBJECTS:stinthttp> libstint.o cmake/bundle/name_services.c)
set(stint_static_map ${PROJECT_BINARY_DIR}/static/stint.map)
# Here the flags come after CMake's own -pie, and the last one counts.
target_link_libraries(stint-static PRIVATE
  stint_build -static-pie -Wl,-Map=${stint_static_map}
  ${hiredis_STATIC_LDFLAGS} ${libevent_openssl_STATIC_LDFLAGS}
  ${libevent_STATIC_LDFLAGS} ${jansson_STATIC_LDFLAGS} ${openssl_STATIC_LDFLAGS}
  ${seal_STATIC_LDFLAGS} ${zlib_STATIC_LDFLAGS} ${ncursesw_STATIC_LDFLAGS} crypt m)
set_target_properties(stint-static PROPERTIES
  OUTPUT_NAME stint RUNTIME_OUTPUT_DIRECTORY static SKIP_BUILD_RPATH ON)

install(TARGETS stint-static RUNTIME DESTINATION bin
        COMPONENT static EXCLUDE_FROM_ALL)
install(FILES LICENSE DESTINATION licenses RENAME stint
        COMPONENT static EXCLUDE_FROM_ALL)
install(CODE "set(map [[${stint_static_map}]])
  include([[${PROJECT_SOURCE_DIR}/cmake/bundle/install_static.cmake]])"
  COMPONENT static EXCLUDE_FROM_ALL)
