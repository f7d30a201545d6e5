# SPDX-License-Identifier: MIT
# Workers, counts, history and the audit log.
target_sources(stintcore PRIVATE
  access.c
  fleet.c
  history.c
  measures.c
  server.c)
