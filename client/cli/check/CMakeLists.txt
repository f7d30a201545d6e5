# SPDX-License-Identifier: MIT
# stint check.
target_sources(stint-cli PRIVATE
  check.c
  check_child.c
  check_groups.c
  check_journal.c
  check_replay.c
  check_report.c
  check_tasks.c
  check_undos.c
  cmd_check.c)
