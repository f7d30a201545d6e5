# SPDX-License-Identifier: MIT
# Links a task to its parents and to its batch.
target_sources(stintcore PRIVATE
  batch_join.c
  parents.c
  parents_there.c)
