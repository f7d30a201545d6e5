# SPDX-License-Identifier: MIT
# Prints messages, tables and the output of tasks.
target_sources(stint-cli PRIVATE
  colour.c
  log_print.c
  print.c
  progress.c
  safe_text.c
  table.c
  terminal.c)
