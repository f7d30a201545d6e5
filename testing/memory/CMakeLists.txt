# SPDX-License-Identifier: MIT
# A Redis in memory, which libstint loads for the URL "memory:".
target_sources(stintmemory PRIVATE
  cmd_hash.c
  cmd_list.c
  cmd_server.c
  cmd_set.c
  cmd_stream.c
  cmd_string.c
  cmd_zset.c
  command.c
  dict.c
  fcall.c
  keyspace.c
  library.c
  list.c
  memory.c
  module.c
  pool.c
  reply.c
  script.c
  store_memory.c
  str.c
  zset.c)
