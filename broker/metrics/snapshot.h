/* SPDX-License-Identifier: MIT */
/* The state of the fleet at one time. /metrics and /api/v1/autoscale are
 * made of it. */
#ifndef STINT_BROKER_SNAPSHOT_H
#define STINT_BROKER_SNAPSHOT_H

#include <stint/stint.h>

#define SNAPSHOT_WORKERS_MAX   200 /* shown one by one */
#define SNAPSHOT_FUNCTIONS_MAX 500 /* of all groups together */
/* the bounds of stint_measure_bounds, plus one */
#define SNAPSHOT_BUCKETS 24

struct snapshot_measure {
    char function[STINT_NAME_LEN + 1]; /* "" for the whole group */
    size_t group;                      /* the index of its group */
    int64_t ended[5];        /* completed, failed, timeout, stopped, lost */
    int64_t of_schedules[3]; /* completed, failed, timeout */
    int64_t undone;
    double queue_sum_s, run_sum_s;
    int64_t queue[SNAPSHOT_BUCKETS], run[SNAPSHOT_BUCKETS];
};

struct snapshot_group {
    char name[STINT_NAME_LEN + 1];
    struct stint_stats stats; /* Its `group` is NULL: use `name`. */
    struct stint_rate rate;   /* Its window_s is 0 if there is no rate. */
    struct snapshot_measure in_all;
    /* The group is idle and one of many, so only `stats` is filled. */
    int is_brief;
};

struct snapshot_breaker {
    char function[STINT_NAME_LEN + 1];
    size_t group; /* the index of its group */
    int is_open;
    int64_t n_held;
};

struct snapshot_worker {
    char *name, *host; /* owned */
    char *groups, *functions;
    char status[16];
    /* Only its numbers are valid. The texts are in the members above. */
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
    /* owned; filled with SNAPSHOT_MEASURES */
    struct snapshot_breaker *breakers;
    size_t n_breakers;
    const char *only; /* one group, or NULL for all */
    int failed;       /* Memory has run out. */
    /* Why some groups of a cluster could not be read. Its code is OK if all
     * were. */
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
