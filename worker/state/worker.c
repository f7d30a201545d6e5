/* SPDX-License-Identifier: MIT */
/* Questions about a worker's state. Nothing here changes it. */
#include "worker.h"

#define QUICK_AHEAD_MIN 8

int worker_rests(const struct worker *w)
{
    return w->is_disabled || w->stop.n_asked > 0;
}

const char *worker_status(const struct worker *w)
{
    return w->stop.n_asked > 1   ? "KILLED"
           : w->stop.n_asked > 0 ? "TERMINATING"
           : w->is_disabled      ? "DISABLED"
                                 : "ACTIVE";
}

int worker_used_slots(const struct worker *w)
{
    return w->held.in[HELD_RUNNING].n + w->held.in[HELD_STARTING].n -
           w->held.slotless + w->held.in[HELD_OVERSTAYED].n -
           w->held.n_gathered + w->held.n_gatherings;
}

int worker_overstays(const struct worker *w)
{
    int n = w->held.in[HELD_OVERSTAYED].n;
    for (int i = 0; i < EXECUTOR_N; i++)
        if (w->config->executors[i] != NULL)
            n += w->config->executors[i]->n_written_off;
    return n;
}

int worker_offered_slots(const struct worker *w)
{
    int n = 0;
    for (int i = 0; i < w->groups.n; i++)
        n += w->groups.at[i].offer.stage != OFFER_NONE;
    return n;
}

int worker_asked_slots(const struct worker *w)
{
    int n = worker_offered_slots(w);
    for (int i = 0; i < w->groups.n; i++)
        for (int k = 0; k < w->groups.at[i].assigning; k++)
            n += w->groups.at[i].asks[k].n;
    return n;
}

int worker_ahead(const struct worker *w)
{
    return w->slots.is_held_back ? 0 : w->slots.ahead;
}

int worker_is_quick(const struct worker *w)
{
    return w->slots.ahead >= QUICK_AHEAD_MIN;
}

int worker_surplus(const struct worker *w)
{
    int n = w->held.in[HELD_ASSIGNED].n - w->slots.prefetch;
    return n > 0 ? n : 0;
}

int worker_free_slots(const struct worker *w)
{
    int n = w->config->concurrency + worker_ahead(w) - worker_surplus(w);
    if (n > HELD_MAX - w->held.n)
        n = HELD_MAX - w->held.n;
    n -= worker_used_slots(w);
    if (w->rooms.is_tight && n > w->rooms.widest)
        n = w->rooms.widest;
    n -= worker_asked_slots(w);
    return n > 0 ? n : 0;
}

int worker_free_casts(const struct worker *w)
{
    int n = w->config->casts - w->held.casts;
    if (w->rooms.is_tight && w->rooms.widest == ROOM_DOWN)
        return 0;
    return n > 0 ? n : 0;
}

int worker_has_backlog(const struct worker *w)
{
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].has_more && w->groups.at[i].stay == GROUP_SERVED)
            return 1;
    return 0;
}

int64_t group_share_cost(const struct worker_group *g, int n)
{
    int weight = g->head->share.weight; /* It is 0 if we leave the group. */
    return weight > 0 ? n * SHARE_UNIT / weight : 0;
}

int64_t worker_redis_ms(const struct worker *w)
{
    return (w->clock.mono_us() + w->clock.redis_off_us) / 1000;
}

int64_t worker_group_mono_ms(const struct worker_group *g, int64_t redis_ms)
{
    return (redis_ms * 1000 - g->redis_off_us + 999) / 1000;
}
