/* SPDX-License-Identifier: MIT */
/* Queues tasks, looks at them and changes them. Each call on a handle waits
 * until Redis has answered. */
#ifndef STINT_CLIENT_H
#define STINT_CLIENT_H

#include <stint/base.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- The connection ------------------------------------------------------ */

/* A connection to Redis. It belongs to one thread at a time. */
typedef struct stint stint;

/* How to connect. Initialize it with STINT_OPTIONS_INIT. */
struct stint_options {
    size_t size;
    /* The URL of Redis. With NULL, Stint uses the worker's Redis inside a run,
     * or else STINT_URL, or else the embedded Redis, if that exists. */
    const char *url;
    /* The prefix of all keys in Redis. NULL means "stint". */
    const char *name_space;
    /* How long one call may take, with its retries. 0 or less means 10 s. */
    double timeout_s;
    /* A directory that stores new tasks while Redis is away, or NULL. See "The
     * spool". */
    const char *spool;
    /* The most that the files of the spool may take. 0 means 64 MiB. */
    int64_t spool_max_bytes;
    /* The `method` that the audit log shows for declarations, in up to 15
     * bytes. NULL means "C". With "", the library logs no declarations. */
    const char *audit_as;
};
#define STINT_OPTIONS_INIT {sizeof(struct stint_options), 0, 0, 0, 0, 0, 0}

/* Connects to Redis, and returns a handle that you close with stint_close. `o`
 * may be NULL. With a spool, the call succeeds even if Redis is away.
 *
 * Errors: INVALID (the URL is wrong or missing), UNREACHABLE, AUTH, LOADING,
 * PROTOCOL, NOMEM, SYSTEM (the embedded Redis or STINT_KEY_FILE failed). With a
 * spool, INVALID also means that other users may read or change its directory,
 * or that the URL is "memory:". */
STINT_API STINT_CHECKED stint *stint_open(const struct stint_options *o,
                                          struct stint_err *err);

/* Closes the connection and frees the handle. `s` may be NULL. */
STINT_API void stint_close(stint *s);

/* ---- Queueing ------------------------------------------------------------ */

/* The value of a number in struct stint_task_options that is not set. */
#define STINT_UNSET (-2147483647 - 1)

/* The options of a task, as `stint queue-task` has them. Initialize it with
 * STINT_TASK_OPTIONS_INIT, which leaves all options unset. An unset string is
 * NULL, and an unset duration, count or factor is STINT_UNSET, as is
 * discard_results. Any other value of these counts as given, also the
 * default.
 *
 * A time is a string: "now", a distance from Redis's clock such as "+45s" or
 * "-2h", a date in RFC 3339, or the seconds since the epoch. */
struct stint_task_options {
    size_t size;
    /* The name of the function to run. It is required. */
    const char *function;
    /* The positional arguments, as a JSON array. */
    const char *args;
    /* The named arguments, as a JSON object. */
    const char *vars;
    /* The id of the task. By default, Stint makes one. */
    const char *id;
    /* A label for lists and searches. */
    const char *task_name;
    /* The group whose workers run the task. Default: "main". */
    const char *group_name;
    /* The task does not start before this time. */
    const char *start_time;
    /* The task does not start after this time. */
    const char *stop_time;
    /* How long a run may take. Default: the function's timeout, or 60. */
    double timeout_s;
    /* The number of successful runs; 0 means without end. Default: 1, or 0
     * with a cronline. */
    int64_t repeats;
    /* The time between the starts of two runs. Default: 60. */
    double period_s;
    /* With 1, runs start a whole number of periods after start_time. */
    int prevent_drift;
    /* How many failures in a row are retried; -1 means without end. */
    int64_t retry_failed;
    /* The wait before the first retry. Default: the period. */
    double retry_delay_s;
    /* The factor by which each further delay grows. Default: 1. */
    double retry_backoff;
    /* The longest delay that retry_backoff makes. Default: 3600. */
    double retry_max_delay_s;
    /* With 1, the task starts before others of the same priority. */
    int immediate;
    /* From -100 to 100. Higher priorities start first. */
    int priority;
    /* With 1, the task does not start until it is enabled. */
    int disabled;
    /* How long the finished task is kept, unless it has failed. Default: 86400. */
    double result_ttl_s;
    /* With 1, Stint keeps neither results nor runs. */
    int discard_results;
    /* A cron expression, which replaces the period. */
    const char *cronline;
    /* The IANA time zone of the cronline. Default: UTC. */
    const char *timezone;
    /* The task is FAILED after this many runs were lost with their worker; -1
     * means never. Default: 3. */
    int64_t max_crashes;
    /* The ids of the parents, as a JSON array. Write GROUP/ID for a task of
     * another group. */
    const char *depends_on;
    /* What happens if a parent does not complete: "fail" (the default) or
     * "run". */
    const char *on_dependency;
    /* With 1, the task runs once on every live worker of its group. */
    int broadcast;
    /* How often a run publishes its output. 0 means only at its end. */
    double sync_output_s;
    /* Queueing returns when Redis has the task in memory ("1", the default), on
     * its disk ("2"), also on a replica ("3"), or on N replicas ("replicas=N").
     * It fails with INVALID if Redis is not set up for that. */
    const char *durability;
    /* Up to 16 words to find the task by, as a JSON array. Each has 1 to 64
     * characters of A-Za-z0-9_.:/-. */
    const char *tags;
    /* The W3C Trace Context of the caller. */
    const char *traceparent;
    /* What a repeating task does when a run has no retries left: "next" goes on
     * to its next run, and "end" ends the task. Default: "next" with a
     * cronline, otherwise "end". */
    const char *on_failure;
    /* Up to four limits, each NAME or NAME/KEY, as a JSON array. See
     * stint_set_limit. */
    const char *limits;
    /* A unique key of any text, of up to 512 bytes. No other task with this key
     * is queued until this one has ended. With "", Stint makes the key from
     * function, args and vars. */
    const char *unique;
    /* If it is above 0, the task owns its key for this long, whether it has
     * ended or not. */
    double unique_for_s;
    /* What happens if another task owns the key: "keep" (the default) leaves
     * that task as it is, "refuse" fails with EXISTS, and "replace" gives it
     * these options. */
    const char *on_duplicate;
    /* How many runs make up for missed matches of the cronline: "one" (the
     * default), "all" or "none". */
    const char *missed;
    /* The batch of which the task becomes a member. */
    const char *batch;
    /* The batch that the task waits for. */
    const char *after_batch;
    /* The workflow that has called this task, as PART/ID@LIFE. A workflow gets
     * this string from its worker when it opens a call. */
    const char *caller;
    /* If it is not 0, the task goes on when its caller is stopped. */
    int detached;
    /* Values that the run gets beside its arguments, as a JSON object of up to
     * 8 KiB. */
    const char *context;
    /* How long the task is kept if it has failed. Default: 14 days, or
     * result_ttl_s if that is longer. */
    double failed_ttl_s;
    /* What the task costs at the rates of its limits, as a JSON object such as
     * {"llm": 1800}. Default: 1 at each. */
    const char *costs;
};
/* clang-format off */
#define STINT_TASK_OPTIONS_INIT                                                \
    {sizeof(struct stint_task_options), 0, 0, 0, 0, 0, 0, 0, 0, STINT_UNSET, \
     STINT_UNSET, STINT_UNSET, 0, STINT_UNSET, STINT_UNSET, STINT_UNSET, \
     STINT_UNSET, 0, 0, 0, STINT_UNSET, STINT_UNSET, 0, 0, STINT_UNSET, 0, 0, \
     0, STINT_UNSET, 0, 0, 0, 0, 0, 0, STINT_UNSET, 0, 0, 0, 0, 0, 0, 0, \
     STINT_UNSET, 0}
/* clang-format on */

/* A task whose options are checked, and which is ready to be queued. */
typedef struct stint_task stint_task;

/* Checks a time that a user has typed. It refuses a date without a zone, and a
 * number that is no plausible time, such as 20261225 or 1000, which would be in
 * 1970. Seconds since the epoch have ten digits from 2001 to 2286. It accepts
 * "0" and any other text, which the function that uses the time checks.
 *
 * Errors: INVALID, with a message that shows how to write a date. */
STINT_API STINT_CHECKED int stint_time_check(const char *text,
                                             struct stint_err *err);

/* Checks the options, and returns a task that you free with stint_task_free. It
 * makes an id if the options have none.
 *
 * Errors: INVALID, and *errors names every wrong field. */
STINT_API STINT_CHECKED stint_task *
stint_task_new(const struct stint_task_options *o, struct stint_errors *errors,
               struct stint_err *err);

/* Works like stint_task_new, but reads the options from a JSON object of `len`
 * bytes. Its keys are the options of `stint queue-task` with underscores, such
 * as function, args and start_time. */
STINT_API STINT_CHECKED stint_task *
stint_task_from_json(const char *json, size_t len, struct stint_errors *errors,
                     struct stint_err *err);

/* Frees a task. `t` may be NULL. */
STINT_API void stint_task_free(stint_task *t);

/* Returns the id of a task, which is valid until the task is freed, or NULL if
 * `t` is NULL. If the task was not queued because another one owns its unique
 * key, this is the id of that other task. */
STINT_API const char *stint_task_id(const stint_task *t);

/* Writes your own `id` with five more characters, which put it into the part of
 * `key`. In a group with parts, a task with limits needs such an id, or none.
 * `key` is the key of its limits, such as "acme" for "tenant/acme". The same
 * arguments always give the same id.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_id_for(char out[STINT_ID_LEN + 1],
                                         const char *id, const char *key,
                                         struct stint_err *err);

/* Returns the group of a task, which is valid until the task is freed, or NULL
 * if `t` is NULL. */
STINT_API const char *stint_task_group(const stint_task *t);

/* Returns "kept" or "replaced" if the task was not queued because another one
 * owns its unique key. The word says what happened to that other task, and is a
 * constant. Returns NULL if the task was queued. */
STINT_API const char *stint_task_duplicate(const stint_task *t);

/* Queues one task. Returns 0 if Redis has it, 1 if it is in the spool, or -1.
 *
 * It writes the task's id to `id`, even if queueing fails or its outcome is
 * UNKNOWN. To try again safely, pass that id in the options.
 *
 * Errors: INVALID (a field is wrong) and EXISTS (the id is taken). Both fill
 * *errors, and nothing is queued. */
STINT_API STINT_CHECKED int stint_queue_task(stint *s,
                                             const struct stint_task_options *o,
                                             char id[STINT_ID_LEN + 1],
                                             struct stint_errors *errors,
                                             struct stint_err *err);

/* Queues one task, waits until it has ended, and returns it with its result.
 * Free it with stint_status_free. The task may have ended in any way, so look
 * at its status. This call never uses the spool.
 *
 * After `timeout_s` it returns NULL with TIMEOUT, and the task goes on. Its id
 * is in `id`. To wait longer, repeat the call with that id: an existing task
 * with the same content counts as queued. */
STINT_API STINT_CHECKED struct stint_status *
stint_queue_and_wait(stint *s, const struct stint_task_options *o,
                     double timeout_s, char id[STINT_ID_LEN + 1],
                     struct stint_errors *errors, struct stint_err *err);

/* Receives the progress of a call that handles many tasks. */
typedef void (*stint_progress_fn)(size_t done, size_t total, void *arg);

/* Queues `n` tasks, many in each call to Redis. After each of these calls it
 * passes the number of queued tasks to `fn`, which may be NULL. The highest
 * durability of the tasks applies to all of them.
 *
 * Returns 0 if all are queued. Returns 1 if all are in the spool, and *n_done
 * is 0 then. On -1, the first *n_done tasks of the array are queued.
 *
 * Tasks may depend on others of the array, in any order. Stint then queues the
 * parents first, so *n_done is only a count. It refuses a cycle before it
 * queues anything, and an unknown parent when it reaches the child.
 *
 * Errors: EXISTS, INVALID and NOT_FOUND set *bad to the index of the refused
 * task. UNKNOWN can mean that all are queued, but too few replicas have
 * confirmed it. */
STINT_API STINT_CHECKED int stint_queue_tasks(stint *s,
                                              stint_task *const *tasks,
                                              size_t n, size_t *n_done,
                                              size_t *bad, stint_progress_fn fn,
                                              void *arg, struct stint_err *err);

/* Works like stint_queue_tasks, for a program that cannot tell whether it has
 * queued these tasks before. A task that exists with the same content counts as
 * queued, and stays as it is. The content is all that a run sees, such as
 * function, args and vars, but not the times. This call never uses the spool.
 *
 * Errors: EXISTS if an id has other content, belongs to a task that was removed
 * after its retention, or is twice in the array. */
STINT_API STINT_CHECKED int
stint_queue_tasks_again(stint *s, stint_task *const *tasks, size_t n,
                        size_t *n_done, size_t *bad, stint_progress_fn fn,
                        void *arg, struct stint_err *err);

/* Looks up `n` ids in a group. Sets exists[i] to 1 if there is a task with
 * ids[i], whether it has ended or not, and otherwise to 0. */
STINT_API STINT_CHECKED int stint_ids_exist(stint *s, const char *group,
                                            const char *const *ids, size_t n,
                                            unsigned char *exists,
                                            struct stint_err *err);

/* ---- The spool ----------------------------------------------------------- */

/* A spool is a directory that stores new tasks while Redis is away. If a handle
 * has one, stint_queue_task and stint_queue_tasks return 1 when Redis has not
 * taken the tasks for a second (UNREACHABLE, UNKNOWN, LOADING, READONLY or
 * BUSY). All tasks of the call are then on the disk, with their ids. After -1
 * they are neither in Redis nor in the spool, unless the error is UNKNOWN.
 *
 * The next call that queues with this spool first sends the stored tasks to
 * Redis, in order and with their ids. New tasks go behind them. If only the
 * shard of one group is away, tasks of other groups do not wait for it. A taken
 * id is refused as usual. But if the task may have been sent before, an
 * existing task with the same content counts as this one.
 *
 * Relative times count from the moment of queueing, by this host's clock. Stint
 * corrects them by the difference to Redis's clock when it sends the task. It
 * also asks for the task's durability then. If too few replicas confirm it, the
 * task is queued, and a line in the file "refused" says so.
 *
 * That file has a JSON object on each line, with "reason", and with "task" in
 * the form that stint_task_from_json takes. It keeps these tasks:
 *
 * - those that Redis refuses;
 * - those whose stop_time has passed;
 * - those that may have been sent over 50 minutes ago, and that Redis does not
 *   know. They might have run and been removed since.
 *
 * A spool belongs to one user, one namespace and one Redis. Any number of
 * processes may use it at once. Stint makes the directory with mode 0700, but
 * not its parents. A call waits for the disk, even on an event loop. */

/* The counts of a spool. Initialize it with STINT_SPOOL_STATUS_INIT. */
struct stint_spool_status {
    size_t size;
    /* The tasks that wait for Redis. */
    uint64_t n_tasks;
    /* The calls that have queued them. */
    uint64_t n_calls;
    /* How many of the tasks may be in Redis already. */
    uint64_t n_unsure;
    /* The size of all files. */
    uint64_t bytes;
    /* When the oldest task was queued, or 0 if there is none. */
    int64_t oldest_ms;
    /* The lines in the file "refused". */
    uint64_t n_refused;
    /* The bytes that cannot be read, in a segment or in a file N.damaged. */
    uint64_t damaged_bytes;
};
#define STINT_SPOOL_STATUS_INIT                                                \
    {sizeof(struct stint_spool_status), 0, 0, 0, 0, 0, 0, 0}

/* Fills *st with the counts of the spool in `dir`, and changes nothing.
 *
 * Errors: NOT_FOUND (there is no such directory), INVALID, SYSTEM, PROTOCOL (a
 * newer version has written the spool). */
STINT_API STINT_CHECKED int stint_spool_status(const char *dir,
                                               struct stint_spool_status *st,
                                               struct stint_err *err);

/* The flags of stint_spool_replay. */
enum {
    /* Also send tasks that may have been sent over 50 minutes ago. They might
     * run twice. */
    STINT_SPOOL_FORCE = 1
};

/* Sends the tasks in the handle's spool to Redis, until none is left. It passes
 * its progress to `fn`, which may be NULL. It sets *n_queued and *n_refused
 * even if it fails. Tasks that it has not sent stay in the spool.
 *
 * Errors: INVALID (the handle has no spool, or the spool belongs to another
 * namespace), BUSY (another process is replaying it), SYSTEM, and those of
 * queueing. */
STINT_API STINT_CHECKED int stint_spool_replay(stint *s, unsigned flags,
                                               stint_progress_fn fn, void *arg,
                                               uint64_t *n_queued,
                                               uint64_t *n_refused,
                                               struct stint_err *err);

/* ---- Looking and waiting ------------------------------------------------- */

/* One run of a task. Times are in ms since the epoch, and 0 means not yet. */
struct stint_run_status {
    const char *run_id;
    /* RUNNING, COMPLETED, FAILED, TIMEOUT, STOPPED or LOST. */
    const char *status;
    const char *worker;
    int64_t start_time_ms;
    int64_t stop_time_ms;
    /* The result as JSON, or NULL. */
    const char *result;
    /* The output, or NULL. */
    const char *output;
    /* The error, or NULL. */
    const char *error;
    /* What is known of how the run ended, or NULL. It is a JSON object with
     * some of error_class, exit_status, signal, max_rss_kb, stderr, worker_end
     * and result_bytes. */
    const char *evidence;
};

/* A task as it is now. Times are in ms since the epoch. */
struct stint_status {
    const char *id;
    const char *function;
    const char *task_name;
    const char *group_name;
    /* QUEUED, ASSIGNED, RUNNING, COMPLETED, FAILED, TIMEOUT, STOPPED or
     * EXPIRED. */
    const char *status;
    /* A JSON array. */
    const char *args;
    /* A JSON object. */
    const char *vars;
    int64_t start_time_ms;
    /* 0 if the task has no stop_time. */
    int64_t stop_time_ms;
    /* 0 if no run is planned. */
    int64_t next_run_time_ms;
    /* 0 if the task has never run. */
    int64_t last_run_time_ms;
    /* The successful runs. */
    int64_t times_run;
    /* The failures in a row. */
    int64_t times_failed;
    /* The name of its worker, or "". */
    const char *worker;
    /* Why the task has this status, or "". */
    const char *reason;
    /* The result of the last run as JSON, or NULL. */
    const char *result;
    /* The output of the last run, or NULL. */
    const char *output;
    /* The error of the last run, or NULL. */
    const char *error;
    /* The length of `runs`. It is 0 without STINT_WITH_RUNS. */
    size_t n_runs;
    /* The runs, newest first. */
    const struct stint_run_status *runs;
    /* The progress that a RUNNING task has reported, or -1. A workflow keeps
     * it between its runs. */
    double percent;
    /* The text that the task has reported with its progress, or NULL. */
    const char *progress;
    /* A JSON array. */
    const char *tags;
    /* The trace of the code that queued the task, or NULL. */
    const char *traceparent;
    /* From -100 to 100. */
    int priority;
    int immediate;
    int disabled;
    /* NULL if the task has none. */
    const char *cronline;
    /* The zone of the cronline, or NULL for UTC. */
    const char *timezone;
    double period_s;
    int prevent_drift;
    /* 0 means without end. */
    int64_t repeats;
    /* A JSON object with every option but the names, args, vars and times. An
     * option that was not given has its default, or null if it has none. */
    const char *options;
    /* "next" or "end". */
    const char *on_failure;
    /* Why a part of the task cannot be decrypted, or NULL. Args and vars that
     * cannot be decrypted are "null", and such strings of runs are NULL. With
     * STINT_WITH_OUTPUT, this also covers the saved state and the signals that
     * the task keeps. */
    const char *locked;
    /* With STINT_WITH_OUTPUT, the saved state as JSON, or NULL. */
    const char *state;
    /* When the task was first queued. */
    int64_t queued_time_ms;
    /* With STINT_WITH_OUTPUT, the full name of the class of the exception that
     * failed the last run, or NULL. */
    const char *error_class;
    /* 1 if the task is a workflow with steps: see stint_task_steps. */
    int has_steps;
    /* What QUEUED means for this task: "due", "later", "waiting", "paused",
     * "retrying", "schedule" or "disabled". NULL if it has another status. */
    const char *kind;
    /* With STINT_WITH_OUTPUT, a JSON array with the names of the signals that
     * the task has accepted and not read, or NULL if there are none. A signal
     * without a name is "". If the task has ended, `output` warns of them. */
    const char *unread_signals;
    /* The option `context` with the values of the hooks, as a JSON object. It
     * is "null" if the task is locked. */
    const char *context;
    /* With STINT_WITH_OUTPUT, the size of a result of more than 256 KiB, and
     * otherwise 0. `result` is NULL then, unless stint_queue_and_wait has
     * returned the status. stint_task_result loads it. */
    int64_t result_bytes;
};

/* The flags of stint_task_status. */
enum {
    /* Add the result, output and error of the last run, and the saved state. */
    STINT_WITH_OUTPUT = 1,
    /* Add the runs that are kept. */
    STINT_WITH_RUNS = 2
};

/* Returns a task, which you free with stint_status_free. If `group` is NULL, it
 * looks in every group.
 *
 * Errors: NOT_FOUND. */
STINT_API STINT_CHECKED struct stint_status *
stint_task_status(stint *s, const char *group, const char *id, unsigned flags,
                  struct stint_err *err);

/* Frees a status with all its strings and runs. `t` may be NULL. */
STINT_API void stint_status_free(struct stint_status *t);

/* Which tasks to list. Initialize it with STINT_LIST_OPTIONS_INIT. */
struct stint_list_options {
    size_t size;
    /* One status, or NULL for all. */
    const char *status;
    /* One group, or NULL for all. */
    const char *group;
    /* One function, or NULL for all. */
    const char *function;
    /* The most tasks to list, or 0 for all, which is the default. */
    size_t limit;
};
#define STINT_LIST_OPTIONS_INIT {sizeof(struct stint_list_options), 0, 0, 0, 0}

/* Receives one task, which is valid during the call. Return non-zero to
 * stop. */
typedef int (*stint_list_fn)(const struct stint_status *t, void *arg);

/* Calls `fn` for each task that fits the options. In a cluster, it leaves out
 * groups that it cannot reach, and then fails with an error that names them. */
STINT_API STINT_CHECKED int stint_list(stint *s,
                                       const struct stint_list_options *o,
                                       stint_list_fn fn, void *arg,
                                       struct stint_err *err);

/* The filters of a search. Initialize it with STINT_SEARCH_OPTIONS_INIT. A
 * filter that is NULL or 0 fits every task. The filters task_name, error and
 * text ignore the case of Europe's Latin, Greek and Cyrillic letters. */
struct stint_search_options {
    size_t size;
    /* One or more statuses, with commas between them. */
    const char *status;
    const char *group;
    const char *function;
    /* The task with this id. If there is none, stint_search takes it as
     * `id_prefix`, but stint_act does not. */
    const char *id;
    /* A substring of the task's label. */
    const char *task_name;
    /* One of the task's tags. */
    const char *tag;
    /* A substring of the error of the last run. */
    const char *error;
    /* A substring of the function, id, label, error or unique key, or of a
     * string, name or number of args or vars. */
    const char *text;
    /* Two times, written as for tasks. They apply to when a QUEUED or ASSIGNED
     * task is due, when a RUNNING task began, and when any other task ended. */
    const char *from, *until;
    /* With 1, only tasks that have a cronline, or repeats other than 1. */
    int scheduled;
    /* The most tasks on a page, or 0 for no limit. Default: 100. */
    size_t limit;
    /* About how many tasks one call looks at. 0 means 2,000, or 100,000 with
     * `scheduled`. */
    size_t scan;
    /* Where to continue, or NULL for the first page. */
    const char *cursor;
    /* Only the members of this batch. */
    const char *batch;
    /* Only tasks whose error has this digest: see stint_failures. Without
     * `kind`, these are FAILED and TIMEOUT tasks. */
    const char *error_digest;
    /* Only tasks that name this limit: NAME/KEY, or NAME with any key or none. */
    const char *limit_key;
    /* Only QUEUED tasks that wait for this: "limit", "parent", "signal",
     * "breaker", "function" (a worker that can run them) or "worker" (a free
     * one). */
    const char *waits_for;
    /* Only QUEUED tasks of these kinds, with commas between them. See `kind` in
     * struct stint_status. The tasks come with the error of a failed last
     * run. */
    const char *kind;
    /* With 1, only workflows that have stored a step. */
    int workflows;
    /* Only tasks whose ids begin with this text. */
    const char *id_prefix;
    /* With 1, only workflows that have failed, and owe undos. */
    int owing;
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
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0}

/* Calls `fn` for each task on one page of a search. A FAILED or TIMEOUT task
 * comes with its error. Tasks that have not ended come first, group by group:
 * running, assigned, and then queued ones by priority and due time. The ended
 * tasks of all groups follow, newest first among those with the same
 * result_ttl.
 *
 * It sets *cursor to where the next page begins, which you free(), or to NULL
 * after the last page. It sets *scanned to the number of tasks that it has
 * looked at. Since o->scan bounds that number, a page can be short or empty
 * although more pages follow.
 *
 * Each page costs the same, and removing tasks does not shift the later pages.
 * A task that moves during the search can be missed or come twice.
 *
 * Errors: INVALID (an option or the cursor is wrong). */
STINT_API STINT_CHECKED int stint_search(stint *s,
                                         const struct stint_search_options *o,
                                         stint_list_fn fn, void *arg,
                                         char **cursor, uint64_t *scanned,
                                         struct stint_err *err);

/* Receives the number of QUEUED tasks of one kind. */
typedef void (*stint_kind_fn)(const char *kind, int64_t tasks, void *arg);

/* Counts the QUEUED tasks of a group, or of all groups if `group` is NULL, and
 * calls `fn` once for each kind.
 *
 * In each queue, it looks at the 20,000 tasks that are due last. It counts the
 * others by their queue and their time alone, so that a retry among them counts
 * as "due" or "later". Once it has looked at 100,000 tasks of a group, it
 * counts all further ones in that way. It stops after about 20,000 queues. In
 * these cases it sets *complete to 0. `complete` may be NULL.
 *
 * Errors: those of stint_stats. `fn` still gets what was counted. */
STINT_API STINT_CHECKED int stint_kinds(stint *s, const char *group,
                                        stint_kind_fn fn, void *arg,
                                        int *complete, struct stint_err *err);

/* The tasks that a group has now, by status. Unlike in struct stint_stats, a
 * finished task counts only until it is requeued or deleted. It is valid during
 * the callback. */
struct stint_counts {
    size_t size;
    const char *group;
    /* All tasks with that status, whatever they wait for. */
    int64_t queued, assigned, running;
    /* The finished tasks that are kept. */
    int64_t completed, failed, timeout, stopped, expired;
    /* How many records Redis has read for these counts. */
    int64_t scanned;
    /* 0 if the statuses of older tasks are estimates. */
    int is_complete;
};

/* Receives the counts of one group. Return non-zero to stop. */
typedef int (*stint_counts_fn)(const struct stint_counts *counts, void *arg);

/* Counts the tasks of a group, or of each group if `group` is NULL. It reads
 * the records of the newest 100,000 finished tasks of a group, so it costs more
 * than stint_stats. Older tasks count as FAILED if they are kept beyond their
 * first day, and otherwise as COMPLETED.
 *
 * Errors: those of stint_stats. */
STINT_API STINT_CHECKED int stint_task_counts(stint *s, const char *group,
                                              stint_counts_fn fn, void *arg,
                                              struct stint_err *err);

/* Waits until `n` tasks have ended. It passes the number of finished tasks to
 * `fn`, which may be NULL. It sets *n_not_completed to the number of tasks that
 * did not end as COMPLETED, including those that were deleted meanwhile.
 *
 * With a negative `timeout_s` it waits without a limit, unless Redis is away
 * for longer than the handle's timeout.
 *
 * Errors: NOT_FOUND (the message names the id), TIMEOUT (also if Redis is away
 * until then). Redis always gets at least a second to answer. */
STINT_API STINT_CHECKED int stint_wait(stint *s, const char *group,
                                       const char *const *ids, size_t n,
                                       double timeout_s, stint_progress_fn fn,
                                       void *arg, size_t *n_not_completed,
                                       struct stint_err *err);

/* Receives the status with which the task ids[i] has ended, or "GONE" if it was
 * deleted. */
typedef void (*stint_end_fn)(size_t i, const char *status, void *arg);

/* Works like stint_wait, and calls `on_end` once for each task when it has
 * ended. `on_end` may be NULL. `fn` may make calls with `s`. */
STINT_API STINT_CHECKED int
stint_wait_each(stint *s, const char *group, const char *const *ids, size_t n,
                double timeout_s, stint_end_fn on_end, stint_progress_fn fn,
                void *arg, struct stint_err *err);

/* Receives how the task ids[i] has ended. `status` is as for stint_end_fn.
 * `result` is JSON, or NULL if there is none. `error` may be NULL, too. */
typedef void (*stint_result_fn)(size_t i, const char *status,
                                const char *result, const char *error,
                                void *arg);

/* Waits as stint_wait does, and then calls `fn` once for each task, in any
 * order. It reads hundreds of results in one round trip. If a task is missing,
 * or has not ended at the timeout, it calls `fn` only for the tasks before that
 * one, and then fails with NOT_FOUND or TIMEOUT.
 *
 * Errors: those of stint_wait. AUTH (the key for a result is missing). STATE
 * (somebody has requeued a task meanwhile). */
STINT_API STINT_CHECKED int stint_results(stint *s, const char *group,
                                          const char *const *ids, size_t n,
                                          double timeout_s, stint_result_fn fn,
                                          void *arg, struct stint_err *err);

/* Receives the next bytes of a result. Return non-zero to stop. */
typedef int (*stint_piece_fn)(const char *text, size_t len, void *arg);

/* Passes the JSON of the result in a status to `fn`, in pieces of up to 256 KiB.
 * So it reads a result of any size in little memory. The status must have been
 * read with STINT_WITH_OUTPUT. If there is no result, `fn` gets "null". Returns
 * 0, or 1 if `fn` has stopped it.
 *
 * Errors: NOT_FOUND (the task was deleted, or has run again). AUTH (the key for
 * the result is missing). */
STINT_API STINT_CHECKED int stint_task_result(stint *s,
                                              const struct stint_status *t,
                                              stint_piece_fn fn, void *arg,
                                              struct stint_err *err);

/* Receives a task as it is now, which may be the same as before. It must not
 * wait with the same handle. Return non-zero to stop. */
typedef int (*stint_follow_fn)(const struct stint_status *t, void *arg);

/* Calls `fn` at once, and then whenever the status or the output of a task
 * changes, until the task has ended. The arguments and errors are those of
 * stint_task_status. */
STINT_API STINT_CHECKED int stint_follow_task(stint *s, const char *group,
                                              const char *id, unsigned flags,
                                              stint_follow_fn fn, void *arg,
                                              struct stint_err *err);

/* An entry of a task's stream. Exactly one of `value`, `is_restart`, `n_missed`
 * and `locked` is set. */
struct stint_entry {
    int64_t id;        /* It grows with each entry. */
    const char *value; /* what a run has emitted, as JSON text */
    /* Work runs again, as in a retry. The values that it has emitted are void:
     * those of `step`, or else all with an id above `keep`. */
    int is_restart;
    int64_t keep;
    int64_t n_missed;   /* So many values were dropped here. */
    const char *locked; /* why the value cannot be decrypted */
    /* The step of a workflow that has emitted the value, or that runs again.
     * Otherwise it is NULL. */
    const char *step;
    const char *json; /* all of this, as `stint follow --json` prints it */
};

/* Where a follower is. Zero it to begin with the first entry. */
struct stint_following {
    int64_t after;   /* the id of the last entry that it has got */
    char status[16]; /* the status of the task at the last look */
};

/* Receives an entry, which is borrowed. It may make calls with the handle, but
 * must not wait with it. Return non-zero to stop. */
typedef int (*stint_entry_fn)(const struct stint_entry *e, void *arg);

/* Calls `fn` for each entry of the task's stream that comes after at->after,
 * once and in order, and keeps *at up to date. Returns 0 when the task has
 * ended, and 1 if `fn` has stopped. The values are whole only if at->status is
 * then COMPLETED. A negative timeout means never.
 *
 * Errors: TIMEOUT, and those of stint_task_status. To go on after an error,
 * call it again with the same `at`. */
STINT_API STINT_CHECKED int stint_follow(stint *s, const char *group,
                                         const char *id,
                                         struct stint_following *at,
                                         double timeout_s, stint_entry_fn fn,
                                         void *arg, struct stint_err *err);

/* ---- Changing tasks ------------------------------------------------------ */

/* If `group` is NULL, these functions look for the task in every group. They
 * fail with NOT_FOUND if there is no such task, and with STATE if its status
 * forbids the change. The message of the error then names the status. */

/* Stops a task. Returns 0 if the task was QUEUED or ASSIGNED, and is STOPPED
 * now. Returns 1 if it is RUNNING: its worker is told to end the run, and the
 * task becomes STOPPED after that. */
STINT_API STINT_CHECKED int stint_stop_task(stint *s, const char *group,
                                            const char *id,
                                            struct stint_err *err);

/* Queues a finished task again, due now. It sets times_failed to 0, and with
 * `reset` also times_run. The task waits for parents that have not ended. If
 * its stop_time has passed, it runs once, with its retries, and is not
 * repeated. A schedule does not make up for the runs that it has missed, even
 * with missed=all. */
STINT_API STINT_CHECKED int stint_requeue_task(stint *s, const char *group,
                                               const char *id, int reset,
                                               struct stint_err *err);

/* Works like stint_requeue_task, and sets *runs_once to 1 if the task's
 * stop_time has passed. `runs_once` may be NULL. */
STINT_API STINT_CHECKED int stint_requeue_task_told(stint *s, const char *group,
                                                    const char *id, int reset,
                                                    int *runs_once,
                                                    struct stint_err *err);

/* A flag of stint_requeue_tasks: set times_run to 0. */
#define STINT_REQUEUE_RESET 1u

/* A flag of stint_requeue_tasks: also requeue the tasks that failed because of
 * these. */
#define STINT_REQUEUE_DEPENDENTS 2u

/* A flag of stint_requeue_tasks: change nothing, and only report which tasks it
 * would try. */
#define STINT_REQUEUE_DRY_RUN 4u

/* What stint_requeue_tasks has done with one task. */
struct stint_requeued {
    const char *id;
    /* It may be NULL if there is no such task. */
    const char *group_name;
    /* 1 if STINT_REQUEUE_DEPENDENTS has added the task. */
    int is_dependent;
    /* 1 if its stop_time has passed. */
    int runs_once;
    /* Why it was refused, or NULL if it is requeued. */
    const struct stint_err *why;
    /* The name of a failed step that the workflow does not try again, or NULL.
     * The failure is kept because a later step may have undone the work.
     * To do the work again, pass the first step that was undone to
     * stint_requeue_from_step. */
    const char *kept_failure;
    /* The name of such a step, if stint_requeue_from_step has forgotten it and
     * has kept earlier steps, or NULL. The workflow relies on the work of those
     * steps, although it may have been undone. */
    const char *forgotten_failure;
    /* Why the work of a workflow's child may now be done twice, or NULL. */
    const char *warning;
};

/* Receives the outcome for one task of stint_requeue_tasks. */
typedef void (*stint_requeued_fn)(const struct stint_requeued *task, void *arg);

/* Requeues `n` tasks together, so that children wait for their parents in
 * whichever order you name them. An id may be GROUP/ID. It calls `fn` for each
 * task. A refused task does not make the call fail. */
STINT_API STINT_CHECKED int stint_requeue_tasks(stint *s, const char *group,
                                                const char *const *ids,
                                                size_t n, unsigned flags,
                                                stint_requeued_fn fn, void *arg,
                                                struct stint_err *err);

/* begin generated: actions (schema/actions.toml) */
/* clang-format off */
/* Stops the current run of a schedule, but not the schedule. The worker ends
 * all processes of the run. The run is not retried, and the next one follows as
 * planned. A task that does not repeat is STOPPED. */
STINT_API STINT_CHECKED int stint_stop_run(stint *s, const char *group, const char *id,
                                           struct stint_err *err);
/* Lets a stopped schedule go on, without an extra run. A cronline goes on at
 * its next match, and an interval when its period is over. Runs that were
 * missed while the schedule was stopped are not made up for, even with
 * missed=all. */
STINT_API STINT_CHECKED int stint_resume_task(stint *s, const char *group, const char *id,
                                              struct stint_err *err);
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
 * waits for its limits. A workflow's sleep ends, and so does its wait for a
 * signal, as if none had come. If steps wait for their retries, only those
 * begin. It is an error if the task is disabled or waits for other tasks, but
 * not if it is due already. */
STINT_API STINT_CHECKED int stint_run_now(stint *s, const char *group, const char *id,
                                          struct stint_err *err);
/* clang-format on */
/* end generated: actions */

/* Changes the priority of a task, from -100 to 100. A QUEUED task changes its
 * place at once. If a worker has the task, its next run has the new priority.
 *
 * Errors: INVALID (the priority is out of range). */
STINT_API STINT_CHECKED int stint_set_priority(stint *s, const char *group,
                                               const char *id, int priority,
                                               struct stint_err *err);

/* What stint_signal_task returns. */
enum {
    /* The task was waiting for a signal, and continues. */
    STINT_SIGNAL_WOKEN,
    /* The task keeps the signal for its next wait. */
    STINT_SIGNAL_KEPT,
    /* The task has had a signal with this key, so nothing has changed. */
    STINT_SIGNAL_AGAIN
};

/* Sends a signal to a task that runs in steps. Returns one of the STINT_SIGNAL_
 * values, or -1.
 *
 * `data` is JSON of up to 64 KiB for the next run. For NULL and "null", the run
 * gets true. `key` has 1 to 128 bytes, or is NULL. A signal does nothing if one
 * of the task's last 200 signals had the same key.
 *
 * Errors: INVALID, TOO_BIG. STATE also means that the task is a broadcast, or
 * already keeps 100 signals. */
STINT_API STINT_CHECKED int stint_signal_task(stint *s, const char *group,
                                              const char *id, const char *data,
                                              const char *key,
                                              struct stint_err *err);

/* Receives the outcome for one task of stint_change_tasks. `why` is NULL if the
 * task was changed. `is_stopping` is 1 if the action is "stop" and the task's
 * worker has yet to end the run. Return 0 to go on. Otherwise the call ends, after it has reported the tasks that are changed already. */
typedef int (*stint_changed_fn)(const char *id, int is_stopping,
                                const struct stint_err *why, void *arg);

/* Applies an action, such as "stop", to `n` tasks, in their order within each part of a group. With "stop",
 * "delete" and "disable", none of them runs or fails because another one was
 * changed first. An id may be GROUP/ID. `priority` is for the action
 * "priority". It calls `fn` for each task. A refused task does not make the
 * call fail.
 *
 * Errors: INVALID (there is no such action, or it is "requeue", for which there
 * is stint_requeue_tasks). After any other error, some tasks may be changed. */
STINT_API STINT_CHECKED int stint_change_tasks(stint *s, const char *action,
                                               int priority, const char *group,
                                               const char *const *ids, size_t n,
                                               stint_changed_fn fn, void *arg,
                                               struct stint_err *err);

/* What stint_act does, and to which tasks. Initialize it with
 * STINT_ACT_OPTIONS_INIT. */
struct stint_act_options {
    size_t size;
    /* The name of the action as HTTP takes it, such as "stop" or "run-now". */
    const char *action;
    /* The tasks to change. It needs at least one filter: `from` with "0" fits
     * every task. Without a status, "requeue" takes only failed tasks. Its limit
     * and cursor are ignored. */
    const struct stint_search_options *filter;
    /* The new priority, for the action "priority". */
    int priority;
    /* For "requeue": with 1, times_run is set to 0. */
    int reset;
    /* With 1, the call only counts. */
    int dry_run;
    /* The most tasks that one call changes. 0 means 500, which is also the
     * maximum. */
    size_t limit;
    /* Where to continue, or NULL for the first call. */
    const char *cursor;
    /* It is called for each task, and may be NULL. `why` is NULL if the task
     * was changed, or would be in a dry run. */
    void (*on_task)(const char *group, const char *id,
                    const struct stint_err *why, void *arg);
    /* It is passed to on_task. */
    void *arg;
    /* For "requeue": with 1, also requeue the tasks that failed because of
     * these. */
    int64_t dependents;
    /* It gets each task as it is before the change, and `arg`. It may be NULL.
     * A task may come twice, and its change may still fail. */
    void (*on_found)(const struct stint_status *t, void *arg);
    /* It gets the kind of each QUEUED task that is changed, or would be in a
     * dry run, and `arg`. It may be NULL. */
    stint_kind_fn on_kind;
    /* It is ignored. */
    int64_t reserved;
    /* For "delete": with 1, QUEUED schedules and workflows that have begun stay,
     * unless the filter has a `kind`. */
    int64_t purge;
    /* For "stop": with 1, a workflow is interrupted, runs no undo, and waits for
     * no child. For "delete": with 1, workflows that owe undos are deleted,
     * too. */
    int64_t now;
};
#define STINT_ACT_OPTIONS_INIT                                                 \
    {sizeof(struct stint_act_options),                                         \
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
     0,                                                                        \
     0,                                                                        \
     0,                                                                        \
     0}

/* The counts of one call of stint_act. Initialize it with STINT_ACTED_INIT. */
struct stint_acted {
    size_t size;
    /* `matched` counts the tasks that fit. `done` counts those that were
     * changed, and is 0 in a dry run. `failed` counts those that were not
     * changed, because another client was quicker or their status forbids
     * it. */
    uint64_t matched, done, failed;
    /* The tasks that the call has looked at. */
    uint64_t scanned;
    /* The tasks that "delete" has kept because something needs them. They are
     * not in the other counts. If the filter names a status, a finished task
     * stays while a dependent task, a workflow, a batch or a waiting client
     * needs it. If the filter names a kind, QUEUED tasks that are needed
     * stay. */
    uint64_t needed;
    /* The workflows that "requeue" has requeued with a failure that they do not
     * try again. See `kept_failure` in struct stint_requeued. */
    uint64_t kept_failures;
    /* The lone children that "requeue" has left out. These did not complete, and
     * their workflows have gone on without them, so their work may have been
     * undone or replaced. They are not in the other counts. */
    uint64_t lone_children;
    /* It is always 0. */
    uint64_t reserved;
    /* The tasks that a purge has left out, or "run-now" because they wait for a
     * signal, or the filter waits_for because they are schedules. They are not
     * in the other counts. */
    uint64_t skipped;
    /* In a dry run of "stop" or "delete": the other tasks that would end, because
     * they depend on the matched ones or were called by them. */
    uint64_t others_ended;
};
#define STINT_ACTED_INIT                                                       \
    {sizeof(struct stint_acted), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}

/* Applies an action to the tasks that fit a filter. One call looks at up to
 * filter->scan tasks. It skips those to whose status the action does not apply,
 * and those that need no change. But a task counts as failed if "delete" or
 * "run-now" cannot change it because a worker has it. `acted` may be NULL.
 *
 * It sets *cursor as stint_search does. Call it again with that cursor until it
 * is NULL. By then it has reached every task that fitted the whole time, even
 * one that moved, and has changed none twice. With "stop" and "delete", no task
 * that fits runs or fails because another one was changed first. A call may
 * match nothing, because the tasks are selected before they are changed. Tasks
 * that wait are on hold meanwhile, and go on five seconds after the last call.
 *
 * Errors: INVALID (an option is wrong, the filter is empty or has a "", or the action does not
 * apply to the statuses of the filter), and those of the action. After an
 * error, you may repeat the call with the same cursor. */
STINT_API STINT_CHECKED int stint_act(stint *s,
                                      const struct stint_act_options *o,
                                      struct stint_acted *acted, char **cursor,
                                      struct stint_err *err);

/* ---- Reasons and graphs -------------------------------------------------- */

/* Why a task does not run, or how it has ended. */
struct stint_why {
    char status[12];
    /* The explanation, in whole sentences. */
    char reason[600];
    /* How many tasks are before it, if it is QUEUED and due. Otherwise -1. */
    int64_t ahead;
    /* The time until its turn at the present rate, or -1 if that is unknown. */
    double about_s;
};

/* Fills *why with the reason why a task does not run, or with how it has ended.
 *
 * Errors: NOT_FOUND. */
STINT_API STINT_CHECKED int stint_why(stint *s, const char *group,
                                      const char *id, struct stint_why *why,
                                      struct stint_err *err);

/* One task of a graph. Its strings are valid during the callback. */
struct stint_graph_node {
    const char *id;
    const char *group_name;
    const char *function;
    const char *task_name;
    /* "GONE" if the task was deleted, or removed after its retention. */
    const char *status;
    size_t n_parents;
    /* Each parent as GROUP/ID. */
    const char *const *parents;
    /* 1 if this task is the first cause that stint_why names for the wait of
     * the task whose graph you have asked for. */
    int is_first_cause;
};

/* Receives one task of a graph. Return non-zero to stop. */
typedef int (*stint_graph_fn)(const struct stint_graph_node *node, void *arg);

/* Calls `fn` for every task that dependencies connect with this one, parents
 * before children.
 *
 * Errors: NOT_FOUND, TOO_BIG (the graph has more than `limit` tasks; 0 means
 * 10,000). */
STINT_API STINT_CHECKED int stint_graph(stint *s, const char *group,
                                        const char *id, size_t limit,
                                        stint_graph_fn fn, void *arg,
                                        struct stint_err *err);

/* ---- Workers and groups -------------------------------------------------- */

/* A function that a worker keeps failing. */
struct stint_standing {
    const char *function;
    /* 1 while the worker leaves the function to the other workers. */
    int stands_back;
    /* 1 if three of its trials have failed while others have completed runs. */
    int is_problem;
    /* 1 if that has been so, and the worker has not completed the function since
     * its start or reload. */
    int is_unready;
    /* With `is_problem`, the task of the last failed trial. Otherwise "". */
    const char *trial_group, *trial_id;
};

/* A worker as of its last heartbeat. Its strings are valid during the callback.
 * The counts run from the worker's start, and are 0 if its version lacks
 * them. */
struct stint_worker_status {
    /* Its name with a suffix that differs at each start, such as
     * "web1.4711.k3j9x2". */
    const char *name;
    const char *host;
    int64_t pid;
    /* The groups that it serves, with commas between them. */
    const char *groups;
    /* ACTIVE, DISABLED, TERMINATING, KILLED or DEAD. */
    const char *status;
    int64_t concurrency;
    int64_t running;
    const char *version;
    int64_t started_ms;
    int64_t heartbeat_age_ms;
    /* The name that it was given, such as "web1". */
    const char *shown;
    /* The functions that it can run, with commas between them. */
    const char *functions;
    /* The load average of its host over a minute, or -1. */
    double load;
    /* Its host's clock minus Redis's clock. */
    int64_t skew_ms;
    /* How often it has connected to Redis again. */
    int64_t reconnects;
    /* How often it has lost its lease on a group, so that others could take its
     * tasks. */
    int64_t leases_lost;
    /* The runs that have ended but are not reported to Redis yet. */
    int64_t outbox;
    /* The calls of scripts, and the total time until their answers came. */
    int64_t calls, calls_us;
    /* The tasks that it has expired, recovered or removed as the reaper. */
    int64_t reaped;
    /* How many of `calls` it has made as the reaper. */
    int64_t reaper_calls;
    /* The memory that it and the processes that it has started use now. */
    int64_t rss_kb;
    /* Its longest runs, at most 20, as a JSON array of objects with "id",
     * "function" and "since" (RFC 3339). */
    const char *runs;
    /* What keeps it from doing all of its work, as sentences such as "it cannot
     * be woken: ...". */
    const char *const *troubles;
    int64_t n_troubles;
    /* How much of its concurrency is in use. The running tasks of one call that
     * collects count once. */
    int64_t busy;
    /* When it has last noticed that Redis has lost its data, in ms since the
     * epoch, or 0. */
    int64_t data_lost_ms;
    /* When it has last given up a run because its lease had ended, in ms since
     * the epoch, or 0. */
    int64_t run_lost_ms;
    /* 1 until the code of one of its functions has loaded. */
    int is_loading;
    /* 1 if it is dead, and a later worker with the same groups has run for a
     * minute and has left since. */
    int was_replaced;
    /* The functions from which it stands back or has stood back, at most 16. */
    const struct stint_standing *standings;
    int64_t n_standings;
};

/* Receives one worker. Return non-zero to stop. */
typedef int (*stint_workers_fn)(const struct stint_worker_status *w, void *arg);

/* Calls `fn` for each worker that Redis knows, including dead ones. */
STINT_API STINT_CHECKED int stint_workers(stint *s, stint_workers_fn fn,
                                          void *arg, struct stint_err *err);

/* Which workers get a command. Initialize it with
 * STINT_COMMAND_OPTIONS_INIT. */
struct stint_command_options {
    size_t size;
    /* The name of one worker, with or without its suffix, or NULL for any. */
    const char *worker;
    /* Only workers that serve this group, or NULL for any. */
    const char *group;
    /* The most workers that get the command, or 0 for all. */
    size_t limit;
};
#define STINT_COMMAND_OPTIONS_INIT                                             \
    {sizeof(struct stint_command_options), 0, 0, 0}

/* Sends a command to workers. It waits in Redis until the worker carries it
 * out, which a live worker does at once. `verb` is one of these:
 *
 * - "disable": take no new tasks until "resume".
 * - "resume": take tasks again.
 * - "terminate": let the runs finish, and then end.
 * - "kill": end the runs, give their tasks back, and end.
 *
 * It calls `fn`, which may be NULL, for each worker that gets the command, and
 * sets *n to their number.
 *
 * Errors: INVALID (the verb is unknown), NOT_FOUND (no live worker fits). */
STINT_API STINT_CHECKED int stint_command(stint *s, const char *verb,
                                          const struct stint_command_options *o,
                                          stint_workers_fn fn, void *arg,
                                          size_t *n, struct stint_err *err);

/* The counts of a group. */
struct stint_stats {
    const char *group;
    /* The tasks that are due or scheduled, without the unknown and disabled
     * ones. */
    int64_t queued;
    /* The tasks whose function, key or time zone a worker lacked. Encrypted
     * tasks that wait for a free process count too. */
    int64_t unknown;
    int64_t disabled;
    int64_t assigned, running;
    /* Those of `queued` that are due now, and wait only for a worker. */
    int64_t due;
    /* How many tasks have ever ended with each status. */
    int64_t completed, failed, timeout, stopped, expired;
    /* The finished tasks that are still kept. */
    int64_t retained;
    /* How long the oldest due task has been due, or 0. It may wait for a worker,
     * a limit or a breaker: stint_backlog says for which. */
    int64_t oldest_due_ms;
    /* The workers that have a live lease on the group. */
    int64_t workers;
    /* The tasks that wait for their parents. */
    int64_t waiting;
    /* The broadcasts that are queued or running. */
    int64_t broadcasts;
    /* When the group was paused, in ms since the epoch, or 0 if it is not. */
    int64_t paused;
    /* How many entries of events the group keeps, or -1 for the default. */
    int64_t events;
    /* The same as oldest_due_ms, but only for the tasks that are counted in
     * `due`, which any worker may take. */
    int64_t oldest_ready_ms;
    /* The number of open breakers. For a group in parts, it is the highest
     * number that one part has. */
    int64_t breakers_open;
    /* The runs that have ever failed or timed out, whether or not a retry
     * followed. A task that has failed without a run counts as one. */
    int64_t failed_runs;
    /* Those of `queued` that are due, but wait for a limit or a breaker. If
     * over 200 keys of limits hold tasks, all their tasks count as due. */
    int64_t due_held;
    /* 1 if no task is due, runs or waits for others, and nothing has happened for
     * two minutes. Then the group's rates are 0, and it has no backlog. */
    int64_t idle;
    /* How many parts the group has. */
    int64_t parts;
    /* Only stint_parts sets these: the hash slot of the part's keys, and
     * HOST:PORT of the primary that has it. Without a cluster, `shard` is NULL. */
    int64_t slot;
    const char *shard;
    /* The due tasks that more workers would get done: those of `due`, and an
     * estimate of those whose limits are taken by tasks that only wait for a
     * worker. It is 0 in a paused group. */
    int64_t demand;
    /* How long the oldest of them has been due, or 0. */
    int64_t oldest_demand_ms;
    /* 1 if the group has an outbox. */
    int64_t has_outbox;
    /* How long the oldest unsent row of that outbox has waited. While the relay
     * does not run, it is how long a row may have waited. */
    int64_t outbox_wait_ms;
    /* The rows of that outbox that Stint has refused. */
    int64_t outbox_refused;
    /* The first is 1 if no worker has relayed that outbox for half a minute, and
     * the second if a worker has. */
    int64_t relay_due, relay_taken;
    /* Those of `retained` that have failed. */
    int64_t failed_kept;
    /* 1 if the group has an archive. */
    int64_t has_archive;
    /* The finished tasks that wait for `stint archive`, and how long ago the first
     * of them has ended. */
    int64_t unarchived, archive_lag_ms;
};

/* Receives the counts of one group. Return non-zero to stop. */
typedef int (*stint_stats_fn)(const struct stint_stats *t, void *arg);

/* Calls `fn` with the counts of a group, or of each group if `group` is NULL.
 * In a cluster, it leaves out groups that it cannot reach, and then fails with
 * an error that names them. */
STINT_API STINT_CHECKED int stint_stats(stint *s, const char *group,
                                        stint_stats_fn fn, void *arg,
                                        struct stint_err *err);

/* Pauses a group: no worker gets its tasks until it is resumed, not even a
 * worker that starts later. Tasks that are already running go on. You can
 * still queue tasks, and they still expire at their stop_time. It is no error
 * if the group is paused already.
 *
 * Errors: INVALID (the name is wrong), NOT_FOUND (nobody has used the group, so
 * its name may be misspelt). */
STINT_API STINT_CHECKED int stint_pause_group(stint *s, const char *group,
                                              struct stint_err *err);

/* Works like stint_pause_group, but also for a group that nobody has used. */
STINT_API STINT_CHECKED int stint_pause_new_group(stint *s, const char *group,
                                                  struct stint_err *err);

/* Lets workers take the tasks of a paused group again. It is no error if the
 * group is not paused.
 *
 * Errors: INVALID (the name is wrong). */
STINT_API STINT_CHECKED int stint_resume_group(stint *s, const char *group,
                                               struct stint_err *err);

/* ---- Limits -------------------------------------------------------------- */

/* The value of a limit's setting that restricts nothing. */
#define STINT_LIMIT_NONE (-2)

/* The settings of a limit. Initialize it with STINT_LIMIT_OPTIONS_INIT. In each
 * member, -1 keeps the present setting, and STINT_LIMIT_NONE lifts it. With 0
 * as `running`, `rate` or `waiting`, no task may do that. */
struct stint_limit_options {
    size_t size;
    /* How many tasks may run at once, up to 1,000,000. With 1, they run
     * strictly in order. */
    int64_t running;
    /* What the tasks that start within any per_s seconds may cost together, up
     * to a billion. A task costs 1, unless it has `costs`. */
    int64_t rate;
    /* The window of `rate`, up to 31 days. */
    double per_s;
    /* How much of the `rate` may start at once. The rest is spread over the
     * window. */
    int64_t burst;
    /* How many tasks may wait. Queueing more fails with STATE. */
    int64_t waiting;
    /* How many turns a key gets for one turn of another, up to 1,000. */
    int64_t weight;
    /* No task starts for this many seconds from now on. 0 ends a hold. */
    double hold_s;
};
#define STINT_LIMIT_OPTIONS_INIT                                               \
    {sizeof(struct stint_limit_options), -1, -1, -1, -1, -1, -1, -1}

/* Sets a limit of a group, or removes its settings if `o` is NULL. Tasks that
 * name a limit wait until it has been set or removed. `limit` is
 * NAME or NAME/KEY. The settings of NAME apply to each of its keys separately,
 * and those of NAME/KEY override them.
 *
 * Errors: INVALID, STATE (the group has several parts). */
STINT_API STINT_CHECKED int stint_set_limit(stint *s, const char *group,
                                            const char *limit,
                                            const struct stint_limit_options *o,
                                            struct stint_err *err);

/* Pauses a limit: no task that names it starts, and runs that are under way go
 * on. The pause of NAME holds all its keys. The other settings stay.
 *
 * Errors: INVALID, STATE (the group has several parts). */
STINT_API STINT_CHECKED int stint_pause_limit(stint *s, const char *group,
                                              const char *limit,
                                              struct stint_err *err);

/* Ends the pause of a limit, if it has one.
 *
 * Errors: INVALID, STATE (the group has several parts). */
STINT_API STINT_CHECKED int stint_resume_limit(stint *s, const char *group,
                                               const char *limit,
                                               struct stint_err *err);

/* A limit, with its settings and its present counts. A setting is -1 if it is
 * not set, and STINT_LIMIT_NONE if it restricts nothing. */
struct stint_limit {
    const char *name;
    int64_t running, rate;
    double per_s;
    int64_t burst, waiting;
    /* The tasks that run under this limit, and those that wait for it. For NAME,
     * they include all its keys. stint_backlog names the busiest keys. */
    int64_t n_running, n_waiting;
    /* The tasks that have a slot, and wait for a worker. This count and the next
     * cover only the tasks that name exactly this limit. */
    int64_t n_ready;
    /* What the tasks that have started within per_s have cost together. */
    int64_t n_started;
    /* 1 if stint_pause_limit has paused exactly this limit. */
    int is_paused;
    int64_t weight;
    /* How long the limit is still held, or 0. A key is also held by its NAME. */
    double held_s;
    /* When the hold of exactly this limit ends, or 0. */
    int64_t held_until_ms;
};

/* Receives one limit, which is valid during the call. Return non-zero to
 * stop. */
typedef int (*stint_limit_fn)(const struct stint_limit *t, void *arg);

/* Calls `fn` for one limit, whether it has settings or not. If `limit` is NULL,
 * it calls `fn` for each limit that has settings.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_limits(stint *s, const char *group,
                                         const char *limit, stint_limit_fn fn,
                                         void *arg, struct stint_err *err);

/* A limit that lets no task start because it is set in the wrong group. Tasks of
 * `group` have named it within the last day, but it has settings only in the
 * group `set_in`. */
struct stint_stray_limit {
    const char *name, *group, *set_in;
};

/* Receives one stray limit, which is valid during the call. Return non-zero to
 * stop. */
typedef int (*stint_stray_limit_fn)(const struct stint_stray_limit *t,
                                    void *arg);

/* Calls `fn` for each limit that is set in one group but named by tasks of
 * another. */
STINT_API STINT_CHECKED int stint_stray_limits(stint *s,
                                               stint_stray_limit_fn fn,
                                               void *arg,
                                               struct stint_err *err);

/* ---- Groups in parts ----------------------------------------------------- */

/* A group may be spread over several parts, each of which is a queue of its
 * own. In a Redis Cluster the parts have different hash slots, so the group's
 * rate grows with the shards. Order and priority apply only within a part. In
 * all other respects, the parts are one group. */

/* Spreads a group over 1 to 256 parts. Running workers serve the new parts at
 * once.
 *
 * The group must be empty. That includes finished tasks, and the ids that stay
 * taken for an hour after them. You can always pass the present number, which
 * also repairs a change that was interrupted.
 *
 * Errors: INVALID, STATE (the group has tasks; the message says how many), BUSY
 * (another client is changing it), TOO_BIG (all groups together would have over
 * 4,000 parts). */
STINT_API STINT_CHECKED int stint_set_parts(stint *s, const char *group,
                                            int parts, struct stint_err *err);

/* Receives the counts of the part with the number `part`, out of `parts`. They
 * are valid during the call. Return non-zero to stop. */
typedef int (*stint_part_fn)(int part, int parts, const struct stint_stats *t,
                             void *arg);

/* Calls `fn` with the counts of each part of a group.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_parts(stint *s, const char *group,
                                        stint_part_fn fn, void *arg,
                                        struct stint_err *err);

/* ---- The functions in Redis ---------------------------------------------- */

/* Stint's rules are a library of functions in Redis. Every handle and worker
 * loads it if Redis lacks it or has an older one. If their users may not call
 * FUNCTION LOAD, another user has to load it for them. */

/* How the library in Redis compares with that of this libstint. */
enum stint_library_state {
    STINT_LIBRARY_MISSING,
    STINT_LIBRARY_OLDER,
    STINT_LIBRARY_SAME,
    /* It has the same version, but is another build. */
    STINT_LIBRARY_OTHER,
    /* It is newer, and serves this libstint too. */
    STINT_LIBRARY_NEWER
};

/* The library in one server. */
struct stint_library {
    size_t size;
    /* The URL of the server, without the password. */
    const char *at;
    enum stint_library_state state;
    /* Its version in the server, or 0 if it is missing. */
    long version;
    /* Its digest in the server, or "" if it is missing. */
    char sha1[41];
    /* The version that this libstint has. */
    int needed;
    const char *needed_sha1;
    /* 1 if this call has loaded it. */
    int loaded;
};

/* Receives the library of one server, which is valid during the call. */
typedef void (*stint_library_fn)(const struct stint_library *row, void *arg);

/* Calls `fn` with the library that the server has. In a cluster, it does so for
 * each primary.
 *
 * Errors: INVALID (the URL is wrong), UNREACHABLE, AUTH (the user may not call
 * FUNCTION LIST), NOMEM, PROTOCOL. */
STINT_API STINT_CHECKED int stint_library_status(const struct stint_options *o,
                                                 stint_library_fn fn, void *arg,
                                                 struct stint_err *err);

/* Loads the library where it is missing, older or of another build, and leaves
 * a newer one. It then calls `fn` with what each server has. You may repeat the
 * call.
 *
 * Errors: those of stint_library_status. AUTH also means that the user may not
 * call FUNCTION LOAD. */
STINT_API STINT_CHECKED int stint_library_load(const struct stint_options *o,
                                               stint_library_fn fn, void *arg,
                                               struct stint_err *err);

/* ---- Checking and repairing ---------------------------------------------- */

/* Receives one fault, as a sentence. */
typedef void (*stint_fsck_fn)(const char *group, const char *fault, void *arg);

/* Checks all keys, a few in each call to Redis, and changes nothing. It calls
 * `fn` for each fault, and counts the checked tasks in *n_checked and the
 * faults in *n_faults. In a cluster, it leaves out groups that it cannot reach,
 * and then fails with an error that names them. */
STINT_API STINT_CHECKED int stint_fsck(stint *s, stint_fsck_fn fn, void *arg,
                                       uint64_t *n_checked, uint64_t *n_faults,
                                       struct stint_err *err);

/* What stint_repair has done about a fault. */
enum stint_mend {
    /* Nothing, because this is a dry run or a person has to decide. */
    STINT_LEFT,
    /* The fault is repaired. */
    STINT_MENDED,
    /* The data could not be repaired, and is in the quarantine. */
    STINT_SET_ASIDE
};

/* The options of stint_repair. Initialize it with STINT_REPAIR_OPTIONS_INIT. */
struct stint_repair_options {
    size_t size;
    /* With 1, nothing is changed. */
    int is_dry;
    /* It receives each fault as a sentence, and may be NULL. `group` is NULL
     * for a fault that belongs to no group. */
    void (*on_fault)(const char *group, const char *fault, enum stint_mend mend,
                     void *arg);
    /* It receives the number of checked tasks from time to time, and may be
     * NULL. */
    void (*on_step)(uint64_t checked, void *arg);
    /* It is passed to on_fault and on_step. */
    void *arg;
};
#define STINT_REPAIR_OPTIONS_INIT                                              \
    {sizeof(struct stint_repair_options), 0, 0, 0, 0}

/* The counts of stint_repair. Initialize it with STINT_REPAIRED_INIT. */
struct stint_repaired {
    size_t size;
    /* The tasks that were checked, and the faults that were found. */
    uint64_t checked, faults;
    /* What was done about these faults. */
    uint64_t mended, set_aside, left;
};
#define STINT_REPAIRED_INIT {sizeof(struct stint_repaired), 0, 0, 0, 0, 0}

/* Checks all keys as stint_fsck does, and repairs the faults while workers go
 * on. The record of a task decides what is right. Data that cannot be repaired
 * goes to the quarantine, and its task becomes FAILED with "record lost". You
 * may repeat the call. `o` and `sum` may be NULL. */
STINT_API STINT_CHECKED int stint_repair(stint *s,
                                         const struct stint_repair_options *o,
                                         struct stint_repaired *sum,
                                         struct stint_err *err);

/* Receives one entry of the quarantine, which is valid during the call. `name`
 * is the id of a task, or a key in Redis. `what` is a JSON object with "at"
 * (ms), "why" and "was". `group` is NULL for an entry that belongs to no group.
 * Return non-zero to stop. */
typedef int (*stint_quarantine_fn)(const char *group, const char *name,
                                   const char *what, void *arg);

/* Calls `fn` for everything that stint_repair has set aside. */
STINT_API STINT_CHECKED int stint_quarantine(stint *s, stint_quarantine_fn fn,
                                             void *arg, struct stint_err *err);

/* How serious a finding of stint_doctor is. */
enum stint_finding_state {
    STINT_FINDING_OK,
    /* It works, but not well or not always. */
    STINT_FINDING_WARNING,
    /* It breaks one of Stint's promises. */
    STINT_FINDING_FAULT,
    /* This user of Redis may not check it. */
    STINT_FINDING_UNKNOWN
};

struct stint_trouble;

/* The outcome of one check of stint_doctor. */
struct stint_finding {
    size_t size;
    /* One word that is the same in all versions, such as "eviction". */
    const char *name;
    enum stint_finding_state state;
    /* What the check has found. */
    const char *text;
    /* What to do about it, or NULL. */
    const char *advice;
    /* The problem that it reports (see stint_troubles), or NULL. */
    const struct stint_trouble *trouble;
};

/* Receives one finding, which is valid during the call. Return non-zero to
 * stop. */
typedef int (*stint_finding_fn)(const struct stint_finding *f, void *arg);

/* Checks how Redis is set up, and calls `fn` for each finding. Each problem of
 * stint_troubles is a finding, too. It changes nothing.
 *
 * `durability` is the level that you need, or 0 for any. It sets *level to the
 * level that Redis is set up for, or to 0 for none, and *n_faults to the number
 * of faults.
 *
 * Errors: INVALID, and those of a connection. A check that the user may not
 * make is a finding, not an error. */
STINT_API STINT_CHECKED int stint_doctor(stint *s, int durability,
                                         stint_finding_fn fn, void *arg,
                                         int *level, size_t *n_faults,
                                         struct stint_err *err);

/* Removes the finished tasks of a group, with their runs and ids, as if their
 * retention were over. It sets *n to their number. If the group is then empty
 * and no worker serves it, its counts and its name are removed too. Use it for
 * the groups of your tests and benchmarks. Children of a removed task are
 * treated as after its retention.
 *
 * Errors: INVALID (the name is wrong), STATE (the group has yet to tell some
 * children how their parents have ended; try again). */
STINT_API STINT_CHECKED int stint_forget_group(stint *s, const char *group,
                                               uint64_t *n,
                                               struct stint_err *err);

/* ---- The server ---------------------------------------------------------- */

/* What Redis has used for all its clients since it started, or since its
 * statistics were reset. Take the difference between two calls. For a cluster,
 * it has the sums of all primaries, and the clock of one of them. Initialize it
 * with STINT_SERVER_USAGE_INIT. */
struct stint_server_usage {
    size_t size;
    /* The user and system time of its process. */
    int64_t cpu_us;
    /* Its data and buffers, as Redis counts them. */
    int64_t used_memory_bytes;
    /* The calls of FCALL and EVALSHA, including the read-only ones. */
    int64_t script_calls;
    /* All commands, including those inside scripts, but not INFO and what
     * stint_server_usage sends. */
    int64_t commands;
    /* For example "7.0.15". */
    char redis_version[32];
    /* Redis's clock minus this host's clock. */
    int64_t time_off_us;
    /* How wrong time_off_us may be: half of the quickest of a few round
     * trips. */
    int64_t time_error_us;
};
#define STINT_SERVER_USAGE_INIT                                                \
    {sizeof(struct stint_server_usage), 0, 0, 0, 0, {0}, 0, 0}

/* Fills *u with what Redis has used, in a few round trips. A value that Redis
 * does not report is 0.
 *
 * Errors: those of a connection, REDIS (the user may not call INFO). */
STINT_API STINT_CHECKED int stint_server_usage(stint *s,
                                               struct stint_server_usage *u,
                                               struct stint_err *err);

/* ---- Cron ---------------------------------------------------------------- */

/* The options of stint_cron_next. Initialize it with
 * STINT_CRON_OPTIONS_INIT. */
struct stint_cron_options {
    size_t size;
    /* Five fields, or a name such as @daily. It is required. */
    const char *expression;
    /* An IANA time zone, or NULL for UTC. */
    const char *time_zone;
    /* A time as for tasks, or NULL for now. Here, "now" and "+45s" go by this
     * host's clock. */
    const char *from;
};
#define STINT_CRON_OPTIONS_INIT {sizeof(struct stint_cron_options), 0, 0, 0}

/* One match of a cron expression. */
struct stint_cron_time {
    /* The time since the epoch. */
    int64_t ms;
    /* The local time minus UTC at that moment. */
    int32_t offset_s;
};

/* Writes the next `n` matches after o->from into `times`, in ascending order.
 * It needs no Redis.
 *
 * A local time that the clocks skip matches once, right after the gap. A local
 * time that comes twice matches only the first time, unless the hour field
 * begins with a star.
 *
 * Errors: INVALID (the message says what is wrong, and in which field),
 * NOT_FOUND (there are fewer than `n` matches before the year 10000), SYSTEM
 * (the zone cannot be read), NOMEM. */
STINT_API STINT_CHECKED int stint_cron_next(const struct stint_cron_options *o,
                                            struct stint_cron_time *times,
                                            size_t n, struct stint_err *err);

/* ---- Embedded Redis ------------------------------------------------------ */

/* The private Redis that a worker or a broker starts if no URL is given. A
 * client without a URL uses it, but never creates it. */
struct stint_embedded_status {
    /* 1 if it answers. */
    int running;
    /* 0 if it does not run. */
    int64_t pid;
    /* Its directory. */
    char dir[512];
    /* Its URL, which begins with "unix://". */
    char url[600];
};

/* Starts the embedded Redis unless it runs, and waits until it answers.
 *
 * Errors: AUTH (inside a run), INVALID (STINT_EMBEDDED is "no"), SYSTEM,
 * TIMEOUT, UNREACHABLE. */
STINT_API STINT_CHECKED int stint_embedded_start(struct stint_err *err);

/* Fills *st with the status of the embedded Redis. */
STINT_API STINT_CHECKED int
stint_embedded_status(struct stint_embedded_status *st, struct stint_err *err);

/* Stops the embedded Redis, after its data is on the disk. It is no error if it
 * does not run. */
STINT_API STINT_CHECKED int stint_embedded_stop(struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
