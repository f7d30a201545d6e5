# SPDX-License-Identifier: MIT
# The commands that check and maintain an installation.
target_sources(stint-cli PRIVATE
  cmd_audit.c
  cmd_doctor.c
  cmd_embedded.c
  cmd_fsck.c
  cmd_key.c
  cmd_library.c
  cmd_memory.c
  cmd_outbox.c
  cmd_spool.c
  key_check.c
  key_sessions.c)
