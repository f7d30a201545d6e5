# SPDX-License-Identifier: MIT
# Workers, counts, history and the audit log.
target_sources(stintcore PRIVATE
  access.c
  backlog.c
  counts.c
  fleet.c
  history.c
  kinds.c
  large_values.c
  load_errors.c
  measures.c
  memory.c
  outbox.c
  parameters.c
  releases.c
  server.c)
