/* SPDX-License-Identifier: MIT */
/* When a worker offers a slot to a group, and when it takes the offer back: see
 * calls/offer.c. Tasks that wait come before tasks that may come. */
#include "decide/decide.h"

/* close_offer looks for its task among those that we hold. */
#define OFFER_HELD_MAX 200

static int worker_may_offer(const struct worker *w)
{
    return !worker_rests(w) && !w->slots.never_offers &&
           w->slots.prefetch == 0 && w->held.n_uncalled == 0 &&
           w->held.n <= OFFER_HELD_MAX && rooms_for_any(w) > 0;
}

static int group_may_offer(const struct worker_group *g)
{
    return g->stay == GROUP_SERVED && g->has_lease && !g->must_list &&
           !g->is_listing && !g->offer.is_denied && wakeups_hear_signals(g) &&
           group_knows_functions(g);
}

static int has_waiting(const struct worker *w)
{
    for (int i = 0; i < w->groups.n; i++)
        if (share_wants(&w->groups.at[i], 0))
            return 1;
    return 0;
}

/* A worker of several groups keeps one slot for whichever has a task. */
static int offers_room(const struct worker *w)
{
    if (!worker_may_offer(w) || has_waiting(w) || worker_has_backlog(w))
        return 0;
    int n = w->config->concurrency - worker_used_slots(w);
    return (n < rooms_for_any(w) ? n : rooms_for_any(w)) -
           worker_asked_slots(w) - (w->groups.n > 1);
}

int offer_fits_report(const struct worker_group *g)
{
    return g->offer.stage == OFFER_NONE && g->offer.has_functions &&
           group_may_offer(g) && offers_room(g->worker) > 0;
}

/* Redis sets a task aside if some worker cannot run it. Unless Redis knows that
 * we serve its function, the task counts as unknown, and loses the slots of its
 * limits. */
static void functions_name(struct worker *w)
{
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        if (!g->offer.has_functions && g->offer.stage == OFFER_NONE &&
            group_may_offer(g))
            call_offer_nothing(w, g);
    }
}

int64_t offers_tick_open(struct worker *w, int64_t now_ms)
{
    int64_t next = INT64_MAX;
    /* A busy worker offers only when it reports, so long runs spread evenly. */
    int room = worker_used_slots(w) > 0 ? 0 : offers_room(w);
    for (int i = 0; i < w->groups.n && room > 0; i++) {
        struct worker_group *g = &w->groups.at[i];
        if (g->offer.stage != OFFER_NONE || !group_may_offer(g))
            continue;
        if (now_ms < g->offer.mono_ms + OFFER_PAUSE_MS) {
            next = sooner(next, g->offer.mono_ms + OFFER_PAUSE_MS);
        } else {
            call_offer(w, g);
            room--;
        }
    }
    functions_name(w);
    return next;
}

void offers_tick_close(struct worker *w, int64_t now_ms)
{
    if (worker_offered_slots(w) == 0)
        return;
    int all = !worker_may_offer(w) || worker_has_backlog(w) ||
              (has_waiting(w) &&
               (worker_free_slots(w) == 0 || rooms_are_asked_for(w)));
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        /* Tasks go past an old offer: Redis may have lost it. */
        int is_passed =
            g->is_hungry && now_ms - g->offer.mono_ms > w->times.lease_ms;
        if (g->offer.stage == OFFER_OPEN &&
            (all || is_passed || !g->offer.has_functions ||
             !group_may_offer(g)))
            call_close_offer(w, g);
    }
}
