# SPDX-License-Identifier: MIT
# The packages for Python and Node.js, each with the functions that it loads into
# Redis: a folder for pip install, and one for npm install.

set(stint_lua ${PROJECT_BINARY_DIR}/lua/library.lua ${PROJECT_BINARY_DIR}/lua/testing.lua)

set(stint_python_dir ${CMAKE_INSTALL_DATADIR}/stint/python)
install(DIRECTORY client/python/stint client/python/stint_program
        DESTINATION ${stint_python_dir} COMPONENT python
        FILES_MATCHING PATTERN "*.py" PATTERN "py.typed"
        PATTERN __pycache__ EXCLUDE)
install(FILES ${stint_lua} DESTINATION ${stint_python_dir}/stint COMPONENT python)
install(FILES client/python/pyproject.toml client/python/MANIFEST.in
              client/python/stint_build.py client/python/README.md
        DESTINATION ${stint_python_dir} COMPONENT python)

add_custom_command(OUTPUT ${PROJECT_BINARY_DIR}/lua/lua.cjs
  COMMAND sh ${PROJECT_SOURCE_DIR}/lua/join node > ${PROJECT_BINARY_DIR}/lua/lua.cjs
  DEPENDS stintcore ${lua_files} ${PROJECT_SOURCE_DIR}/lua/join
  COMMENT "Joining lua/ for Node.js"
  VERBATIM)
add_custom_target(node-lua ALL DEPENDS ${PROJECT_BINARY_DIR}/lua/lua.cjs)

set(stint_node_dir ${CMAKE_INSTALL_DATADIR}/stint/node)
install(FILES client/node/package.json client/node/index.cjs
              client/node/index.js client/node/index.d.cts
              client/node/index.d.mts client/node/README.md
              client/node/ai.cjs client/node/ai.d.cts
              client/node/nestjs.cjs client/node/nestjs.d.cts
              ${stint_lua} ${PROJECT_BINARY_DIR}/lua/lua.cjs
        DESTINATION ${stint_node_dir} COMPONENT node)
install(PROGRAMS client/node/bin/stint client/node/bin/stint.bin
        DESTINATION ${stint_node_dir}/bin COMPONENT node)
install(DIRECTORY client/node/lib DESTINATION ${stint_node_dir} COMPONENT node)
