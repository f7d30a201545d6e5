/* SPDX-License-Identifier: MIT */
/* Runs C functions on threads. Two lists carry runs, both under `lock`:
 * `waiting` to the threads, each with a semaphore, and `back` to the loop, with an
 * eventfd that is written only if the list was empty, so a burst costs one
 * wake-up.
 *
 * A run belongs to the loop's thread, or to the thread that executes it. Both
 * touch only its atomic flags and, under notes_lock, its notes.
 *
 * A function cannot be killed. If it goes on for the grace period after it was
 * cancelled, it is given up: the run ends for the worker, and its thread is
 * lost until the function returns. */
#include <errno.h>
#include <event2/event.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "bounds.h"
#include "capture.h"
#include "collection.h"
#include "ending.h"
#include "err.h"
#include "executor.h"
#include "redis/url/conf.h"
#include "run_progress.h"
#include "stint_run.h"
#include "text/buf.h"
#include "time/clock.h"

/* Output and progress of a run. */
struct notes {
    int is_used;
    struct capture capture;
    struct run_progress progress;
};

struct slot {
    /* The handler sees this. It must be the first member. */
    struct stint_run pub;
    struct slot *next;      /* in the list `waiting`, `back` or `free` */
    struct slot *up, *down; /* in the list `all` */
    struct thread_pool *pool;
    struct run *run;
    int64_t due_ms; /* Its timeout, or INT64_MAX if it was cancelled. */
    /* The end of its grace period, or INT64_MAX if it has none. */
    int64_t give_up_ms;
    int given_up;
    int64_t back_ms;         /* It goes back if no thread has it by then. */
    int is_unrun;            /* It has gone back. */
    enum run_outcome ending; /* RUN_COMPLETED unless it was cancelled */
    atomic_int cancelled;
    atomic_int returned; /* the function has returned */
    atomic_int spoke;    /* there is progress that the loop has not seen */
    int status;          /* what it returned */
    struct notes notes;  /* under notes_lock */
    /* A state for the loop to save, under notes_lock. It is owned, or NULL. */
    char *state;
    int64_t n_saved; /* How many states Redis has, under notes_lock. */
    /* The values for the loop to take, each with a NUL after it, under
     * notes_lock. */
    struct buf values;
};

/* An idle thread. The struct is on that thread's stack. */
struct sleeper {
    sem_t bell;
    struct sleeper *next;
};

struct thread_pool {
    struct executor executor; /* It must be the first member. */
    struct executor_options o;
    struct event *event;
    int fd;
    struct slot *all, *free;
    int64_t next_ms;
    struct conf conf; /* a copy of o.conf, as a thread may outlive that */
    int n_started;    /* runs started since `event` last fired */
    int n_runs;       /* the length of the list `all` */
    int n_threads;
    pthread_t *threads;
    /* One lock serves the notes of all runs, because notes are rare. */
    pthread_mutex_t notes_lock;
    atomic_int spoken; /* some run has new progress */
    atomic_int saving; /* some run has a state or values */
    /* This is signalled, with notes_lock, when n_saved, `values` or
     * `cancelled` changes. */
    pthread_cond_t saved;

    pthread_mutex_t lock; /* for all below */
    struct slot *waiting, **waiting_end;
    struct slot *back, **back_end;
    /* The thread that became idle last is first, because its caches are
     * warm. */
    struct sleeper *idle;
    int waking; /* a thread was woken, and has not come yet */
    int closing;
};

/* ---- For the handler ----------------------------------------------------- */

static void pool_wake(struct thread_pool *p)
{
    const uint64_t one = 1;
    check(write(p->fd, &one, sizeof(one)) == sizeof(one));
}

static int run_is_cancelled(struct stint_run *pub)
{
    struct slot *r = (struct slot *)pub;

    return atomic_load_explicit(&r->cancelled, memory_order_relaxed);
}

/* Call it with notes_lock held. */
static struct notes *notes_open(struct slot *r)
{
    if (!r->notes.is_used)
        capture_init(&r->notes.capture, r->run->may_clear);
    r->notes.is_used = 1;
    return &r->notes;
}

static void run_progress(struct stint_run *pub, double percent,
                         const char *text)
{
    struct slot *r = (struct slot *)pub;
    struct thread_pool *p = r->pool;

    pthread_mutex_lock(&p->notes_lock);
    run_progress_set(&notes_open(r)->progress, percent, text);
    pthread_mutex_unlock(&p->notes_lock);
    if (atomic_exchange(&r->spoke, 1) == 0 &&
        atomic_exchange(&p->spoken, 1) == 0)
        pool_wake(p);
}

static void run_log(struct stint_run *pub, const char *text, size_t len)
{
    struct slot *r = (struct slot *)pub;

    pthread_mutex_lock(&r->pool->notes_lock);
    capture_add(&notes_open(r)->capture, PIPE_OUT, text, len);
    pthread_mutex_unlock(&r->pool->notes_lock);
}

static int run_save(struct stint_run *pub, const char *state)
{
    struct slot *r = (struct slot *)pub;
    struct thread_pool *p = r->pool;
    char *copy = strdup(state);

    check(copy); /* a worker out of memory dies; its lease ends */
    pthread_mutex_lock(&p->notes_lock);
    free(r->state);
    r->state = copy;
    if (atomic_exchange(&p->saving, 1) == 0)
        pool_wake(p);
    while (r->n_saved < pub->n_saves && !atomic_load(&r->cancelled))
        pthread_cond_wait(&p->saved, &p->notes_lock);
    int rc = r->n_saved < pub->n_saves ? -1 : 0;
    pthread_mutex_unlock(&p->notes_lock);
    return rc;
}

/* Waits while the loop has much to take. A cancelled run does not wait, because
 * the loop may be waiting for it, and so its value may be dropped. */
static void run_emit(struct stint_run *pub, const char *value)
{
    struct slot *r = (struct slot *)pub;
    struct thread_pool *p = r->pool;

    pthread_mutex_lock(&p->notes_lock);
    while (r->values.len > VALUE_BYTES_MAX && !atomic_load(&r->cancelled))
        pthread_cond_wait(&p->saved, &p->notes_lock);
    if (r->values.len == 0)
        buf_init(&r->values, 2 * STREAM_BYTES_MAX);
    if (r->values.len < STREAM_BYTES_MAX)
        check(buf_add(&r->values, value, strlen(value) + 1) == 0);
    if (atomic_exchange(&p->saving, 1) == 0)
        pool_wake(p);
    pthread_mutex_unlock(&p->notes_lock);
}

static const struct stint_run_ops run_ops = {
    run_is_cancelled, run_progress, run_log, NULL, run_save, run_emit};

/* ---- The threads --------------------------------------------------------- */

/* Call it with the lock held. Returns 1 if the loop must be woken. */
static int back_add(struct thread_pool *p, struct slot *r)
{
    int was_empty = p->back == NULL;

    r->next = NULL;
    *p->back_end = r;
    p->back_end = &r->next;
    return was_empty;
}

/* Returns the thread to wake, or NULL. Only one is woken at a time, and it
 * wakes the next if more runs wait. So a burst of short runs costs few
 * wake-ups, and long runs still get all threads. */
static struct sleeper *pool_wants_thread(struct thread_pool *p)
{
    struct sleeper *s = p->idle;

    if (!p->waiting || !s || p->waking)
        return NULL;
    p->waking = 1;
    p->idle = s->next;
    return s;
}

/* Call it with the lock held. */
static void thread_sleep(struct thread_pool *p, struct sleeper *self)
{
    self->next = p->idle;
    p->idle = self;
    pthread_mutex_unlock(&p->lock);
    while (sem_wait(&self->bell) < 0)
        check(errno == EINTR);
    pthread_mutex_lock(&p->lock);
    p->waking = 0;
}

/* Has each thread end when it has nothing to do. */
static void threads_dismiss(struct thread_pool *p)
{
    pthread_mutex_lock(&p->lock);
    p->closing = 1;
    for (; p->idle; p->idle = p->idle->next)
        sem_post(&p->idle->bell);
    pthread_mutex_unlock(&p->lock);
}

static void *thread_main(void *arg)
{
    struct thread_pool *p = arg;
    struct sleeper self;

    sem_init(&self.bell, 0, 0);
    conf_inherit(p->o.conf);
    pthread_mutex_lock(&p->lock);
    for (;;) {
        struct slot *r = p->waiting;
        const struct function *f;
        struct sleeper *wake;

        if (!r && p->closing)
            break;
        if (!r) {
            thread_sleep(p, &self);
            continue;
        }
        p->waiting = r->next;
        if (!p->waiting)
            p->waiting_end = &p->waiting;
        wake = pool_wants_thread(p);
        pthread_mutex_unlock(&p->lock);
        if (wake)
            sem_post(&wake->bell);
        f = r->run->how;
        r->status = stint_run_call(&r->pub, f);
        atomic_store(&r->returned, 1);
        pthread_mutex_lock(&p->lock);
        if (back_add(p, r)) {
            /* Unlock first, or the loop would wake up only to wait for the lock. */
            pthread_mutex_unlock(&p->lock);
            pool_wake(p);
            pthread_mutex_lock(&p->lock);
        }
    }
    pthread_mutex_unlock(&p->lock);
    sem_destroy(&self.bell);
    return NULL;
}

/* ---- The loop's side ----------------------------------------------------- */

static void thread_wake(struct thread_pool *p)
{
    pthread_mutex_lock(&p->lock);
    struct sleeper *wake = pool_wants_thread(p);
    pthread_mutex_unlock(&p->lock);
    if (wake)
        sem_post(&wake->bell);
}

static void pool_start(struct executor *e, struct run *run)
{
    struct thread_pool *p = (struct thread_pool *)e;
    struct slot *r = p->free;

    if (r)
        p->free = r->next;
    else
        r = calloc(1, sizeof(*r));
    check(r); /* some hundred bytes, once for each slot */
    r->pool = p;
    r->run = run;
    run->slot = r;
    int64_t now_ms = clock_mono_ms();
    r->due_ms = now_ms + run->timeout_ms;
    r->back_ms = ++p->n_runs > p->n_threads && run->may_go_back
                     ? now_ms + WAIT_MS
                     : INT64_MAX;
    r->give_up_ms = INT64_MAX;
    r->pub.ops = &run_ops;
    stint_run_show(&r->pub, run, r->due_ms);
    if (run->collection)
        collection_show(run->collection, &r->pub);
    p->next_ms = sooner(p->next_ms, sooner(r->due_ms, r->back_ms));
    r->up = NULL;
    r->down = p->all;
    if (p->all)
        p->all->up = r;
    p->all = r;
    r->next = NULL;
    pthread_mutex_lock(&p->lock);
    *p->waiting_end = r;
    p->waiting_end = &r->next;
    pthread_mutex_unlock(&p->lock);
    /* The first run of a burst wakes a thread at once. The other runs wake one
     * together when the loop goes on. Otherwise a thread would take the CPU
     * from the loop for each single run. */
    if (p->n_started == 0)
        thread_wake(p);
    else if (p->n_started == 1)
        event_active(p->event, EV_READ, 0);
    p->n_started++;
}

/* If no thread has taken the run yet, gives it back. */
static void waiting_end_early(struct thread_pool *p, struct slot *r)
{
    pthread_mutex_lock(&p->lock);
    for (struct slot **at = &p->waiting; *at; at = &(*at)->next) {
        if (*at != r)
            continue;
        *at = r->next;
        if (!*at)
            p->waiting_end = at;
        /* It will never run, so it must not be given up. */
        atomic_store(&r->returned, 1);
        if (back_add(p, r))
            pool_wake(p);
        break;
    }
    pthread_mutex_unlock(&p->lock);
}

/* Gives back the runs that have waited too long for a thread. Returns when the
 * next one has. */
static int64_t waiting_give_back(struct thread_pool *p, int64_t now_ms)
{
    int64_t next_ms = INT64_MAX;
    struct slot **at = &p->waiting;

    pthread_mutex_lock(&p->lock);
    for (struct slot *r = *at; r; r = *at) {
        if (r->back_ms > now_ms) {
            next_ms = sooner(next_ms, r->back_ms);
            at = &r->next;
            continue;
        }
        *at = r->next;
        r->is_unrun = 1;
        atomic_store(&r->returned, 1);
        if (back_add(p, r))
            pool_wake(p);
    }
    p->waiting_end = at;
    pthread_mutex_unlock(&p->lock);
    return next_ms;
}

static void run_cancel(struct thread_pool *p, struct slot *r,
                       enum run_outcome why, int64_t now_ms)
{
    r->due_ms = INT64_MAX;
    if (r->ending != RUN_COMPLETED || atomic_load(&r->returned))
        return;
    r->ending = why;
    r->give_up_ms = now_ms + run_grace_ms(r->run, &p->o);
    if (r->give_up_ms < p->next_ms)
        p->next_ms = r->give_up_ms;
    atomic_store(&r->cancelled, 1);
    pthread_mutex_lock(&p->notes_lock);
    pthread_cond_broadcast(&p->saved);
    pthread_mutex_unlock(&p->notes_lock);
    waiting_end_early(p, r);
}

static void pool_stop(struct executor *e, struct run *run, int at_once)
{
    (void)at_once;
    if (run->slot)
        run_cancel((struct thread_pool *)e, run->slot, RUN_STOPPED,
                   clock_mono_ms());
}

/* Describes a run that was ended early. `error` has room for ERROR_BYTES_MAX +
 * 1 bytes. */
static void slot_describe(const struct slot *r, struct run_result *result,
                          char *error)
{
    size_t len;

    result->outcome = r->ending;
    result->error = error;
    ending_describe(r->run, r->ending, error);
    len = strlen(error);
    if (result->overstays)
        snprintf(error + len, ERROR_BYTES_MAX + 1 - len,
                 "; the function goes on");
}

/* Only the loop's thread may write lines, so a run's output is echoed at its
 * end. */
static void output_echo(struct thread_pool *p, const struct run *run,
                        const struct run_result *result)
{
    struct echo_line line = {0};
    struct collection *c = run->collection;
    if (!run->is_echoed)
        return;
    echo_add(p->o.echo, &line, result->output, result->output_len);
    for (int i = 0; c != NULL && i < c->n; i++) {
        struct buf own;
        buf_init(&own, OUTPUT_BYTES_MAX);
        (void)member_output(&c->members[i], NULL, 0, &own);
        echo_add(p->o.echo, &line, own.data, own.len);
        buf_close(&own);
    }
    echo_end(p->o.echo, &line);
}

/* Adds the output to the result. The buffer `output` holds the text. */
static void notes_output(struct slot *r, struct run_result *result,
                         struct buf *output)
{
    struct thread_pool *p = r->pool;

    buf_init(output, OUTPUT_BYTES_MAX);
    if (!result->overstays && !r->notes.is_used)
        return; /* most runs have none */
    pthread_mutex_lock(&p->notes_lock);
    if (r->notes.is_used)
        capture_output(&r->notes.capture, output);
    pthread_mutex_unlock(&p->notes_lock);
    result->output = output->len > 0 ? output->data : NULL;
    result->output_len = output->len;
}

/* Ends the run for the worker; its thread is lost until the function
 * returns. */
static void run_give_up(struct thread_pool *p, struct slot *r)
{
    struct run_result result = {.overstays = 1};
    char error[ERROR_BYTES_MAX + 1] = "";
    struct buf output;

    r->give_up_ms = INT64_MAX;
    r->given_up = 1;
    slot_describe(r, &result, error);
    notes_output(r, &result, &output);
    output_echo(p, r->run, &result);
    r->run->slot = NULL;
    p->o.on_done(r->run, &result, p->o.arg);
    buf_close(&output);
}

static int64_t pool_tick(struct executor *e, int64_t now_mono_ms)
{
    struct thread_pool *p = (struct thread_pool *)e;

    if (now_mono_ms < p->next_ms)
        return p->next_ms;
    p->next_ms = waiting_give_back(p, now_mono_ms);
    for (struct slot *r = p->all; r; r = r->down) {
        if (r->due_ms <= now_mono_ms)
            run_cancel(p, r, RUN_TIMEOUT, now_mono_ms);
        if (r->give_up_ms <= now_mono_ms && !atomic_load(&r->returned))
            run_give_up(p, r);
        if (r->due_ms < p->next_ms)
            p->next_ms = r->due_ms;
        if (r->give_up_ms > now_mono_ms && r->give_up_ms < p->next_ms)
            p->next_ms = r->give_up_ms;
    }
    return p->next_ms;
}

static int pool_news(struct executor *e, struct run *run, struct run_news *news)
{
    struct thread_pool *p = (struct thread_pool *)e;
    struct slot *r = run->slot;
    struct notes *n = &r->notes;
    int is_new = 0;

    pthread_mutex_lock(&p->notes_lock);
    if (n->is_used)
        is_new = run_progress_news(&n->progress, &n->capture, news);
    pthread_mutex_unlock(&p->notes_lock);
    return is_new;
}

static void pool_saved(struct executor *e, struct run *run, int64_t n)
{
    struct thread_pool *p = (struct thread_pool *)e;
    struct slot *r = run->slot;

    pthread_mutex_lock(&p->notes_lock);
    r->n_saved = n;
    pthread_cond_broadcast(&p->saved);
    pthread_mutex_unlock(&p->notes_lock);
}

/* Call it with notes_lock held. */
static void values_deliver(struct thread_pool *p, struct slot *r)
{
    for (size_t at = 0; at < r->values.len && !r->given_up;) {
        struct run_value value = {.json = r->values.data + at};
        value.len = strlen(value.json);
        p->o.on_emit(r->run, &value, p->o.arg);
        at += value.len + 1;
    }
    buf_close(&r->values);
    r->values = (struct buf){0};
    pthread_cond_broadcast(&p->saved);
}

static void states_deliver(struct thread_pool *p)
{
    if (atomic_exchange(&p->saving, 0) == 0)
        return;
    pthread_mutex_lock(&p->notes_lock);
    for (struct slot *r = p->all; r; r = r->down) {
        if (r->values.len > 0)
            values_deliver(p, r);
        if (r->state && !r->given_up)
            p->o.on_save(r->run, r->state, strlen(r->state), p->o.arg);
        free(r->state);
        r->state = NULL;
    }
    pthread_mutex_unlock(&p->notes_lock);
}

static void run_unlink(struct thread_pool *p, struct slot *r)
{
    p->n_runs--;
    if (r->up)
        r->up->down = r->down;
    else
        p->all = r->down;
    if (r->down)
        r->down->up = r->up;
}

static void slot_free_up(struct thread_pool *p, struct slot *r)
{
    stint_run_clear(&r->pub);
    if (r->notes.is_used) {
        capture_close(&r->notes.capture);
        r->notes = (struct notes){0};
    }
    r->ending = RUN_COMPLETED;
    r->given_up = r->is_unrun = 0;
    r->n_saved = 0;
    r->status = 0;
    atomic_store_explicit(&r->cancelled, 0, memory_order_relaxed);
    atomic_store_explicit(&r->returned, 0, memory_order_relaxed);
    atomic_store_explicit(&r->spoke, 0, memory_order_relaxed);
    r->next = p->free;
    p->free = r;
}

static void run_deliver(struct thread_pool *p, struct slot *r)
{
    struct run_result result = {0};
    struct run *run = r->run;
    struct buf output;

    run_unlink(p, r);
    run->slot = NULL;
    if (r->given_up) {
        p->o.on_return(run, p->o.arg);
    } else if (r->is_unrun) {
        result = (struct run_result){.outcome = RUN_FAILED,
                                     .is_unrun = 1,
                                     .error = "slower runs have all threads"};
        p->o.on_done(run, &result, p->o.arg);
    } else {
        stint_run_judge(&r->pub, r->status, &result);
        if (r->ending != RUN_COMPLETED)
            slot_describe(r, &result, r->pub.error);
        notes_output(r, &result, &output);
        output_echo(p, run, &result);
        p->o.on_done(run, &result, p->o.arg);
        buf_close(&output);
    }
    slot_free_up(p, r);
}

static void progress_deliver(struct thread_pool *p)
{
    if (atomic_exchange(&p->spoken, 0) == 0)
        return;
    for (struct slot *r = p->all; r; r = r->down)
        if (atomic_exchange(&r->spoke, 0) && !r->given_up && p->o.on_progress)
            p->o.on_progress(r->run, p->o.arg);
}

static void back_deliver(struct thread_pool *p)
{
    struct slot *r, *next;
    uint64_t count;

    if (p->n_started > 1)
        thread_wake(p);
    p->n_started = 0;
    if (read(p->fd, &count, sizeof(count)) < 0)
        check(errno == EAGAIN || errno == EINTR);
    progress_deliver(p);
    pthread_mutex_lock(&p->lock);
    r = p->back;
    p->back = NULL;
    p->back_end = &p->back;
    pthread_mutex_unlock(&p->lock);
    states_deliver(p); /* This also finds the last states of these runs. */
    for (; r; r = next) {
        next = r->next;
        run_deliver(p, r);
    }
}

static void on_back(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    back_deliver(arg);
}

static void pool_free(struct thread_pool *p)
{
    struct slot *next;

    for (struct slot *r = p->free; r; r = next) {
        next = r->next;
        free(r);
    }
    if (p->event)
        event_free(p->event);
    if (p->fd >= 0)
        close(p->fd);
    pthread_cond_destroy(&p->saved);
    pthread_mutex_destroy(&p->lock);
    pthread_mutex_destroy(&p->notes_lock);
    free(p->threads);
    free(p);
}

static void threads_join(struct thread_pool *p)
{
    threads_dismiss(p);
    for (int i = 0; i < p->n_threads; i++)
        pthread_join(p->threads[i], NULL);
}

static void pool_close(struct executor *e)
{
    struct thread_pool *p = (struct thread_pool *)e;

    for (struct slot *r = p->all; r; r = r->down)
        run_cancel(p, r, RUN_STOPPED, clock_mono_ms());
    threads_join(p);
    back_deliver(p);
    check(!p->all);
    pool_free(p);
}

void thread_executor_abandon(struct executor *e)
{
    struct thread_pool *p = (struct thread_pool *)e;

    event_free(p->event);
    p->event = NULL;
    threads_dismiss(p);
}

/* The threads get the caller's mask of signals, because the programs that a
 * function starts inherit it, and a crash must reach its handler. They also block
 * SIGPIPE, so that a function that writes to a closed socket ends no worker. */
static int threads_start(struct thread_pool *p, int n, struct stint_err *err)
{
    sigset_t sigpipe, old;
    int rc = 0;
    pthread_t *threads = realloc(p->threads, (size_t)n * sizeof(*threads));

    if (!threads)
        return err_set(err, STINT_NOMEM, "out of memory");
    p->threads = threads;
    sigemptyset(&sigpipe);
    sigaddset(&sigpipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &sigpipe, &old);
    while (rc == 0 && p->n_threads < n) {
        rc = pthread_create(&p->threads[p->n_threads], NULL, thread_main, p);
        p->n_threads += rc == 0;
    }
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    if (rc == 0)
        return 0;
    return err_set(err, STINT_SYSTEM, "threads: %s", strerror(rc));
}

int thread_executor_grow(struct executor *e, int n, struct stint_err *err)
{
    struct thread_pool *p = (struct thread_pool *)e;

    return n <= p->n_threads ? 0 : threads_start(p, n, err);
}

struct executor *thread_executor_new(const struct executor_options *o,
                                     struct stint_err *err)
{
    static const struct executor_ops ops = {
        "thread",   pool_start, pool_stop, pool_tick, pool_close, pool_news,
        pool_saved, NULL,       NULL,      NULL,      NULL,       NULL};
    struct thread_pool *p = calloc(1, sizeof(*p));
    int rc = 0;

    check(o->n_threads > 0);
    if (!p) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    p->executor.ops = &ops;
    p->o = *o;
    if (o->conf) {
        p->conf = *o->conf;
        p->o.conf = &p->conf;
    }
    p->next_ms = INT64_MAX;
    p->waiting_end = &p->waiting;
    p->back_end = &p->back;
    pthread_mutex_init(&p->lock, NULL);
    pthread_mutex_init(&p->notes_lock, NULL);
    pthread_cond_init(&p->saved, NULL);
    p->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (p->fd < 0)
        rc = err_errno(err, "eventfd");
    if (rc == 0) {
        p->event = event_new(o->base, p->fd, EV_READ | EV_PERSIST, on_back, p);
        if (!p->event || event_add(p->event, NULL) < 0)
            rc = err_set(err, STINT_SYSTEM, "event");
    }
    if (rc == 0)
        rc = threads_start(p, o->n_threads, err);
    if (rc == 0)
        return &p->executor;
    threads_join(p);
    pool_free(p);
    return NULL;
}
