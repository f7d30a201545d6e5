# SPDX-License-Identifier: MIT
# Turns the Lua files, linked by lua/join, into C. Run by the build as a script:
#   cmake -D VERBS=queue_task,assign,... -D IN=lua -D OUT=build/lua -P this
#
# Writes into OUT:
#   library.lua  the Redis function library: all modules, and one function a verb
#   VERB.lua     a verb and the modules that it needs, for EVALSHA
#   scripts.c    the library and each script's SHA1, for core/redis/lua_scripts.h
#
# Texts only ever travel inside quoted strings: Lua is full of semicolons and
# brackets, which would come apart in a CMake list.

string(REPLACE "," ";" verbs "${VERBS}")
file(MAKE_DIRECTORY "${OUT}")

# join(out PART [DIR]): as lua/join prints it
function(join out part)
  execute_process(COMMAND sh "${IN}/join" ${part} ${ARGN} OUTPUT_VARIABLE text
                  RESULT_VARIABLE status)
  if(NOT status EQUAL 0)
    message(FATAL_ERROR "lua/join ${part} failed")
  endif()
  set(${out} "${text}" PARENT_SCOPE)
endfunction()
join(library library)
join(testing testing)
join(_ scripts "${OUT}")

# The library's name for itself, which lua/join has put into it.
string(REGEX MATCH "\nlocal LIBRARY = '[0-9]+ ([0-9a-f]+)'" _ "${library}")
set(library_sha1 "${CMAKE_MATCH_1}")

# write_if_changed(path text)
function(write_if_changed path text)
  if(EXISTS "${path}")
    file(READ "${path}" old)
    if(old STREQUAL text)
      return()
    endif()
  endif()
  file(WRITE "${path}" "${text}")
endfunction()

write_if_changed("${OUT}/testing.lua" "${testing}")
write_if_changed("${OUT}/library.lua" "${library}")
string(CONCAT c
  "/* Made by cmake/embed_lua.cmake. */\n"
  "#include \"redis/lua_scripts.h\"\n\n"
  "const char lua_library[] = {\n#embed \"library.lua\"\n, 0};\n"
  "const size_t lua_library_len = sizeof(lua_library) - 1;\n"
  "const char lua_library_sha1[] = \"${library_sha1}\";\n\n")

set(table "")
foreach(verb IN LISTS verbs)
  file(SHA1 "${OUT}/${verb}.lua" sha1)
  string(APPEND table "    {\"${verb}\", \"${sha1}\"},\n")
endforeach()
string(APPEND c
  "\nconst struct lua_script lua_scripts[] = {\n${table}};\n"
  "const size_t lua_scripts_n = sizeof(lua_scripts) / sizeof(lua_scripts[0]);\n")
file(WRITE "${OUT}/scripts.c" "${c}")
