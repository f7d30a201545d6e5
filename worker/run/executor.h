/* SPDX-License-Identifier: MIT */
/* An executor runs tasks. There are three: program.c starts a program for each
 * run, pool/pools.c has processes that stay, and thread.c runs C functions on
 * threads. All calls and callbacks happen on the thread of the event loop. */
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
    int for_signal; /* A signal ends the wait sooner. */
    /* The new state as checked JSON, or NULL if the state stays as it is. */
    const char *state;
    size_t state_len;
    /* A workflow pauses, and its journal says what it waits for. */
    int is_pause;
    /* A workflow has left for a shutdown, and goes on elsewhere at once. */
    int has_left;
    /* A workflow starts over. `state` has its new args and vars, unchecked. */
    int starts_over;
    /* A workflow waits for code with the patch whose marker has this index. */
    bool lacks_patch;
    int64_t patch_index;
};

/* How a run has ended. It is borrowed during on_done. A text that the run does
 * not have is NULL. */
struct run_result {
    enum run_outcome outcome;
    const char *result; /* JSON text */
    size_t result_len;
    const char *output; /* UTF-8, with invalid bytes replaced */
    size_t output_len;
    const char *error;       /* why it did not complete */
    const char *error_class; /* the class of its exception */
    const char *traceback;   /* of that exception */
    const char *cause;       /* a copy of that, for its workflow */
    enum retry_advice retry;
    /* The timeout of a step has failed it, so the task ends as TIMEOUT. */
    int is_step_timeout;
    /* The function of a workflow has given up, so its undos are due. */
    int gives_up;
    /* With RETRY_AFTER, how long after the end of the run. */
    int64_t retry_ms;
    /* With RETRY_AFTER, a limit that is to be held for that long, or NULL. */
    const char *held_limit;
    /* What the run has cost at its limits: see result_spend. It may be NULL. */
    struct json_t *spent;
    /* The name of each session that it has stored, with the JSON of the value
     * as a string. It may be NULL. */
    struct json_t *stores;
    /* Its function goes on, and uses the run until on_return comes. */
    int overstays;
    /* What has disturbed its process, if the task must be released for that.
     * Otherwise it is NULL. */
    const char *disturbance;
    /* It has failed before it reached its function, so the task is released. */
    int is_unrun;
    struct run_again again;
    const struct run_progress *progress; /* its last progress, or NULL */

    /* The rest is about a process that has failed. */

    /* 1 if exit_status tells how the process ended, and 2 if signal does. */
    int has_exit;
    int exit_status;
    /* If has_exit is 0, this is the signal that ended the run according to its
     * child, or 0. */
    int signal;
    int64_t max_rss_kb;      /* 0 if it is not known */
    const char *stderr_tail; /* its last lines, as UTF-8 */
};
typedef void (*executor_done_fn)(struct run *run,
                                 const struct run_result *result, void *arg);
typedef void (*executor_run_fn)(struct run *run, void *arg);
/* The run saves a state. That is checked JSON text, and is borrowed. */
typedef void (*executor_save_fn)(struct run *run, const char *state, size_t len,
                                 void *arg);
/* The run of a workflow stores a step, or loads its journal. ask is borrowed. */
typedef void (*executor_step_fn)(struct run *run, const struct step_ask *ask,
                                 void *arg);

/* A value that a run emits. All of it is checked, and borrowed. */
struct run_value {
    const char *json;
    size_t len;
    const char *step; /* the step of a workflow that emits it, or NULL */
    int is_new;       /* No replay emits it again. */
    /* How many values a warm function has emitted outside of steps before this
     * run. */
    int64_t n_earlier;
};
typedef void (*executor_emit_fn)(struct run *run, const struct run_value *value,
                                 void *arg);

/* Output and progress of a run that goes on. */
struct run_news {
    /* This gets the output so far: valid UTF-8 of at most OUTPUT_BYTES_MAX. */
    struct buf *output;
    int has_progress;
    double percent; /* below 0 if none was given */
    char text[PROGRESS_BYTES_MAX + 1];
    /* The word for the verb progress if the run waits in the worker, or
     * NULL. */
    const char *waits;
};

/* What the settings of its function say about a run. 0 means that a setting is
 * not given. */
struct run_settings {
    int64_t grace_ms;
    int64_t max_tasks; /* how many runs of the function one process may do */
    /* how much memory its process may use after the run */
    int64_t max_rss_bytes;
};

/* A run. The worker owns it, and it is valid until on_done returns. */
struct run {
    const char *id; /* task id */
    const char *function;
    uint64_t fence;
    int attempt;          /* 1, 2, … */
    int64_t scheduled_ms; /* see task_scheduled_ms */
    /* The W3C trace context of the client that has queued it, or NULL. */
    const char *traceparent;
    int64_t timeout_ms;       /* > 0 */
    int has_default_timeout;  /* Neither its task nor its function has one. */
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
    /* What to run: a struct program, child_pool or function. */
    const void *how;
    /* The executor keeps its own data here while it has the run. */
    void *slot;
    /* If this is one call for many tasks, these tasks. Otherwise it is NULL. */
    struct collection *collection;
    struct run_settings settings;
    /* It must have its process to itself, and its outcome counts for the
     * task. */
    int is_alone;
    int is_cast;   /* It is a run of a broadcast, and waits for no slot. */
    int is_secret; /* Its task is encrypted. */
    int is_echoed; /* Its output is also copied to the worker's output. */
    int may_clear; /* Its task has sync_output, so "!clear!" counts. */
    /* The executor gives it back as "unrun" if it cannot begin in WAIT_MS. */
    int may_go_back;
    int takes_large; /* Its process knows large values. */
    int is_recalled; /* It is cancelled because the worker shuts down. */
    int must_leave;  /* The worker shuts down, so it must begin no new step. */
};

/* A task waits no longer than this in a worker, for a process or a thread. */
#define WAIT_MS 500

#define ROOM_BACK (-1) /* the worker runs only broadcasts of the function */
#define ROOM_DOWN (-2) /* the function cannot run here at present */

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
    /* For how many of these a process has to start or to be cleared first. */
    int n_unready;
    /* How many runs its processes have, together with those that wait. */
    int n_taken;
    /* It can start none, and the end of a run would not change that. */
    int is_down;
    int is_unloaded; /* None of its processes has said hello yet. */
    int is_loading;  /* No process is ready, and their start takes long. */
    int is_starting; /* No process is ready, and none has failed to start. */
    int is_growing;  /* A process is on its way, and has not taken long. */
    int is_stalled;  /* Retired processes have long kept it from taking runs. */
    int shares;      /* Its runs can share a process. */
    int is_closed;   /* Its only process is being cleared, and takes no runs. */
    int has_turns;   /* Runs that must be alone have long been waiting. */
    int is_brisk;    /* Its processes have just ended runs. */
    /* How many more runs may wait while is_brisk is set, because the runs are
     * quick. */
    int n_ahead;
    /* Why its processes do not start. It is borrowed, or NULL. */
    const char *fault;
    /* Why they cannot run this function. It is borrowed, or NULL. */
    const char *lack;
};

struct executor_ops {
    const char *name;
    /* Starts the run. on_done comes exactly once, never inside start. */
    void (*start)(struct executor *e, struct run *run);
    /* Cancels a run. A process gets SIGTERM or a frame, and SIGKILL after the
     * grace period, or with at_once immediately. A function on a thread sees
     * that it is cancelled. on_done still comes. */
    void (*stop)(struct executor *e, struct run *run, int at_once);
    /* Ends runs whose timeout or grace period is over. Returns the next
     * deadline. */
    int64_t (*tick)(struct executor *e, int64_t now_mono_ms);
    /* Frees the executor, after the worker has ended all runs. It waits for
     * functions on threads. */
    void (*close)(struct executor *e);
    /* Fills news and returns 1 if anything is new since the last call. */
    int (*news)(struct executor *e, struct run *run, struct run_news *news);
    /* Tells the run that Redis has its n-th state. This may be NULL. */
    void (*saved)(struct executor *e, struct run *run, int64_t n);
    /* Answers a room_query. An executor without this function can start as many
     * runs as the worker has slots. */
    void (*room)(struct executor *e, struct room_query *q);
    /* Answers the run's step_ask with this n. `answer` is a JSON object with
     * what the frame "stepped" says. This is NULL if the executor never calls
     * on_step. */
    void (*stepped)(struct executor *e, struct run *run, int64_t n,
                    const char *answer);
    /* Moves the timeout of a workflow's run to due_ms on the monotonic clock,
     * unless the run is ending. INT64_MAX means never. This may be NULL. */
    void (*set_due)(struct executor *e, struct run *run, int64_t due_ms);
    /* Tells the run that run->must_leave was set. This may be NULL. */
    void (*leave)(struct executor *e, struct run *run);
    /* Prepares processes for n runs of the query's function, which will come
     * when these are ready. This is NULL if n_unready is always 0. */
    void (*expect)(struct executor *e, const struct room_query *q, int n);
};

/* The first member of each implementation. */
struct executor {
    const struct executor_ops *ops;
    /* How many functions go on after their runs have ended without `overstays`,
     * so that they keep no slots: see pool_overstay.c. */
    int n_written_off;
};

struct executor_options {
    struct event_base *base;
    int64_t grace_ms;
    const char *worker; /* STINT_WORKER */
    /* A variable for the processes of pools. The text may change, and may be
     * empty. The pointer may be NULL. */
    const char *hash_seed;
    struct children *children; /* Threads do not need it. */
    executor_done_fn on_done;
    executor_save_fn on_save;
    executor_emit_fn on_emit;
    executor_step_fn on_step;
    /* The run has new progress. This may be called often. */
    executor_run_fn on_progress;
    /* A function that overstayed has returned, so the worker may free its
     * run. */
    executor_run_fn on_return;
    void (*on_child)(void *arg);   /* A pool has news, or more room. */
    void (*on_exiting)(void *arg); /* An attached application begins to exit. */
    /* Returns 1 if a signal to all processes may have hit the run. */
    int (*is_signalled)(const struct run *run, void *arg);
    void *arg;
    /* The worker's Redis, for the clients of C functions on threads, or
     * NULL. */
    const struct conf *conf;
    /* The worker's concurrency. It is the number of threads, and the most
     * processes of a pool that sets no number. */
    int n_threads;
    const struct log *log; /* may be NULL */
    struct echo *echo;     /* may be NULL */
    int log_records;       /* The log gets tracebacks, and the echo does not. */
    /* These two apply to pools that do not set their own. A timeout of 0 means
     * no limit. */
    enum echo_mode log_output;
    int64_t start_timeout_ms;
    int is_deferred; /* No process starts before children_executor_begin. */
    /* The settings of the pools, which must outlive the executor. `find`
     * returns the C function of a name, or NULL. Child processes see find_arg
     * as it was when the executor was made. */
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
    /* The command with its placeholders (placeholder.h). It is owned. */
    char **argv;
    struct confine confine; /* owned */
    /* Processes that a successful run has left live on. */
    int keeps_background;
    int allows_options; /* A task's strings may become its options. */
    int has_steps;      /* It may save a state, and exit with AGAIN_STATUS. */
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
/* Call this instead of close if a function does not return. It frees nothing
 * that the function uses, and no further callback comes. */
void thread_executor_abandon(struct executor *e);

/* The settings of a pool of processes that stay. */
struct child_pool {
    /* The command, owned and ended by NULL. A pool of C functions has none. */
    char **argv;
    /* The most processes that it may have. 0 means the worker's concurrency. */
    int processes;
    int n_kept;      /* How many it keeps even without work. 0 means all. */
    int concurrency; /* The most runs that share one process. 0 means one. */
    /* Nobody has set that number. It is an even share of the worker's slots, and
     * grows while other processes take no runs. */
    int is_elastic;
    /* The worker serves the functions that its processes name in their
     * hellos. */
    int reports;
    /* The child is asked to run plain functions on this many threads. */
    int threads;
    /* Its processes are forks of a template that has loaded the tasks. */
    int preloads;
    /* The socket of an application that has started the worker, or 0. */
    int attach_fd;
    int64_t start_timeout_ms; /* 0 means that of the executor. */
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
/* Makes the executor of the pools, and starts their processes. With C
 * functions, call it before there are threads (nursery.h). Errors: NOMEM,
 * SYSTEM. */
struct executor *children_executor_new(const struct executor_options *o,
                                       struct stint_err *err);
/* Has each process exit as soon as it has no run. Call it when the executor's
 * configuration was replaced. */
void children_executor_retire(struct executor *e);
/* News of how a process has started, in the pool that has `reports` set. The
 * members are borrowed until the event loop goes on. */
struct child_news {
    /* An object whose keys name the functions of its hello. */
    struct json_t *functions;
    /* The settings of its hello, or NULL. */
    struct json_t *settings;
    /* The limits that its hello declares, or NULL. */
    struct json_t *limits;
    /* The URL of its hello, or NULL. */
    const char *url;
    /* Why it did not start. It is NULL after a hello. */
    const char *error;
    /* With an error, the same with the line of stderr that names the cause. */
    const char *fault;
    /* With an error, the last lines of its stderr. */
    const char *stderr_tail;
};
/* Returns 1 and fills `news` if there is any since the last call. If several
 * starts fail in a row, only the first is news. */
int children_executor_news(struct executor *e, struct child_news *news);
/* Starts the processes of a deferred executor, once. */
void children_executor_begin(struct executor *e);
/* Tells an attached process, once, that the worker serves. */
void children_executor_ready(struct executor *e);
/* Asks an attached application to declare its schedules again. */
void children_executor_declare(struct executor *e);
/* Tells the processes, once, that the worker takes no more tasks. */
void children_executor_terminating(struct executor *e);
/* Returns 1 if an attached process has closed its socket unasked. Its runs
 * never end then. */
int children_executor_is_deserted(const struct executor *e);
/* Returns 1 if all its processes are gone, so that close does not wait. */
int children_executor_is_gone(const struct executor *e);

#endif
