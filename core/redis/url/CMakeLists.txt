# SPDX-License-Identifier: MIT
# Reads and writes the URLs of Redis.
target_sources(stintcore PRIVATE
  conf.c
  conf_query.c
  conf_write.c)
