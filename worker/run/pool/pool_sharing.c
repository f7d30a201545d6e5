/* SPDX-License-Identifier: MIT */
/* Decides how many processes a pool has, and which of them gets a run.
 *
 * - A pool keeps n_kept processes. A run that can share goes to the one with the
 *   fewest runs.
 * - A run whose function cannot share gets a further process if none is idle.
 * - A run that must be alone because it was disturbed takes its turn in one of
 *   the n_kept. One process stays for the other runs, so a pool that keeps only
 *   one has two meanwhile.
 * - A retired process may need long to finish its runs. So it does not count
 *   among the n_kept, and gets a successor meanwhile. */
#include <jansson.h>
#include <sys/param.h>

#include "pools.h"
#include "time/clock.h"

static int can_share(const struct pool_run *e, const json_t *concurrent)
{
    const struct child_pool *how = e->pool->how;
    /* The concurrency of "*" depends on the number of cores, but its frames
     * must be the same on every host. */
    return (how->concurrency > 1 || how->reports) &&
           e->run->collection == NULL &&
           (json_is_true(concurrent) ||
            json_object_get(concurrent, e->run->function) != NULL);
}

static int needs_own_process(const struct pool_run *e)
{
    return e->pool->how->concurrency <= 1 ||
           !can_share(e, e->pool->hello.concurrent);
}

/* Returns how many more runs may join those of a busy process. */
static int room_of(const struct place *p)
{
    const struct child_pool *how = p->pool->how;
    int64_t n = how->concurrency;
    if (!p->takes_more || p->is_stalled || resident_has_ended(&p->resident))
        return 0;
    if (how->max_tasks > 0 && how->max_tasks - p->n_runs < n)
        n = how->max_tasks - p->n_runs;
    return n > p->n_held ? (int)n - p->n_held : 0;
}

/* Counts a busy process whose runs are of functions that can share. */
static void census_add_shared(struct census *c, struct place *p)
{
    if (p->is_retired) {
        c->n_retired++;
        c->retired_ms = MAX(c->retired_ms, p->retired_ms);
        return;
    }
    c->n_vacant--;
    c->n_alone += !p->takes_more;
    c->room += room_of(p);
    if (room_of(p) > 0 && !resident_is_behind(&p->resident) &&
        (c->emptiest == NULL || p->n_held < c->emptiest->n_held))
        c->emptiest = p;
}

struct census sharing_census(const struct pool *pool)
{
    struct census c = {.n_vacant = pool->n_kept,
                       .n_unused = pool->n_places - pool->n_reached};
    for (struct place *p = pool->places; p < pool->places + pool->n_reached;
         p++) {
        c.n_idle += p->state == PLACE_IDLE;
        c.n_busy += p->state == PLACE_BUSY;
        c.n_unused += place_is_unused(p);
        c.n_staying += !place_is_unused(p) && p->state != PLACE_LEAVING;
        c.n_coming += p->state != PLACE_IDLE && p->state != PLACE_BUSY &&
                      !place_is_unused(p);
        if (p->state == PLACE_BUSY && p->run != NULL && p->run->is_concurrent)
            census_add_shared(&c, p);
    }
    if (pool->n_kept == 1 && c.n_alone + pool->n_waiting_alone > 0)
        c.n_vacant += pool->n_places > 1;
    c.n_vacant = MAX(c.n_vacant, 0);
    if (pool->fault[0] != '\0')
        c.n_coming = 0;
    if (pool->fault[0] != '\0' || c.n_idle + c.n_busy == 0)
        c.n_unused = 0;
    return c;
}

/* An attached process has no successor. So in such a pool, a run joins the
 * others if it has not had its turn within TURN_MS. */
static int must_be_alone(const struct pool_run *e)
{
    return e->run->is_alone && (e->pool->how->attach_fd == 0 ||
                                clock_mono_ms() < e->came_ms + TURN_MS);
}

/* Returns the process for a run, or NULL if the run has to wait. */
static struct place *place_choose(struct pool *pool, const struct pool_run *e)
{
    if (pool->how->concurrency > 1 && pool->n_held >= pool->pools->o.n_threads)
        return NULL;
    if (needs_own_process(e))
        return pool->idle;
    const struct census c = sharing_census(pool);
    int must_wait =
        e->run->is_alone && c.n_alone > 0 && c.n_alone >= pool->n_kept - 1;
    if (pool->idle != NULL && c.n_vacant > 0 && !must_wait)
        return pool->idle;
    return c.emptiest != NULL && !must_be_alone(e) &&
                   can_share(e, c.emptiest->hello.concurrent)
               ? c.emptiest
               : NULL;
}

/* The timer starts the process, because a start that fails calls on_done. */
static void place_add(struct pool *pool)
{
    for (int i = 0; i < pool->n_places; i++)
        if (place_is_unused(&pool->places[i])) {
            pool->n_reached = MAX(pool->n_reached, i + 1);
            place_set_due(&pool->places[i], clock_mono_ms());
            return;
        }
}

/* Starts the processes that this run and those behind it may get. */
static void pool_grow(struct pool *pool, const struct pool_run *e)
{
    const struct census c = sharing_census(pool);
    /* A run that the worker has taken before may come to a retired pool. */
    if (pool->pools->is_retiring && c.n_staying == 0)
        place_add(pool);
    if (c.n_unused == 0)
        return;
    int n = pool->pools->o.n_threads - pool->n_held;
    int n_wanted = 0, n_vacant = c.n_vacant;
    for (; e != NULL && n_wanted < n; e = e->next)
        n_wanted += needs_own_process(e) || n_vacant-- > 0;
    n = n_wanted - c.n_coming - c.n_idle;
    for (int i = 0; i < n && i < c.n_unused; i++)
        place_add(pool);
}

/* The queue keeps its order. But while one process works off the runs that must
 * be alone, other runs may pass these. */
void pool_feed(struct pool *pool)
{
    for (struct pool_run *e = pool->first, *next; e != NULL; e = next) {
        struct place *p = place_choose(pool, e);
        next = e->next;
        if (p != NULL) {
            queue_remove(e);
            e->is_concurrent = can_share(e, p->hello.concurrent);
            place_take(p, e);
        } else if (e->run->is_alone && sharing_census(pool).n_alone > 0) {
            while (next != NULL && next->run->is_alone)
                next = next->next;
        } else {
            pool_grow(pool, e);
            return;
        }
    }
    if (pool->first != NULL)
        pool_grow(pool, pool->first);
}

/* Long runs in all processes could keep a run that must be alone waiting for
 * hours. So one process is retired, and the run gets its successor. */
void sharing_make_way(struct pool *pool, int64_t now_ms)
{
    const struct census c = sharing_census(pool);
    if (pool->first->run->is_alone &&
        now_ms >= pool->first->came_ms + TURN_MS &&
        c.n_alone + c.n_vacant == 0 && c.n_unused > 0 && c.emptiest != NULL)
        place_retire(c.emptiest, "a run needs a process to itself");
    pool_feed(pool);
}
