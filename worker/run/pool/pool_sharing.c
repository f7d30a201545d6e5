/* SPDX-License-Identifier: MIT */
/* Decides how many processes a pool has, and which of them gets a run.
 *
 * - A pool keeps n_kept processes. A run that can share goes to the one with the
 *   fewest runs.
 * - A run whose function cannot share gets a further process if none is idle.
 * - A run that must be alone because it was disturbed takes its turn in one of
 *   the n_kept. One process stays for the other runs, so a pool that keeps only
 *   one has two meanwhile.
 * - If there can be no further process for such runs, a shared one is cleared:
 *   it takes no more runs, and the others take its share.
 * - A retired process may need long to finish its runs. So it does not count
 *   among the n_kept, and gets a successor meanwhile.
 * - The run of a broadcast waits for no slot. It joins other runs, or gets a
 *   spare process. */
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

/* ---- Counting ------------------------------------------------------------ */

/* Returns 1 if further runs may join those of a busy process. */
static int is_open(const struct entry *p)
{
    return p->state == ENTRY_BUSY && p->run != NULL && p->takes_more &&
           p != p->pool->clearing;
}

static int answers(const struct entry *p)
{
    return !p->is_stalled && !resident_has_ended(&p->resident);
}

/* Counts a busy process whose runs are of functions that can share. */
static void census_add_shared(struct census *c, const struct entry *p)
{
    if (p->is_retired) {
        c->n_staying--;
        c->n_retired++;
        c->retired_ms = MAX(c->retired_ms, p->retired_ms);
        return;
    }
    c->n_vacant--;
    c->n_alone += !p->takes_more;
    c->n_open += is_open(p);
}

/* Without a bound on the processes, a new one takes the share of a process that
 * is not open. */
static int runs_of_each(const struct pool *pool, const struct census *c)
{
    int n_closed = c->n_busy - c->n_open + c->n_cleared;
    int n = MAX(pool->n_entries - n_closed, 1);
    if (!pool->how->is_elastic || pool->how->concurrency <= 1 ||
        n >= pool->n_kept)
        return MAX(pool->how->concurrency, 1);
    return (pool->pools->o.n_threads + n - 1) / n;
}

static void census_add_room(struct census *c, const struct pool *pool)
{
    for (struct entry *p = pool->entries; p < pool->entries + pool->n_reached;
         p++) {
        int64_t left = pool->how->max_tasks - p->n_runs;
        int most = left > 0 && left < c->each ? (int)left : c->each;
        if (!is_open(p) || !answers(p) || p->n_held >= most)
            continue;
        c->room += most - p->n_held;
        if (!resident_is_behind(&p->resident) &&
            (c->emptiest == NULL || p->n_held < c->emptiest->n_held))
            c->emptiest = p;
    }
}

struct census sharing_census(const struct pool *pool)
{
    struct census c = {.n_vacant = pool->n_kept,
                       .n_unused = pool->n_entries - pool->n_reached};
    for (struct entry *p = pool->entries; p < pool->entries + pool->n_reached;
         p++) {
        c.n_idle += p->state == ENTRY_IDLE;
        c.n_busy += p->state == ENTRY_BUSY;
        c.n_unused += entry_is_unused(p);
        c.n_staying += !entry_is_unused(p) && p->state != ENTRY_LEAVING;
        c.n_coming += p->state != ENTRY_IDLE && p->state != ENTRY_BUSY &&
                      !entry_is_unused(p);
        if (p->state == ENTRY_BUSY && p->run != NULL && p->run->is_concurrent)
            census_add_shared(&c, p);
    }
    c.n_cleared = pool->clearing != NULL && pool->clearing->state == ENTRY_IDLE;
    c.each = runs_of_each(pool, &c);
    if (c.n_open > 0)
        census_add_room(&c, pool);
    if (pool->n_kept == 1 && c.n_alone + pool->n_waiting_alone > 0)
        c.n_vacant += pool->n_entries > 1;
    c.n_vacant = MAX(c.n_vacant, 0);
    if (pool->fault[0] != '\0')
        c.n_coming = 0;
    if (pool->fault[0] != '\0' || c.n_idle + c.n_busy == 0 || c.n_unused < 0)
        c.n_unused = 0;
    return c;
}

/* ---- Choosing a process -------------------------------------------------- */

/* An attached process has no successor. So in such a pool, a run joins the
 * others if it has not had its turn within TURN_MS. */
static int must_be_alone(const struct pool_run *e)
{
    return e->run->is_alone && (e->pool->how->attach_fd == 0 ||
                                clock_mono_ms() < e->came_ms + TURN_MS);
}

/* Returns 1 if its runs fill the worker's slots, although it could take more. */
static int is_full(const struct pool *pool)
{
    return (pool->how->concurrency > 1 || pool->n_spare > 0) &&
           pool->n_held >= pool->pools->o.n_threads;
}

/* Returns the process for a run, or NULL if the run has to wait. */
static struct entry *entry_choose(struct pool *pool, const struct pool_run *e)
{
    if (is_full(pool))
        return NULL;
    if (needs_own_process(e))
        return pool->idle;
    const struct census c = sharing_census(pool);
    struct entry *idle = pool->idle;
    if (idle != NULL && idle == pool->clearing && !e->run->is_alone)
        idle = idle->next_idle;
    int must_wait =
        e->run->is_alone && c.n_alone > 0 && c.n_alone >= pool->n_kept - 1;
    if (idle != NULL && c.n_vacant > 0 && !must_wait)
        return idle;
    if (e->run->is_alone && !must_be_alone(e) && pool->clearing != NULL &&
        pool->clearing->state == ENTRY_BUSY && answers(pool->clearing))
        return pool->clearing;
    return c.emptiest != NULL && !must_be_alone(e) &&
                   can_share(e, c.emptiest->hello.concurrent)
               ? c.emptiest
               : NULL;
}

/* The same for the run of a broadcast. It overfills a process only under the
 * entry "*", because other children may rely on their `concurrency`. */
static struct entry *entry_choose_for_cast(struct pool *pool,
                                           const struct pool_run *e)
{
    struct entry *best = entry_choose(pool, e);
    if (best != NULL || pool->idle != NULL)
        return best != NULL ? best : pool->idle;
    for (struct entry *p = pool->entries; p < pool->entries + pool->n_reached;
         p++)
        if (pool->how->reports && !e->run->is_alone && p->state == ENTRY_BUSY &&
            p->takes_more && answers(p) && can_share(e, p->hello.concurrent) &&
            (best == NULL || p->n_held < best->n_held))
            best = p;
    return best;
}

/* ---- Making room --------------------------------------------------------- */

/* The timer starts the process, because a start that fails calls on_done. */
static void entry_add(struct pool *pool)
{
    for (int i = 0; i < pool->n_entries + pool->n_spare; i++)
        if (entry_is_unused(&pool->entries[i])) {
            pool->n_reached = MAX(pool->n_reached, i + 1);
            entry_set_due(&pool->entries[i], clock_mono_ms());
            return;
        }
}

void pool_replenish(struct pool *pool)
{
    const struct census c = sharing_census(pool);
    if (c.n_staying < pool->n_kept && c.n_unused > 0 && c.n_retired > 0 &&
        !pool->pools->is_retiring && !pool->pools->is_terminating)
        entry_add(pool);
}

/* The last open process stays open, unless it is the only one. A run can wait
 * for one of the others then. */
int sharing_may_clear(const struct pool *pool, const struct census *c)
{
    return pool->clearing == NULL && c->emptiest != NULL &&
           (c->n_open > 1 || c->n_busy == 1);
}

/* Begins to clear a process, or goes on with that. */
static void pool_clear(struct pool *pool, const struct census *c)
{
    if (sharing_may_clear(pool, c))
        pool->clearing = c->emptiest;
    if (pool->clearing == NULL || c->n_cleared > 0)
        return;
    pool->clearing_ms = clock_mono_ms() + TURN_MS;
    pools_look_at(pool->pools, pool->clearing_ms);
}

void sharing_expect(struct pool *pool, int n, int needs_own)
{
    const struct census c = sharing_census(pool);
    int n_wanted = needs_own ? n : MIN(n, c.n_vacant);
    for (const struct pool_run *e = pool->first; needs_own && e; e = e->next)
        n_wanted += !e->run->is_alone && needs_own_process(e);
    n = n_wanted - c.n_coming - c.n_idle;
    for (int i = 0; i < n && i < c.n_unused; i++)
        entry_add(pool);
    if (needs_own && c.n_unused + c.n_idle + c.n_coming == 0)
        pool_clear(pool, &c);
}

/* Starts or clears the processes that this run and those behind it may get. */
static void pool_grow(struct pool *pool, const struct pool_run *e)
{
    const struct census c = sharing_census(pool);
    /* A run that the worker has taken before may come to a retired pool. */
    if ((pool->pools->is_retiring && c.n_staying == 0 && c.n_unused == 0) ||
        (e->run->is_cast && c.n_coming + c.n_idle == 0 &&
         pool->fault[0] == '\0')) {
        entry_add(pool);
        return;
    }
    int n = pool->pools->o.n_threads - pool->n_held;
    int n_wanted = 0, n_vacant = c.n_vacant, must_clear = 0;
    for (; e != NULL && n_wanted < n && c.n_unused + c.n_open > 0;
         e = e->next) {
        n_wanted += needs_own_process(e) || n_vacant-- > 0;
        if (needs_own_process(e) ? c.n_unused + c.n_idle == 0
                                 : must_be_alone(e) && c.n_alone == 0 &&
                                       (c.n_vacant == 0 || c.n_unused == 0))
            must_clear = 1;
    }
    n = n_wanted - c.n_coming - c.n_idle;
    for (int i = 0; i < n && i < c.n_unused; i++)
        entry_add(pool);
    if (must_clear && c.n_coming == 0)
        pool_clear(pool, &c);
}

/* Returns 1 if a run behind this waiting one may find a process. */
static int may_be_passed(const struct pool *pool, const struct pool_run *e)
{
    if (e->run->is_cast || is_full(pool))
        return e->run->is_cast;
    return pool->idle != NULL ||
           ((e->run->is_alone || needs_own_process(e)) &&
            pool->how->concurrency > 1 && sharing_census(pool).room > 0);
}

/* The queue keeps its order, but a run that has to wait holds up no run that
 * fits elsewhere. */
void pool_feed(struct pool *pool)
{
    for (struct pool_run *e = pool->first, *next; e != NULL; e = next) {
        struct entry *p = e->run->is_cast ? entry_choose_for_cast(pool, e)
                                          : entry_choose(pool, e);
        next = e->next;
        if (p != NULL) {
            if (e->run->is_alone || needs_own_process(e))
                pool->clearing = NULL;
            queue_remove(e);
            e->is_concurrent = can_share(e, p->hello.concurrent);
            entry_take(p, e);
            continue;
        }
        pool_grow(pool, e);
        if (!may_be_passed(pool, e))
            return;
        while (next != NULL && !e->run->is_cast &&
               next->run->is_alone == e->run->is_alone &&
               needs_own_process(next) == needs_own_process(e))
            next = next->next;
    }
}

/* Long runs in all processes could keep a run that must be alone waiting for
 * hours. So one process is retired, and the run gets its successor. */
void sharing_make_way(struct pool *pool, int64_t now_ms)
{
    const struct census c = sharing_census(pool);
    struct entry *p = pool->clearing != NULL ? pool->clearing : c.emptiest;
    if (pool->first->run->is_alone &&
        now_ms >= pool->first->came_ms + TURN_MS &&
        c.n_alone + c.n_vacant == 0 && c.n_unused > 0 && p != NULL)
        entry_retire(p, "a run needs a process to itself");
    pool_feed(pool);
}
