/* SPDX-License-Identifier: MIT */
/* Counts the failures that Redis keeps, by function and error: the FAILED and
 * TIMEOUT tasks, the tasks that are being retried, and the recent runs of
 * schedules. Errors count as the same if they differ only in numbers, ids, mail
 * addresses, hosts and URLs. */
#ifndef STINT_FAILURES_H
#define STINT_FAILURES_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Failures by error --------------------------------------------------- */

/* The length of `hours` in struct stint_failure. */
#define STINT_FAILURE_HOURS 24

/* The length of `days` in struct stint_failure. */
#define STINT_FAILURE_DAYS 14

/* The tasks of one function that have failed with the same error. To find them,
 * search for `function` and `error_digest`. Add the kind "retrying" to find
 * those that wait for a retry. */
struct stint_failure {
    size_t size;
    const char *function;
    const char *error_digest;
    /* The task that has failed last. */
    const char *group_name, *id;
    /* The line of its error that names the exception, or else the last one. It has
     * up to 300 bytes. */
    const char *error;
    /* 1 if the error cannot be decrypted, and is "". */
    int locked;
    int64_t count;
    /* When the first and the last run failed, since the epoch. */
    int64_t first_ms, last_ms;
    /* How many tasks have last failed in each hour and day, oldest first. The last
     * hour and the last day end now. */
    int64_t hours[STINT_FAILURE_HOURS], days[STINT_FAILURE_DAYS];
    /* How many of `count` are failed runs of schedules that have gone on. A
     * search for failed tasks does not find them. */
    int64_t runs;
    /* The release of the worker on which the first task failed, or NULL. */
    const char *first_release;
    /* How many of `count` are tasks that are being retried. */
    int64_t retrying;
    /* The failed runs of all these tasks. A task's earlier runs count in the
     * row for the error of its last run. */
    int64_t failed_runs;
    /* The limit with a key, such as "customer/acme", that sets these tasks apart,
     * or NULL: many of them name it, and few of the function's last 100 completed
     * tasks do. Only the first 200 such limits of a row are counted. */
    const char *limit_key;
    /* How many of `count` name it. */
    int64_t limit_count;
};

/* Receives one row, which is valid during the call. Return non-zero to stop. */
typedef int (*stint_failure_fn)(const struct stint_failure *f, void *arg);

/* Counts the failed tasks that fit `o`, and passes up to 500 rows to `fn`, the
 * largest first. It ignores o->limit and o->cursor. With o->status, it leaves
 * out the tasks that are being retried.
 *
 * It searches the finished tasks, the due ones and those that are due later,
 * and looks at no more than o->scan of each. 0 means 100,000. Each of these
 * searches stops after 3 s, unless o->scan is SIZE_MAX. It sets *complete to 0
 * if one of these bounds has left tasks out.
 *
 * Errors: those of stint_search. `fn` still gets the rows that were found. */
STINT_API STINT_CHECKED int stint_failures(stint *s,
                                           const struct stint_search_options *o,
                                           stint_failure_fn fn, void *arg,
                                           int *complete,
                                           struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
