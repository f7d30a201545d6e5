# SPDX-License-Identifier: MIT
# stint completion, which writes scripts for shells.
target_sources(stint-cli PRIVATE
  cmd_completion.c
  completion_bash.c
  completion_fish.c
  completion_zsh.c)
