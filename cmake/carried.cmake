# SPDX-License-Identifier: MIT
# The files of deploy/ that the program carries for `stint init`.
set(deploy ${PROJECT_SOURCE_DIR}/deploy)
file(GLOB carried RELATIVE ${deploy} CONFIGURE_DEPENDS
     ${deploy}/init/* ${deploy}/kubernetes/*.yaml ${deploy}/prometheus/*.y*ml
     ${deploy}/systemd/stint*)
list(APPEND carried docker/compose.yaml docker/secrets-for-compose docker/worker.json
     grafana/stint.json redis/redis.conf users users.acl)
list(TRANSFORM carried PREPEND ${deploy}/ OUTPUT_VARIABLE carried_paths)
string(REPLACE ";" "," carried_arg "${carried}")
set(script ${PROJECT_SOURCE_DIR}/cmake/embed_deploy.cmake)
add_custom_command(OUTPUT carried.c
  COMMAND ${CMAKE_COMMAND} -D "FILES=${carried_arg}" -D "IN=${deploy}"
          -D OUT=carried.c -P ${script}
  DEPENDS ${carried_paths} ${script}
  COMMENT "Embedding deploy/"
  VERBATIM)
target_sources(stint-cli PRIVATE ${PROJECT_BINARY_DIR}/carried.c)
