/* SPDX-License-Identifier: MIT */
/* Declares our limits and the options of our functions to a group. We
 * take no task of the group until Redis has them, because a task that was queued
 * earlier gets its limits and retries only when a worker takes it. */
#include "calls/calls.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "err.h"
#include "task/function_options.h"
#include "text/buf.h"
#include "text/name_map.h"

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

static void functions_send(struct worker_group *g, const char *declarer,
                           const struct task_type *types, int n)
{
    struct buf rules[CALL_MAX];
    struct args a;
    args_init(&a);
    args_add_str(&a, declarer);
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
static void limits_send(struct worker_group *g, const char *declarer,
                        json_t *limits)
{
    const char *limit;
    json_t *settings;
    json_object_foreach (limits, limit, settings) {
        struct args a;
        args_init(&a);
        args_add_str(&a, declarer);
        args_add_str(&a, limit);
        args_add_str(&a, json_string_value(settings));
        g->functions.n_calls++;
        script_call(g->worker->redis.caller, SCRIPT_DECLARE_LIMITS, g->name, &a,
                    on_declared, g);
        args_close(&a);
    }
}

static uint64_t digest_add(uint64_t digest, const char *text)
{
    return (digest ^ (digest >> 29) ^ name_hash(text)) * 0x100000001b3u;
}

/* Returns a digest of all that we declare: lua/features/fleet/editions.lua. */
static uint64_t edition_of(const struct config *c)
{
    uint64_t digest = 0;
    const char *limit;
    json_t *settings;
    json_object_foreach (c->limits, limit, settings)
        digest =
            digest_add(digest_add(digest, limit), json_string_value(settings));
    for (int i = 0; i < c->n_types; i++) {
        char *options = function_options_rules(c->types[i].options);
        check(options != NULL);
        digest = digest_add(digest_add(digest, c->types[i].name), options);
        digest = digest_add(digest, c->types[i].parameters);
        free(options);
    }
    return digest;
}

void call_declare_functions(struct worker *w, struct worker_group *g)
{
    const struct config *c = w->config;
    struct buf declarer;
    buf_init(&declarer, SIZE_MAX / 2);
    check(buf_printf(&declarer, "%s %016" PRIx64, w->name, edition_of(c)) == 0);
    g->functions.are_sent = 1;
    limits_send(g, declarer.data, c->limits);
    for (int i = 0; i < c->n_types; i += CALL_MAX)
        functions_send(g, declarer.data, c->types + i,
                       c->n_types - i < CALL_MAX ? c->n_types - i : CALL_MAX);
    buf_close(&declarer);
}
