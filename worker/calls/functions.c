/* SPDX-License-Identifier: MIT */
/* Declares our limits and the options of our functions to a group. We
 * take no task of the group until Redis has them, because a task that was queued
 * earlier gets its limits and retries only when a worker takes it. */
#include "calls/calls.h"

#include <jansson.h>
#include <stdlib.h>

#include "err.h"
#include "task/function_options.h"
#include "text/buf.h"

#define CALL_MAX 256 /* functions in one call */

static void on_declared(const struct redisReply *reply,
                        const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    g->functions.n_calls--;
    if (reply == NULL) {
        g->functions.are_sent = 0;
        call_failed(g->worker, g, err, "declare_functions");
    }
    worker_wake(g->worker);
}

static void functions_send(struct worker_group *g,
                           const struct task_type *types, int n)
{
    struct buf rules[CALL_MAX];
    struct args a;
    args_init(&a);
    for (int i = 0; i < n; i++) {
        const char *names = types[i].parameters;
        char *options = function_options_rules(types[i].options);
        buf_init(&rules[i], SIZE_MAX / 2);
        check(options != NULL);
        check(buf_printf(&rules[i], "%s%s%s", options, *names ? " names=" : "",
                         names) == 0);
        free(options);
        args_add_str(&a, types[i].name);
        args_add_str(&a, rules[i].len > 0 ? rules[i].data : "");
    }
    g->functions.n_calls++;
    script_call(g->worker->redis.caller, SCRIPT_DECLARE_FUNCTIONS, g->name, &a,
                on_declared, g);
    args_close(&a);
    while (n > 0)
        buf_close(&rules[--n]);
}

/* Each limit has its own call, because a change may move many lines. */
static void limits_send(struct worker_group *g, json_t *limits)
{
    const char *limit;
    json_t *settings;
    json_object_foreach (limits, limit, settings) {
        struct args a;
        args_init(&a);
        args_add_str(&a, limit);
        args_add_str(&a, json_string_value(settings));
        g->functions.n_calls++;
        script_call(g->worker->redis.caller, SCRIPT_DECLARE_LIMITS, g->name, &a,
                    on_declared, g);
        args_close(&a);
    }
}

void call_declare_functions(struct worker *w, struct worker_group *g)
{
    const struct config *c = w->config;
    g->functions.are_sent = 1;
    limits_send(g, c->limits);
    for (int i = 0; i < c->n_types; i += CALL_MAX)
        functions_send(g, c->types + i,
                       c->n_types - i < CALL_MAX ? c->n_types - i : CALL_MAX);
}
