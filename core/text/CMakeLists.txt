# SPDX-License-Identifier: MIT
# Text: JSON, UTF-8, digests and the log.
target_sources(stintcore PRIVATE
  buf.c
  crc32c.c
  error_digest.c
  json_flat.c
  json_plain.c
  json_read.c
  json_scan.c
  json_text.c
  json_write.c
  last_line.c
  log.c
  name_map.c
  sha1.c
  text_file.c
  time_text.c
  utf8.c
  utf8_clean.c
  word_distance.c)
