/* SPDX-License-Identifier: MIT */
/* The FAILED and TIMEOUT tasks that Redis keeps, grouped by function and error.
 * Errors that differ only in numbers, ids and mail addresses are the same. */
#ifndef STINT_FAILURES_H
#define STINT_FAILURES_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define STINT_FAILURE_HOURS 24
#define STINT_FAILURE_DAYS  14

/* A search for `function` and `error_digest` finds the tasks of a row. */
struct stint_failure {
    size_t size; /* sizeof(struct stint_failure) */
    const char *function;
    const char *error_digest;
    const char *group_name, *id; /* of the task that ended last */
    const char *error; /* the last line of its error, up to 300 bytes */
    int locked;        /* 1: its error cannot be decrypted, and is "" */
    int64_t count;
    int64_t first_ms, last_ms; /* when tasks ended, since the epoch */
    /* Tasks by their end, oldest first. The last hour and day end now. */
    int64_t hours[STINT_FAILURE_HOURS], days[STINT_FAILURE_DAYS];
};
/* `f` is valid during the call. Return non-zero to stop. */
typedef int (*stint_failure_fn)(const struct stint_failure *f, void *arg);

/* Groups the failures that fit `o`, and passes up to 500 rows to fn, the largest
 * first. Ignores o->limit and o->cursor. Looks at o->scan ended tasks at most
 * (0: 100,000), and stops after 3 s unless o->scan is SIZE_MAX. *complete is 0
 * if one of these bounds left tasks out. Errors: as stint_search; fn still gets
 * the rows that were found. */
STINT_API STINT_CHECKED int stint_failures(stint *s,
                                           const struct stint_search_options *o,
                                           stint_failure_fn fn, void *arg,
                                           int *complete,
                                           struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
