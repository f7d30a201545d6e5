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
    char function[STINT_NAME_LEN + 1]; /* "": the group in all */
    size_t group;                      /* its index */
    int64_t ended[5];        /* completed, failed, timeout, stopped, lost */
    int64_t of_schedules[3]; /* completed, failed, timeout */
    double queue_sum_s, run_sum_s;
    int64_t queue[SNAPSHOT_BUCKETS], run[SNAPSHOT_BUCKETS];
};

struct snapshot_group {
    char name[STINT_NAME_LEN + 1];
    struct stint_stats stats; /* its group points to name */
    struct stint_rate rate;   /* no window: there is none */
    struct snapshot_measure in_all;
    int is_brief; /* it is idle among many groups, and only `stats` is filled */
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
    struct stint_worker_status is; /* its texts are those here, or NULL */
};

struct snapshot {
    struct snapshot_group *groups; /* owned */
    size_t n_groups;
    struct snapshot_measure *functions;   /* owned */
    size_t n_functions, n_functions_left; /* left out */
    struct snapshot_worker *workers;      /* owned; all of them */
    size_t n_workers;
    struct snapshot_breaker *breakers; /* owned; with SNAPSHOT_MEASURES */
    size_t n_breakers;
    const char *only;         /* this group; NULL: all */
    int failed;               /* out of memory on the way */
    struct stint_err missing; /* of a cluster a part is away; OK: none */
};

enum { SNAPSHOT_RATES = 1, SNAPSHOT_MEASURES = 2, SNAPSHOT_WORKERS = 4 };
/* Fills `to`, which is zeroed but for `only`. Close it in any case. group_name
 * and workers are always filled, the rest as asked for. -1: err. If some groups
 * of a cluster are away, it has the others and `missing` says why. */
int snapshot_take(struct snapshot *to, stint *s, unsigned what,
                  struct stint_err *err);
void snapshot_close(struct snapshot *s);

/* Is the name in this comma-separated list? */
int snapshot_lists(const char *names, const char *name);

#endif
