# SPDX-License-Identifier: MIT
# Checks names, and makes the ids of tasks.
target_sources(stintcore PRIVATE
  key_text.c
  task_name.c)
