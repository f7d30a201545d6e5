# SPDX-License-Identifier: MIT
# stint check.
target_sources(stint-cli PRIVATE
  check_child.c
  check_replay.c
  check_report.c
  check_tasks.c
  cmd_check.c)
