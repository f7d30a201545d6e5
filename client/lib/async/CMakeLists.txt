# SPDX-License-Identifier: MIT
# Runs the blocking calls on a program's event loop.
target_sources(stintcore PRIVATE
  async.c
  async_calls.c
  async_listen.c
  async_wait.c
  fiber.c
  store_fiber.c)
