/* SPDX-License-Identifier: MIT */
/* A worker takes only what it can start. Processes that stay may have less room
 * than the worker has slots, and each function has its own room. An assign has
 * one number for all its functions, so it names only those with room for all
 * that it asks for. Redis sets the tasks of the others aside, for any worker.
 *
 * - A narrow assign asks for as many as the function with the least room can
 *   start. This is the usual one.
 * - A wide assign asks for all free slots. It follows one that brought tasks of
 *   a function with much room, if more are due. It leaves functions out, so
 *   all groups are asked again after it, until a narrow one finds nothing. */
#include <limits.h>
#include <sys/param.h>

#include "decide/decide.h"
#include "held/gathering.h"

#define WIDE_MAX 8 /* wide assigns in a row */

/* ---- Looking ------------------------------------------------------------- */

static int has_function_marker(const struct worker *w)
{
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].has_function_marker)
            return 1;
    return 0;
}

/* Returns how many held tasks will still need one of the pool's processes. */
static int pool_claims(const struct worker *w, const struct child_pool *pool)
{
    int n = 0;
    for (const struct held *h = w->held.in[HELD_STARTING].first; h; h = h->next)
        n += h->type->pool == pool;
    for (const struct gathering *g = w->held.gatherings; g; g = g->next)
        n += g->call == NULL && g->type->pool == pool;
    return n;
}

static int room_of(const struct worker *w, const struct room_query *q,
                   int claims)
{
    int n = q->n - claims;
    if (q->is_down)
        return ROOM_DOWN;
    if (q->n + q->n_taken >= w->config->concurrency)
        return INT_MAX; /* the slots are the tighter bound */
    if (q->is_brisk && !w->slots.is_held_back)
        n += q->n_ahead > w->slots.ahead ? q->n_ahead : w->slots.ahead;
    return n > 0 ? n : 0;
}

/* Notes how much of the function's room is ready, and takes from q->n what it
 * may not use now. */
static void ready_note(struct worker *w, struct task_type *t,
                       struct room_query *q, int claims)
{
    t->ready = MAX(q->n - q->n_unready - claims, 0);
    t->may_grow = q->n_unready > 0;
    t->shares = q->shares;
    if (t->ready > 0)
        t->rest_mono_ms = 0;
    t->is_awaited = q->is_closed && t->rest_mono_ms != 0;
    if (t->may_grow && w->clock.mono_ms() < t->rest_mono_ms)
        q->n -= q->n_unready;
    else
        q->n -= MIN(q->n_unready, t->n_awaiting);
}

static void room_note(struct worker *w, struct task_type *t)
{
    struct worker_rooms *r = &w->rooms;
    int least = t->back_room > 0 ? t->back_room : t->room;
    r->is_tight |= t->back_room != INT_MAX;
    r->ready = MIN(r->ready, t->ready);
    r->n_full += t->room == 0 || t->back_room == 0;
    r->n_down += t->room == ROOM_DOWN;
    if (t->room > r->widest)
        r->widest = t->room;
    if (least > 0 && (r->narrowest == 0 || least < r->narrowest))
        r->narrowest = least;
    if (!t->is_omitted || t->room <= 0)
        return;
    t->is_omitted = 0;
    for (int i = 0; i < w->groups.n; i++)
        w->groups.at[i].is_hungry = 1;
}

/* Releases the prefetched tasks of functions that are down, or from which the
 * worker stands back. They would wait here until that is over. */
static void prefetched_release(struct worker *w)
{
    for (struct held *h = w->held.in[HELD_ASSIGNED].first, *next; h; h = next) {
        next = h->next;
        if (h->config == w->config && type_room(h->type, h->group) < 0)
            held_move(&w->held, h, HELD_DONE);
    }
}

/* Returns a number that changes if we name the function to other parts. */
static int naming_of(const struct task_type *t)
{
    return (t->room >= 0) + (t->back_room >= 0);
}

/* Sets the worker's trouble if the answer names one, and returns 1 then. */
static int trouble_note(struct worker *w, const struct room_query *q)
{
    if (q->fault != NULL)
        trouble_set(w, "tasks", "it cannot load its tasks: %s", q->fault);
    else if (q->lack != NULL)
        trouble_set(w, "tasks", "it cannot run %s: %s", q->function, q->lack);
    else if (q->is_loading)
        trouble_set(w, "tasks", "it is still loading its tasks");
    else if (q->is_stalled)
        trouble_set(w, "tasks",
                    "it takes no tasks until the runs of a retired process, "
                    "or runs that must be alone, have ended");
    else if (q->has_turns)
        trouble_set(w, "tasks",
                    "runs of a disturbed process wait for their turns to run "
                    "alone. With more --processes, more of them run at once");
    else
        return 0;
    return 1;
}

/* Asks the function's executor. Returns 0 if that has no bound but the
 * slots. */
static int room_ask(const struct worker *w, const struct task_type *t,
                    struct room_query *q)
{
    struct executor *e = w->config->executors[t->runs_on];
    if (e->ops->room == NULL)
        return 0;
    *q = (struct room_query){.how = config_how(t),
                             .function = t->name,
                             .collects = t->collect.tasks > 0,
                             .look = w->rooms.look};
    e->ops->room(e, q);
    return 1;
}

void rooms_look(struct worker *w)
{
    struct worker_rooms *r = &w->rooms;
    const struct config *c = w->config;
    const struct child_pool *pool = NULL;
    struct room_query q;
    int claims = 0, has_trouble = 0, has_marker = has_function_marker(w);
    int n_unloaded = 0;
    int may_be_tight = c->n_pools > 0 || c->executors[EXECUTOR_PROGRAM] ||
                       w->config->standings.has_rows;
    r->is_tight = r->narrowest = r->n_full = r->n_down = r->n_starting = 0;
    r->is_growing = 0;
    r->widest = r->least = ROOM_DOWN;
    r->ready = INT_MAX;
    r->look++;
    if (c->awaits_functions && room_ask(w, &c->any, &q)) {
        q.lack = NULL; /* "*" is no function that a child could lack. */
        has_trouble = trouble_note(w, &q);
    }
    for (int i = 0; i < c->n_types && may_be_tight; i++) {
        struct task_type *t = &c->types[i];
        int naming = naming_of(t);
        t->room = t->ready = INT_MAX;
        t->has_marker &= has_marker;
        if (room_ask(w, t, &q)) {
            claims = t->pool == pool ? claims : pool_claims(w, t->pool);
            pool = t->pool;
            ready_note(w, t, &q, claims);
            t->room = room_of(w, &q, claims);
            n_unloaded += q.is_unloaded;
            r->n_starting += q.is_starting;
            r->is_growing |= q.is_growing;
            has_trouble = has_trouble || trouble_note(w, &q);
        }
        standing_limit_room(w, t);
        if (naming != naming_of(t)) /* See functions_name. */
            for (int k = 0; k < w->groups.n; k++)
                w->groups.at[k].offer.has_functions = 0;
        room_note(w, t);
    }
    if (!w->has_loaded && !c->awaits_functions && n_unloaded < c->n_types) {
        w->has_loaded = 1;
        w->fleet.due_mono_ms = 0; /* Publish that at once. */
    }
    if (!has_trouble)
        trouble_clear(w, "tasks");
    if (r->n_down > 0 || c->standings.n_back > 0)
        prefetched_release(w);
}

void rooms_expect(const struct worker *w, const struct task_type *t, int n)
{
    struct executor *e = w->config->executors[t->runs_on];
    const struct room_query q = {.how = config_how(t),
                                 .function = t->name,
                                 .collects = t->collect.tasks > 0};
    for (const struct held *h = w->held.in[HELD_STARTING].first; h; h = h->next)
        n -= h->type->pool == t->pool && h->type->shares != t->shares;
    if (e->ops->expect != NULL)
        e->ops->expect(e, &q, n + pool_claims(w, t->pool));
}

/* ---- Choosing ------------------------------------------------------------ */

int rooms_for_any(const struct worker *w)
{
    const struct worker_rooms *r = &w->rooms;
    return r->is_tight && (r->n_full + r->n_down > 0 || r->widest < 0)
               ? 0
               : r->ready;
}

int rooms_are_asked_for(const struct worker *w)
{
    const struct worker_rooms *r = &w->rooms;
    return r->is_tight && r->narrowest > 0 &&
           r->narrowest <= worker_asked_slots(w);
}

int rooms_prefetch(const struct worker *w)
{
    if (w->is_disabled || w->slots.are_slow || worker_is_quick(w) ||
        (w->rooms.is_tight && w->rooms.widest < 0))
        return 0;
    /* A group cannot take its share while its assign is under way. */
    for (int i = 0; w->slots.prefetch > 0 && i < w->groups.n; i++) {
        const struct worker_group *g = &w->groups.at[i];
        if (g->assigning > 0 || (g->lost_prefetched && g->stay == GROUP_SERVED))
            return 0;
    }
    /* Each task costs a `start`, so several must share an `assign`. */
    int n = w->slots.prefetch - w->held.in[HELD_ASSIGNED].n;
    return worker_has_backlog(w) && n > 0 && n < w->slots.prefetch / 2 ? 0 : n;
}

/* Returns 1 if the next assign may be wide. It may not while we have a
 * function's marker, because a wide assign might leave that function out. */
static int may_go_wide(const struct worker *w)
{
    return !has_function_marker(w) && worker_has_backlog(w) &&
           w->rooms.took_wide && w->rooms.n_wide < WIDE_MAX;
}

int rooms_choose(struct worker *w, int slots)
{
    struct worker_rooms *r = &w->rooms;
    if (!r->is_tight || slots == 0)
        return slots;
    /* Only an assign without slots prefetches for a function without room. It
     * goes first, so that the group whose turn it is gets that room. */
    if (r->n_full > 0 && rooms_prefetch(w) > 0)
        return 0;
    int narrow = r->narrowest - worker_asked_slots(w);
    r->n_wide = narrow < slots && may_go_wide(w) ? r->n_wide + 1 : 0;
    return r->n_wide > 0 || slots < narrow ? slots : narrow;
}

static int would_omit_marked(const struct worker_group *g, int least)
{
    const struct config *c = g->worker->config;
    for (int i = 0; i < c->n_types; i++)
        if (c->types[i].has_marker && type_room(&c->types[i], g) < least)
            return 1;
    return 0;
}

void rooms_assign(struct worker *w, struct worker_group *g, int least, int n,
                  int n_prefetch)
{
    struct worker_rooms *r = &w->rooms;
    int has_casts = g->has_casts && worker_free_casts(w) > 0;
    if (!r->is_tight) {
        call_assign(w, g, n, n_prefetch);
        return;
    }
    if (n == 0)
        least = 0;
    if (g->has_function_marker && would_omit_marked(g, least)) {
        /* Only an assign that names the marker's function passes the marker
         * on. */
        least = ROOM_DOWN;
        n = n_prefetch = 0;
    } else if (has_casts && (least > 0 || w->config->standings.n_back > 0)) {
        least = ROOM_BACK;
        n = n_prefetch = 0;
    }
    for (int i = 0; i < w->config->n_types; i++)
        if (type_room(&w->config->types[i], g) < least)
            type_omit(&w->config->types[i], g);
    r->least = least;
    call_assign(w, g, n, n_prefetch);
    r->least = ROOM_DOWN;
    g->is_hungry |= n + n_prefetch == 0;
}

int rooms_keep_tasks_waiting(const struct worker *w)
{
    for (int i = 0; w->rooms.n_full > 0 && i < w->config->n_types; i++)
        if (w->config->types[i].is_omitted && w->config->types[i].room == 0)
            return 1;
    return 0;
}
