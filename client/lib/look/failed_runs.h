/* SPDX-License-Identifier: MIT */
/* Finds the runs of schedules that have failed. A search for failed tasks
 * misses them, because their schedule is QUEUED again. */
#ifndef STINT_LIB_FAILED_RUNS_H
#define STINT_LIB_FAILED_RUNS_H

#include "search_filter.h"

/* The filters that apply to a failed run, and not to its task. */
struct run_filter {
    struct stint_search_options o;
    int64_t from_ms, until_ms;
};

/* Errors: INVALID, if the filter wants no failures. */
int run_filter_read(struct run_filter *f, const struct stint_search_options *o,
                    int64_t now_ms, struct stint_err *err);
/* Takes a task with the status and the error of a run that has ended at `ms`.
 * Returns 1 if it fits, 0 if not, and -1 without memory. */
int run_filter_fits(const struct run_filter *f, const struct stint_status *t,
                    int64_t ms);

struct failed_runs {
    const struct run_filter *filter;
    /* Receives the schedule with the status and the error of one run, and the
     * time when that run ended. */
    void (*fn)(const struct stint_status *t, int64_t ended_ms, void *arg);
    /* Receives the schedule with its last error, and with the time and the
     * worker's release at which that error first occurred. This does not count
     * as another run. */
    void (*on_first)(const struct stint_status *t, int64_t ended_ms, void *arg);
    void *arg;
    int is_cut; /* set if some runs may have been left out */
};

/* Passes the failed runs to f->fn. `group` may be NULL for all groups. Errors:
 * NOMEM, and those of a connection. */
int failed_runs_find(stint *s, const char *group, struct failed_runs *f,
                     struct stint_err *err);

#endif
