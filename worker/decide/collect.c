/* SPDX-License-Identifier: MIT */
/* Fills gatherings (held/gathering.h), and begins their calls. The first task
 * comes as any other, and brings the slot. A look then asks each part of the
 * group for tasks of that function only, until the part has none.
 *
 * Looks are repeated during the wait, and at its end. To block for the group's
 * marker instead would spin while tasks of other functions are due. */
#include "decide/decide.h"
#include "held/gathering.h"
#include "held/standing.h"

#define LOOK_MS 250

/* Negative if an assign brought more than its gathering took. The rest is a
 * gathering without a slot, which must neither grow nor begin. */
static int slots_left(const struct worker *w)
{
    return w->config->concurrency + w->slots.ahead - worker_used_slots(w);
}

static int gathering_may_grow(const struct worker *w, const struct gathering *g)
{
    return !g->is_closed && !worker_rests(w) && w->redis.is_connected &&
           g->config == w->config && w->held.n < HELD_MAX &&
           !standing_is_back(g->type, g->head);
}

/* Returns 1 if the look waits for a reply. */
static int gathering_look(struct worker *w, struct gathering *g, int64_t now_ms)
{
    if (g->parts_left == 0 && now_ms >= g->look_mono_ms) {
        g->parts_left = w->groups.n;
        g->look_mono_ms = now_ms >= g->due_mono_ms
                              ? INT64_MAX
                              : sooner(g->due_mono_ms, now_ms + LOOK_MS);
    }
    for (; g->parts_left > 0; g->parts_left--, g->part++) {
        struct worker_group *part = &w->groups.at[g->part % w->groups.n];
        if (part->head != g->head || part->stay != GROUP_SERVED ||
            !part->has_lease || part->must_list || part->is_listing)
            continue;
        if (part->assigning < ASSIGNING_MAX)
            call_assign_more(part, g);
        return 1;
    }
    return 0;
}

static int64_t gathering_tick(struct worker *w, struct gathering *g,
                              int64_t now_ms)
{
    if (g->call != NULL)
        return gathering_tick_timeouts(g, now_ms);
    if (g->is_asking)
        return INT64_MAX;
    if (gathering_may_grow(w, g)) {
        int may_look = slots_left(w) >= 0;
        if (may_look && gathering_look(w, g, now_ms))
            return INT64_MAX;
        if (now_ms < g->due_mono_ms)
            return sooner(g->due_mono_ms,
                          may_look ? g->look_mono_ms : INT64_MAX);
    }
    if (slots_left(w) + w->held.n_uncalled > worker_asked_slots(w))
        gathering_start(w, g, now_ms);
    return INT64_MAX;
}

int64_t collect_tick(struct worker *w, int64_t now_ms)
{
    int64_t next = INT64_MAX;
    for (struct gathering *g = w->held.gatherings; g != NULL; g = g->next)
        next = sooner(next, gathering_tick(w, g, now_ms));
    return next;
}
