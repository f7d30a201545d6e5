/* SPDX-License-Identifier: MIT */
/* What all calls have in common: the connection, Redis's clock, failures. */
#include "calls/calls.h"

#include "err.h"
#include "redis/connection/store.h"

#define RELOAD_MS 10 /* after a call that found no functions in Redis */

void worker_on_connected(struct worker *w, int connected)
{
    w->record.reconnects +=
        connected && !w->redis.is_connected && w->fleet.is_known;
    w->redis.is_connected = connected;
    if (!connected) {
        w->fleet.is_leader = 0;
        reaper_missed(&w->reaper, NULL);
        for (int i = 0; i < w->groups.n; i++)
            offer_forget(&w->groups.at[i]);
    } else {
        w->redis.parents_mono_ms = 0;
        w->fleet.due_mono_ms = 0;
        for (int i = 0; i < w->groups.n; i++) {
            struct worker_group *g = &w->groups.at[i];
            g->has_lease = g->functions.are_sent = 0;
            g->must_list = 1;
            g->is_hungry = 1;
            g->pause_mono_ms = 0;
            g->offer.is_denied = 0;
        }
    }
    worker_wake(w);
}

void call_heard(struct worker *w, struct worker_group *g,
                const struct redisReply *reply)
{
    int64_t redis_us = reply_i64(reply, 0);
    g->redis_off_us = redis_us - w->clock.mono_us();
    w->clock.redis_off_us = g->redis_off_us;
    g->heard_us = redis_us;
    reaper_saw_clock(&w->reaper, g->name, redis_us, w->clock.mono_ms());
}

/* Only this group rests: in a cluster, others may be well. */
void call_failed(struct worker *w, struct worker_group *g,
                 const struct stint_err *err, const char *verb)
{
    int is_usual = err->code == STINT_NOSCRIPT || err->code == STINT_UNKNOWN ||
                   err->code == STINT_UNREACHABLE;
    log_at(w->log, is_usual ? STINT_LOG_DEBUG : STINT_LOG_WARN,
           log_event("call"), log_text("verb", verb),
           log_text("group", g != NULL ? g->name : NULL),
           log_text("error", err->text));
    if (g != NULL && err->code == STINT_NOSCRIPT) {
        /* It did not happen, and the functions are loaded again. The lease
         * would not survive the longer pause if somebody flushes them often. */
        g->pause_mono_ms = w->clock.mono_ms() + RELOAD_MS;
    } else if (g != NULL) {
        g->pause_mono_ms = w->clock.mono_ms() +
                           (err->code == STINT_AUTH ? REFUSED_MS : BACK_OFF_MS);
        g->must_list = 1; /* it may have happened */
        offer_forget(g);
        if (err->code != STINT_LEASE)
            reaper_missed(&w->reaper, g->name);
    }
    worker_wake(w);
}
