# SPDX-License-Identifier: MIT
# Small tools for descriptors, /proc and lists of strings.
target_sources(stintworker PRIVATE
  echo.c
  pause.c
  proc_file.c
  proc_tree.c
  quantity.c
  quiet_write.c
  string_list.c)
