/* SPDX-License-Identifier: MIT */
/* Stint deletes finished tasks early to keep room for those that have not
 * ended. While a shard of Redis uses more than a share of its maxmemory, the
 * reaper deletes the oldest finished tasks that nothing needs, and then cuts the
 * output of failed runs. It deletes no failed task. A Redis without a
 * cluster is one shard. */
#ifndef STINT_MEMORY_H
#define STINT_MEMORY_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Memory and retention ------------------------------------------------ */

/* The settings that say when finished tasks are deleted early. Initialize it
 * with STINT_MEMORY_INIT. */
struct stint_memory {
    size_t size;
    /* Deleting begins above this percentage of a shard's maxmemory. 0 means
     * never. */
    int share;
    /* This takes the place of maxmemory in a shard whose maxmemory is 0. With
     * 0, there is no budget. */
    int64_t budget_bytes;
};
#define STINT_MEMORY_INIT {sizeof(struct stint_memory), 0, 0}

/* A shard that is short of memory. It is valid during the callback. */
struct stint_shortage {
    size_t size;
    /* HOST:PORT of a primary, or "" without a cluster. */
    const char *shard;
    /* The memory that the shard uses, and its maxmemory or the budget. */
    int64_t used_bytes, limit_bytes;
    /* About how long the shard keeps finished tasks at present. This is 0 if it
     * has deleted none early within the last hour. */
    double kept_s;
    /* 1 if the shard is above the share, and deleting finished tasks gains
     * nothing. Failed or unfinished tasks, needed results or other data fill it
     * then. */
    int is_stuck;
    /* 1 if it is stuck, and failed tasks take a quarter of its limit or more. */
    int is_full_of_failed;
};

/* Receives one shard. Return non-zero to stop. */
typedef int (*stint_shortage_fn)(const struct stint_shortage *shortage,
                                 void *arg);

/* Fills `memory`, and calls `fn` for each shard that the reaper has found short of
 * memory. `memory` and `fn` may be NULL. */
STINT_API STINT_CHECKED int stint_memory(stint *s, struct stint_memory *memory,
                                         stint_shortage_fn fn, void *arg,
                                         struct stint_err *err);

/* Sets *used_bytes to the memory that Redis uses, and *max_bytes to its
 * maxmemory. In a cluster, both are the sums of the primaries. A value is 0 if
 * Redis has none, or refuses INFO. */
STINT_API STINT_CHECKED int stint_memory_use(stint *s, int64_t *used_bytes,
                                             int64_t *max_bytes,
                                             struct stint_err *err);

/* Sets the share, from 0 to 99, and the budget for all shards. Pass -1 for a value
 * that is to stay. At first the share is 80, and there is no budget. A budget is
 * at least 1 MiB, or 0 for none.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_set_memory(stint *s, int share,
                                             int64_t budget_bytes,
                                             struct stint_err *err);

/* The memory of one primary. It is valid during the callback. */
struct stint_shard_memory {
    size_t size;
    /* HOST:PORT of a primary of a cluster, or NULL. */
    const char *shard;
    /* Redis's used_memory, and its maxmemory or 0. */
    int64_t used_bytes, max_bytes;
};

/* Receives the memory of one primary. Return non-zero to stop. */
typedef int (*stint_shard_memory_fn)(const struct stint_shard_memory *use,
                                     void *arg);

/* Calls `fn` for Redis, or for each primary of a cluster.
 *
 * Errors: REDIS (it refuses INFO), and those of a connection. */
STINT_API STINT_CHECKED int stint_shard_memory(stint *s,
                                               stint_shard_memory_fn fn,
                                               void *arg,
                                               struct stint_err *err);

/* Makes a group keep its finished tasks for at most `seconds`, unless something
 * needs them. This also applies to tasks that have ended already. With 0, each
 * task is kept as its result_ttl says.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_set_retention(stint *s, const char *group,
                                                int64_t seconds,
                                                struct stint_err *err);

/* Sets *seconds to what stint_set_retention has set for the group, or to 0. */
STINT_API STINT_CHECKED int stint_retention(stint *s, const char *group,
                                            int64_t *seconds,
                                            struct stint_err *err);

#ifdef __cplusplus
}
#endif

#endif
