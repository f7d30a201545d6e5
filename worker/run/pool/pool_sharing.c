/* SPDX-License-Identifier: MIT */
/* Decides which runs share a process, and who is to blame when it ends.
 *
 * A process that dies or blocks takes all its runs along, and the worker cannot
 * see which one caused it. So it releases them, and they keep their attempts.
 * When such a task comes again it runs alone, and then fails on its own.
 *
 * The same holds when something that runs may share was ended or has broken.
 * The process is retired, and its runs are exposed: those that fail or time out
 * there are released. Points bound how often that happens to a task. */
#include <jansson.h>

#include "pools.h"

#define DISPLACED_MAX (4 * CONCURRENCY_MAX)
/* A task that is known to be innocent gets one point for a release, any other
 * two. So even the innocent run alone in the end, and get finished. */
#define ALONE_POINTS 2
/* A task that is answered with "unsure" goes back twice, and then fails. */
#define UNSURE_POINTS (2 * ALONE_POINTS)

static json_int_t points_of(const struct pool_run *e)
{
    return json_integer_value(json_object_get(e->pool->displaced, e->run->id));
}

static void points_set(const struct pool_run *e, json_int_t points)
{
    if (json_object_size(e->pool->displaced) >= DISPLACED_MAX)
        json_object_clear(e->pool->displaced);
    json_object_set_new(e->pool->displaced, e->run->id, json_integer(points));
}

int sharing_is_alone(const struct pool_run *e)
{
    return points_of(e) >= ALONE_POINTS;
}

int sharing_is_concurrent(const struct place *p, const struct pool_run *e)
{
    const struct child_pool *how = p->pool->how;
    /* The concurrency of "*" follows the cores, and its frames must not. */
    return (how->concurrency > 1 || how->reports) &&
           e->run->collection == NULL &&
           (json_is_true(p->concurrent) ||
            json_object_get(p->concurrent, e->run->function) != NULL);
}

int sharing_room(const struct place *p)
{
    const struct child_pool *how = p->pool->how;
    int64_t n = how->concurrency;
    if (p->state != PLACE_BUSY || !p->takes_more ||
        resident_has_ended(&p->resident))
        return 0;
    if (how->max_tasks > 0 && how->max_tasks - p->n_runs < n)
        n = how->max_tasks - p->n_runs;
    return n > p->n_held ? (int)n - p->n_held : 0;
}

static int place_has_room(const struct place *p)
{
    return sharing_room(p) > 0 && !resident_is_behind(&p->resident);
}

/* Runs that can share need more processes only for a while. Processes that take
 * no more runs do not count. */
int sharing_spare(const struct pool *pool)
{
    int n = 2 * pool->how->at_first;
    if (pool->how->widest > 0)
        return width_spare(pool);
    for (const struct place *p = pool->places;
         n > 0 && p < pool->places + pool->n_places; p++)
        n -= !place_is_unused(p) && (p->state != PLACE_BUSY || p->takes_more);
    return n;
}

struct place *sharing_find_place(struct pool *pool, const struct pool_run *e)
{
    struct place *best = NULL;
    if (pool->how->concurrency <= 1)
        return pool->idle;
    if (pool->n_held >= pool->pools->o.n_threads)
        return NULL;
    if (pool->how->widest > 0 && !sharing_is_alone(e))
        return width_find_place(pool, e);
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
    int room = pool->pools->o.n_threads - pool->n_held;
    if (pool->how->at_first == 0 || pool->fault[0] != '\0')
        return NULL;
    for (int i = 0; i < pool->n_places && e != NULL && room > 0; i++) {
        struct place *p = &pool->places[i];
        if (place_is_unused(p)) {
            unused = p;
            continue;
        }
        if (p->state == PLACE_BUSY) {
            busy = p;
        } else { /* its next process takes a waiting run */
            e = e->next;
            room--;
        }
    }
    if (e == NULL || room <= 0 || busy == NULL)
        return NULL;
    int can_share = sharing_is_concurrent(busy, e) && !sharing_is_alone(e);
    return can_share && sharing_spare(pool) == 0 ? NULL : unused;
}

/* Was it told to end while its process still answered? */
static int has_ignored(const struct pool_run *e)
{
    return e->ending != RUN_COMPLETED && e->place->n_pongs >= e->cancel_ping;
}

void sharing_judge(struct place *p)
{
    int points = ALONE_POINTS;
    for (const struct pool_run *e = p->run; e != NULL; e = e->next)
        if (has_ignored(e))
            points = 1;
    for (struct pool_run *e = p->run; e != NULL; e = e->next) {
        sharing_judge_exposed(e, 0);
        if (e->is_displaced)
            continue;
        e->is_displaced = e->had_company && e->ending != RUN_STOPPED &&
                          !has_ignored(e) &&
                          (e->ending == RUN_COMPLETED || p->n_held > 1);
        if (e->is_concurrent)
            points_set(e,
                       e->is_displaced ? points_of(e) + points : ALONE_POINTS);
    }
}

static void failure_excuse(struct pool_run *e, int points)
{
    if (e->is_displaced || points_of(e) >= UNSURE_POINTS)
        return;
    e->is_displaced = 1;
    points_set(e, points_of(e) + points);
}

void sharing_judge_unsure(struct pool_run *e)
{
    if (e->ending == RUN_COMPLETED)
        failure_excuse(e, ALONE_POINTS);
}

/* A run that fails is likely innocent, so it need not run alone at once. A run
 * with programs of its own at its timeout has waited for these. */
void sharing_judge_exposed(struct pool_run *e, int has_failed)
{
    if (e->is_exposed && e->ending == RUN_COMPLETED && has_failed)
        failure_excuse(e, 1);
    else if (e->is_exposed && e->ending == RUN_TIMEOUT && !e->has_programs)
        failure_excuse(e, ALONE_POINTS);
}
