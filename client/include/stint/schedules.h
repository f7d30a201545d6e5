/* SPDX-License-Identifier: MIT */
/* Shows how schedules are doing, and makes them match a list. A schedule is a
 * task that has a cronline or repeats. */
#ifndef STINT_SCHEDULES_H
#define STINT_SCHEDULES_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Watching schedules -------------------------------------------------- */

/* One run of a schedule. */
struct stint_schedule_run {
    /* COMPLETED, FAILED, TIMEOUT, STOPPED or LOST. */
    const char *status;
    int64_t duration_ms;
    /* 1 if the run failed, and had a retry left. */
    int is_retried;
};

/* A schedule, and how its runs went. */
struct stint_schedule {
    size_t size;
    /* The task. Its `error` is that of the last run. If the schedule is
     * failing, it is that of the last run that failed. */
    const struct stint_status *task;
    /* "failing" if a run has failed and none has succeeded since, "late" if a
     * run has been due for over a minute, "overdue" if the schedule has not
     * succeeded for longer than it should, or NULL. */
    const char *trouble;
    /* When the last successful run ended, since the epoch, or 0. */
    int64_t last_success_ms;
    /* The median duration of the successful runs in `runs`, or -1. */
    int64_t usual_ms;
    /* The last 20 runs, newest first. */
    size_t n_runs;
    const struct stint_schedule_run *runs;
    /* The owner that synchronizes the schedule, or NULL. */
    const char *owner;
    /* "leaving" if the schedule moves or is removed when its run ends,
     * "arriving" if it waits for such a run in its old group, or NULL. */
    const char *move;
    /* When the error of the last failed run first occurred, or 0. error_release
     * is the release of the run in which it first occurred, or NULL. */
    int64_t error_since_ms;
    const char *error_release;
    /* The failed runs since the last success, including the trial runs of a
     * breaker. After a requeue or another new start, only the last 20 runs
     * before it count. */
    int64_t failures;
};

/* Receives one schedule, which is valid during the call. Return non-zero to
 * stop. */
typedef int (*stint_schedule_fn)(const struct stint_schedule *c, void *arg);

/* The flags of stint_schedules. */
enum {
    /* Only the schedules that have a problem. */
    STINT_ONLY_TROUBLE = 1,
    /* Read only about STINT_FEW_MAX schedules, and as many again of those that
     * have a problem. This is for callers that ask often, and includes
     * STINT_SHORT_SEARCH. */
    STINT_FEW_SCHEDULES = 2,
    /* Search only 20,000 tasks for schedules that the index lacks. */
    STINT_SHORT_SEARCH = 4
};

/* The bound of STINT_FEW_SCHEDULES. */
#define STINT_FEW_MAX 500

/* Passes the schedules of `group` to `fn`, or those of all groups if `group` is
 * NULL. Those with a problem come first, and the finished ones last.
 *
 * It reads at most 10,000 schedules and 64 MiB, and as much again for those
 * with a problem. Until the reaper has indexed the schedules of a group, this
 * searches up to five million tasks for them. It sets *complete to 0 if it may
 * have left some out.
 *
 * Errors: INVALID (the name of the group). If some groups of a cluster are away,
 * `fn` still gets the schedules of the others. */
STINT_API STINT_CHECKED int stint_schedules(stint *s, const char *group,
                                            unsigned flags,
                                            stint_schedule_fn fn, void *arg,
                                            int *complete,
                                            struct stint_err *err);

/* ---- Synchronizing schedules --------------------------------------------- */

/* How many schedules an owner can have. */
#define STINT_SYNC_MAX 1000

/* Makes a task for stint_sync_schedules, as stint_task_from_json does. The JSON
 * must have an `id`, and a `cronline` or a `period`.
 *
 * Errors: INVALID (it fills *errors). */
STINT_API STINT_CHECKED stint_task *
stint_schedule_from_json(const char *json, size_t len,
                         struct stint_errors *errors, struct stint_err *err);

/* How to synchronize. Initialize it with STINT_SYNC_OPTIONS_INIT. */
struct stint_sync_options {
    size_t size;
    /* The name of the release that declares the schedules. NULL means
     * $STINT_RELEASE, or none. */
    const char *release;
    /* 1 applies the schedules even if later ones have replaced them. */
    int rollback;
    /* 1 lets an empty list remove all schedules of the owner. */
    int allow_empty;
    /* 1 changes nothing, and reports what would change. */
    int dry_run;
};
#define STINT_SYNC_OPTIONS_INIT                                                \
    {sizeof(struct stint_sync_options), NULL, 0, 0, 0}

/* What a synchronization has done with one schedule. */
struct stint_sync_change {
    size_t size;
    const char *id, *group_name;
    /* "created", "changed", "unchanged", "moved", "removed", "restarted" (a
     * failure had ended it), "stopped" (somebody has stopped it, and it stays
     * so), "kept" (the list lacks it, but a live worker declares it) or
     * "refused". */
    const char *change;
    /* The group from which it has moved, or NULL. */
    const char *from_group;
    /* 1 if it moves or is removed only when its current run ends. */
    int is_after_run;
    /* Why the change was refused, or NULL. */
    const char *error;
};

/* Receives one change, which is valid during the call. */
typedef void (*stint_sync_fn)(const struct stint_sync_change *c, void *arg);

/* Makes the schedules of `owner` match `tasks`: it creates, changes, moves and
 * removes them, and passes each change to `fn`. It leaves the tasks of other
 * owners alone. A caller that is no worker removes none that a live worker
 * declares. If the call is cut off, repeat it: meanwhile no schedule is lost,
 * and none runs in two groups. `o` and `fn` may be NULL.
 *
 * Returns 0, or 1 if it has given up because later schedules have replaced
 * these. So an old process that starts again undoes nothing. Later schedules that
 * workers have declared count only while one of those workers is alive.
 *
 * Errors: INVALID (the name of the owner; a task has no id, does not repeat, or
 * has the id of another; an empty list), STATE (some changes were refused, and
 * all others are made), and those of queueing. */
STINT_API STINT_CHECKED int
stint_sync_schedules(stint *s, const char *owner, stint_task *const *tasks,
                     size_t n, const struct stint_sync_options *o,
                     stint_sync_fn fn, void *arg, struct stint_err *err);

/* Forgets which earlier schedules an owner has had, so that they can be
 * synchronized again without `rollback`. It changes no schedule.
 *
 * Errors: INVALID (the name of the owner), NOT_FOUND. */
STINT_API STINT_CHECKED int stint_forget_owner(stint *s, const char *owner,
                                               struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
