/* SPDX-License-Identifier: MIT */
/* Renews the lease on a group, and compares what we hold with what Redis says
 * we hold. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"

#define LISTS_MAX 3 /* heartbeats in a row that list what we hold */

/* ---- The reply ----------------------------------------------------------- */

/* Both sides count what we hold. When the reply comes, all calls before this
 * heartbeat were answered, and none after it was made. The numbers differ if,
 * for example, an assign was lost with its connection. The next heartbeat then
 * lists what we hold, because otherwise that task would stay ours for ever.
 * After LISTS_MAX lists in a row, lists go out at the usual pace. */
static void counts_compare(const struct worker *w, struct worker_group *g,
                           int64_t n_redis)
{
    if (n_redis != held_count(&w->held, g) && g->n_lists < LISTS_MAX)
        g->must_list = 1;
}

static void lease_renew(struct worker_group *g, int is_new, int was_listed)
{
    struct worker *w = g->worker;
    if (w->clock.mono_ms() - g->sent_mono_ms > w->times.lease_ms / 2)
        reaper_was_away(&w->reaper, w->clock.mono_ms()); /* Redis stood still */
    if (g->leased_mono_ms < g->sent_mono_ms) /* else see slow_link.c */
        g->leased_mono_ms = g->sent_mono_ms;
    w->record.leases_lost += is_new && g->had_lease;
    g->had_lease = 1;
    g->functions.are_sent &= !is_new;
    if (is_new)
        offer_forget(g);
    if (is_new && !was_listed && w->held.n > 0)
        g->must_list = 1; /* what we hold may have been given to others */
    else
        g->has_lease = 1;
}

/* Drops the tasks that are not ours any more. The reply has the id and the
 * ticket of each, from element i to `end`. A run goes on if no other run can
 * take its place. */
static void stale_drop(struct worker_group *g, const struct redisReply *reply,
                       size_t i, size_t end)
{
    struct worker *w = g->worker;
    size_t len;
    for (; i + 1 < end; i += 2) {
        struct held *h = held_find(&w->held, reply_str(reply, i, &len),
                                   reply_str(reply, i + 1, &len));
        if (h == NULL || h->group != g || h->is_lost ||
            (h->state == HELD_RUNNING && h->type->is_irreplaceable))
            continue;
        log_warn(w->log, log_event("stale"), log_text("id", h->run.id),
                 log_text("function", h->run.function),
                 log_text("text", "not ours any more"));
        if (h->state == HELD_RUNNING)
            w->record.run_lost_ms = g->heard_us / 1000;
        if (h->state == HELD_ASSIGNED)
            assigned_lose(g);
        held_drop(w, h);
    }
}

/* A full worker does not wait for markers, and no worker waits on all of many
 * parts. It learns of due tasks here. */
static void due_hear(struct worker_group *g, const char *words)
{
    const struct worker_wait *wait = wakeups_find(g, 1);
    g->is_hungry |=
        (wait == NULL || !wait->is_waiting) && strstr(words, "due") != NULL;
}

static void unset_hear(struct worker_group *g, const char *words)
{
    int has_unset = strstr(words, "unset") != NULL;
    if (has_unset && !g->has_unset_limits)
        log_warn(g->worker->log, log_event("limit"),
                 log_text("group", g->shown),
                 log_text("text", "tasks wait for a limit that has no settings "
                                  "in this group: stint doctor names it"));
    g->has_unset_limits = has_unset;
}

/* A worker that comes back after its lease has ended may have missed broadcasts.
 * Redis names the last one. */
static void fired_hear(struct worker_group *g, const char *words)
{
    const char *at = strstr(words, " fired=");
    char *id = NULL;
    int64_t fired_ms = at ? strtoll(at + strlen(" fired="), &id, 10) : 0;
    if (g->cast_ms == 0 || fired_ms <= g->cast_ms || id == NULL || *id != ':' ||
        worker_rests(g->worker))
        return;
    g->cast_ms = fired_ms;
    log_warn(g->worker->log, log_event("missed_broadcast"),
             log_text("group", g->shown), log_text("id", id + 1),
             log_text("text", "this worker was cut off, and has not run this "
                              "broadcast. It may have missed earlier ones"));
}

/* A schedule may have two runs here, if the first was given up but goes on. */
static void stop_hear(struct worker_group *g, const char *id)
{
    struct worker *w = g->worker;
    struct held *last = NULL;
    for (int s = 0; s < HELD_N; s++)
        for (struct held *h = w->held.in[s].first; h != NULL; h = h->next)
            if (h->group == g && strcmp(h->run.id, id) == 0 &&
                (last == NULL || h->record.fence > last->record.fence))
                last = h;
    if (last != NULL)
        held_stop(w, last);
}

static void on_heartbeat(const struct redisReply *reply,
                         const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    struct worker *w = g->worker;
    int was_listed = g->is_listing;
    size_t len;
    g->is_beating = g->is_listing = 0;
    if (g->is_parting && reply != NULL) {
        group_has_parted(g);
        return;
    }
    g->is_parting = 0;
    if (reply == NULL) {
        int must_list =
            g->must_list || was_listed || g->offer.stage != OFFER_NONE;
        call_failed(w, g, err, "heartbeat");
        g->must_list = must_list;
        return;
    }
    call_heard(w, g, reply);
    int is_new = strcmp(reply_str(reply, 1, &len), "NEW") == 0;
    /* If our lease had run out, an earlier heartbeat may have renewed it, whose
     * reply was lost. Redis repeats the news of that reply for a list. */
    int may_lack_news =
        !is_new && !was_listed && g->had_lease &&
        w->clock.mono_ms() - g->leased_mono_ms >= w->times.lease_ms;
    g->must_list |= may_lack_news;
    lease_renew(g, is_new, was_listed);
    if (reply_i64(reply, 2) == 1)
        /* A lease has ended. Look ourselves, because the dead worker may be the
         * leader. */
        reaper_look(&w->reaper, g->name);
    /* The id of a broadcast comes last, and must not be taken for words. */
    char words[128];
    const char *all = reply_str(reply, 2, &len),
               *fired = strstr(all, " fired=");
    snprintf(words, sizeof(words), "%.*s",
             (int)(fired != NULL ? (size_t)(fired - all) : len), all);
    fired_hear(g, all);
    if ((reply_i64(reply, 3) == 0 && !may_lack_news) || g->cast_ms == 0)
        g->cast_ms = reply_i64(reply, 0) / 1000;
    unwoken_hear(g, words);
    due_hear(g, words);
    unset_hear(g, words);
    if (strstr(words, "home") != NULL && g->functions.n_calls == 0)
        call_limit_homes(g);
    g->functions.are_sent &= strstr(words, "declare") == NULL;
    g->has_others = strstr(words, "others") != NULL;
    g->has_idle = strstr(words, "idle") != NULL;
    if (reply_i64(reply, 3) == 1 && !worker_rests(w))
        g->has_casts = g->is_hungry = 1;
    g->n_lists = was_listed ? g->n_lists + 1 : 0;
    size_t stops = 6 + 2 * (size_t)reply_i64(reply, 5);
    stale_drop(g, reply, 6, stops);
    counts_compare(w, g, reply_i64(reply, 4));
    for (size_t i = stops; i < reply_n(reply); i++)
        stop_hear(g, reply_str(reply, i, &len));
    worker_wake(w);
}

/* ---- The call ------------------------------------------------------------ */

static void args_add_held(struct args *a, const struct worker_group *g)
{
    for (int s = 0; s < HELD_N; s++) {
        const struct held *h = g->worker->held.in[s].first;
        for (; h != NULL; h = h->next)
            if (h->group == g) {
                args_add_str(a, h->run.id);
                args_add_str(a, h->record.ticket);
            }
    }
}

void call_heartbeat(struct worker *w, struct worker_group *g, int64_t now_ms,
                    int leave)
{
    struct args a;
    char listed[32];
    args_init(&a);
    args_add_str(&a, w->name);
    args_add_i64(&a, leave ? 0 : w->times.lease_ms);
    int n = snprintf(listed, sizeof(listed), "%d%s", g->must_list,
                     worker_rests(w) ? "r" : "");
    if (g->must_list)
        snprintf(listed + n, sizeof(listed) - (size_t)n, " %" PRId64,
                 g->heard_us);
    args_add_str(&a, listed);
    if (g->must_list)
        args_add_held(&a, g);
    else
        args_add_str(&a, "waits");
    if (g->must_list || leave)
        offer_forget(g); /* Redis drops the offer, too. */
    g->is_listing = g->must_list;
    g->must_list = 0;
    g->is_nudged = 0;
    g->is_beating = 1;
    g->sent_mono_ms = now_ms;
    script_call(w->redis.caller, SCRIPT_HEARTBEAT, g->name, &a, on_heartbeat,
                g);
    args_close(&a);
}
