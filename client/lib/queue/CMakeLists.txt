# SPDX-License-Identifier: MIT
# Checks, orders and sends new tasks.
target_sources(stintcore PRIVATE
  declare.c
  queue.c
  queue_check.c
  queue_confirm.c
  queue_cycle.c
  queue_order.c
  queue_send.c
  queue_stored.c)
