/* SPDX-License-Identifier: MIT */
#include "async_wait.h"

#include <event2/event.h>
#include <sys/time.h>

#include "err.h"
#include "fiber.h"

void async_wake(struct stint_call *c)
{
    struct stint_async *a = c->a;
    if (c->is_woken)
        return;
    c->is_woken = 1;
    c->next_woken = NULL;
    if (a->last_woken != NULL)
        a->last_woken->next_woken = c;
    else
        a->first_woken = c;
    a->last_woken = c;
    a->n_woken++;
    event_active(a->soon, EV_TIMEOUT, 1);
}

void async_yield(struct stint_call *c, enum call_state state)
{
    check(c->a->current == c); /* `s` is for `work` alone */
    c->state = state;
    fiber_yield(c->fiber);
    c->state = CALL_RUNS;
}

void async_yield_ms(struct stint_call *c, enum call_state state, int64_t ms)
{
    ms = ms > 0 ? ms : 0;
    struct timeval tv = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};
    if (event_add(c->timer, &tv))
        async_wake(c); /* out of memory: no pause rather than no end */
    async_yield(c, state);
    event_del(c->timer);
}

/* ---- The connection ----------------------------------------------------- */

static void async_wake_waiting(struct stint_async *a)
{
    for (struct stint_call *c = a->calls; c != NULL; c = c->next)
        if (c->state == CALL_CONNECTION)
            async_wake(c);
}

static void async_on_loaded(const struct redisReply *reply,
                            const struct stint_err *err, void *arg)
{
    struct stint_async *a = arg;
    a->is_loading = 0;
    if (!a->is_connected)
        return;
    int is_lost = reply == NULL && (err->code == STINT_UNREACHABLE ||
                                    err->code == STINT_UNKNOWN);
    /* In a cluster the part with the fleet's keys may be away, and others
     * not. */
    a->is_ready = reply != NULL || (is_lost && a->is_cluster);
    if (!a->is_ready)
        a->why = *err;
    for (struct stint_call *c = a->calls; c != NULL; c = c->next)
        c->s.caller.no_functions = a->caller.no_functions;
    async_wake_waiting(a);
}

void async_load(struct stint_async *a)
{
    if (!a->is_connected || a->is_ready || a->is_loading)
        return;
    a->is_loading = 1;
    script_load(&a->caller, NULL, async_on_loaded, a);
}

void async_reload(struct stint_async *a)
{
    if (!a->is_ready)
        return;
    a->is_ready = 0;
    a->why = (struct stint_err){0};
    err_set(&a->why, STINT_NOSCRIPT,
            "Stint's functions are being loaded into Redis");
    async_load(a);
}
