/* SPDX-License-Identifier: MIT */
/* What runs tasks: programs (program.c), processes that stay (pools.c:
 * programs, or forks of the worker for C functions), and C functions on
 * threads (thread.c). All calls and callbacks happen on the thread of the
 * event loop. */
#ifndef STINT_WORKER_EXECUTOR_H
#define STINT_WORKER_EXECUTOR_H

#include <stdint.h>
#include <stint/stint.h>

#include "bounds.h"
#include "run/base/echo.h"
#include "run/sandbox/confine.h"

struct buf;
struct collection;
struct conf;
struct children;
struct log;
struct event_base;
struct executor;
struct run;
struct run_progress;
struct step_ask;
struct json_t;

enum executor_kind {
    EXECUTOR_PROGRAM,  /* "exec" */
    EXECUTOR_CHILDREN, /* "child" */
    EXECUTOR_FORKS,    /* C functions with isolation "process" */
    EXECUTOR_THREAD,   /* C functions on threads */
    EXECUTOR_N
};

enum run_outcome {
    RUN_COMPLETED,
    RUN_FAILED,
    RUN_TIMEOUT,
    RUN_STOPPED,
    RUN_CONTINUED
};

/* When a failed run wants its retry. The task says how many retries there
 * are. */
enum retry_advice { RETRY_AS_ASKED, RETRY_AFTER, RETRY_NEVER };

/* How a task goes on after a run that is RUN_CONTINUED. */
struct run_again {
    int64_t after_ms;
    int for_signal;    /* a signal ends the wait sooner */
    const char *state; /* checked JSON text; NULL: it stays */
    size_t state_len;
    int is_pause; /* of a workflow: its journal says what it waits for */
    int has_left; /* a workflow goes on at once, because the worker shuts down */
    int starts_over; /* a workflow does; `state` is unchecked, and has args and vars */
};

/* How a run ended. Borrowed during on_done. */
struct run_result {
    enum run_outcome outcome;
    const char *result; /* JSON text, NULL: none */
    size_t result_len;
    const char *output; /* UTF-8 (invalid bytes replaced), NULL: none */
    size_t output_len;
    const char *error;       /* why it did not complete; NULL: none */
    const char *error_class; /* of the exception that failed it; NULL: none */
    /* When a failed run wants its retry. */
    enum retry_advice retry;
    int is_step_timeout; /* FAILED by the stored timeout of a step: a final TIMEOUT */
    /* With RETRY_AFTER, how long after the end of the run. */
    int64_t retry_ms;
    /* Its function goes on, and uses the run until on_return comes. */
    int overstays;
    /* What has disturbed its process, if the task must be released for that.
     * Otherwise it is NULL. */
    const char *disturbance;
    /* It has failed before it reached its function, so the task is released. */
    int is_unrun;
    struct run_again again;
    const struct run_progress *progress; /* its last; NULL: unknown */

    /* The rest is about a process that has failed. */

    /* 1 if exit_status tells how the process ended, and 2 if signal does. */
    int has_exit;
    int exit_status;
    /* If has_exit is 0, this is the signal that ended the run according to its
     * child, or 0. */
    int signal;
    int64_t max_rss_kb;      /* 0: unknown */
    const char *stderr_tail; /* its last lines, UTF-8; NULL: none */
};
typedef void (*executor_done_fn)(struct run *run,
                                 const struct run_result *result, void *arg);
typedef void (*executor_run_fn)(struct run *run, void *arg);
/* The run saves a state: checked JSON text, borrowed. */
typedef void (*executor_save_fn)(struct run *run, const char *state, size_t len,
                                 void *arg);
/* The run of a workflow stores a step, or loads its journal. ask is borrowed. */
typedef void (*executor_step_fn)(struct run *run, const struct step_ask *ask,
                                 void *arg);

/* Output and progress of a run that goes on. */
struct run_news {
    struct buf *output; /* gets the output so far: valid UTF-8, at most
                            OUTPUT_BYTES_MAX */
    int has_progress;
    double percent; /* < 0: not given */
    char text[PROGRESS_BYTES_MAX + 1];
    /* The word for the verb progress if the run waits in the worker, or
     * NULL. */
    const char *waits;
};

/* What the settings of its function say about a run. 0: nothing. */
struct run_settings {
    int64_t grace_ms;
    int64_t max_tasks;     /* runs of the function in one process */
    int64_t max_rss_bytes; /* of its process, after the run */
};

/* A run. Owned by the worker, valid until on_done returns. */
struct run {
    const char *id; /* task id */
    const char *function;
    uint64_t fence;
    int attempt;              /* 1, 2, … */
    int64_t scheduled_ms;     /* see task_scheduled_ms */
    const char *traceparent;  /* W3C, from whoever queued it; NULL: none */
    int64_t timeout_ms;       /* > 0 */
    int64_t deadline_wall_ms; /* start + timeout by Redis's clock */
    /* How long it has waited for its process. Its timeout and its deadline
     * count from the end of that wait. */
    int64_t late_ms;
    const char *json; /* the whole task as JSON, for stdin */
    size_t json_len;
    /* The same, parsed. It is NULL until somebody needs it. The worker frees
     * it. */
    struct json_t *task;
    /* An object with the status and result of each parent, or a string that
     * says why these are missing. It is NULL for a task without parents. The
     * worker owns it. */
    struct json_t *parents;
    const void *how; /* what to run: struct program, child_pool or
                             function */
    /* The executor keeps its own data here while it has the run. */
    void *slot;
    /* If this is one call for many tasks, these tasks. Otherwise it is NULL. */
    struct collection *collection;
    struct run_settings settings;
    int is_alone;  /* it must have its process to itself, and its end counts */
    int is_secret; /* its task is encrypted */
    int is_echoed; /* its output goes to the worker's, too */
    /* The pool may give it back as "unrun" if it waits long for a process. */
    int may_go_back;
    int is_recalled; /* it is stopped because the worker shuts down */
    int must_leave;  /* the worker shuts down: it is to begin no new step */
};

#define ROOM_DOWN (-1) /* the function cannot run here at present */

/* A question to an executor: how many runs of a function can it start now? */
struct room_query {
    const void *how; /* as in struct run */
    const char *function;
    int collects;
    /* Questions with the same number may get the same answer, as nothing has
     * changed between them. */
    int64_t look;

    /* The executor fills in the rest. */

    /* How many runs it can start, less those that wait. This may be below 0. */
    int n;
    /* How many runs its processes have, together with those that wait. */
    int n_taken;
    /* It can start none, and the end of a run would not change that. */
    int is_down;
    int is_loading; /* no process is ready, and their start takes long */
    int is_stalled; /* retired processes have long kept it from taking runs */
    int is_brisk;   /* its processes have just ended runs */
    /* If it is brisk, so many more runs may wait, because they are quick. */
    int n_ahead;
    const char *fault; /* why its processes do not start; borrowed, or NULL */
    /* Why they cannot run this function. It is borrowed, or NULL. */
    const char *lack;
};

struct executor_ops {
    const char *name;
    /* Starts the run. on_done comes exactly once, never inside start. */
    void (*start)(struct executor *e, struct run *run);
    /* Ends a run early: processes get SIGTERM or a frame, and SIGKILL after the
     * grace period, or at_once; functions on threads see that they are
     * cancelled. on_done still comes. */
    void (*stop)(struct executor *e, struct run *run, int at_once);
    /* Ends runs whose timeout or grace period is over. Returns the next
     * deadline (mono ms; INT64_MAX: none). */
    int64_t (*tick)(struct executor *e, int64_t now_mono_ms);
    /* Frees it. The worker has ended all runs; waits for functions on
     * threads. */
    void (*close)(struct executor *e);
    /* Fills news and returns 1 if anything is new since the last call. */
    int (*news)(struct executor *e, struct run *run, struct run_news *news);
    /* Tells the run that Redis has its n-th state. May be NULL. */
    void (*saved)(struct executor *e, struct run *run, int64_t n);
    /* Answers a room_query. An executor without this function can start as many
     * runs as the worker has slots. */
    void (*room)(struct executor *e, struct room_query *q);
    /* Answers the run's step_ask with this n. answer is a JSON object with what
     * the frame "stepped" says. NULL: it never calls on_step. */
    void (*stepped)(struct executor *e, struct run *run, int64_t n,
                    const char *answer);
    /* Moves the timeout of a workflow's run, unless the run is ending. due_ms
     * is mono ms; INT64_MAX: never. May be NULL. */
    void (*set_due)(struct executor *e, struct run *run, int64_t due_ms);
    /* run->must_leave was set: tells the run. May be NULL. */
    void (*leave)(struct executor *e, struct run *run);
};

/* The first member of each implementation. */
struct executor {
    const struct executor_ops *ops;
};

struct executor_options {
    struct event_base *base;
    int64_t grace_ms;
    const char *worker;        /* STINT_WORKER */
    struct children *children; /* not for threads */
    executor_done_fn on_done;
    executor_save_fn on_save;
    executor_step_fn on_step;
    executor_run_fn on_progress; /* the run has progress; may come often */
    executor_run_fn on_return;   /* a function that overstayed has returned: the
                                    run is the worker's again */
    void (*on_child)(void *arg); /* a pool has news, or more room */
    void *arg;
    const struct conf *conf; /* thread.c: the worker's Redis, for clients in C
                                 functions; NULL: none */
    /* The worker's concurrency. It is the number of threads, and the most
     * processes of a pool that sets no number. */
    int n_threads;
    const struct log *log; /* NULL: none */
    struct echo *echo;     /* NULL: none */
    /* pools.c: for pools that do not say. A timeout of 0 is none. */
    enum echo_mode log_output;
    int64_t start_timeout_ms;
    /* pools.c: the pools, valid as long as the executor; and the C function of
     * a name, or NULL. Children see find_arg as it was when the executor was
     * made. */
    struct child_pool *const *pools;
    int n_pools;
    const struct function *(*find)(const char *name, void *find_arg);
    void *find_arg;
};

/* Returns the earlier of two deadlines. */
static inline int64_t sooner(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t run_grace_ms(const struct run *run,
                                   const struct executor_options *o)
{
    return run->settings.grace_ms > 0 ? run->settings.grace_ms : o->grace_ms;
}

/* A program of the configuration: "exec": ["a", "{args.0}", …]. */
struct program {
    char **argv;            /* owned; a template, see placeholder.h */
    struct confine confine; /* owned */
    int keeps_background;   /* processes that a successful run leaves live on */
    int has_steps; /* it may save a state, and exit with AGAIN_STATUS */
};
/* Checks the template. Errors: INVALID. */
int program_check(const struct program *p, struct stint_err *err);
struct executor *program_executor_new(const struct executor_options *o,
                                      struct stint_err *err);

/* A C function. */
struct function {
    stint_handler_fn fn;
    void *arg;
};
struct executor *thread_executor_new(const struct executor_options *o,
                                     struct stint_err *err);
/* Adds threads until there are n. Errors: NOMEM, SYSTEM. */
int thread_executor_grow(struct executor *e, int n, struct stint_err *err);
/* Instead of close, if a function does not return: never frees what it uses. No
 * callback comes any more. */
void thread_executor_abandon(struct executor *e);

/* The settings of a pool of processes that stay. */
struct child_pool {
    /* The command, owned and ended by NULL. A pool of C functions has none. */
    char **argv;
    int processes;   /* the most that it has; 0: the worker's concurrency */
    int n_kept;      /* how many it keeps even without work; 0: all */
    int concurrency; /* the most runs that share one process; 0: one */
    int reports; /* the worker serves the functions that its children name */
    /* The child is asked to run plain functions on this many threads. */
    int threads;
    int preloads; /* its processes are forks of one that has loaded the tasks */
    /* The socket of an application that has started the worker, or 0. */
    int attach_fd;
    int64_t start_timeout_ms; /* 0: the executor's */
    enum echo_mode log_output;
    /* A process is replaced after this many runs. 0 means never. */
    int64_t max_tasks;
    /* It is replaced if it uses more memory after a run. 0 means never. */
    int64_t max_rss_bytes;
    struct confine confine; /* of each process; owned */
    /* All of these as JSON, owned. Functions with equal settings share a
     * pool. */
    char *settings;
};
static inline int child_pool_is_of_functions(const struct child_pool *p)
{
    return p->argv == NULL && p->attach_fd == 0;
}
/* Starts the processes. With C functions, make it before there are threads
 * (nursery.h). Errors: NOMEM, SYSTEM. */
struct executor *children_executor_new(const struct executor_options *o,
                                       struct stint_err *err);
/* Its configuration was replaced: its processes exit as soon as they have no
 * run. */
void children_executor_retire(struct executor *e);
/* How a child of the pool that reports has started. Borrowed until the event
 * loop goes on. */
struct child_news {
    /* An object whose keys name the functions of its hello. */
    struct json_t *functions;
    /* The settings of its hello, or NULL. */
    struct json_t *settings;
    /* The URL of its hello, or NULL. */
    const char *url;
    /* Why it did not start. It is NULL after a hello. */
    const char *error;
    /* With an error, the last lines of its stderr. */
    const char *stderr_tail;
};
/* Returns 1 and fills news if there is any since the last call. Of failures in
 * a row only the first is news. */
int children_executor_news(struct executor *e, struct child_news *news);
/* Tells an attached process, once, that the worker serves. */
void children_executor_ready(struct executor *e);
/* Asks an attached application to declare its schedules again. */
void children_executor_declare(struct executor *e);
/* Tells the templates, once, that the worker takes no more tasks. */
void children_executor_terminating(struct executor *e);
/* Has an attached process closed its socket unasked? Its runs never end. */
int children_executor_is_deserted(const struct executor *e);
/* Are all its processes gone? Then close does not wait. */
int children_executor_is_gone(const struct executor *e);

#endif
