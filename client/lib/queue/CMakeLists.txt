# SPDX-License-Identifier: MIT
# Checks, orders and sends new tasks.
target_sources(stintcore PRIVATE
  queue.c
  queue_audit.c
  queue_check.c
  queue_confirm.c
  queue_cycle.c
  queue_declared.c
  queue_order.c
  queue_send.c)
