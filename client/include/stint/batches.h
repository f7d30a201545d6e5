/* SPDX-License-Identifier: MIT */
/* Batches: tasks of any groups that are counted and changed together. The
 * options `batch` and `after_batch` of a task make one. */
#ifndef STINT_BATCHES_H
#define STINT_BATCHES_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

struct stint_batch {
    const char *name;
    const char *status; /* open, closed, stopped, ended */
    int64_t total;      /* tasks: the sum of the next seven */
    int64_t pending;    /* have not ended */
    int64_t completed, failed, timeout, stopped, expired;
    int64_t deleted;    /* before they ended */
    double rate;        /* tasks that end in a second, lately */
    double remaining_s; /* at that rate; -1: not known */
    int64_t created_ms; /* since the epoch */
    int64_t ended_ms;   /* 0: not yet */
};
/* Return non-zero to stop. `b` is valid during the call. */
typedef int (*stint_batch_fn)(const struct stint_batch *b, void *arg);

/* Tells fn of one batch. name NULL: of up to 100, the closed ones first, then
 * the latest open and ended ones. Errors: NOT_FOUND. */
STINT_API STINT_CHECKED int stint_batches(stint *s, const char *name,
                                          stint_batch_fn fn, void *arg,
                                          struct stint_err *err);

/* Changes a batch as a whole. After an error, call it again. The actions:
 *   close    only running tasks may add more; it ends with its last task
 *   stop     nobody may add more, and its tasks are stopped
 *   requeue  queues its FAILED and TIMEOUT tasks again
 *   delete   stops it, and removes it with its tasks
 * Errors: INVALID (action), NOT_FOUND, STATE (delete: tasks still ran when the
 * handle's timeout was over). */
STINT_API STINT_CHECKED int stint_change_batch(stint *s, const char *name,
                                               const char *action,
                                               struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
