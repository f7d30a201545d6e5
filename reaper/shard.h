/* SPDX-License-Identifier: MIT */
/* Keeps one shard of Redis below its share of memory. A Redis without a cluster
 * is one shard. Only reaper_memory.c uses this. */
#ifndef STINT_REAPER_SHARD_H
#define STINT_REAPER_SHARD_H

#include "reaper_group.h"

#define SHARD_NAME_CAP 272 /* HOST:PORT */

/* What gives way, in this order: completed tasks, and then the output of failed
 * runs. */
enum shard_kind { SHARD_COMPLETED, SHARD_FAILED, SHARD_NONE };

/* Why deleting and cutting gains nothing. The verb fleet_memory has these
 * numbers. */
enum shard_stuck { SHARD_NOT_STUCK, SHARD_STUCK, SHARD_FULL_OF_FAILED };

/* What `stint memory` sets. */
struct shard_limits {
    int64_t share; /* in percent; 0 switches it off */
    /* This counts if maxmemory is 0. With 0, there is no budget. */
    int64_t budget_bytes;
};

/* One walk through the ended tasks of all groups of a shard. */
struct shard_sweep {
    /* Each sweep has another number. 0 means that none has begun. */
    int64_t number;
    enum shard_kind kind; /* what it deletes or cuts */
    int64_t spare_bytes;  /* how much of that it may still delete */
    int turn;             /* The groups before this index are done. */
    int64_t n_calls, freed_bytes;
    int64_t owed_bytes; /* the size of the failed tasks that it has passed */
    int only_counts;    /* It passes no task, and only finds n_expiring. */
    int64_t n_expiring; /* how many keys of its groups may expire */
    /* For each kind, the size of the tasks that the sweep has kept, and the
     * earliest time at which one of them ended, or 0. */
    int64_t bytes[SHARD_NONE], oldest_ms[SHARD_NONE];
};

struct shard {
    struct reaper *reaper;             /* borrowed */
    const struct shard_limits *limits; /* borrowed */
    int64_t *n_sweeps; /* counts the sweeps of all shards; borrowed */
    char name[SHARD_NAME_CAP];
    /* One of its groups, or "" if it has none left. */
    char group[STINT_NAME_LEN + 1];
    int busy;             /* how many calls wait for their replies */
    int64_t look_mono_ms; /* when to ask for its memory again */
    int is_fresh;         /* The reaper has done nothing since that answer. */
    int64_t used_bytes;
    /* This is maxmemory or the budget, or 0 if no limit is known. */
    int64_t limit_bytes;
    /* How many keys expire, if Redis evicts these to make room. Otherwise 0. */
    int64_t n_evictable;
    int64_t n_own; /* how many of them may be ours, by the last sweep */
    struct shard_sweep sweep;
    /* Tasks that ended by then may be deleted. */
    int64_t ended_by_ms[SHARD_NONE];
    int64_t redis_ms;     /* Redis's time at the last step */
    int64_t step_mono_ms; /* our time at the last step */
    int64_t rest_mono_ms; /* The next step comes no sooner than then. */
    int64_t kept_ms;      /* the age of the youngest deleted task */
    /* When that was deleted, or 0 if none was lately. */
    int64_t deleted_mono_ms;
    enum shard_stuck stuck;
    /* The log does not warn of a refused call again before this time. */
    int64_t refused_mono_ms;
};

/* Does what is due, and returns the next deadline. */
int64_t shard_tick(struct shard *s, int64_t now_ms);
/* Returns for how many ms the shard keeps ended tasks, or 0 if it keeps them
 * for their whole retention. */
int64_t shard_kept_ms(const struct shard *s, int64_t now_ms);

#endif
