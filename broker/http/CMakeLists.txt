# SPDX-License-Identifier: MIT
# HTTP itself, and call.h, by which handlers read a request and answer it.
target_sources(stinthttp PRIVATE
  answer.c
  chunks.c
  conn.c
  gzip.c
  head.c
  hide.c
  https.c
  target.c)
