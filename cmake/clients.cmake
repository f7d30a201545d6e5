# SPDX-License-Identifier: MIT
# The packages for Python and Node.js, each with the functions that it loads into
# Redis: a folder for pip or npm install, and, for Debian's packages only, where
# the language itself looks.

# stint_python(FOLDER [for install(…)]): the modules
function(stint_python folder)
  install(DIRECTORY client/python/stint client/python/stint_program
          DESTINATION ${folder} ${ARGN}
          FILES_MATCHING PATTERN "*.py" PATTERN "py.typed"
          PATTERN __pycache__ EXCLUDE)
  install(FILES ${PROJECT_BINARY_DIR}/lua/library.lua
                ${PROJECT_BINARY_DIR}/lua/testing.lua
          DESTINATION ${folder}/stint ${ARGN})
endfunction()
set(stint_python_dir ${CMAKE_INSTALL_DATADIR}/stint/python)
stint_python(${stint_python_dir} COMPONENT python)
install(FILES client/python/pyproject.toml client/python/MANIFEST.in
              client/python/stint_build.py client/python/README.md
        DESTINATION ${stint_python_dir} COMPONENT python)

set(stint_dist lib/python3/dist-packages)
stint_python(${stint_dist} COMPONENT python3 EXCLUDE_FROM_ALL)
# For pip list, and for packages that need this one.
file(WRITE ${PROJECT_BINARY_DIR}/python/METADATA
"Metadata-Version: 2.1
Name: stint-queue
Version: ${PROJECT_VERSION}
Summary: ${PROJECT_DESCRIPTION}
")
install(FILES ${PROJECT_BINARY_DIR}/python/METADATA
        DESTINATION ${stint_dist}/stint_queue-${PROJECT_VERSION}.dist-info
        COMPONENT python3 EXCLUDE_FROM_ALL)

add_custom_command(OUTPUT ${PROJECT_BINARY_DIR}/lua/lua.cjs
  COMMAND sh ${PROJECT_SOURCE_DIR}/lua/join node > ${PROJECT_BINARY_DIR}/lua/lua.cjs
  DEPENDS stintcore ${lua_files} ${PROJECT_SOURCE_DIR}/lua/join
  COMMENT "Joining lua/ for Node.js"
  VERBATIM)
add_custom_target(node-lua ALL DEPENDS ${PROJECT_BINARY_DIR}/lua/lua.cjs)

# stint_node(FOLDER [for install(…)])
function(stint_node folder)
  install(FILES client/node/package.json client/node/index.cjs
                client/node/index.js client/node/index.d.cts
                client/node/index.d.mts client/node/README.md
                client/node/ai.cjs client/node/ai.d.cts
                client/node/nestjs.cjs client/node/nestjs.d.cts
                client/node/applications.md
                ${PROJECT_BINARY_DIR}/lua/library.lua
                ${PROJECT_BINARY_DIR}/lua/testing.lua
                ${PROJECT_BINARY_DIR}/lua/lua.cjs
          DESTINATION ${folder} ${ARGN})
  install(PROGRAMS client/node/bin/stint client/node/bin/stint.bin
          DESTINATION ${folder}/bin ${ARGN})
  install(DIRECTORY client/node/lib DESTINATION ${folder} ${ARGN})
endfunction()
stint_node(${CMAKE_INSTALL_DATADIR}/stint/node COMPONENT node)
stint_node(share/nodejs/stint COMPONENT nodejs EXCLUDE_FROM_ALL)
