/* SPDX-License-Identifier: MIT */
/* Circuit breakers hold the tasks of a function that keeps failing with the same
 * error. Each part of a group counts and holds by itself. */
#ifndef STINT_BREAKER_H
#define STINT_BREAKER_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Holds the tasks of a function after so many failures (up to 1000) within
 * window_s (up to a day). 0 failures: never, and open breakers close. Errors:
 * INVALID. */
STINT_API STINT_CHECKED int stint_set_breaker(stint *s, const char *group,
                                              int64_t failures, double window_s,
                                              struct stint_err *err);

/* Lets the held tasks of a function go, spread out. Does nothing if its breaker
 * is not open. Errors: INVALID. */
STINT_API STINT_CHECKED int stint_close_breaker(stint *s, const char *group,
                                                const char *function,
                                                struct stint_err *err);

/* A function whose tasks are held. Valid during the call that shows it. */
struct stint_breaker {
    size_t size;
    const char *function;
    int is_open;         /* 0: it is closing, and lets more and more tasks go */
    int64_t since_ms;    /* by Redis's clock */
    int64_t next_ms;     /* when the next task may go */
    int64_t n_held;      /* due tasks that workers have set aside */
    const char *digest;  /* of the error */
    const char *task_id; /* whose failure opened it */
};
/* Return non-zero to stop. It must not use the handle. */
typedef int (*stint_breaker_fn)(const struct stint_breaker *b, void *arg);

/* Shows the breakers of a group that are open or closing, and fills in what
 * stint_set_breaker has set. Errors: INVALID. */
STINT_API STINT_CHECKED int stint_breakers(stint *s, const char *group,
                                           int64_t *failures, double *window_s,
                                           stint_breaker_fn fn, void *arg,
                                           struct stint_err *err);

#ifdef __cplusplus
}
#endif

#endif
