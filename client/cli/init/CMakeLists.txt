# SPDX-License-Identifier: MIT
# stint init.
target_sources(stint-cli PRIVATE
  cmd_init.c
  templates.c)
