/* SPDX-License-Identifier: MIT */
#include "redis/cluster/store_cluster.h"
#include "redis/connection/store_single.h"

struct store *store_sync_open(const struct conf *conf, int64_t timeout_ms,
                              struct stint_err *err)
{
    int is_cluster = conf->n_nodes > 0;
    struct store *s = is_cluster ? cluster_sync_new(conf, timeout_ms, err)
                                 : single_sync_new(conf, timeout_ms, err);
    if (s == NULL)
        return NULL;
    if ((is_cluster ? cluster_sync_connect : single_sync_connect)(s, err) == 0)
        return s;
    s->ops->close(s);
    return NULL;
}

struct store *store_sync_open_later(const struct conf *conf, int64_t timeout_ms,
                                    struct stint_err *err)
{
    return conf->n_nodes > 0 ? cluster_sync_new(conf, timeout_ms, err)
                             : single_sync_open_later(conf, timeout_ms, err);
}
