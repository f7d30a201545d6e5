/* SPDX-License-Identifier: MIT */
#include "metrics_memory.h"

#include <stdio.h>

enum { SHARDS_MAX = 128 };

struct shards {
    struct {
        char address[128];
        int64_t bytes[2]; /* used, and at most */
    } at[SHARDS_MAX];
    size_t n;
};

static int shard_keep(const struct stint_shard_memory *use, void *arg)
{
    struct shards *all = arg;
    snprintf(all->at[all->n].address, sizeof(all->at->address), "%s",
             use->shard != NULL ? use->shard : "");
    all->at[all->n].bytes[0] = use->used_bytes;
    all->at[all->n].bytes[1] = use->max_bytes;
    return ++all->n == SHARDS_MAX;
}

void metrics_memory_show(struct metric_writer *e, stint *s)
{
    static const struct {
        const char *name, *help;
    } rows[] = {
        {"stint_redis_memory_used_bytes", "The memory that Redis uses."},
        {"stint_redis_memory_max_bytes", "Its maxmemory; 0: it has none."}};
    struct shards all = {.n = 0};
    if (s != NULL && stint_shard_memory(s, shard_keep, &all, NULL))
        all.n = 0;
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        metric_family(e, rows[i].name, METRIC_GAUGE, rows[i].help);
        for (size_t k = 0; k < all.n; k++) {
            const struct metric_label shard = {"shard", all.at[k].address};
            metric_count(e, &shard, *shard.value != '\0', all.at[k].bytes[i]);
        }
    }
}
