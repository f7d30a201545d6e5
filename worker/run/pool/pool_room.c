/* SPDX-License-Identifier: MIT */
/* Computes how many more runs a pool can start, so that the worker takes no
 * task which would only wait here while another worker is idle.
 *
 * A process that is starting has no room until its hello, which may take
 * minutes. But an unused entry has room, because only tasks make the pool
 * grow. That room is "unready": its tasks stay ASSIGNED until a process has
 * loaded (decide/assigned.c).
 *
 * Quick runs end sooner than Redis answers, so a pool takes those ahead: one
 * more for each quick run, and half as many after a slow one. If they turn out
 * to be slow, it gives back those that wait. */
#include <jansson.h>
#include <sys/param.h>

#include "pools.h"
#include "time/clock.h"

/* While all its processes are busy, a pool is brisk for this long after an
 * answer. */
#define BRISK_MS 20
/* The same while a process is idle, which may be waiting for Redis. */
#define RESTED_MS  200
#define QUICK_MS   10
#define AHEAD_MAX  64
#define RETIRED_MS 1000 /* until retired processes count as a trouble */

/* ---- Room ---------------------------------------------------------------- */

/* Overlapping runs could keep all processes busy for ever. So there is room for
 * one run that needs a process to itself, for which the pool then clears one. */
static void room_count(struct pool *pool)
{
    const struct census c = sharing_census(pool);
    int64_t now_ms = clock_mono_ms(), quiet_ms = now_ms - pool->answered_ms;
    int n_free = c.n_idle + c.n_unused;
    int n_in_line =
        pool->n_waiting - (c.n_alone > 0 ? pool->n_waiting_alone : 0);
    int waiting = MAX(n_in_line - c.n_coming, 0);
    int n_idle = c.n_idle - c.n_cleared;
    int n_ready = MIN(c.n_vacant, n_idle), n_vacant = n_ready;
    if (c.n_vacant > n_idle + c.n_coming)
        n_vacant += MIN(c.n_vacant - n_idle - c.n_coming, c.n_unused);
    pool->room.n_live = c.n_idle + c.n_busy;
    pool->room.n_coming = c.n_coming;
    pool->room.is_brisk = quiet_ms <= (c.n_idle > 0 ? RESTED_MS : BRISK_MS);
    pool->room.alone = n_free - waiting;
    pool->room.shared = c.room + n_vacant * c.each - waiting;
    pool->room.alone_unready = c.n_unused;
    pool->room.shared_unready = (n_vacant - n_ready) * c.each;
    pool->room.is_stalled =
        c.each > 1 && c.n_busy > 0 && c.n_retired + c.n_alone == c.n_busy &&
        c.n_coming + n_vacant == 0 && now_ms - c.retired_ms >= RETIRED_MS;
    if (n_free == 0 && n_in_line == 0 &&
        (pool->clearing != NULL || sharing_may_clear(pool, &c)))
        pool->room.alone = pool->room.alone_unready = 1;
}

const char *abilities_lack(const struct abilities *a, const char *function,
                           int collects)
{
    if (a->functions != NULL && json_object_get(a->functions, function) == NULL)
        return "the child does not know it";
    if (collects && a->cannot_collect)
        return "the child cannot take many tasks in one call: upgrade it, or "
               "remove \"collect\"";
    return NULL;
}

int pool_shares(const struct pool *pool, const struct room_query *q)
{
    const json_t *concurrent = pool->hello.concurrent;
    return !q->collects && (json_is_true(concurrent) ||
                            json_object_get(concurrent, q->function) != NULL);
}

void pool_room(struct pool *pool, struct room_query *q)
{
    int shares = pool_shares(pool, q);
    if (pool->room.look != q->look)
        room_count(pool);
    pool->room.look = q->look;
    q->lack = abilities_lack(&pool->hello, q->function, q->collects);
    if (q->lack == NULL)
        q->lack = pause_why(&pool->pause, q->function);
    q->fault = pool->fault[0] != '\0' ? pool->fault : NULL;
    q->is_down =
        q->lack != NULL || (q->fault != NULL && pool->room.n_live == 0);
    q->n_taken = pool->n_held + pool->n_waiting;
    q->is_unloaded = !pool->has_loaded;
    q->is_loading = pool->noted_ms != 0 && pool->room.n_live == 0;
    q->is_starting = q->fault == NULL && pool->room.n_live == 0;
    q->is_growing = pool->room.n_coming > 0 && pool->noted_ms == 0;
    q->is_stalled = pool->room.is_stalled;
    q->shares = shares && pool->how->concurrency > 1;
    q->is_closed = pool->clearing != NULL && pool->room.n_live == 1;
    q->has_turns = pool->how->attach_fd == 0 && pool->first != NULL &&
                   pool->first->run->is_alone &&
                   clock_mono_ms() >= pool->first->came_ms + TURN_MS;
    q->is_brisk = pool->room.is_brisk;
    q->n_ahead = q->collects ? 0 : pool->n_ahead;
    q->n = shares ? pool->room.shared : pool->room.alone;
    /* The tasks of a call that collects have to wait for each other anyway. */
    q->n_unready = shares        ? pool->room.shared_unready
                   : q->collects ? 0
                                 : pool->room.alone_unready;
}

/* ---- Taking ahead -------------------------------------------------------- */

void pool_note_answer(struct pool *pool, const struct pool_run *e,
                      int64_t now_ms)
{
    if (now_ms - pool->answered_ms > WAIT_MS)
        pool->n_ahead = 0;
    pool->answered_ms = now_ms;
    if (now_ms - e->came_ms > QUICK_MS)
        pool->n_ahead /= 2;
    else if (!e->is_concurrent && pool->n_ahead < AHEAD_MAX)
        pool->n_ahead++;
}

/* Gives back the runs that have waited for WAIT_MS. Returns when to look at the
 * queue again. */
static int64_t waiting_give_back(struct pool *pool, int64_t now_ms)
{
    int64_t due_ms = pool->first != NULL ? now_ms + WAIT_MS : INT64_MAX;
    for (struct pool_run *e = pool->last, *prev; e != NULL; e = prev) {
        prev = e->prev;
        if (e->run->may_go_back && now_ms >= e->came_ms + WAIT_MS) {
            pool_run_give_back(e, "slower runs have all processes");
            pool->n_ahead = 0;
        } else if (e->run->may_go_back) {
            due_ms = sooner(due_ms, e->came_ms + WAIT_MS);
        }
    }
    return due_ms;
}

int64_t pool_tick(struct pool *pool, int64_t now_ms)
{
    if (now_ms >= pause_due_ms(&pool->pause)) {
        pause_end(&pool->pause);
        pools_wake(pool->pools);
    }
    if (pool->clearing != NULL && now_ms >= pool->clearing_ms) {
        pool->clearing = NULL;
        pool_feed(pool);
        pools_wake(pool->pools);
    }
    if (pool->n_waiting_alone > 0)
        sharing_make_way(pool, now_ms);
    int64_t due_ms = waiting_give_back(pool, now_ms);
    if (pool->clearing != NULL)
        due_ms = sooner(due_ms, pool->clearing_ms);
    return sooner(due_ms, pause_due_ms(&pool->pause));
}
