/* SPDX-License-Identifier: MIT */
/* Decides which runs share a process, and who is to blame when it ends.
 *
 * A process that dies or blocks takes all its runs along, and the worker cannot
 * see which one caused it. So it releases them, and they keep their attempts.
 * When such a task comes again it runs alone, and then fails on its own. */
#include <jansson.h>

#include "pools.h"

#define DISPLACED_MAX (4 * CONCURRENCY_MAX)
/* A task that is known to be innocent gets one point for a release, any other
 * two. So even the innocent run alone in the end, and get finished. */
#define ALONE_POINTS 2

static json_int_t points_of(const struct pool_run *e)
{
    return json_integer_value(json_object_get(e->pool->displaced, e->run->id));
}

int sharing_is_alone(const struct pool_run *e)
{
    return points_of(e) >= ALONE_POINTS;
}

int sharing_is_concurrent(const struct place *p, const struct pool_run *e)
{
    return p->pool->how->concurrency > 1 && e->run->collection == NULL &&
           (json_is_true(p->concurrent) ||
            json_object_get(p->concurrent, e->run->function) != NULL);
}

static int place_has_room(const struct place *p)
{
    const struct child_pool *how = p->pool->how;
    return p->state == PLACE_BUSY && p->takes_more &&
           p->n_held < how->concurrency && p->resident.kid.pid > 0 &&
           !resident_is_behind(&p->resident) &&
           (how->max_tasks == 0 || p->n_runs + p->n_held < how->max_tasks);
}

struct place *sharing_find_place(struct pool *pool, const struct pool_run *e)
{
    struct place *best = NULL;
    if (pool->how->concurrency <= 1)
        return pool->idle;
    if (pool->n_held >= pool->pools->o.n_threads)
        return NULL;
    if (pool->idle != NULL || sharing_is_alone(e))
        return pool->idle;
    for (struct place *p = pool->places; p < pool->places + pool->n_places; p++)
        if (place_has_room(p) && (best == NULL || p->n_held < best->n_held) &&
            sharing_is_concurrent(p, e))
            best = p;
    return best;
}

struct place *sharing_find_unused(struct pool *pool)
{
    const struct pool_run *e = pool->first;
    struct place *unused = NULL, *busy = NULL;
    int n_used = 0, room = pool->pools->o.n_threads - pool->n_held;
    if (pool->how->at_first == 0)
        return NULL;
    for (int i = 0; i < pool->n_places && e != NULL && room > 0; i++) {
        struct place *p = &pool->places[i];
        if (p->state == PLACE_EMPTY && p->due_ms == INT64_MAX) {
            unused = p;
            continue;
        }
        n_used++;
        if (p->state == PLACE_BUSY) {
            busy = p;
        } else { /* its next process takes a waiting run */
            e = e->next;
            room--;
        }
    }
    if (e == NULL || room <= 0 || busy == NULL)
        return NULL;
    /* Runs that can share need more processes only for a while. */
    return sharing_is_concurrent(busy, e) && n_used >= 2 * pool->how->at_first
               ? NULL
               : unused;
}

/* Was it told to end while its process still answered? */
static int has_ignored(const struct pool_run *e)
{
    return e->ending != RUN_COMPLETED && e->place->n_pongs >= e->cancel_ping;
}

void sharing_judge(struct place *p)
{
    struct pool *pool = p->pool;
    int points = ALONE_POINTS;
    for (const struct pool_run *e = p->run; e != NULL; e = e->next)
        if (has_ignored(e))
            points = 1;
    for (struct pool_run *e = p->run; e != NULL; e = e->next) {
        e->is_displaced = e->had_company && e->ending != RUN_STOPPED &&
                          !has_ignored(e) &&
                          (e->ending == RUN_COMPLETED || p->n_held > 1);
        if (!e->is_concurrent)
            continue;
        if (json_object_size(pool->displaced) >= DISPLACED_MAX)
            json_object_clear(pool->displaced);
        json_object_set_new(pool->displaced, e->run->id,
                            json_integer(e->is_displaced ? points_of(e) + points
                                                         : ALONE_POINTS));
    }
}
