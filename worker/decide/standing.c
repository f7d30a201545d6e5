/* SPDX-License-Identifier: MIT */
/* The timing of standing back (held/standing.c): when the worker asks Redis, when
 * a trial is due, and what room a function has meanwhile. */
#include <limits.h>
#include <sys/param.h>

#include "decide/decide.h"
#include "held/standing.h"

/* An idle fleet hands a task to the worker that has offered last. Without a new
 * offer, a worker that has been fixed might never get its trial. */
static void offers_renew(struct worker *w)
{
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].offer.stage == OFFER_OPEN)
            call_close_offer(w, &w->groups.at[i]);
}

static int64_t trials_tick(struct worker *w, struct task_type *t,
                           int64_t now_ms)
{
    struct standing *s = &t->standing;
    int64_t end_ms = s->completed_mono_ms + STANDING_LONG_MS;
    if (now_ms >= end_ms) {
        standing_end(w, t, "no worker has completed it for ten minutes");
        s->stalled_mono_ms = now_ms;
        s->was_refused = true;
        return INT64_MAX;
    }
    if (!s->may_try && now_ms >= s->trial_mono_ms) {
        s->may_try = true;
        s->ask_mono_ms = now_ms; /* By now, others may have had the row, too. */
    }
    return s->may_try ? end_ms : sooner(end_ms, s->trial_mono_ms);
}

static int64_t questions_tick(struct worker *w, struct task_type *t,
                              int64_t now_ms)
{
    struct standing *s = &t->standing;
    if (s->n_calls > 0)
        return INT64_MAX; /* A reply will ask for a tick. */
    if (s->stage == STANDING_IN && s->is_listed)
        call_stand_back_end(w, t);
    if (s->stage == STANDING_IN && !s->must_ask)
        return INT64_MAX;
    if (s->stage != STANDING_ASKING && now_ms < s->ask_mono_ms)
        return s->ask_mono_ms;
    if (s->may_try)
        offers_renew(w);
    call_stand_back(w, t);
    return INT64_MAX;
}

int64_t standing_tick(struct worker *w, int64_t now_ms)
{
    int64_t next = INT64_MAX;
    for (int i = 0; w->config->standings.has_rows && i < w->config->n_types;
         i++) {
        struct task_type *t = &w->config->types[i];
        if (t->standing.stage == STANDING_BACK)
            next = sooner(next, trials_tick(w, t, now_ms));
        next = sooner(next, questions_tick(w, t, now_ms));
    }
    return next;
}

static bool is_starting(const struct worker *w, const struct task_type *t)
{
    for (const struct held *h = w->held.in[HELD_STARTING].first; h; h = h->next)
        if (h->type == t && !h->is_cast && standing_is_back(t, h->group))
            return true;
    return false;
}

void standing_limit_room(const struct worker *w, struct task_type *t)
{
    struct standing *s = &t->standing;
    int most = s->stage == STANDING_IN       ? INT_MAX
               : s->stage == STANDING_ASKING ? 0
               : !s->may_try                 ? ROOM_BACK
               : is_starting(w, t)           ? 0
                                             : 1;
    t->back_room = MIN(t->room, most);
    if (s->stage != STANDING_BACK || s->n_refusing == 0)
        t->room = t->back_room;
    t->is_omitted |= most > 0 ? s->has_left_tasks : t->room <= 0;
    s->has_left_tasks = most <= 0;
}
