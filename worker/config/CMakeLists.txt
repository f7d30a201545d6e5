# SPDX-License-Identifier: MIT
# Reads a worker's configuration.
target_sources(stintworker PRIVATE
  config.c
  config_task.c
  trusted.c)
