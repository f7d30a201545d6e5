/* SPDX-License-Identifier: MIT */
/* A circuit breaker holds the tasks of a function that keeps failing with the
 * same error. Each part of a group counts failures and holds tasks by
 * itself. */
#ifndef STINT_BREAKER_H
#define STINT_BREAKER_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Circuit breakers ---------------------------------------------------- */

/* Makes a function's breaker open after `failures` equal failures (up to 1,000)
 * within `window_s` (up to a day). With 0 failures, breakers never open, and
 * open ones close.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_set_breaker(stint *s, const char *group,
                                              int64_t failures, double window_s,
                                              struct stint_err *err);

/* Closes the breaker of a function, which then releases its tasks at a growing
 * rate. It does nothing if the breaker is not open.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_close_breaker(stint *s, const char *group,
                                                const char *function,
                                                struct stint_err *err);

/* The breaker of one function. It is valid during the callback. */
struct stint_breaker {
    size_t size;
    const char *function;
    /* 1 if it is open. 0 if it is closing, and releases more and more tasks. */
    int is_open;
    /* When it opened or began to close, by Redis's clock. */
    int64_t since_ms;
    /* When the next task may start. */
    int64_t next_ms;
    /* The due tasks that it holds. */
    int64_t n_held;
    /* The digest of the error. */
    const char *digest;
    /* The task whose failure has opened it. */
    const char *task_id;
};

/* Receives one breaker. It must not use the handle. Return non-zero to stop. */
typedef int (*stint_breaker_fn)(const struct stint_breaker *b, void *arg);

/* Calls `fn` for each breaker of a group that is open or closing. It sets
 * *failures and *window_s to the settings of stint_set_breaker.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_breakers(stint *s, const char *group,
                                           int64_t *failures, double *window_s,
                                           stint_breaker_fn fn, void *arg,
                                           struct stint_err *err);

#ifdef __cplusplus
}
#endif

#endif
