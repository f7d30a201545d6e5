/* SPDX-License-Identifier: MIT */
/* Finds out to which group a declared limit belongs, once a task has needed it:
 * lua/features/limits/limit_homes.lua. We ask the group for the limit, ask the
 * fleet for its home, and bring that back. If a call fails, the next heartbeat
 * begins anew. */
#include "calls/calls.h"

#include <stdio.h>
#include <string.h>

static void group_of(const struct worker_group *g,
                     char group[static STINT_NAME_LEN + 1])
{
    snprintf(group, STINT_NAME_LEN + 1, "%.*s", (int)strcspn(g->name, "~"),
             g->name);
}

static void home_call(struct worker_group *g, enum script_id script,
                      const char *part, const char *limit, const char *homes,
                      script_done_fn fn)
{
    struct args a;
    args_init(&a);
    if (limit != NULL) {
        args_add_str(&a, limit);
        args_add_str(&a, homes);
    }
    g->functions.n_calls++;
    script_call(g->worker->redis.caller, script, part, &a, fn, g);
    args_close(&a);
}

/* Returns the limit that the reply names, or NULL. */
static const char *home_hear(struct worker_group *g,
                             const struct redisReply *reply,
                             const struct stint_err *err)
{
    size_t len;
    g->functions.n_calls--;
    worker_wake(g->worker);
    if (reply == NULL)
        call_failed(g->worker, g, err, "limit_home");
    return reply != NULL && reply_n(reply) > 2 ? reply_str(reply, 1, &len)
                                               : NULL;
}

static void on_original_told(const struct redisReply *reply,
                             const struct stint_err *err, void *arg)
{
    (void)home_hear(arg, reply, err);
}

static void on_told(const struct redisReply *reply, const struct stint_err *err,
                    void *arg)
{
    struct worker_group *g = arg;
    const char *limit = home_hear(g, reply, err);
    size_t len;
    if (limit == NULL)
        return;
    if (strcmp(reply_str(reply, 3, &len), "AWAY") == 0)
        log_warn(g->worker->log, log_event("limit"),
                 log_text("group", g->shown), log_text("limit", limit),
                 log_text("belongs_to", reply_str(reply, 2, &len)),
                 log_text("text",
                          "tasks wait for a limit of another group. To share "
                          "its quota, queue them in that group. For a limit in "
                          "each group, name both in its group="));
    g->is_hungry = 1;
    call_limit_homes(g);
}

static void on_home(const struct redisReply *reply, const struct stint_err *err,
                    void *arg)
{
    struct worker_group *g = arg;
    const char *limit = home_hear(g, reply, err);
    char group[STINT_NAME_LEN + 1];
    size_t len;
    if (limit == NULL)
        return;
    const char *homes = reply_str(reply, 2, &len);
    group_of(g, group);
    if (len == 0) {
        home_call(g, SCRIPT_FLEET_LIMIT_HOME, NULL, limit, group, on_home);
        return;
    }
    /* Part 0 has the name of its group, and the original of the settings. */
    if (strcmp(group, g->name) != 0)
        home_call(g, SCRIPT_LIMIT_HOME, group, limit, homes, on_original_told);
    home_call(g, SCRIPT_LIMIT_HOME, g->name, limit, homes, on_told);
}

void call_limit_homes(struct worker_group *g)
{
    home_call(g, SCRIPT_LIMIT_HOME, g->name, NULL, NULL, on_home);
}
