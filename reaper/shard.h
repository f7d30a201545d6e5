/* SPDX-License-Identifier: MIT */
/* Keeps one shard of Redis below its share of memory. A Redis without a cluster
 * is one shard. For reaper_memory.c only. */
#ifndef STINT_REAPER_SHARD_H
#define STINT_REAPER_SHARD_H

#include "reaper_group.h"

#define SHARD_NAME_CAP 272 /* HOST:PORT */

/* The kinds of ended tasks, in the order in which they give way. */
enum shard_kind { SHARD_COMPLETED, SHARD_FAILED, SHARD_NONE };

/* What `stint memory` sets. */
struct shard_limits {
    int64_t share;        /* percent; 0: off */
    int64_t budget_bytes; /* stands for a maxmemory of 0; 0: none */
};

/* One walk through the ended tasks of all groups of a shard. */
struct shard_sweep {
    int64_t number;       /* differs from that of any other; 0: none is begun */
    enum shard_kind kind; /* what it deletes */
    int64_t spare_bytes;  /* how much of that it may still delete */
    int turn;             /* the groups before this index are done */
    int64_t n_calls, n_deleted;
    /* What it has left of each kind: the size, and the earliest end or 0. */
    int64_t bytes[SHARD_NONE], oldest_ms[SHARD_NONE];
};

struct shard {
    struct reaper *reaper;             /* borrowed */
    const struct shard_limits *limits; /* borrowed */
    int64_t *n_sweeps;                 /* of all shards; borrowed */
    char name[SHARD_NAME_CAP];
    char group[STINT_NAME_LEN + 1]; /* one that it has; "": it has none left */
    int busy;                       /* calls outstanding */
    int64_t look_mono_ms;           /* when to ask for its memory again */
    int is_fresh;                   /* nothing was done since that answer */
    int64_t used_bytes;
    int64_t limit_bytes; /* maxmemory or the budget; 0: none, or not known */
    struct shard_sweep sweep;
    int64_t ended_by_ms[SHARD_NONE]; /* tasks that ended by then may go */
    int64_t redis_ms;                /* Redis's time at the last step */
    int64_t step_mono_ms;            /* and ours */
    int64_t rest_mono_ms;            /* no step before */
    int64_t kept_ms;         /* the age of the youngest task that has gone */
    int64_t deleted_mono_ms; /* when that went; 0: none has lately */
    int is_stuck;            /* deleting ended tasks gains nothing */
    int64_t refused_mono_ms; /* no warning of a refused call before */
};

/* Does what is due, and returns the next deadline. */
int64_t shard_tick(struct shard *s, int64_t now_ms);
/* Returns for how many ms the shard keeps ended tasks. 0: as long as they ask. */
int64_t shard_kept_ms(const struct shard *s, int64_t now_ms);

#endif
