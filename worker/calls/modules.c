/* SPDX-License-Identifier: MIT */
/* Tells a group from which module the worker offers each function:
 * features/fleet/namesakes.lua. */
#include "calls/calls.h"

#include <string.h>

#include "err.h"
#include "text/buf.h"

#define PLAIN                                                                  \
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

static void on_modules(const struct redisReply *reply,
                       const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    g->sending--;
    if (reply != NULL) {
        call_heard(g->worker, g, reply);
    } else {
        g->offer.has_modules = 0;
        call_failed(g->worker, g, err, "offer_modules");
    }
    worker_wake(g->worker);
}

void call_offer_modules(struct worker *w, struct worker_group *g)
{
    const struct config *c = w->config;
    struct buf lineup;
    struct args a;
    if (g->offer.has_modules)
        return;
    g->offer.has_modules = 1;
    buf_init(&lineup, (size_t)(c->n_types + 1) *
                          (STINT_NAME_LEN + MODULE_BYTES_MAX + 2));
    for (const struct task_type *t = c->types; t < c->types + c->n_types; t++)
        if (*t->module != '\0' && t->module[strspn(t->module, PLAIN)] == '\0')
            check(buf_printf(&lineup, "%s=%s ", t->name, t->module) == 0);
    g->offer.had_modules |= lineup.len > 0;
    if (g->offer.had_modules) {
        args_init(&a);
        args_add_str(&a, w->name);
        args_add_str(&a, lineup.len > 0 ? lineup.data : "");
        g->sending++;
        script_call(w->redis.caller, SCRIPT_OFFER_MODULES, g->name, &a,
                    on_modules, g);
        args_close(&a);
    }
    buf_close(&lineup);
}
