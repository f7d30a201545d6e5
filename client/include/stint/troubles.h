/* SPDX-License-Identifier: MIT */
/* Lists what is wrong with Redis, the workers and the groups. `stint doctor`,
 * `stint top`, the dashboard, the metrics and the webhooks all show this one
 * list of problems. */
#ifndef STINT_TROUBLES_H
#define STINT_TROUBLES_H

#include <stint/client.h>
#include <stint/schedules.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Troubles ------------------------------------------------------------ */

/* One thing that is wrong. It is valid during the callback. `code`, `shard`,
 * `group_name` and `subject` together identify it for as long as it lasts. */
struct stint_trouble {
    size_t size;
    /* A word that is the same in all versions, such as "memory_full". */
    const char *code;
    /* "fault" if Redis refuses or has lost data, and otherwise "warning". */
    const char *severity;
    /* The name of the finding under which stint_doctor reports it. */
    const char *check;
    /* HOST:PORT of a primary of a cluster, or NULL. */
    const char *shard;
    /* The group, or NULL. */
    const char *group_name;
    /* The worker, schedule, function, limit or release that has the problem, or
     * NULL. */
    const char *subject;
    /* The function, or the key of a limit, to which most of the affected tasks
     * belong, or NULL. */
    const char *name;
    /* What the code means. It names nothing of your application. */
    const char *summary;
    /* What is wrong, and what to do. Commands stand between backticks. */
    const char *text, *remedy;
    /* The main line of the error of an affected task, or NULL. */
    const char *error;
    /* The longest wait in seconds, the share of failed runs, or 0. */
    double value;
    /* The schedule, or NULL. */
    const struct stint_schedule *schedule;
    /* 1 if this is not a problem yet, or not any more: see `with_fading`. */
    int is_fading;
    /* The code of an earlier problem of the list from which this one follows,
     * or NULL. Show the cause instead of such a problem. */
    const char *cause;
    /* The tasks that the problem is about, or NULL. */
    const struct stint_search_options *filter;
    /* What the remedy does, or NULL. It is an action of stint_act on `filter`,
     * or "resume-limit" for the limit that `filter` names. */
    const char *action;
};

/* The thresholds of stint_troubles. */
struct stint_trouble_options {
    size_t size;
    /* Due tasks are a problem when they have waited for this long. With 0, the
     * threshold is a minute, or half a minute if the remaining work will take
     * at least another half minute. */
    double late_s;
    /* Failed runs are a problem if there are at least `min_failures`, and their
     * share is at least `failure_rate`. The share is that of a function's
     * recent runs, or of a group's runs within `window_s`. */
    double failure_rate, window_s;
    int64_t min_failures;
    /* With 1, tasks that wait for their parents can be late, too. */
    int with_parents;
    /* With 1, `fn` also gets problems that have reached only half their
     * threshold, and the waits in a paused group. An alert that has fired can
     * use these to keep firing. */
    int with_fading;
    /* With 1, failed runs are judged for each group instead of each
     * function. */
    int by_group;
    /* With 1, `fn` also gets reminders of what waits for a person: each paused
     * limit, and the failed tasks that a group keeps. */
    int64_t with_reminders;
};

/* The default thresholds. */
/* clang-format off */
#define STINT_TROUBLE_OPTIONS_INIT {sizeof(struct stint_trouble_options), 0, 0.1, 300, 5, 0, 0, 0, 0}
/* clang-format on */

/* Receives one problem. Return non-zero to stop. */
typedef int (*stint_trouble_fn)(const struct stint_trouble *t, void *arg);

/* Calls `fn` for each problem of Redis, of the workers and of each group, in
 * this order. It passes up to 500 problems of one code, and changes nothing.
 *
 * A primary of a cluster that does not answer is a problem, and so is a group
 * that cannot be read. It leaves out what this user of Redis may not see.
 *
 * Errors: INVALID, and those of a connection. */
STINT_API STINT_CHECKED int
stint_troubles(stint *s, const struct stint_trouble_options *o,
               stint_trouble_fn fn, void *arg, struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
