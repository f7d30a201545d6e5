/* SPDX-License-Identifier: MIT */
/* A batch is a named set of tasks from any groups, which Stint counts and
 * changes together. The options `batch` and `after_batch` of a task create
 * one. */
#ifndef STINT_BATCHES_H
#define STINT_BATCHES_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Batches ------------------------------------------------------------- */

/* The counts of a batch. */
struct stint_batch {
    const char *name;
    /* "open", "closed", "stopped" or "ended". */
    const char *status;
    /* All its tasks, which is the sum of the next seven counts. */
    int64_t total;
    /* The tasks that have not ended. */
    int64_t pending;
    int64_t completed, failed, timeout, stopped, expired;
    /* The tasks that were deleted before they ended. */
    int64_t deleted;
    /* How many tasks have lately ended in a second. */
    double rate;
    /* The time until its end at that rate, or -1 if that is unknown. */
    double remaining_s;
    /* When it was created, since the epoch. */
    int64_t created_ms;
    /* When it has ended, or 0. */
    int64_t ended_ms;
};

/* Receives one batch, which is valid during the call. Return non-zero to
 * stop. */
typedef int (*stint_batch_fn)(const struct stint_batch *b, void *arg);

/* Calls `fn` for the batch `name`. If `name` is NULL, it calls `fn` for up to
 * 100 batches: the closed ones first, and then the latest open and finished
 * ones.
 *
 * Errors: NOT_FOUND. */
STINT_API STINT_CHECKED int stint_batches(stint *s, const char *name,
                                          stint_batch_fn fn, void *arg,
                                          struct stint_err *err);

/* Changes a whole batch. After an error, call it again. `action` is one of
 * these:
 *
 * - "close": only running tasks may add members, and the batch ends with its
 *   last task.
 * - "stop": nobody may add members, and its tasks are stopped.
 * - "requeue": its FAILED and TIMEOUT tasks are queued again.
 * - "delete": it is stopped, and then removed with its tasks.
 *
 * Errors: INVALID (the action is unknown), NOT_FOUND, STATE (for "delete":
 * tasks were still running when the handle's timeout was over). */
STINT_API STINT_CHECKED int stint_change_batch(stint *s, const char *name,
                                               const char *action,
                                               struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
