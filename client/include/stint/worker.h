/* SPDX-License-Identifier: MIT */
/* Runs tasks: a worker inside your program, and modules with C functions for
 * `stint worker`. */
#ifndef STINT_WORKER_H
#define STINT_WORKER_H

#include <stint/base.h>

#ifdef __cplusplus
extern "C" {
#endif

struct json_t; /* of jansson, for handlers that use it */
struct event_base;

/* ---- Inside a run -------------------------------------------------------- */

/* A run as its handler sees it. The run, and every string and value that you
 * get from it, belong to the handler's thread until the handler returns. Given
 * NULL, the functions of a run return NULL, 0 or -1, and stint_run_is_cancelled
 * returns 1. */
typedef struct stint_run stint_run;

/* Returns the id of the task. */
STINT_API const char *stint_run_id(const stint_run *r);

/* Returns the name of the task's function. */
STINT_API const char *stint_run_function(const stint_run *r);

/* Returns the positional arguments, as a JSON array in a string. */
STINT_API const char *stint_run_args(const stint_run *r);

/* Returns the named arguments, as a JSON object in a string. */
STINT_API const char *stint_run_vars(const stint_run *r);

/* Returns the positional argument `i` as a borrowed value of jansson, or NULL
 * if there is none. */
STINT_API const struct json_t *stint_run_arg(const stint_run *r, size_t i);

/* Returns a named argument as a borrowed value of jansson, or NULL if there is
 * none. */
STINT_API const struct json_t *stint_run_var(const stint_run *r,
                                             const char *name);

/* Returns the fence, a number that grows each time a worker gets the task.
 * Store it with what the run writes, and refuse writes that have a lower
 * one. */
STINT_API uint64_t stint_run_fence(const stint_run *r);

/* Returns the number of this attempt, which is 1 for the first. */
STINT_API int stint_run_attempt(const stint_run *r);

/* Returns the time that this run of a schedule stands for, in ms since the
 * epoch, however late it starts. Its retries have the same. Returns 0 if the task
 * is no schedule. */
STINT_API int64_t stint_run_scheduled_ms(const stint_run *r);

/* Returns the W3C Trace Context of the code that queued the task, or NULL. Make
 * the span of the run a child of it. */
STINT_API const char *stint_run_traceparent(const stint_run *r);

/* Returns when the run's timeout passes, in ms since the epoch by Redis's
 * clock. */
STINT_API int64_t stint_run_deadline_ms(const stint_run *r);

/* Returns the seconds until the run's timeout passes. After that, the number is
 * negative. */
STINT_API double stint_run_left_s(const stint_run *r);

/* Returns 1 if the handler should return soon, because the task was stopped,
 * its timeout has passed, or the worker is ending. It is cheap enough to call
 * in a loop.
 *
 * After the grace period, the worker reports the run even if the handler goes
 * on. A handler in a process is killed then. A handler on a thread cannot be,
 * so the worker lacks that thread until the handler returns. Meanwhile it
 * counts the run as running and shows a problem, and a retry waits. */
STINT_API int stint_run_is_cancelled(const stint_run *r);

/* Reports how far the run is. `percent` is from 0 to 100, or negative for
 * unknown. `text` may be NULL, and is cut at 200 bytes. The worker publishes
 * the first report at once, and later ones at most once a second, or as often
 * as the task's sync_output says. */
STINT_API void stint_run_progress(stint_run *r, double percent,
                                  const char *text);

/* Adds a copy of this JSON text to the task's stream, which stint_follow reads.
 * It does not wait for Redis. Returns -1 if the text is not JSON or is over 64
 * KiB, or if the function collects. The run then fails with an error that says
 * so. */
STINT_API int stint_run_emit(stint_run *r, const char *value);

/* Adds a line to the run's output, formatted as by printf. The line is cut at
 * 4,000 bytes, and gets a line feed. */
STINT_API void stint_run_log(stint_run *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Sets the run's result to a copy of this JSON text. Returns -1 if it is not
 * JSON or is over 64 MiB. The run then fails with an error that says so. */
STINT_API int stint_run_set_result(stint_run *r, const char *json);

/* Works like stint_run_set_result, but copies a value of jansson. */
STINT_API int stint_run_set_result_json(stint_run *r,
                                        const struct json_t *value);

/* Makes the run fail, even if its function returns 0, and says why. The text is
 * copied, and cut at 1,000 bytes. NULL or "" takes that back. */
STINT_API void stint_run_set_error(stint_run *r, const char *text);

/* A delay for stint_run_set_retry: retry at once. */
#define STINT_RETRY_NOW 0

/* A delay for stint_run_set_retry: the error is final, so no retry follows. */
#define STINT_RETRY_NEVER (-1)

/* Sets the delay of the next retry if this run fails, instead of the task's
 * retry_delay. A task that has retry_failed gets no more retries than that
 * allows. Any other task is retried up to 20 times in a row for this call. */
STINT_API void stint_run_set_retry(stint_run *r, double delay_s);

/* If this run fails, no task of the limit starts for delay_s seconds, and the
 * run costs no attempt. Returns -1 if the limit or the delay is wrong. */
STINT_API int stint_run_hold_limit(stint_run *r, const char *limit,
                                   double delay_s);

/* Says what the run has really cost at the rate of one of its limits. The calls
 * of one run add up, and their sum replaces the task's cost when the run ends.
 * Returns -1 if an argument is wrong, or if the function collects. */
STINT_API int stint_run_spend(stint_run *r, const char *limit, int64_t cost);

/* Returns how many tasks this call of the handler has. It can be more than 1
 * only if the function has "collect" in its settings. */
STINT_API size_t stint_run_count(const stint_run *call);

/* Returns the run of the task `i` of this call, or NULL if there are fewer.
 * Without "collect", run 0 is `call` itself. */
STINT_API stint_run *stint_run_at(stint_run *call, size_t i);

/* Ends one run of this call, with the result, error and retry that you have set
 * on it. With `status` 0 it is COMPLETED, and otherwise FAILED.
 *
 * The first answer counts even if the call fails later. With "collect", it also
 * counts if the call times out. Runs without an answer end by what the handler
 * returns. */
STINT_API void stint_run_answer(stint_run *r, int status);

/* Returns the state that an earlier run has saved, as JSON text, or NULL. */
STINT_API const char *stint_run_state(const stint_run *r);

/* Returns the data of the signal that began this step, as JSON text, or
 * NULL. */
STINT_API const char *stint_run_signal_data(const stint_run *r);

/* Saves a state for later runs of the task, and waits until Redis has it.
 *
 * Returns -1 if the state is not JSON or is over 256 KiB, and the run then
 * fails. It also returns -1 if the run is cancelled. The worker then saves the
 * state only if it still has the task. */
STINT_API int stint_run_save(stint_run *r, const char *state);

/* Asks for another step. If the handler then returns 0, the run ends as
 * CONTINUED, and the task runs again after `after_s` seconds. `state` is copied
 * and saved for that run; NULL keeps the present state. Returns -1 if an
 * argument is wrong, and the run then fails. */
STINT_API int stint_run_again(stint_run *r, double after_s, const char *state);

/* The longest wait for a signal, which is ten years. */
#define STINT_NO_DEADLINE 315576000

/* Works like stint_run_again, but the task continues as soon as it gets a
 * signal from stint_signal_task, and after `deadline_s` seconds at the
 * latest. */
STINT_API int stint_run_await_signal(stint_run *r, double deadline_s,
                                     const char *state);

/* The C function that does a task. It returns 0 for COMPLETED, and anything
 * else for FAILED. After stint_run_set_error, the run fails in any case.
 *
 * With STINT_THREAD, many threads call it at once, and it must not fork without
 * exec. With STINT_PROCESS, it runs on the only thread of its process. */
typedef int (*stint_handler_fn)(stint_run *run, void *arg);

/* ---- Functions and modules ----------------------------------------------- */

/* Where a function runs. */
enum stint_isolation {
    /* On a thread of the worker's process, which is the default. Choose it if
     * the function shares state with the program. A crash ends the worker, and
     * then each worker that takes the task, up to its max_crashes. Nothing can
     * end a run that ignores its timeout, and printf writes to the program's
     * output, not to the run's. */
    STINT_THREAD,
    /* In processes that the worker forks when it starts, and uses for run after
     * run. A crash costs one run, and a run that does not end in time is
     * killed. */
    STINT_PROCESS
};

/* The options of stint_worker_register. Initialize it with
 * STINT_FUNCTION_OPTIONS_INIT. */
struct stint_function_options {
    size_t size;
    enum stint_isolation isolation;
    /* The timeout of tasks that have none. 0 means 60 s. */
    double timeout_s;
    /* The number of processes for STINT_PROCESS. 0 means as many as the
     * worker's concurrency. */
    int processes;
    /* More keys of the function as in stint-worker.json(5), as a JSON object,
     * or NULL. */
    const char *settings;
};
#define STINT_FUNCTION_OPTIONS_INIT                                            \
    {sizeof(struct stint_function_options), STINT_THREAD, 0, 0, 0}

/* The version of struct stint_module. */
#define STINT_MODULE_ABI 1

/* One function of a module. */
struct stint_function {
    const char *name;
    stint_handler_fn fn;
    void *arg;
};

/* What a module, which is a shared object, exports under the name
 * `stint_module`. */
struct stint_module {
    /* Set it to STINT_MODULE_ABI. */
    uint32_t abi;
    uint32_t n_functions;
    const struct stint_function *functions;
};

/* ---- Running a worker ---------------------------------------------------- */

/* The level of a line in the log. */
enum stint_log_level {
    STINT_LOG_ERROR,
    STINT_LOG_WARN,
    STINT_LOG_INFO,
    STINT_LOG_DEBUG
};

/* Receives one line of the log, on the worker's thread.
 *
 * A line has the form `event=WORD key=value ...`. It is UTF-8 without control
 * characters, and has at most 1,000 bytes, unless log_records is set. A value
 * that is not plain is quoted like a JSON string. An unquoted value that looks
 * like a number is one.
 *
 * At most 20 lines a second come for each event and level, or 500 at
 * STINT_LOG_DEBUG. The line `event=suppressed of=WORD lines=N` counts the rest.
 * The log never has arguments, results or output, unless the error of a run
 * quotes them. See log_runs. */
typedef void (*stint_log_fn)(enum stint_log_level level, const char *line,
                             void *arg);

/* Whose output the worker copies to its standard output, line by line. */
enum stint_log_output {
    /* That of no task. */
    STINT_OUTPUT_OFF,
    /* That of all tasks but encrypted ones. */
    STINT_OUTPUT_ON,
    /* That of all tasks. */
    STINT_OUTPUT_ALL
};

/* The options of a worker. Initialize it with STINT_WORKER_OPTIONS_INIT. */
struct stint_worker_options {
    size_t size;
    /* As in struct stint_options. */
    const char *url;
    const char *name_space;
    /* The path of a stint-worker.json(5), or NULL. */
    const char *config_path;
    /* The groups to serve, with NULL at the end. A group that is named twice
     * gets twice the share. NULL means those of the file, or else "main". */
    const char *const *groups;
    /* How many tasks run at once. 0 means the number in the file, or else the
     * cores that the worker may use. */
    int concurrency;
    /* How many more tasks the worker keeps ASSIGNED. */
    int prefetch;
    /* The worker's name. NULL means host.pid. */
    const char *name;
    /* The time between heartbeats. 0 means STINT_HEARTBEAT, or else 3 s. */
    double heartbeat_s;
    /* The time from cancelling a run to killing its process. A run on a thread
     * cannot be killed: see stint_run_is_cancelled. 0 means 5 s. */
    double grace_s;
    /* How long runs may go on after stint_worker_stop. 0 means 30 s. */
    double shutdown_s;
    /* With 1, the worker ends when nothing is left to do. */
    int drain;
    /* It receives the log. With NULL, there is no log. */
    stint_log_fn log;
    void *log_arg;
    /* The worker ends after this many heartbeats in a row without work. 0 means
     * never. */
    int max_empty_runs;
    /* With 1, the log has a line at STINT_LOG_DEBUG for the start and the end
     * of each run, and the error of each failed run. With 0, it has a line only
     * for a run that did not complete. That line lacks the error if the task is
     * encrypted, or if the error quotes output that log_output keeps out. 2 is
     * like 1, but without the errors of encrypted tasks. */
    int log_runs;
    /* With 1, the worker reports READY, STATUS, RELOADING, STOPPING and
     * WATCHDOG to the service manager, as by stint_notify. Use it if the
     * program is nothing but this worker. */
    int announce;
    /* More entries for "tasks" of the configuration, as JSON, or NULL. */
    const char *tasks;
    /* The worker reloads when Python or JavaScript files in this directory
     * change. NULL means never. */
    const char *watch;
    /* An absolute path, or NULL. The process changes to it at the start and at
     * each reload, so it follows a link that has moved. */
    const char *directory;
    /* How long a child process may take to become ready. 0 means no limit. */
    double start_timeout_s;
    /* The default for functions that do not set "log_output". */
    enum stint_log_output log_output;
    /* The version of the code that the worker runs, such as "v2.3.1": 1 to 64 of
     * A-Za-z0-9_.+-. NULL means STINT_RELEASE, and "" means none. */
    const char *release;
    /* With 1, the log has all that Stint itself writes, for a program that reads
     * it. A failed run is one line at STINT_LOG_WARN, with the last 16,000 bytes
     * of its traceback. Lines of tasks that begin with "stint: " are logged,
     * too. Neither is then copied to the standard output. */
    int log_records;
};
#define STINT_WORKER_OPTIONS_INIT                                              \
    {sizeof(struct stint_worker_options),                                      \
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
     0,                                                                        \
     0,                                                                        \
     NULL,                                                                     \
     NULL,                                                                     \
     NULL,                                                                     \
     0,                                                                        \
     STINT_OUTPUT_OFF,                                                         \
     NULL,                                                                     \
     0}

/* A worker, which takes tasks from Redis and runs them. */
typedef struct stint_worker stint_worker;

/* Reads the configuration, and returns a worker that you free with
 * stint_worker_free. It does not connect yet.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED stint_worker *
stint_worker_new(const struct stint_worker_options *o, struct stint_err *err);

/* Adds a C function to a worker that does not run yet. `name` and `o` are
 * copied, and `o` may be NULL.
 *
 * `fn` and `arg` must stay valid until the worker is freed. If stint_worker_run
 * fails with STATE, they must stay valid after that too, because a handler that
 * has not returned may still use them. With STINT_PROCESS, the handler sees a
 * copy of the memory behind `arg`, as it was when the worker started.
 *
 * Errors: INVALID, EXISTS, NOMEM. */
STINT_API STINT_CHECKED int
stint_worker_register(stint_worker *w, const char *name, stint_handler_fn fn,
                      void *arg, const struct stint_function_options *o,
                      struct stint_err *err);

/* Runs the worker in the calling thread, until it is stopped or drained. A
 * worker runs only once, so make a new one to run again. Once it has reached
 * Redis, it waits whenever Redis is away.
 *
 * It forks the processes for STINT_PROCESS when it starts. If you use those,
 * call it before the program has threads that hold locks.
 *
 * Errors: those of stint_open, TOO_BIG (its groups have too many parts), STATE
 * (every thread is stuck in a handler; restart the program). */
STINT_API STINT_CHECKED int stint_worker_run(stint_worker *w,
                                             struct stint_err *err);

/* Receives what stint_worker_run would have returned. It may free the
 * worker. */
typedef void (*stint_worker_end_fn)(int rc, const struct stint_err *err,
                                    void *arg);

/* Starts the worker on your libevent base, and returns when it is set up. It
 * waits up to 5 s to connect to Redis. When the worker is stopped or drained,
 * the loop calls `on_end`, which may be NULL.
 *
 * Several workers may share a base. Make the base with
 * EVENT_BASE_FLAG_PRECISE_TIMER, or scheduled tasks start a few milliseconds
 * late. */
STINT_API STINT_CHECKED int stint_worker_start(stint_worker *w,
                                               struct event_base *base,
                                               stint_worker_end_fn on_end,
                                               void *arg,
                                               struct stint_err *err);

/* Tells the worker to end. It takes no new tasks, and lets its runs finish for
 * up to shutdown_s. It then cancels the rest, and gives their tasks back after
 * grace_s at the latest. A second call gives all tasks back at once. This
 * function is async-signal-safe. */
STINT_API void stint_worker_stop(stint_worker *w);

/* Tells the worker to read its configuration file again: the groups, the
 * concurrency, and the functions with their settings. Runs that are under way
 * keep their old settings. Registered functions and the worker's options stay.
 * This function is async-signal-safe.
 *
 * If the file is wrong, the worker keeps the whole old configuration. It logs
 * `event=reload` either way. A reload can remove C functions that run in
 * processes. To add or change them, or to load new code of a loaded module,
 * restart the worker. */
STINT_API void stint_worker_reload(stint_worker *w);

/* Frees a worker that does not run. You may call it from `on_end`. `w` may be
 * NULL. */
STINT_API void stint_worker_free(stint_worker *w);

/* ---- Supervisors --------------------------------------------------------- */

/* A supervisor runs a worker in a child process, and starts a new one if that
 * crashes. It tells Redis at once how the worker died, so other workers get its
 * tasks without delay. */
typedef struct stint_supervisor stint_supervisor;

/* Returns a supervisor, which you free with stint_supervisor_free. What the
 * options point to must stay valid. Call it before the program has threads. */
STINT_API STINT_CHECKED stint_supervisor *
stint_supervisor_new(const struct stint_worker_options *o,
                     struct stint_err *err);

/* Runs workers until one ends by itself or is stopped.
 *
 * Errors: those of the first worker's start, SYSTEM. */
STINT_API STINT_CHECKED int stint_supervisor_run(stint_supervisor *s,
                                                 struct stint_err *err);

/* Stops the supervised worker as stint_worker_stop does. This function is
 * async-signal-safe. The child inherits your handlers of Unix signals, and
 * calling it from such a handler is right in both processes. */
STINT_API void stint_supervisor_stop(stint_supervisor *s);

/* Reloads the supervised worker as stint_worker_reload does. A new worker reads
 * the file in any case. This function is async-signal-safe. */
STINT_API void stint_supervisor_reload(stint_supervisor *s);

/* Frees a supervisor that does not run. `s` may be NULL. */
STINT_API void stint_supervisor_free(stint_supervisor *s);

#ifdef __cplusplus
}
#endif
#endif
