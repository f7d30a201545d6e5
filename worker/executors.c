/* SPDX-License-Identifier: MIT */
/* Makes what runs the tasks of a configuration (run/executor.h), and what
 * watches over the processes. */
#include <sys/wait.h>
#include <unistd.h>

#include "err.h"
#include "run/process/child.h"
#include "run/process/children.h"
#include "run/process/guard.h"
#include "stint_worker.h"

/* ---- Access to Redis ----------------------------------------------------- */

static int grant_one(stint_worker *sw, struct confine *c, struct stint_err *err)
{
    struct stint_err why = {0};
    if (grant_give(&sw->access, c, &why) == 0)
        return 0;
    if (c->may_queue == QUEUE_YES || why.code == STINT_NOMEM)
        return err_set(err, why.code, "%s", why.text);
    log_warn(&sw->log, log_event("access"), log_text("error", why.text),
             log_text("text", "its tasks cannot queue others"));
    return 0;
}

int executors_grant(stint_worker *sw, struct config *c, struct stint_err *err)
{
    int rc = 0;
    for (int i = 0; i < c->n_types && rc == 0; i++)
        if (c->types[i].runs_on == EXECUTOR_PROGRAM)
            rc = grant_one(sw, &c->types[i].program.confine, err);
    for (int i = 0; i < c->n_pools && rc == 0; i++)
        rc = grant_one(sw, &c->pools[i]->confine, err);
    return rc;
}

/* ---- Making them --------------------------------------------------------- */

static void on_child(void *arg)
{
    worker_wake(arg);
}

struct executor *executor_make(stint_worker *sw, struct config *c,
                               enum executor_kind kind, struct stint_err *err)
{
    static struct executor *(*const make[EXECUTOR_N])(
        const struct executor_options *o,
        struct stint_err *err) = {[EXECUTOR_PROGRAM] = program_executor_new,
                                  [EXECUTOR_CHILDREN] = children_executor_new,
                                  [EXECUTOR_FORKS] = children_executor_new,
                                  [EXECUTOR_THREAD] = thread_executor_new};
    struct child_pool *pools[FUNCTIONS_MAX + 1];
    struct executor_options o = {.base = sw->base,
                                 .grace_ms = sw->w.times.grace_ms,
                                 .worker = sw->w.name,
                                 .hash_seed = sw->hash_seed,
                                 .children = sw->children,
                                 .on_done = held_on_done,
                                 .on_save = held_on_save,
                                 .on_emit = held_on_emit,
                                 .on_step = held_on_step,
                                 .on_progress = held_on_progress,
                                 .on_return = held_on_return,
                                 .on_child = on_child,
                                 .on_exiting = common_signal_note,
                                 .is_signalled = common_signal_has_hit,
                                 .arg = &sw->w,
                                 .n_threads = c->concurrency,
                                 .conf = &sw->conf,
                                 .log = &sw->log,
                                 .echo = sw->echo,
                                 .log_output = sw->w.log_output,
                                 .log_records = sw->w.log_records,
                                 .start_timeout_ms = sw->start_timeout_ms,
                                 .pools = pools,
                                 .find = config_find_function,
                                 .find_arg = c};
    /* An application may call Redis while it loads, and would fail. */
    o.is_deferred = sw->was_refused && kind == EXECUTOR_CHILDREN &&
                    c == sw->config && !executors_are_attached(sw);
    for (int i = 0; i < c->n_pools; i++)
        if (child_pool_is_of_functions(c->pools[i]) == (kind == EXECUTOR_FORKS))
            pools[o.n_pools++] = c->pools[i];
    return make[kind](&o, err);
}

/* Sandboxes and emulators lack features. The worker can do without these. */
static void kernel_check(const stint_worker *sw)
{
    if (!child_gets_pid_fd())
        log_warn(&sw->log, log_event("kernel"),
                 log_text("lacks", "CLONE_PIDFD"),
                 log_text("text", "the end of a program may be noticed up to "
                                  "10 ms late"));
    if (!children_are_adopted(sw->children))
        log_warn(&sw->log, log_event("kernel"),
                 log_text("lacks", "PR_SET_CHILD_SUBREAPER"),
                 log_text("text", "after each run, all processes are searched "
                                  "for what it left behind"));
}

/* Whoever watches over processes must be there before them, and before there
 * are threads: also if only a later configuration has processes. */
static int watchers_start(stint_worker *sw, struct stint_err *err)
{
    /* Ctrl-C is for the application, but it also hits the programs of its runs.
     * So the guard stays in their process group, and the worker leaves it. */
    sw->w.is_attached = executors_are_attached(sw);
    int leaves = sw->w.is_attached && getenv("STINT_SETSID") != NULL;
    sw->guard = guard_start(sw->w.name, leaves, &sw->guard_fd, err);
    if (sw->guard < 0)
        return -1;
    if (leaves)
        (void)setsid();
    sw->children = children_new(sw->base, sw->w.name, err);
    if (sw->children == NULL)
        return -1;
    kernel_check(sw);
    return 0;
}

int executors_open(stint_worker *sw, struct stint_err *err)
{
    struct config *c = sw->config;
    int n_processes = config_count(c, EXECUTOR_PROGRAM) +
                      config_count(c, EXECUTOR_CHILDREN) +
                      config_count(c, EXECUTOR_FORKS);
    sw->echo = echo_new(sw->base, STDOUT_FILENO, &sw->log, sw->w.log_records);
    if (sw->echo == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    if ((n_processes > 0 || sw->config_path != NULL) &&
        watchers_start(sw, err) < 0)
        return -1;
    for (int i = 0; i < EXECUTOR_N; i++) {
        if (config_count(c, i) == 0)
            continue;
        c->executors[i] = executor_make(sw, c, i, err);
        if (c->executors[i] == NULL)
            return -1;
    }
    if (c->executors[EXECUTOR_FORKS] != NULL)
        sw->first = c;
    return 0;
}

/* ---- The end ------------------------------------------------------------- */

int executors_are_attached(const stint_worker *sw)
{
    const struct child_pool *pool = sw->config->any.pool;
    return pool != NULL && pool->attach_fd > 0;
}

int executors_dismiss(stint_worker *sw)
{
    struct executor *e = sw->config->executors[EXECUTOR_CHILDREN];
    if (executors_are_attached(sw))
        return 1;
    if (e != NULL)
        children_executor_retire(e);
    int are_gone = e == NULL || children_executor_is_gone(e);
    for (const struct config *c = sw->older; c != NULL; c = c->older) {
        e = c->executors[EXECUTOR_CHILDREN];
        are_gone &= e == NULL || children_executor_is_gone(e);
    }
    return are_gone;
}

/* A function that does not return keeps its thread and its task. */
static int is_stuck(const struct worker *w)
{
    int stuck = 0;
    for (struct held *h = w->held.in[HELD_OVERSTAYED].first; h; h = h->next)
        stuck |=
            h->type->runs_on != EXECUTOR_CHILDREN; /* else it is attached */
    for (struct held *h = w->held.in[HELD_RUNNING].first; h; h = h->next)
        stuck |= h->type->runs_on == EXECUTOR_THREAD;
    return stuck;
}

void executors_close(stint_worker *sw)
{
    sw->is_stuck = is_stuck(&sw->w);
    for (int i = 0; i < EXECUTOR_N; i++) {
        struct executor *e = sw->config->executors[i];
        if (e != NULL && sw->is_stuck && i == EXECUTOR_THREAD)
            thread_executor_abandon(e);
        else if (e != NULL)
            e->ops->close(e);
        sw->config->executors[i] = NULL;
    }
}

void watchers_close(stint_worker *sw)
{
    children_free(sw->children);
    sw->children = NULL;
    echo_free(sw->echo);
    sw->echo = NULL;
    if (sw->guard_fd >= 0)
        close(sw->guard_fd); /* the guard cleans up and exits */
    if (sw->guard > 0)
        waitpid(sw->guard, NULL, 0);
    sw->guard_fd = -1;
    sw->guard = -1;
    grant_close(&sw->access);
}
