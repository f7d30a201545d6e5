/* SPDX-License-Identifier: MIT */
/* For programs that queue tasks and look at them: a handle whose calls wait
 * for Redis. */
#ifndef STINT_CLIENT_H
#define STINT_CLIENT_H

#include <stint/base.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- The connection ---------------------------------------------------- */

typedef struct stint stint;

struct stint_options {
    size_t size;             /* sizeof(struct stint_options) */
    const char *url;         /* NULL: of a run its worker's, else STINT_URL, and
                               with none embedded Redis */
    const char *name_space;  /* NULL: "stint" */
    double timeout_s;        /* per call, with its retries; 0 and below: 10 s */
    const char *spool;       /* a directory: tasks queued while Redis is away go
                               there, see "The spool"; NULL: none */
    int64_t spool_max_bytes; /* of all its files; 0: 64 MiB */
};
#define STINT_OPTIONS_INIT {sizeof(struct stint_options), 0, 0, 0, 0, 0}

/* Connects. `o` may be NULL. Errors: INVALID (url), UNREACHABLE, AUTH,
 * LOADING, PROTOCOL, NOMEM, SYSTEM (embedded Redis, STINT_KEY_FILE). With
 * a spool it need not be reached; besides: INVALID (others may read or change
 * the directory; the url is memory:, which is never away). */
STINT_API STINT_CHECKED stint *stint_open(const struct stint_options *o,
                                          struct stint_err *err);
/* Closes and frees; NULL is fine. */
STINT_API void stint_close(stint *s);

/* ---- Queueing ---------------------------------------------------------- */

/* Options of a task, as `stint queue-task` has them. NULL and the values of
 * STINT_TASK_OPTIONS_INIT mean "the default". Times are text: now, +45s, -60s,
 * +2h (relative to Redis's clock), RFC 3339, or all ten digits of seconds since
 * the epoch. */
struct stint_task_options {
    size_t size;
    const char *function; /* required */
    const char *args;     /* JSON array */
    const char *vars;     /* JSON object */
    const char *id;
    const char *task_name;
    const char *group_name;
    const char *start_time;
    const char *stop_time;
    double timeout_s;          /* 60 */
    int64_t repeats;           /* -1: 1, with a cronline 0; 0: without end */
    double period_s;           /* 60 */
    int prevent_drift;         /* 0 */
    int64_t retry_failed;      /* 0; -1: without end */
    double retry_delay_s;      /* -1: the period */
    double retry_backoff;      /* 1 */
    double retry_max_delay_s;  /* 3600 */
    int immediate;             /* 0 */
    int priority;              /* 0; -100..100, higher first */
    int disabled;              /* 0 */
    double result_ttl_s;       /* 86400 */
    int discard_results;       /* 0 */
    const char *cronline;      /* replaces the period; repeats is 0 then */
    const char *timezone;      /* of the cronline: IANA name; NULL: UTC */
    int64_t max_crashes;       /* 3: runs lost with their worker, then FAILED;
                              -1: without end */
    const char *depends_on;    /* JSON array of ids; GROUP/ID for a task of
                               another group */
    const char *on_dependency; /* NULL or "fail": FAILED with a parent that is
                                  not COMPLETED; "run": runs all the same */
    int broadcast;           /* 0; 1: a run on every live worker of the group */
    double sync_output_s;    /* 0: output at the end only */
    const char *durability;  /* NULL or "1"; "2": the answer comes when it is
                               on Redis's disk; "3": and on a replica;
                               "replicas=N": on N replicas. Refused (INVALID)
                               where Redis is not set up for it */
    const char *tags;        /* JSON array of up to 16 words to find it by, each
                               1 to 64 of A-Za-z0-9_.:/- */
    const char *traceparent; /* W3C Trace Context (00-...) of who queues it */
    const char *on_failure;  /* of a series, once a run has no retries left:
                               "next": its next run comes all the same; "end":
                               it has FAILED. NULL: next with a cronline */
    const char *limits;      /* JSON array of up to three limits, NAME or
                                NAME/KEY: see stint_set_limit */
    const char *unique;      /* its key: another task with the same one is not
                               queued until this one has ended. "": made of
                               function, args and vars. Up to 128 visible
                               characters of ASCII */
    double unique_for_s;     /* 0; else it has its key for so long, whether it
                               has ended or not */
    const char *on_duplicate; /* of another task: NULL or "keep": that stays as
                               it is; "refuse": EXISTS; "replace": it becomes
                               what this one says */
    const char *missed;       /* of the runs that a cronline has missed, NULL or
                           "one", "all" or "none" are made up for */
    const char *batch;        /* of which it is a member: see batches.h */
    const char *after_batch;  /* on which it depends as on a task */
};
/* clang-format off */
#define STINT_TASK_OPTIONS_INIT                                                \
    {sizeof(struct stint_task_options), 0, 0, 0, 0, 0, 0, 0, 0, 60, -1, 60, 0, \
     0, -1, 1, 3600, 0, 0, 0, 86400, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, \
     0, 0, 0, 0, 0, 0}
/* clang-format on */

/* A checked task, ready to be queued. */
typedef struct stint_task stint_task;

/* For programs whose users type times: refuses a number that is no plausible
 * time, such as 20261225 or 1000, which would be in 1970 (seconds since the
 * epoch have ten digits from 2001 to 2286), and a date without a zone. 0 and any
 * other text are fine here: whoever takes it says what is wrong with it. Errors:
 * INVALID; the text shows how to write a date. */
STINT_API STINT_CHECKED int stint_time_check(const char *text,
                                             struct stint_err *err);

/* Make a task from options, or from one JSON object whose keys are the
 * options' names, as `stint queue-task --help` lists them, with underscores
 * (function, args, start_time, retry_failed, tags, limits and so on). An id is made
 * if none is given. On bad input: NULL, err INVALID and *errors with every wrong
 * field. */
STINT_API STINT_CHECKED stint_task *
stint_task_new(const struct stint_task_options *o, struct stint_errors *errors,
               struct stint_err *err);
STINT_API STINT_CHECKED stint_task *
stint_task_from_json(const char *json, size_t len, struct stint_errors *errors,
                     struct stint_err *err);
STINT_API void stint_task_free(stint_task *t);
/* Borrowed until the task is freed. Of NULL: NULL. Of a unique task that was not
 * queued, as another one has its key: the id of that. */
STINT_API const char *stint_task_id(const stint_task *t);
STINT_API const char *stint_task_group(const stint_task *t);

/* Why a unique task was not queued: another one has its key, and was "kept" or
 * "replaced". A constant; NULL: the task is queued. */
STINT_API const char *stint_task_duplicate(const stint_task *t);

/* Queue one task; its id goes to `id`, also if queueing fails or its outcome is
 * UNKNOWN: to try again, pass it in the options. 1: it is in the spool. Bad fields, or an id that is there
 * already: -1, err INVALID or EXISTS, *errors filled, nothing written. */
STINT_API STINT_CHECKED int stint_queue_task(stint *s,
                                             const struct stint_task_options *o,
                                             char id[STINT_ID_LEN + 1],
                                             struct stint_errors *errors,
                                             struct stint_err *err);

/* Queues one task, waits until it has ended, as stint_wait does, and returns it
 * with its result: the caller's, see stint_status_free. It may have ended in any
 * way: look at its status. NULL: err. TIMEOUT: it goes on. Its id is in `id` then,
 * too; the same call with that id goes on waiting, as a task that is there with
 * the same content counts as queued. Goes to no spool. */
STINT_API STINT_CHECKED struct stint_status *
stint_queue_and_wait(stint *s, const struct stint_task_options *o,
                     double timeout_s, char id[STINT_ID_LEN + 1],
                     struct stint_errors *errors, struct stint_err *err);

/* Queue n checked tasks, pipelined in batches. fn is called with the number
 * done so far after each batch (may be NULL). -1 with *n_done tasks queued (the
 * first n_done of the array) and, for EXISTS, INVALID and NOT_FOUND, *bad the
 * index of the refused one. When tasks depend on others of the array, in
 * whatever order, parents are queued first (*n_done is only a number then); a
 * cycle is refused before anything is queued, an id that is nowhere by the
 * batch that names it. Of the tasks' durabilities the highest holds for all;
 * UNKNOWN: all are queued, but not enough replicas have confirmed it. 1: all
 * are in the spool, and *n_done is 0. */
typedef void (*stint_progress_fn)(size_t done, size_t total, void *arg);
STINT_API STINT_CHECKED int stint_queue_tasks(stint *s,
                                              stint_task *const *tasks,
                                              size_t n, size_t *n_done,
                                              size_t *bad, stint_progress_fn fn,
                                              void *arg, struct stint_err *err);

/* The same for tasks that may be there already: one with the same content
 * (function, args, vars, and what else a run sees of it; not its times) counts
 * as queued and is left as it is. EXISTS: there with other content, or pruned,
 * or twice in the array. For programs that are asked to queue something and
 * cannot tell whether they have been asked before. Goes to no spool. */
STINT_API STINT_CHECKED int
stint_queue_tasks_again(stint *s, stint_task *const *tasks, size_t n,
                        size_t *n_done, size_t *bad, stint_progress_fn fn,
                        void *arg, struct stint_err *err);

/* For n ids of a group: exists[i] = 1 if the id is there, live or retained. */
STINT_API STINT_CHECKED int stint_ids_exist(stint *s, const char *group,
                                            const char *const *ids, size_t n,
                                            unsigned char *exists,
                                            struct stint_err *err);

/* ---- The spool ----------------------------------------------------------- */

/* With a spool in its options, a handle's stint_queue_task(s) return 1 when
 * Redis cannot take the tasks (UNREACHABLE, UNKNOWN, LOADING, READONLY, BUSY,
 * after a second): they are in the directory then, on its disk, those of one
 * call all or none of them, with their ids. Later queueing by any handle with
 * that spool first brings what is there to Redis, in order, with the same ids.
 * An id that is taken is refused as ever, unless the task may have been sent
 * before: then one with the same content is this one. New tasks go behind
 * spooled ones. Where only one group cannot take tasks (its shard of the cluster
 * is away), those for others do not wait for it. -1: they are neither here nor there; or UNKNOWN.
 *
 * Relative times count from the moment of queueing, by this host's clock, and
 * are moved by its difference to Redis's clock when they get there. A durability
 * is asked for then; where too few replicas confirm it, the task is queued all
 * the same, and the line in `refused` says so. What Redis refuses then, tasks whose stop_time has passed,
 * and tasks that may have been sent more than 50 minutes ago and that Redis does
 * not know (they might have run and been forgotten) are kept in the file
 * `refused` there, a JSON object a line: "reason", and "task" as
 * stint_task_from_json takes it.
 *
 * A spool belongs to one user, one namespace and one Redis. Any number of
 * processes may use it at once. The directory is made, 0700, if need be; what
 * it is in must be there. Writing to its disk is waited for, also by handles on
 * an event loop. */

struct stint_spool_status {
    size_t size;            /* sizeof(struct stint_spool_status) */
    uint64_t n_tasks;       /* that wait for Redis */
    uint64_t n_calls;       /* by which they were queued */
    uint64_t n_unsure;      /* of the tasks: may be in Redis already */
    uint64_t bytes;         /* of all files */
    int64_t oldest_ms;      /* when the oldest was queued; 0: none */
    uint64_t n_refused;     /* lines in the file `refused` */
    uint64_t damaged_bytes; /* that make no sense: N.damaged, or a segment */
};
#define STINT_SPOOL_STATUS_INIT                                                \
    {sizeof(struct stint_spool_status), 0, 0, 0, 0, 0, 0, 0}
/* Looks, and changes nothing. st->size is set by the caller. Errors: NOT_FOUND
 * (no such directory), INVALID, SYSTEM, PROTOCOL (a newer version wrote it). */
STINT_API STINT_CHECKED int stint_spool_status(const char *dir,
                                               struct stint_spool_status *st,
                                               struct stint_err *err);

/* Also tasks that may have been sent more than 50 minutes ago. */
enum { STINT_SPOOL_FORCE = 1 };
/* Brings what is spooled to Redis, until nothing is left. fn (may be NULL)
 * hears how many are done. *n_queued and *n_refused (may be NULL): how many
 * were, also on -1. Errors: INVALID (the handle has no spool, or it is another
 * namespace's), BUSY (another process replays it), SYSTEM, or of the calls:
 * what is not done stays. */
STINT_API STINT_CHECKED int stint_spool_replay(stint *s, unsigned flags,
                                               stint_progress_fn fn, void *arg,
                                               uint64_t *n_queued,
                                               uint64_t *n_refused,
                                               struct stint_err *err);

/* ---- Looking ----------------------------------------------------------- */

/* One execution of a task. Times in ms since the epoch, 0: not yet. */
struct stint_run_status {
    const char *run_id;
    const char *status; /* RUNNING COMPLETED FAILED TIMEOUT STOPPED LOST */
    const char *worker;
    int64_t start_time_ms;
    int64_t stop_time_ms;
    const char *result;   /* JSON, NULL: none */
    const char *output;   /* text, NULL: none */
    const char *error;    /* text, NULL: none */
    const char *evidence; /* how it ended: JSON object of what was seen of
                             exit_status, signal, max_rss_kb, stderr,
                             worker_end; NULL: nothing */
};

/* A task as it is now. Owned by the library: free with stint_status_free. */
struct stint_status {
    const char *id;
    const char *function;
    const char *task_name;
    const char *group_name;
    const char *status; /* QUEUED ASSIGNED RUNNING COMPLETED FAILED TIMEOUT
                           STOPPED EXPIRED */
    const char *args;   /* JSON */
    const char *vars;   /* JSON */
    int64_t start_time_ms;
    int64_t stop_time_ms;     /* 0: none */
    int64_t next_run_time_ms; /* 0: none */
    int64_t last_run_time_ms; /* 0: never ran */
    int64_t times_run;
    int64_t times_failed;
    const char *worker; /* "" : none */
    const char *reason; /* why it is in this state, "" : nothing to say */
    const char *result; /* of the last run, JSON, NULL: none */
    const char *output;
    const char *error;
    size_t n_runs;                       /* 0 unless STINT_WITH_RUNS */
    const struct stint_run_status *runs; /* newest first */
    double percent;          /* a RUNNING task says it has done; -1: it says
                             nothing */
    const char *progress;    /* its word on that, NULL: none */
    const char *tags;        /* JSON array */
    const char *traceparent; /* of who queued it, NULL: none */
    int priority;            /* -100 to 100 */
    int immediate;
    int disabled;
    const char *cronline; /* NULL: none */
    const char *timezone; /* of the cronline, NULL: UTC */
    double period_s;
    int prevent_drift;
    int64_t repeats;     /* 0: without end */
    const char *options; /* JSON object: every option of a task but its names,
                             args, vars and times, with what holds for those
                             that were not given; null: not set */
    const char *on_failure; /* "next" or "end" */
    const char *locked; /* why something cannot be decrypted: args and vars are
                           "null" then, texts of runs NULL. NULL: all is there */
    const char *state;  /* with STINT_WITH_OUTPUT: as saved, JSON; NULL: none */
};

enum { STINT_WITH_OUTPUT = 1, STINT_WITH_RUNS = 2 };

/* `group` NULL: looked up in every group. Errors: NOT_FOUND. */
STINT_API STINT_CHECKED struct stint_status *
stint_task_status(stint *s, const char *group, const char *id, unsigned flags,
                  struct stint_err *err);
STINT_API void stint_status_free(struct stint_status *t);

struct stint_list_options {
    size_t size;
    const char *status;   /* one of those of stint_status; NULL: all */
    const char *group;    /* NULL: all */
    const char *function; /* NULL: all */
    size_t limit;         /* 0: no limit */
};
#define STINT_LIST_OPTIONS_INIT                                                \
    {sizeof(struct stint_list_options), 0, 0, 0, 100}
/* Return non-zero to stop. `t` is valid during the call. Of a cluster, groups
 * that cannot be reached are left out, and named by the error at the end. */
typedef int (*stint_list_fn)(const struct stint_status *t, void *arg);
STINT_API STINT_CHECKED int stint_list(stint *s,
                                       const struct stint_list_options *o,
                                       stint_list_fn fn, void *arg,
                                       struct stint_err *err);

/* Looking for tasks. What is NULL or 0 fits every task; case does not matter in
 * task_name, error and text (of A to Z). */
struct stint_search_options {
    size_t size;
    const char *status; /* words, with commas between them */
    const char *group;
    const char *function;
    const char *id;        /* the task of that id, or if there is none all whose
                             ids begin so */
    const char *task_name; /* is in its label */
    const char *tag;       /* one of its tags */
    const char *error;     /* is in the error of its last run */
    const char *
        text; /* is in its function, id, label, error, unique key, a string, name
                             or number in its args or vars */
    const char *from, *until; /* times, as for tasks: when it is due if it is
                             QUEUED or ASSIGNED, else when it ended or, of one
                             that is RUNNING, began */
    int scheduled;            /* 1: has a cronline, or repeats other than 1 */
    size_t limit;             /* tells of so many at most; 0: no limit */
    size_t scan;              /* looks at about so many at most; 0: 2,000, or
                             100,000 with `scheduled` */
    const char *cursor;       /* where to go on; NULL: at the beginning */
    const char *batch;        /* of which it is a member */
    const char *error_digest; /* FAILED or TIMEOUT with it: see failures.h */
};
#define STINT_SEARCH_OPTIONS_INIT                                              \
    {sizeof(struct stint_search_options),                                      \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     100,                                                                      \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0}
/* A page of the tasks that fit. Group by group: running, assigned, queued
 * (highest priority first, then by when they are due). Then the ended ones of all
 * groups, newest first among those of the same result_ttl. fn hears of each: of
 * one that FAILED or had a TIMEOUT with its error.
 * *cursor: where the next page begins,
 * the caller's to free(); NULL: that was the last one. A page may hold less than
 * `limit`, even nothing, while there is a cursor: a call is bounded by `scan`.
 * It costs the same for each page, and what is removed meanwhile moves nothing.
 * A task that moves can be missed or come twice. *scanned (may be NULL): how
 * many were looked at. Errors: INVALID (an option, or no cursor of ours). */
STINT_API STINT_CHECKED int stint_search(stint *s,
                                         const struct stint_search_options *o,
                                         stint_list_fn fn, void *arg,
                                         char **cursor, uint64_t *scanned,
                                         struct stint_err *err);

/* Waits until all ids are in an end state. `timeout_s` < 0: for ever; then only
 * a Redis that is away for longer than a call may take ends it. fn
 * (may be NULL) hears how many have ended. *n_not_completed: how many ended
 * otherwise than COMPLETED; one that is deleted meanwhile counts as one of
 * them. Errors: NOT_FOUND (text names the id), TIMEOUT, also when Redis is away
 * until then; it always has a second to answer. */
STINT_API STINT_CHECKED int stint_wait(stint *s, const char *group,
                                       const char *const *ids, size_t n,
                                       double timeout_s, stint_progress_fn fn,
                                       void *arg, size_t *n_not_completed,
                                       struct stint_err *err);
/* How ids[i] ended: its end state, or GONE if it was deleted meanwhile. */
typedef void (*stint_end_fn)(size_t i, const char *status, void *arg);
/* The same, and on_end (may be NULL) hears of each task once. fn may make calls
 * with `s`. */
STINT_API STINT_CHECKED int
stint_wait_each(stint *s, const char *group, const char *const *ids, size_t n,
                double timeout_s, stint_end_fn on_end, stint_progress_fn fn,
                void *arg, struct stint_err *err);

/* Hears how a task is now, which may be as before. It must not wait with the
 * same handle. Not 0: enough. */
typedef int (*stint_follow_fn)(const struct stint_status *t, void *arg);
/* Calls fn at once and when state or output change, until the task has ended.
 * Arguments and errors are those of stint_task_status. */
STINT_API STINT_CHECKED int stint_follow_task(stint *s, const char *group,
                                              const char *id, unsigned flags,
                                              stint_follow_fn fn, void *arg,
                                              struct stint_err *err);

/* ---- Changing ---------------------------------------------------------- */

/* For all: `group` NULL: looked up in every group. Errors: NOT_FOUND, STATE
 * (the text says in which state it is). */

/* Stops a task: one that is QUEUED or ASSIGNED is STOPPED at once (0); of one
 * that is RUNNING the worker is told to kill it (1), then it is STOPPED. */
STINT_API STINT_CHECKED int stint_stop_task(stint *s, const char *group,
                                            const char *id,
                                            struct stint_err *err);
/* Brings an ended task back: QUEUED, due now. `reset`: times_run is 0 again
 * (times_failed always is). If its stop_time has passed it runs once, with its
 * retries, and is not repeated. It waits for parents that have not ended. */
STINT_API STINT_CHECKED int stint_requeue_task(stint *s, const char *group,
                                               const char *id, int reset,
                                               struct stint_err *err);
/* The same, and says in *runs_once (may be NULL) whether that is so. */
STINT_API STINT_CHECKED int stint_requeue_task_told(stint *s, const char *group,
                                                    const char *id, int reset,
                                                    int *runs_once,
                                                    struct stint_err *err);

#define STINT_REQUEUE_RESET      1u /* times_run is 0 again */
#define STINT_REQUEUE_DEPENDENTS 2u /* also tasks that failed because of them */
#define STINT_REQUEUE_DRY_RUN    4u /* only tells which tasks it would try */
struct stint_requeued {
    const char *id;
    const char *group_name; /* may be NULL if there is no such task */
    int is_dependent;
    int runs_once;
    const struct stint_err *why; /* it was refused; NULL: it is done */
};
typedef void (*stint_requeued_fn)(const struct stint_requeued *task, void *arg);
/* Requeues tasks together: children wait for their parents, in whichever order
 * they are named. An id may be GROUP/ID. fn hears of each task; a refusal is no
 * error of the call.
 * TOO_BIG: there are over 10,000 dependents, and nothing has changed. */
STINT_API STINT_CHECKED int stint_requeue_tasks(stint *s, const char *group,
                                                const char *const *ids,
                                                size_t n, unsigned flags,
                                                stint_requeued_fn fn, void *arg,
                                                struct stint_err *err);

/* begin generated: actions (schema/actions.toml) */
/* clang-format off */
/* Deletes a task that is QUEUED or has ended. Its runs are deleted with it, and
 * its id is free again. Tasks that depend on a QUEUED task fail. */
STINT_API STINT_CHECKED int stint_delete_task(stint *s, const char *group, const char *id,
                                              struct stint_err *err);
/* Lets a disabled task run. It is no error if the task is enabled already. */
STINT_API STINT_CHECKED int stint_enable_task(stint *s, const char *group, const char *id,
                                              struct stint_err *err);
/* Keeps a task from starting until it is enabled. A run that has started goes
 * on. It is no error if the task is disabled already. */
STINT_API STINT_CHECKED int stint_disable_task(stint *s, const char *group, const char *id,
                                               struct stint_err *err);
/* Makes a QUEUED task due now. The times of a cronline and the grid of
 * prevent_drift stay as they are, so this run is an extra one. The task still
 * waits for its limits. It is an error if the task is disabled or waits for
 * other tasks, but not if it is due already. */
STINT_API STINT_CHECKED int stint_run_now(stint *s, const char *group, const char *id,
                                          struct stint_err *err);
/* clang-format on */
/* end generated: actions */
/* -100 to 100, higher first. A task that is QUEUED changes its place at once; of
 * one that a worker has, the next run does. Errors besides: INVALID. */
STINT_API STINT_CHECKED int stint_set_priority(stint *s, const char *group,
                                               const char *id, int priority,
                                               struct stint_err *err);
/* Wakes a task that waits for a signal. Any other task keeps the signal for
 * its next wait. data: JSON of up to 64 KiB; for NULL and null the run gets
 * true. key: 1 to 128 bytes, or NULL; a signal with the key of one of the
 * task's last 200 does nothing. Returns what happened, or -1. Errors: INVALID,
 * TOO_BIG; STATE also for a broadcast, and if it keeps 100 signals. */
enum { STINT_SIGNAL_WOKEN, STINT_SIGNAL_KEPT, STINT_SIGNAL_AGAIN };
STINT_API STINT_CHECKED int stint_signal_task(stint *s, const char *group,
                                              const char *id, const char *data,
                                              const char *key,
                                              struct stint_err *err);

/* Changing all tasks that fit a search, a bounded step at a time. */
struct stint_act_options {
    size_t size;
    const char *action; /* its name in the manual's table, such as "run-now" */
    const struct stint_search_options *filter; /* NULL: all tasks. Its limit and
                           cursor are not looked at */
    int priority;                              /* for priority */
    int reset;          /* for requeue: 1: times_run is 0 again */
    int dry_run;        /* 1: only counts */
    size_t limit;       /* changes so many at most; 0, and the most: 500.
                           requeue adds their ancestors that fit. If it meets
                           tasks with limits, it takes up to 10,000, and queues
                           them in their old order */
    const char *cursor; /* where to go on; NULL: at the beginning */
    /* Hears of each; why NULL: it is done, or would be. May be NULL. */
    void (*on_task)(const char *group, const char *id,
                    const struct stint_err *why, void *arg);
    void *arg;
    /* For requeue: 1: also the tasks that failed because of them. One step does
     * all. TOO_BIG: over 10,000 fit or depend on them, and nothing has changed. */
    int64_t dependents;
};
#define STINT_ACT_OPTIONS_INIT                                                 \
    {sizeof(struct stint_act_options), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
struct stint_acted {
    size_t size;                    /* STINT_ACTED_INIT sets it */
    uint64_t matched, done, failed; /* done is 0 when dry_run */
    uint64_t scanned;               /* were looked at */
};
#define STINT_ACTED_INIT {sizeof(struct stint_acted), 0, 0, 0, 0}
/* One step: looks at up to filter->scan tasks and changes those that fit and are
 * in a state in which the action means something, as the call for one task does;
 * what is so already is left out.
 * `acted` may be NULL, and *cursor is as that of stint_search: call again with
 * it until it is NULL. Then it has reached every task that fitted throughout,
 * also those that moved. With stop and delete, no task that fits runs or fails
 * because another one went first. Steps that only prepare this, or look for
 * tasks that moved, may match nothing. failed: another was quicker, or the state forbids it. Errors:
 * INVALID (an option, a filter that is "", or states that the action has nothing
 * to do with), or of the calls: a step may be repeated with the same cursor. */
STINT_API STINT_CHECKED int stint_act(stint *s,
                                      const struct stint_act_options *o,
                                      struct stint_acted *acted, char **cursor,
                                      struct stint_err *err);

/* ---- Why, and graphs ---------------------------------------------------- */

/* Why a task does not run (or what became of it), in a sentence. */
struct stint_why {
    char status[12];
    char reason[600];
    int64_t ahead;  /* QUEUED and due: tasks before it; else -1 */
    double about_s; /* until its turn at the present rate; -1: not known */
};
/* Errors: NOT_FOUND. */
STINT_API STINT_CHECKED int stint_why(stint *s, const char *group,
                                      const char *id, struct stint_why *why,
                                      struct stint_err *err);

/* A task of a graph; parents as GROUP/ID. Strings valid during the call. */
struct stint_graph_node {
    const char *id;
    const char *group_name;
    const char *function;
    const char *task_name;
    const char *status; /* GONE: pruned or deleted */
    size_t n_parents;
    const char *const *parents;
};
/* Return non-zero to stop. */
typedef int (*stint_graph_fn)(const struct stint_graph_node *node, void *arg);
/* The graph a task is part of: all tasks reached over parents and children
 * from it, parents before children, at most `limit` (0: 10,000; more are
 * TOO_BIG). Errors: NOT_FOUND, TOO_BIG. */
STINT_API STINT_CHECKED int stint_graph(stint *s, const char *group,
                                        const char *id, size_t limit,
                                        stint_graph_fn fn, void *arg,
                                        struct stint_err *err);

/* ---- Fleets ------------------------------------------------------------- */

/* A worker as its last heartbeat left it. Strings valid during the call. */
struct stint_worker_status {
    const char *name; /* with its incarnation: "web1.4711.k3j9x2" */
    const char *host;
    int64_t pid;
    const char *groups; /* comma-separated */
    const char *status; /* ACTIVE DISABLED TERMINATING KILLED DEAD */
    int64_t concurrency;
    int64_t running;
    const char *version;
    int64_t started_ms;
    int64_t heartbeat_age_ms;
    const char *shown;     /* the name it was given: "web1" */
    const char *functions; /* it can run, comma-separated */
    double load;           /* of its host: average of a minute; -1: not known */
    int64_t skew_ms;       /* its host's clock less Redis's */
    /* Counts since it began; 0 of a worker older than these. */
    int64_t reconnects;      /* its connection for calls came back so often */
    int64_t leases_lost;     /* of its groups: others could take what it held */
    int64_t outbox;          /* now: finished, and Redis does not know yet */
    int64_t calls, calls_us; /* script calls; time to their answers, in all */
    int64_t reaped;          /* tasks it has expired, recovered and pruned */
    int64_t reaper_calls;    /* of the calls, those for the duties of time */
    int64_t rss_kb;          /* now: memory of its process */
    const char *runs;        /* JSON array, what runs longest, 20 at most:
                             [{"id":…,"function":…,"since":RFC 3339}] */
    /* What keeps it from doing all of its work: "it cannot be woken: …". */
    const char *const *troubles;
    int64_t n_troubles;
};
typedef int (*stint_workers_fn)(const struct stint_worker_status *w, void *arg);
STINT_API STINT_CHECKED int stint_workers(stint *s, stint_workers_fn fn,
                                          void *arg, struct stint_err *err);

/* A command for workers. It waits in a queue of the worker until that has
 * carried it out, which a live one does at once.
 *   disable    takes nothing new until resume
 *   resume
 *   terminate  finishes what runs, then leaves
 *   kill       kills what runs, gives it back, leaves */
struct stint_command_options {
    size_t size;
    const char *worker; /* name, with or without its incarnation; NULL: any */
    const char *group;  /* that serve this group; NULL: any */
    size_t limit;       /* at most so many workers; 0: all */
};
#define STINT_COMMAND_OPTIONS_INIT                                             \
    {sizeof(struct stint_command_options), 0, 0, 0}
/* fn (may be NULL) hears each worker that was told. *n: how many. `verb` is
 * one of the four words. Errors: INVALID (verb), NOT_FOUND (no live worker
 * fits). */
STINT_API STINT_CHECKED int stint_command(stint *s, const char *verb,
                                          const struct stint_command_options *o,
                                          stint_workers_fn fn, void *arg,
                                          size_t *n, struct stint_err *err);

/* Counts of a group. */
struct stint_stats {
    const char *group;
    int64_t queued;  /* not assigned: due and scheduled, without the next two */
    int64_t unknown; /* of functions a worker lacked or had no room for */
    int64_t disabled;
    int64_t assigned, running;
    int64_t due; /* of queued: due now */
    int64_t completed, failed, timeout, stopped, expired; /* since the start */
    int64_t retained;      /* ended tasks still kept */
    int64_t oldest_due_ms; /* age of the oldest due task, 0: none */
    int64_t workers;       /* with a live lease on the group */
    int64_t waiting;       /* for tasks they depend on */
    int64_t broadcasts;    /* queued or running */
    int64_t paused;        /* since when, ms since the epoch; 0: it is not */
    int64_t events;        /* so many are kept; -1: as many as by default */
};
typedef int (*stint_stats_fn)(const struct stint_stats *t, void *arg);
/* `group` NULL: each group in turn; of a cluster, those that cannot be reached
 * are left out, and named by the error at the end (so does stint_fsck). */
STINT_API STINT_CHECKED int stint_stats(stint *s, const char *group,
                                        stint_stats_fn fn, void *arg,
                                        struct stint_err *err);

/* Nothing more of a paused group is handed to workers until it is resumed, also
 * by later fleets. What workers have goes on, what passes its stop_time expires,
 * and tasks may be queued. Fine if it is so already. Errors: INVALID (group). */
STINT_API STINT_CHECKED int stint_pause_group(stint *s, const char *group,
                                              struct stint_err *err);
STINT_API STINT_CHECKED int stint_resume_group(stint *s, const char *group,
                                               struct stint_err *err);

/* ---- Limits -------------------------------------------------------------- */

/* How many tasks that name a limit may run, start and wait: those with NAME/KEY
 * for each KEY. -1: as it is; 0: no such limit. */
struct stint_limit_options {
    size_t size;
    int64_t running; /* at once, up to 1000000. 1: strictly in order */
    int64_t rate;    /* starts, up to 100000, within any */
    double per_s;    /* so many seconds, up to 31 days */
    int64_t burst;   /* of these, as many at once; the others are spread */
    int64_t waiting; /* more are refused (STATE) */
};
#define STINT_LIMIT_OPTIONS_INIT                                               \
    {sizeof(struct stint_limit_options), -1, -1, -1, -1, -1}

/* limit: NAME, for each of its keys, or NAME/KEY, whose values come before those
 * of NAME. o NULL: nothing is set for it any more. Errors: INVALID, STATE (the
 * group has several parts). */
STINT_API STINT_CHECKED int stint_set_limit(stint *s, const char *group,
                                            const char *limit,
                                            const struct stint_limit_options *o,
                                            struct stint_err *err);

struct stint_limit {
    const char *name;
    int64_t running, rate; /* what is set: -1: nothing */
    double per_s;
    int64_t burst, waiting;
    int64_t n_running, n_waiting; /* tasks that name it, just so */
    int64_t n_ready;              /* have a slot, and wait for a worker */
    int64_t n_started;            /* within per_s */
};
/* Return non-zero to stop. `t` is valid during the call. */
typedef int (*stint_limit_fn)(const struct stint_limit *t, void *arg);
/* limit NULL: all that are set; otherwise that one, set or not. Errors: INVALID. */
STINT_API STINT_CHECKED int stint_limits(stint *s, const char *group,
                                         const char *limit, stint_limit_fn fn,
                                         void *arg, struct stint_err *err);

/* A limit that tasks of `group` have named within the last day. It restricts
 * nothing, as it has no settings there; but it has some in the group `set_in`. */
struct stint_stray_limit {
    const char *name, *group, *set_in;
};
/* Return non-zero to stop. `t` is valid during the call. */
typedef int (*stint_stray_limit_fn)(const struct stint_stray_limit *t,
                                    void *arg);
/* Calls fn for each such limit, of all groups. */
STINT_API STINT_CHECKED int stint_stray_limits(stint *s,
                                               stint_stray_limit_fn fn,
                                               void *arg,
                                               struct stint_err *err);

/* ---- Groups in parts ----------------------------------------------------- */

/* A group may be spread over several parts. Each is a queue of its own: on a
 * Redis Cluster they live in different slots, so that the group's rate grows
 * with the shards. Order and priority hold within a part. Everywhere else the
 * parts are one group. */

/* Spreads a group over 1 to 256 parts. Only while it holds no tasks at all,
 * ended ones and the ids that are kept an hour after them included; the number
 * that it has already is always fine, and repairs a change that somebody began
 * and did not end. Running workers serve new parts at once.
 * Errors: INVALID, STATE (it holds tasks; the text says how many), BUSY
 * (somebody else changes it, too), TOO_BIG (all groups in parts would have over
 * 4,000 of them). */
STINT_API STINT_CHECKED int stint_set_parts(stint *s, const char *group,
                                            int parts, struct stint_err *err);

/* Part `part` of `parts`; `t` is valid during the call. Return non-zero to
 * stop. */
typedef int (*stint_part_fn)(int part, int parts, const struct stint_stats *t,
                             void *arg);
/* The counts of each part of a group. Errors: INVALID. */
STINT_API STINT_CHECKED int stint_parts(stint *s, const char *group,
                                        stint_part_fn fn, void *arg,
                                        struct stint_err *err);

/* ---- The functions in Redis ---------------------------------------------- */

/* Every handle and worker loads the functions if Redis lacks them or has older
 * ones. Where their users may not (FUNCTION LOAD), somebody does it for them. */
enum stint_library_state {
    STINT_LIBRARY_MISSING,
    STINT_LIBRARY_OLDER,
    STINT_LIBRARY_SAME,
    STINT_LIBRARY_OTHER, /* our version, another build */
    STINT_LIBRARY_NEWER  /* serves us, too */
};

struct stint_library {
    size_t size;    /* sizeof(struct stint_library) */
    const char *at; /* URL of the server, without the password */
    enum stint_library_state state;
    long version;  /* 0: missing */
    char sha1[41]; /* "": missing */
    int needed;    /* version of this libstint's */
    const char *needed_sha1;
    int loaded; /* 1: just now */
};
/* `row` and its texts are valid during the call. */
typedef void (*stint_library_fn)(const struct stint_library *row, void *arg);
/* What each server (of a cluster each primary) has. Errors: INVALID (url),
 * UNREACHABLE, AUTH (the user may not FUNCTION LIST), NOMEM, PROTOCOL. */
STINT_API STINT_CHECKED int stint_library_status(const struct stint_options *o,
                                                 stint_library_fn fn, void *arg,
                                                 struct stint_err *err);
/* Loads ours where it is missing, older or of another build; a newer one stays.
 * fn hears what is there then. May be repeated. Errors: the same; AUTH: the
 * user may not FUNCTION LOAD. */
STINT_API STINT_CHECKED int stint_library_load(const struct stint_options *o,
                                               stint_library_fn fn, void *arg,
                                               struct stint_err *err);

/* Walks all keys in bounded steps, changing nothing. fn hears each fault as
 * a sentence. *n_checked: tasks looked at; *n_faults. */
typedef void (*stint_fsck_fn)(const char *group, const char *fault, void *arg);
STINT_API STINT_CHECKED int stint_fsck(stint *s, stint_fsck_fn fn, void *arg,
                                       uint64_t *n_checked, uint64_t *n_faults,
                                       struct stint_err *err);

/* What was done about a fault. */
enum stint_mend {
    STINT_LEFT,     /* nothing: it was not to be, or somebody has to decide */
    STINT_MENDED,   /* all agrees again */
    STINT_SET_ASIDE /* what cannot be mended is in the quarantine now */
};
struct stint_repair_options {
    size_t size; /* STINT_REPAIR_OPTIONS_INIT sets it */
    int is_dry;  /* 1: changes nothing */
    /* Each fault as a sentence; group NULL: of the fleet. May be NULL. */
    void (*on_fault)(const char *group, const char *fault, enum stint_mend mend,
                     void *arg);
    /* After each step: tasks looked at so far. May be NULL. */
    void (*on_step)(uint64_t checked, void *arg);
    void *arg;
};
#define STINT_REPAIR_OPTIONS_INIT                                              \
    {sizeof(struct stint_repair_options), 0, 0, 0, 0}
struct stint_repaired {
    size_t size;              /* STINT_REPAIRED_INIT sets it */
    uint64_t checked, faults; /* tasks looked at; of the faults were: */
    uint64_t mended, set_aside, left;
};
#define STINT_REPAIRED_INIT {sizeof(struct stint_repaired), 0, 0, 0, 0, 0}
/* The same walk, and puts right what it finds, while the fleet goes on working:
 * the state record of a task is the authority. What it cannot decide is set
 * aside (stint_quarantine), its task FAILED "record lost". May be repeated. o
 * and sum may be NULL. */
STINT_API STINT_CHECKED int stint_repair(stint *s,
                                         const struct stint_repair_options *o,
                                         struct stint_repaired *sum,
                                         struct stint_err *err);

/* What repairs have set aside: its name (a task's id, or a key), and what was
 * there and why, as a JSON object with at (ms), why and was. group NULL: of the
 * fleet. Valid during the call; return non-zero to stop. */
typedef int (*stint_quarantine_fn)(const char *group, const char *name,
                                   const char *what, void *arg);
STINT_API STINT_CHECKED int stint_quarantine(stint *s, stint_quarantine_fn fn,
                                             void *arg, struct stint_err *err);

/* What stint_doctor found about one thing. */
enum stint_finding_state {
    STINT_FINDING_OK,
    STINT_FINDING_WARNING, /* works, but will not always, or not well */
    STINT_FINDING_FAULT,   /* a promise is not kept like this */
    STINT_FINDING_UNKNOWN  /* this user may not look */
};
struct stint_finding {
    size_t size;      /* sizeof(struct stint_finding) */
    const char *name; /* one word, the same in all versions: "eviction" */
    enum stint_finding_state state;
    const char *text;   /* what was seen */
    const char *advice; /* what to do, NULL: nothing */
};
/* `f` is valid during the call. Return non-zero to stop. */
typedef int (*stint_finding_fn)(const struct stint_finding *f, void *arg);
/* Looks at how Redis is set up and doing, at clocks and workers, changing
 * nothing. durability: the level that is needed, 0: any. *level (may be NULL):
 * the one Redis is set up for, 0: none. *n_faults. Errors: INVALID, those of a
 * connection; what may not be seen is a finding. */
STINT_API STINT_CHECKED int stint_doctor(stint *s, int durability,
                                         stint_finding_fn fn, void *arg,
                                         int *level, size_t *n_faults,
                                         struct stint_err *err);

/* Removes the tasks of a group that have ended, with their runs and ids, as if
 * their retention were over, in bounded steps; *n (may be NULL): how many. If
 * it then holds no tasks and no worker serves it, its counts and its name go,
 * too. For groups of one's own: tests, benches. What depends on a task that is
 * gone is judged as after its pruning. Errors: INVALID (group), STATE: it has
 * still to tell tasks of other groups, or very many, how others ended; try again. */
STINT_API STINT_CHECKED int stint_forget_group(stint *s, const char *group,
                                               uint64_t *n,
                                               struct stint_err *err);

/* ---- The server --------------------------------------------------------- */

/* What Redis has spent for all its users since it started, or since somebody
 * reset its statistics: take the difference of two looks. Of a cluster: all
 * its primaries together, and the clock of one of them. */
struct stint_server_usage {
    size_t size;               /* sizeof(struct stint_server_usage) */
    int64_t cpu_us;            /* user and system, of its whole process */
    int64_t used_memory_bytes; /* data and buffers, as Redis counts them */
    int64_t script_calls;      /* FCALL and EVALSHA, also the read-only ones */
    int64_t commands;          /* all, those inside of scripts too; without
                                  INFO and what this function asks itself */
    char redis_version[32];    /* "7.0.15" */
    int64_t time_off_us;       /* Redis's clock less this host's date */
    int64_t time_error_us;     /* that may be wrong by so much: half of the
                                  quickest of a few round trips */
};
#define STINT_SERVER_USAGE_INIT                                                \
    {sizeof(struct stint_server_usage), 0, 0, 0, 0, {0}, 0, 0}
/* One look: a few round trips. u->size is set by the caller. What Redis does
 * not tell is 0. Errors: those of a connection; REDIS (INFO is not allowed). */
STINT_API STINT_CHECKED int stint_server_usage(stint *s,
                                               struct stint_server_usage *u,
                                               struct stint_err *err);

/* ---- Cron -------------------------------------------------------------- */

struct stint_cron_options {
    size_t size;            /* sizeof(struct stint_cron_options) */
    const char *expression; /* required: five fields, or @daily and so on */
    const char *time_zone;  /* IANA name; NULL: UTC */
    const char *from;       /* a time as for tasks, but now, +45s and so on
                               are by this host's clock; NULL: now */
};
#define STINT_CRON_OPTIONS_INIT {sizeof(struct stint_cron_options), 0, 0, 0}

/* A time of an expression. The local time there is that of UTC + offset_s. */
struct stint_cron_time {
    int64_t ms; /* since the epoch */
    int32_t offset_s;
};

/* The next n times strictly after `from`, in ascending order. What a change
 * of the clocks skips is due right after the gap, once; a local time that
 * comes twice is due the first time only, or both times if the hour field
 * begins with a star. Needs no Redis. Errors: INVALID
 * (the text says what, and for an expression which field), NOT_FOUND (fewer
 * than n before the year 10000), SYSTEM (the zone cannot be read), NOMEM. */
STINT_API STINT_CHECKED int stint_cron_next(const struct stint_cron_options *o,
                                            struct stint_cron_time *times,
                                            size_t n, struct stint_err *err);

/* ---- Embedded Redis ---------------------------------------------------- */

struct stint_embedded_status {
    int running;   /* 1: answers */
    int64_t pid;   /* 0: not running */
    char dir[512]; /* its directory */
    char url[600]; /* unix:///… */
};
STINT_API STINT_CHECKED int
stint_embedded_status(struct stint_embedded_status *st, struct stint_err *err);
/* Stops it, after its data is on disk; fine if it does not run. */
STINT_API STINT_CHECKED int stint_embedded_stop(struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
