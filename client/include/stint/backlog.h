/* SPDX-License-Identifier: MIT */
/* A task that is due and has not started is late. The backlog of a group counts
 * its late tasks by what holds them. */
#ifndef STINT_BACKLOG_H
#define STINT_BACKLOG_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Late tasks ---------------------------------------------------------- */

/* The late tasks of a group that wait for one thing. It is valid during the
 * callback. */
struct stint_late {
    size_t size;
    const char *group_name;
    /* What they wait for: "worker" (a free one), "paused" (the end of the
     * group's pause), "function" (a worker that can run them), "breaker",
     * "limit" or "parent". */
    const char *reason;
    /* This is "" in the row that counts all tasks of the reason. Otherwise it
     * is a function, the NAME of a limit with all its keys, or NAME/KEY. */
    const char *name;
    int64_t tasks;
    /* How long the oldest of them has been due. */
    int64_t wait_ms;
    /* How long ago the totals of limits were counted. It is 0 unless the group
     * has so many keys that the reaper counts them. */
    int64_t age_ms;
    /* 0 if the numbers may be too small, because the count has not reached all
     * tasks. */
    int is_complete;
    /* In the row of a limit, the function that a sample of its tasks mostly
     * has. It is "" if that is not known. */
    const char *function;
    /* In the row of a function, 1 if a worker of the group stands back from it. */
    int has_standing_back;
};

/* Receives one row of a backlog. Return non-zero to stop. */
typedef int (*stint_late_fn)(const struct stint_late *l, void *arg);

/* Calls `fn` for the total of each reason that holds tasks of a group. After a
 * total come the functions or limits that hold most tasks, or hold them
 * longest, the largest first. An open breaker has a row even if it holds no
 * task. If over 200 tasks of one part of the group wait for a free worker or
 * the end of a pause, the numbers of their functions are estimated from a sample
 * of 200.
 *
 * The call's time does not grow with the number of tasks or keys. If `group` is
 * NULL, it looks at every group, as stint_stats does.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_backlog(stint *s, const char *group,
                                          stint_late_fn fn, void *arg,
                                          struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
