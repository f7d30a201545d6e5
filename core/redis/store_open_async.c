/* SPDX-License-Identifier: MIT */
#include "redis/cluster/store_cluster.h"
#include "redis/connection/store_single.h"

struct store *store_async_open_at(const struct conf *conf,
                                  struct event_base *base, int64_t deadline_ms,
                                  const char *key, store_state_fn on_state,
                                  void *arg, struct stint_err *err)
{
    return conf->n_nodes > 0
               ? cluster_async_open(conf, base, deadline_ms, key, on_state, arg,
                                    err)
               : single_async_open(conf, base, deadline_ms, on_state, arg, err);
}

struct store *store_async_open(const struct conf *conf, struct event_base *base,
                               int64_t deadline_ms, store_state_fn on_state,
                               void *arg, struct stint_err *err)
{
    return store_async_open_at(conf, base, deadline_ms, NULL, on_state, arg,
                               err);
}
