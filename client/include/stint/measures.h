/* SPDX-License-Identifier: MIT */
/* Reads how long tasks wait and run, by group and function, and the history of
 * a group over the last hour, day and month. Redis does the counting, so every
 * client gets the same numbers. */
#ifndef STINT_MEASURES_H
#define STINT_MEASURES_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Measures ------------------------------------------------------------ */

/* A summary of times. Stint counts times in fixed buckets of 1, 2, 5, 10 ms and
 * so on, up to an hour. A quantile is an estimate within its bucket, and never
 * exceeds the longest time. */
struct stint_quantiles {
    /* The number of runs. If it is 0, so are the other members. */
    int64_t count;
    double sum_s, p50_s, p95_s, p99_s;
};

/* Returns the upper bounds of the buckets, in seconds and in ascending order,
 * and sets *n to their number. The array is a constant. There is one more
 * bucket, for times above the last bound. */
STINT_API const double *stint_measure_bounds(size_t *n);

/* Fills *q from the counts of the buckets and the sum of their times. With it
 * you can summarize the difference between two measures. */
STINT_API void stint_quantiles_of(const int64_t *buckets, double sum_s,
                                  struct stint_quantiles *q);

/* The runs of one function, since its group was created or its measures were
 * removed. Each attempt is a run, and so is each copy of a broadcast. The
 * strings and arrays are valid during the callback. */
struct stint_measure {
    size_t size;
    const char *group_name;
    /* "" stands for the whole group. "(other)" stands for the functions beyond
     * the first 200, and for runs whose function is not known. */
    const char *function;
    /* The runs that have started, including those that were given back. */
    int64_t started;
    /* How the runs were reported. */
    int64_t completed, failed, timeout, stopped;
    /* The time from being due to starting. */
    struct stint_quantiles queue_time;
    /* The time from the start to the report. Lost runs have none. */
    struct stint_quantiles run_time;
    /* The count of each bucket, not cumulative. There is one more than there
     * are bounds. */
    const int64_t *queue_buckets, *run_buckets;
    /* The runs that were lost with their worker. */
    int64_t lost;
    /* The runs of schedules that were not retried, and after which the schedule
     * went on. The counts of finished tasks do not have these. */
    int64_t schedule_completed, schedule_failed, schedule_timeout;
    /* The runs that have failed or timed out within the last five to ten
     * minutes, and the runs that have completed since the first of those
     * failures. A step of a workflow counts only if it fails again and is still
     * retried, or ends the workflow. Both are 0 in the row for a whole group. */
    int64_t recent_failed, recent_completed;
    /* The workflows that have begun to undo their work. Only the row for a whole
     * group has it. */
    int64_t undone;
};

/* Receives the measures of one function or group. Return non-zero to stop. */
typedef int (*stint_measure_fn)(const struct stint_measure *m, void *arg);

/* Calls `fn` for a whole group, and then for each of its functions by name. If
 * `group` is NULL, it does so for every group. In a cluster, it leaves out
 * groups that it cannot reach, and then fails with an error that names them.
 *
 * Errors: INVALID, and those of a connection. */
STINT_API STINT_CHECKED int stint_measures(stint *s, const char *group,
                                           stint_measure_fn fn, void *arg,
                                           struct stint_err *err);

/* One point in the history of a group. */
struct stint_point {
    size_t size;
    /* Its time since the epoch, by Redis's clock. */
    int64_t at_ms;
    /* The counts at that time. */
    int64_t queued, due, running;
    /* How long the oldest due task had been due, or 0. */
    int64_t oldest_due_ms;
    /* The tasks that were queued since the previous point. */
    int64_t queued_total;
    /* The tasks that have ended since the previous point. A run that is
     * retried, or after which a schedule went on, counts as a finished task
     * here. A step of a workflow counts only if it fails again and is still
     * retried. */
    int64_t completed, failed, timeout, stopped, expired;
    /* The times of the runs since the previous point. */
    struct stint_quantiles queue_time, run_time;
};

/* The length of a history. */
enum stint_span {
    /* 360 points, 10 s apart. */
    STINT_HOUR,
    /* 288 points, 5 minutes apart. */
    STINT_DAY,
    /* 720 points, an hour apart. */
    STINT_MONTH
};

/* Receives one point, which is valid during the call. Return non-zero to
 * stop. */
typedef int (*stint_point_fn)(const struct stint_point *p, void *arg);

/* Calls `fn` for each point in the history of a group, oldest first, from the
 * first one that has data. It sets *step_ms to the time between two points.
 *
 * The reaper takes the samples, in a worker or a broker. While none runs, no
 * samples are taken, and all that happened is counted at the end of that time.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_history(stint *s, const char *group,
                                          enum stint_span span,
                                          int64_t *step_ms, stint_point_fn fn,
                                          void *arg, struct stint_err *err);

/* How fast a group has been over about the last minute. */
struct stint_rate {
    size_t size;
    const char *group_name;
    /* The time that the rates cover. If it is 0, nothing is known, and the
     * other numbers are 0 too. */
    double window_s;
    /* The tasks that were queued, and the runs that were started and reported,
     * in each second. */
    double queued_per_s, started_per_s, reported_per_s;
    /* The times of the runs in that window. */
    struct stint_quantiles queue_time, run_time;
    /* The present values, as in struct stint_stats. */
    int64_t due, running, oldest_due_ms;
    /* How long it takes at this rate to start all due tasks, if no more come.
     * That includes the `demand` behind limits. It is 0 if none is due, and -1 if none is being started. */
    double time_to_clear_s;
    /* The tasks that became due in each second, repeats and retries included. */
    double due_per_s;
    /* How long the present runs have taken so far, all together. It is estimated
     * from about 100 of them. */
    double running_s;
    /* The concurrency of the last worker that has joined the group, or 0. */
    int64_t worker_slots;
};

/* Receives the rates of one group. Return non-zero to stop. */
typedef int (*stint_rate_fn)(const struct stint_rate *r, void *arg);

/* Calls `fn` with the rates of a group. If `group` is NULL, it does so for
 * every group, as stint_stats does. */
STINT_API STINT_CHECKED int stint_rates(stint *s, const char *group,
                                        stint_rate_fn fn, void *arg,
                                        struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
