/* SPDX-License-Identifier: MIT */
/* The state of the fleet at one time. /metrics and /api/v1/autoscale are
 * made of it. */
#ifndef STINT_BROKER_SNAPSHOT_H
#define STINT_BROKER_SNAPSHOT_H

#include <stint/stint.h>

#define SNAPSHOT_WORKERS_MAX   200 /* shown one by one */
#define SNAPSHOT_FUNCTIONS_MAX 500 /* of all groups together */
#define SNAPSHOT_BUCKETS       24  /* room for stint_measure_bounds and one */

struct snapshot_measure {
    char function[STINT_NAME_LEN + 1]; /* "" for the whole group */
    size_t group;                      /* its index */
    int64_t ended[5];        /* completed, failed, timeout, stopped, lost */
    int64_t of_schedules[3]; /* completed, failed, timeout */
    double queue_sum_s, run_sum_s;
    int64_t queue[SNAPSHOT_BUCKETS], run[SNAPSHOT_BUCKETS];
};

struct snapshot_group {
    char name[STINT_NAME_LEN + 1];
    struct stint_stats stats; /* Its `group` points to `name`. */
    struct stint_rate rate;   /* It has no window if there is no rate. */
    struct snapshot_measure in_all;
    int is_brief; /* It is idle among many groups, so only `stats` is filled. */
};

struct snapshot_breaker {
    char function[STINT_NAME_LEN + 1];
    size_t group; /* its index */
    int is_open;
    int64_t n_held;
};

struct snapshot_worker {
    char *name, *host; /* owned */
    char *groups, *functions;
    char status[16];
    /* Its texts are those of this struct, or NULL. */
    struct stint_worker_status is;
};

struct snapshot {
    struct snapshot_group *groups; /* owned */
    size_t n_groups;
    struct snapshot_measure *functions; /* owned */
    /* How many there are, and how many were left out. */
    size_t n_functions, n_functions_left;
    struct snapshot_worker *workers; /* owned; all of them */
    size_t n_workers;
    struct snapshot_breaker *breakers; /* owned; with SNAPSHOT_MEASURES */
    size_t n_breakers;
    const char *only; /* one group, or NULL for all */
    int failed;       /* Memory has run out. */
    /* Why a part of a cluster is away. Its code is OK if none is. */
    struct stint_err missing;
};

enum { SNAPSHOT_RATES = 1, SNAPSHOT_MEASURES = 2, SNAPSHOT_WORKERS = 4 };
/* Fills `to`, which must be zeroed but for `only`. Close it even after an
 * error. group_name and workers are always filled, and the rest as `what` asks.
 * If some groups of a cluster are away, it has the others, and `missing` says
 * why. */
int snapshot_take(struct snapshot *to, stint *s, unsigned what,
                  struct stint_err *err);
void snapshot_close(struct snapshot *s);

/* Returns 1 if the name is in this comma-separated list. */
int snapshot_lists(const char *names, const char *name);

#endif
