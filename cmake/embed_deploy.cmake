# SPDX-License-Identifier: MIT
# Turns files of deploy/ into C, for client/cli/init/carried.h. It adds the file
# prometheusrule.yaml, which holds the groups of all files with alerts.
#   cmake -D FILES=users,docker/compose.yaml,... -D IN=deploy -D OUT=carried.c -P this
cmake_policy(VERSION 4.4)
string(REPLACE "," ";" files "${FILES}")

set(c "/* Made by cmake/embed_deploy.cmake. */\n#include \"init/carried.h\"\n\n")
string(APPEND c "const struct carried carried_files[] = {\n")
function(file_add name text)
  string(HEX "${text}" hex)
  string(REGEX REPLACE "(....................)" "\\1\n" hex "${hex}")
  string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," bytes "${hex}")
  set(c "${c}{\"${name}\", (const unsigned char[]){\n${bytes}0}},\n" PARENT_SCOPE)
endfunction()

set(rules "# The alerts of the files beside this one, for the Prometheus Operator.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: stint
spec:
  groups:")
foreach(file IN LISTS files)
  file(READ "${IN}/${file}" text)
  file_add("${file}" "${text}")
  if(file MATCHES "^prometheus/" AND text MATCHES "\ngroups:(\n.*)\n$")
    string(APPEND rules "${CMAKE_MATCH_1}")
  endif()
endforeach()
file_add(prometheusrule.yaml "${rules}\n")
file(WRITE "${OUT}" "${c}{0, 0}};\n")
