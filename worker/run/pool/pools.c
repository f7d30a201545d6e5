/* SPDX-License-Identifier: MIT */
/* Runs tasks in processes that stay (PROTOCOL.md). Functions with the same
 * settings share a pool. A pool has a fixed number of entries, and each entry
 * has one process after another. A run goes to an
 * idle process, joins other runs, or waits in the queue of its pool; its
 * timeout counts from the moment the process gets it.
 *
 * Each entry has one deadline (due_ms), and one timer serves all. */
#include "pools.h"

#include <event2/event.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "err.h"
#include "run/base/string_list.h"
#include "run/environment.h"
#include "time/clock.h"

#define CLOSE_MS 1000 /* at the worker's end, from "exit" to SIGKILL */

/* ---- The executor -------------------------------------------------------- */

static int64_t pools_tick(struct executor *e, int64_t now_mono_ms)
{
    struct pools *ps = (struct pools *)e;
    int64_t next_ms = INT64_MAX;
    if (now_mono_ms < ps->next_ms)
        return ps->next_ms;
    for (struct entry *p = ps->entries; p < ps->entries_end; p++)
        if (p->due_ms <= now_mono_ms)
            entry_due(p, now_mono_ms);
    for (int i = 0; i < ps->n_pools; i++)
        next_ms = sooner(next_ms, pool_tick(&ps->pools[i], now_mono_ms));
    for (struct entry *p = ps->entries; p < ps->entries_end; p++)
        next_ms = sooner(next_ms, p->due_ms);
    ps->next_ms = next_ms;
    pools_set_timer(ps, now_mono_ms);
    return next_ms;
}

static void pools_on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct pools *ps = arg;
    (void)fd, (void)what;
    pools_deliver(ps);
    pools_tick(&ps->executor, clock_mono_ms());
    pools_set_timer(ps, clock_mono_ms());
}

static struct pool *pool_find(const struct pools *ps, const void *how)
{
    struct pool *pool = ps->pools;
    while (pool->how != how)
        pool++;
    return pool;
}

static void pools_room(struct executor *e, struct room_query *q)
{
    pool_room(pool_find((struct pools *)e, q->how), q);
}

static void pools_expect(struct executor *e, const struct room_query *q, int n)
{
    struct pool *pool = pool_find((struct pools *)e, q->how);
    sharing_expect(pool, n,
                   pool->how->concurrency <= 1 || !pool_shares(pool, q));
}

static void pools_start(struct executor *e, struct run *run)
{
    struct pools *ps = (struct pools *)e;
    struct pool *pool = pool_find(ps, run->how);
    struct pool_run *r = pool_run_new(pool, run, clock_mono_ms());
    struct pool_run *prev = pool->last;
    while (run->is_cast && prev != NULL && !prev->run->is_cast)
        prev = prev->prev;
    queue_insert(r, prev);
    pool_feed(pool);
    if (r->entry != NULL || r->error[0] != '\0')
        return;
    if (run->is_alone)
        pool_run_say_wait(r, "turn", "It waits for a process to itself.");
    pools_look_at(ps, r->came_ms + WAIT_MS);
}

static void waiting_stop(struct pool_run *e)
{
    queue_remove(e);
    e->ending = RUN_STOPPED;
    pool_run_end_soon(e);
}

static void pools_stop(struct executor *e, struct run *run, int at_once)
{
    struct pool_run *r = run->slot;
    (void)e;
    if (r == NULL)
        return;
    struct entry *p = r->entry;
    if (p == NULL) {
        if (r->ending != RUN_COMPLETED || r->error[0] != '\0')
            return; /* it is over already */
        waiting_stop(r);
        return;
    }
    if (p->state == ENTRY_EMPTY)
        return; /* its attached process is gone */
    if (at_once)
        entry_cut(r, clock_mono_ms());
    else if (r->ending == RUN_COMPLETED && r->answer == NULL)
        entry_cancel(r, RUN_STOPPED, clock_mono_ms());
}

static void pools_free(struct pools *ps)
{
    for (struct entry *p = ps->entries; p < ps->entries_end; p++) {
        resident_ignore(&p->resident);
        abilities_forget(&p->hello);
        json_decref(p->counts);
        json_decref(p->written_off);
    }
    for (int i = 0; i < ps->n_pools; i++) {
        abilities_forget(&ps->pools[i].hello);
        pause_end(&ps->pools[i].pause);
    }
    while (ps->spare != NULL) {
        struct pool_run *e = ps->spare;
        ps->spare = e->next;
        free(e);
    }
    nursery_stop(&ps->nursery);
    if (ps->timer != NULL)
        event_free(ps->timer);
    string_list_free(ps->home.env);
    buf_close(&ps->frame);
    buf_close(&ps->news.stderr_tail);
    json_decref(ps->news.hello);
    free(ps->entries);
    free(ps->pools);
    free(ps);
}

/* Closes the processes that have ended, or all if it must. Returns 1 if all are
 * gone. */
static int entries_close(struct pools *ps, int must)
{
    int gone = 1;
    for (struct entry *p = ps->entries; p < ps->entries_end; p++)
        gone &= resident_close(&p->resident, must);
    return gone;
}

static void entry_end(struct entry *p)
{
    if (p == p->pool->template)
        template_forget_ask(p->pool);
    if (p->state == ENTRY_IDLE || p->state == ENTRY_TEMPLATE ||
        resident_is_attached(&p->resident))
        entry_send(p, json_pack("{s:s}", "type", "exit"));
    else if (p->run != NULL || p->state == ENTRY_STARTING)
        resident_kill(&p->resident);
}

/* Ends runs that the worker has not ended. */
static void runs_end(struct pools *ps)
{
    for (struct entry *p = ps->entries; p < ps->entries_end; p++) {
        for (struct pool_run *e = p->run; e != NULL; e = e->next)
            e->ending = RUN_STOPPED;
        p->state = ENTRY_EMPTY;
        entry_lose_runs(p);
    }
    for (int i = 0; i < ps->n_pools; i++)
        while (ps->pools[i].first != NULL)
            waiting_stop(ps->pools[i].first);
    pools_deliver(ps);
}

static void pools_close(struct executor *e)
{
    struct pools *ps = (struct pools *)e;
    const struct timespec pause = {0, 1000000};
    int64_t end_ms = clock_mono_ms() + CLOSE_MS;
    for (struct entry *p = ps->entries; p < ps->entries_end; p++)
        entry_end(p);
    while (!entries_close(ps, clock_mono_ms() >= end_ms))
        nanosleep(&pause, NULL);
    runs_end(ps);
    pools_free(ps);
}

void children_executor_retire(struct executor *e)
{
    struct pools *ps = (struct pools *)e;
    ps->is_retiring = 1;
    for (struct entry *p = ps->entries; p < ps->entries_end; p++)
        entry_vacate(p);
}

void children_executor_ready(struct executor *e)
{
    struct pools *ps = (struct pools *)e;
    if (ps->attached != NULL && !ps->is_ready)
        entry_send(ps->attached, json_pack("{s:s, s:s}", "type", "ready",
                                           "worker", ps->o.worker));
    ps->is_ready = 1;
}

void children_executor_declare(struct executor *e)
{
    struct pools *ps = (struct pools *)e;
    if (ps->attached != NULL && ps->is_ready)
        entry_send(ps->attached, json_pack("{s:s}", "type", "declare"));
}

void children_executor_terminating(struct executor *e)
{
    struct pools *ps = (struct pools *)e;
    if (ps->is_terminating)
        return;
    ps->is_terminating = 1;
    for (struct entry *p = ps->entries; p < ps->entries_end; p++)
        if (p->state == ENTRY_TEMPLATE || p->state == ENTRY_IDLE ||
            p->state == ENTRY_BUSY)
            entry_tell_terminating(p);
}

int children_executor_is_deserted(const struct executor *e)
{
    return ((const struct pools *)e)->is_deserted;
}

int children_executor_news(struct executor *e, struct child_news *news)
{
    struct pools *ps = (struct pools *)e;
    const struct buf *tail = &ps->news.stderr_tail;
    if (!ps->news.is_new)
        return 0;
    ps->news.is_new = 0;
    news->functions = json_object_get(ps->news.hello, "functions");
    news->settings = json_object_get(ps->news.hello, "settings");
    news->limits = json_object_get(ps->news.hello, "limits");
    news->url = json_string_value(json_object_get(ps->news.hello, "url"));
    news->error = ps->news.error[0] != '\0' ? ps->news.error : NULL;
    for (int i = 0; i < ps->n_pools; i++)
        if (ps->pools[i].how->reports)
            news->fault = ps->pools[i].fault;
    news->stderr_tail = tail->len > 0 ? tail->data : "";
    return 1;
}

int children_executor_is_gone(const struct executor *e)
{
    const struct pools *ps = (const struct pools *)e;
    int gone = ps->over == NULL;
    for (struct entry *p = ps->entries; p < ps->entries_end; p++)
        gone &= p->state == ENTRY_EMPTY && p->pool->first == NULL;
    return gone;
}

/* ---- The start ----------------------------------------------------------- */

static int most_processes(const struct pools *ps, const struct child_pool *how)
{
    return how->processes > 0 ? how->processes : ps->o.n_threads;
}

/* A broadcast gets a process beyond the concurrency, but not beyond a number of
 * processes that the user has set. */
static int spare_processes(const struct child_pool *how)
{
    return how->processes == 0 && how->attach_fd == 0;
}

/* Adds a pool, and gives it the next entries. */
static void pool_add(struct pools *ps, const struct child_pool *how)
{
    struct pool *pool = &ps->pools[ps->n_pools++];
    int n = most_processes(ps, how);
    enum echo_mode mode =
        how->log_output != ECHO_UNSET ? how->log_output : ps->o.log_output;
    int64_t start_ms = how->start_timeout_ms > 0 ? how->start_timeout_ms
                                                 : ps->o.start_timeout_ms;
    *pool =
        (struct pool){.pools = ps,
                      .how = how,
                      .entries = ps->entries_end,
                      .n_entries = n,
                      .n_spare = spare_processes(how),
                      .start_timeout_ms = start_ms > 0 ? start_ms : INT64_MAX};
    pool->n_kept = pool->n_reached =
        how->n_kept > 0 && how->n_kept < n ? how->n_kept : n;
    if (how->attach_fd > 0)
        ps->attached = pool->entries;
    n += pool->n_spare;
    pool->template = how->preloads ? &pool->entries[n] : NULL;
    for (int i = 0; i < n + how->preloads; i++) {
        struct entry *p = ps->entries_end++;
        p->pool = pool;
        p->due_ms = INT64_MAX;
        p->resident.home = &ps->home;
        p->resident.how = how;
        p->resident.is_echoed = mode >= ECHO_ON;
    }
}

static int pools_init(struct pools *ps, struct stint_err *err)
{
    const struct executor_options *o = &ps->o;
    struct resident_home *home = &ps->home;
    int n_functions = 0, n_entries = 1;
    for (int i = 0; i < o->n_pools; i++) {
        n_functions += child_pool_is_of_functions(o->pools[i]);
        n_entries += most_processes(ps, o->pools[i]) +
                     spare_processes(o->pools[i]) + o->pools[i]->preloads;
    }
    *home = (struct resident_home){.base = o->base,
                                   .children = o->children,
                                   .log = o->log,
                                   .echo = o->echo,
                                   .grace_ms = o->grace_ms,
                                   .nursery = &ps->nursery,
                                   .env = env_child(o->worker),
                                   .hash_seed = o->hash_seed,
                                   .on_text = entry_on_text,
                                   .on_frame = entry_on_frame,
                                   .on_silent = entry_on_silent,
                                   .on_caught_up = entry_on_caught_up,
                                   .on_gone = entry_on_gone};
    snprintf(home->worker, sizeof(home->worker), "%s", o->worker);
    ps->timer = evtimer_new(o->base, pools_on_timer, ps);
    ps->pools = calloc((size_t)o->n_pools + 1, sizeof(*ps->pools));
    ps->entries = ps->entries_end =
        calloc((size_t)n_entries, sizeof(*ps->entries));
    if (home->env == NULL || ps->timer == NULL || ps->pools == NULL ||
        ps->entries == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    for (int i = 0; i < o->n_pools; i++)
        pool_add(ps, o->pools[i]);
    return n_functions == 0 ? 0
                            : nursery_start(&ps->nursery, o->worker, home->env,
                                            o->find, o->find_arg, err);
}

static void entries_start(struct pools *ps)
{
    for (int i = 0; i < ps->n_pools; i++)
        for (int k = 0; k < ps->pools[i].n_kept; k++)
            entry_start(&ps->pools[i].entries[k]);
}

void children_executor_begin(struct executor *e)
{
    struct pools *ps = (struct pools *)e;
    if (ps->o.is_deferred)
        entries_start(ps);
    ps->o.is_deferred = 0;
}

struct executor *children_executor_new(const struct executor_options *o,
                                       struct stint_err *err)
{
    static const struct executor_ops ops = {
        "children",    pools_start,   pools_stop,  pools_tick,
        pools_close,   pools_news,    pools_saved, pools_room,
        pools_stepped, pools_set_due, pools_leave, pools_expect};
    struct pools *ps = calloc(1, sizeof(*ps));
    if (ps == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    ps->executor.ops = &ops;
    ps->o = *o;
    ps->next_ms = INT64_MAX;
    buf_init(&ps->frame, FRAME_HEAD + LARGE_FRAME_BYTES_MAX);
    buf_init(&ps->news.stderr_tail, NEWS_BYTES);
    if (pools_init(ps, err) < 0) {
        pools_free(ps);
        return NULL;
    }
    if (!o->is_deferred)
        entries_start(ps);
    return &ps->executor;
}
