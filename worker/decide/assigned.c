/* SPDX-License-Identifier: MIT */
/* What becomes of ASSIGNED tasks. A task is ASSIGNED if it was prefetched, if it
 * needs a further process, or if it was taken ahead and depends on the moment of
 * its start. Redis checks its rate, its stop_time and a pause at the verb start,
 * which is called when its function can begin.
 *
 * A task that has waited for WAIT_MS goes back, so that another worker can run
 * it. A prefetched one stays if its group has no other worker. So does one that
 * has come back to a worker which clears its only process for it, while no other
 * worker is idle. Such a worker takes nothing else, and a task that went round
 * would stop all workers. */
#include <sys/param.h>

#include "decide/decide.h"

/* After that, its function takes no task for a further process for so long. It
 * is less than TURN_MS, so that a pool goes on clearing a process. */
#define REST_MS 2000

static int idle_slots(const struct worker *w)
{
    return w->config->concurrency - worker_used_slots(w);
}

static int lacks_process(const struct worker *w, const struct held *h)
{
    return h->config == w->config && h->type->may_grow && h->type->ready == 0;
}

static struct task_type *type_of(const struct worker *w, const struct held *h)
{
    return &w->config->types[h->type - w->config->types];
}

/* Starts tasks in free slots, in the order in which they came. Returns how many
 * it has started. */
static int assigned_start(struct worker *w)
{
    int slots = idle_slots(w);
    if (w->rooms.is_tight)
        slots = MIN(slots, w->rooms.narrowest);
    for (const struct held *h = w->held.in[HELD_ASSIGNED].first;
         h != NULL && slots > 1 && w->config->n_pools > 0; h = h->next)
        if (held_needs_ready(w, h) && h->type->ready > 0)
            slots = MIN(slots, h->type->ready);
    return slots > 0 ? call_starts(w, slots) : 0;
}

/* Releases the tasks that have waited too long. Returns when the next one has. */
static int64_t assigned_release(struct worker *w, int64_t now_ms)
{
    int64_t next_ms = INT64_MAX;
    int n_kept = 0, is_awaited = 0;
    for (struct held *h = w->held.in[HELD_ASSIGNED].first, *next; h; h = next) {
        next = h->next;
        if (!h->group->has_others && n_kept++ < w->slots.prefetch)
            continue;
        if (now_ms < h->run_mono_ms + WAIT_MS) {
            next_ms = sooner(next_ms, h->run_mono_ms + WAIT_MS);
            continue;
        }
        if (lacks_process(w, h) && h->type->is_awaited && !is_awaited &&
            !h->group->has_idle) {
            is_awaited = 1;
            next_ms = sooner(next_ms, now_ms + REST_MS);
            continue;
        }
        if (lacks_process(w, h))
            type_of(w, h)->rest_mono_ms = w->rooms.rest_mono_ms =
                now_ms + REST_MS;
        assigned_lose(h->group);
        w->slots.are_slow |= h->group->has_others;
        held_move(&w->held, h, HELD_DONE);
        worker_wake(w);
    }
    return next_ms;
}

/* Counts the tasks that have a slot and lack a process, and tells their pools. */
static void assigned_await(struct worker *w)
{
    const struct config *c = w->config;
    int slots = idle_slots(w);
    for (int i = 0; i < c->n_types; i++)
        c->types[i].n_awaiting = 0;
    w->slots.is_held_back =
        worker_surplus(w) > 0 ||
        (worker_is_quick(w) && w->held.in[HELD_ASSIGNED].n > 0);
    for (const struct held *h = w->held.in[HELD_ASSIGNED].first; h;
         h = h->next) {
        w->slots.is_held_back |= held_needs_ready(w, h);
        if (lacks_process(w, h) && slots-- > 0)
            type_of(w, h)->n_awaiting++;
    }
    for (int i = 0; i < c->n_types; i++) {
        /* Those of the pool so far that need the same kind of room. */
        int n = 0;
        for (int k = 0; k <= i && c->types[i].n_awaiting > 0; k++)
            if (c->types[k].pool == c->types[i].pool &&
                c->types[k].shares == c->types[i].shares)
                n += c->types[k].n_awaiting;
        if (n > 0)
            rooms_expect(w, &c->types[i], n);
    }
}

int64_t assigned_tick(struct worker *w, int64_t now_ms)
{
    int64_t next_ms = INT64_MAX;
    if (w->held.in[HELD_ASSIGNED].n > 0 || w->slots.is_held_back) {
        if (!w->is_disabled && assigned_start(w) > 0)
            rooms_look(w);
        next_ms = assigned_release(w, now_ms);
        assigned_await(w);
        if (w->config->n_pools > 0)
            rooms_look(w);
    }
    return now_ms < w->rooms.rest_mono_ms
               ? sooner(next_ms, w->rooms.rest_mono_ms)
               : next_ms;
}
