/* SPDX-License-Identifier: MIT */
/* Offers a free slot to a group, and takes the task that is handed over for it:
 * features/fleet/offers.lua. An offer keeps its slot until it ends in one of
 * three ways:
 *
 * - its task comes as a signal;
 * - close_offer is answered, and brings the task if there is one;
 * - a call fails or the lease ends: we forget it, and our next list gives its
 *   task back.
 *
 * The worker blocks while it waits. Polling would be 5 % faster, but take 30 %
 * more CPU, and idle workers would slow Redis down. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void offer_end(struct worker_group *g)
{
    g->offer.stage = OFFER_NONE;
    g->offer.mono_ms = g->worker->clock.mono_ms();
}

void offer_forget(struct worker_group *g)
{
    g->must_list |= g->offer.stage != OFFER_NONE;
    g->offer.has_functions = g->offer.has_modules = 0;
    if (g->offer.stage == OFFER_OPEN)
        offer_end(g);
}

int64_t offer_begin(struct worker *w, struct worker_group *g)
{
    int64_t number = g->offer.number + 1;
    g->offer.number = number > g->heard_us ? number : g->heard_us;
    g->offer.stage = OFFER_OPEN;
    g->offer.mono_ms = w->clock.mono_ms();
    return worker_used_slots(w) > 0 ? g->offer.number : -g->offer.number;
}

/* ---- Opening ------------------------------------------------------------- */

static void on_offer(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    struct worker *w = g->worker;
    g->sending--;
    if (reply != NULL) {
        call_heard(w, g, reply);
    } else {
        /* A Redis user from before offers: assign does all the work. */
        g->offer.is_denied = err->code == STINT_AUTH;
        offer_forget(g);
        if (!g->offer.is_denied)
            call_failed(w, g, err, "offer");
    }
    worker_wake(w);
}

/* A worker that waits for the marker of a list has missed those that were set
 * while Redis lacked the list. */
static void on_named(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    struct worker_wait *wait = wakeups_find(g, 1);
    size_t len;
    const char *list = reply_str(reply, 1, &len);
    g->offer.n_naming--;
    if (wait != NULL && *g->offer.list && strcmp(g->offer.list, list) != 0)
        wait_stop(wait);
    snprintf(g->offer.list, sizeof(g->offer.list), "%s", list);
    g->is_hungry |= len > 0;
    on_offer(reply, err, arg);
}

static void offer_send(struct worker *w, struct worker_group *g, int64_t number)
{
    const struct config *c = w->config;
    const char *list = group_list(g);
    struct args a;
    char word[32], *sealed = NULL;
    call_offer_modules(w, g);
    args_init(&a);
    args_add_str(&a, w->name);
    args_add_i64(&a, number);
    if (list != NULL) {
        snprintf(word, sizeof(word), "!list:%s", list);
    } else {
        sealed = args_add_functions(&a, g, c->types, c->n_types, 0);
        snprintf(word, sizeof(word), "!slots:%d", c->concurrency);
    }
    if (list != NULL || !g->offer.has_functions)
        args_add_str(&a, word);
    g->offer.has_functions = 1;
    g->offer.n_naming += list == NULL;
    g->sending++;
    script_call(w->redis.caller, SCRIPT_OFFER, g->name, &a,
                list != NULL ? on_offer : on_named, g);
    args_close(&a);
    free(sealed);
}

void call_offer(struct worker *w, struct worker_group *g)
{
    offer_send(w, g, offer_begin(w, g));
}

void call_offer_nothing(struct worker *w, struct worker_group *g)
{
    offer_send(w, g, 0);
}

/* ---- Closing ------------------------------------------------------------- */

static void on_close_offer(const struct redisReply *reply,
                           const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    struct worker *w = g->worker;
    g->sending--;
    offer_end(g);
    if (reply == NULL) {
        g->must_list = 1;
        call_failed(w, g, err, "close_offer");
        return;
    }
    call_heard(w, g, reply);
    if (reply_n(reply) == 4)
        (void)assigned_take(g, w->config, assigned_read(reply, 1));
    worker_wake(w);
}

void call_close_offer(struct worker *w, struct worker_group *g)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, w->name);
    args_add_i64(&a, g->offer.number);
    g->offer.stage = OFFER_CLOSING;
    g->sending++;
    script_call(w->redis.caller, SCRIPT_CLOSE_OFFER, g->name, &a,
                on_close_offer, g);
    args_close(&a);
}

/* ---- The hand-over ------------------------------------------------------- */

/* Is the token in "RUNNING FENCE TOKEN ..." that of the group's last offer? */
static int is_for_offer(const struct worker_group *g, const char *record)
{
    char token[32];
    const char *at = strchr(record, 'h');
    int n = snprintf(token, sizeof(token), "h%" PRId64 " ", g->offer.number);
    return at != NULL && strncmp(at, token, (size_t)n) == 0;
}

int offer_hear(struct worker_group *g, const char *text, size_t len)
{
    struct worker *w = g->worker;
    const char *record = strchr(text, '\n');
    const char *task = record != NULL ? strchr(record + 1, '\n') : NULL;
    if (task == NULL || !is_for_offer(g, record))
        return 0;
    if (g->offer.stage != OFFER_OPEN)
        return 1; /* close_offer brings it, or a list gives it back */
    if (w->clock.mono_ms() - g->leased_mono_ms > w->times.lease_ms)
        return 0; /* we have slept, and it may run elsewhere */
    offer_end(g);
    const struct held_given given = {.id = text,
                                     .id_len = (size_t)(record - text),
                                     .record = record + 1,
                                     .record_len = (size_t)(task - record - 1),
                                     .task = task + 1,
                                     .task_len =
                                         len - (size_t)(task + 1 - text)};
    (void)assigned_take(g, w->config, given); /* never a broadcast */
    return 1;
}
