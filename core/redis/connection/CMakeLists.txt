# SPDX-License-Identifier: MIT
# The connection to one Redis, also by TLS or through sentinels.
target_sources(stintcore PRIVATE
  net_name.c
  net_tls.c
  reply_arena.c
  reply_limit.c
  sentinel.c
  sentinel_async.c
  store_async.c
  store_net.c
  store_sync.c
  tls_trust.c)
