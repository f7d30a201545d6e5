/* SPDX-License-Identifier: MIT */
/* Looks for a live worker of one of our groups that serves one of our function
 * names from another module of the same name. Redis tells modules apart only by
 * their names (features/fleet/namesakes.lua), so each would run the other's
 * tasks. Only workers whose children name their modules look, and only such are
 * found.
 *
 * Modules of one name may be two releases or two applications. They count as two
 * applications if their code differs for longer than a deployment takes. Their
 * functions do not tell, because a release may rename any number of them.
 *
 * A look reads the records of the whole fleet. So the larger the fleet, the
 * longer the pause between looks. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define PAUSE_BEATS  10
#define DEPLOY_MIN   15
#define BYTES_PER_MS 1000 /* that all workers together read, on average */

/* ---- One record ---------------------------------------------------------- */

/* One of our groups that it serves, too; NULL: none. */
static const char *common_group(const struct config *c, const json_t *record)
{
    const json_t *v;
    size_t at;
    json_array_foreach (json_object_get(record, "groups"), at, v)
        for (int i = 0; i < c->n_groups && json_is_string(v); i++)
            if (strcmp(c->groups[i], json_string_value(v)) == 0)
                return c->groups[i];
    return NULL;
}

/* A worker that leaves takes no more tasks. */
static int is_leaving(const json_t *record)
{
    const char *status = json_string_value(json_object_get(record, "status"));
    return status == NULL || strcmp(status, "TERMINATING") == 0 ||
           strcmp(status, "KILLED") == 0;
}

/* The record has t in a module of the same name. Returns 1 if that module seems
 * to be another application's. */
static int is_foreign(struct worker *w, const struct task_type *t,
                      const json_t *record)
{
    struct namesakes *n = &w->namesakes;
    int64_t source = json_integer_value(
        json_object_get(json_object_get(record, "sources"), t->module));
    if (source == 0 || t->source == 0 || source == t->source)
        return 0;
    n->has_other_code = 1;
    if (n->other_wall_ms == 0)
        n->other_wall_ms = w->clock.wall_ms();
    return w->clock.wall_ms() - n->other_wall_ms > DEPLOY_MIN * 60000;
}

static void record_compare(struct worker *w, const json_t *record)
{
    struct namesakes *n = &w->namesakes;
    const struct config *c = w->config;
    const json_t *modules = json_object_get(record, "modules");
    const char *group = common_group(c, record);
    const char *name = json_string_value(json_object_get(record, "name"));
    if (group == NULL || name == NULL || is_leaving(record))
        return;
    for (int i = 0; i < c->n_types && !n->has_found; i++) {
        const struct task_type *t = &c->types[i];
        const char *theirs =
            json_string_value(json_object_get(modules, t->name));
        if (theirs == NULL || strcmp(theirs, t->module) != 0)
            continue;
        n->has_found = is_foreign(w, t, record);
        if (n->has_found)
            trouble_set(w, "modules",
                        "it serves %s from %s, and worker %s serves it from "
                        "a module %s whose code stays different in group %s: "
                        "give the tasks different names or groups",
                        t->name, t->module, name, theirs, group);
    }
}

/* ---- The fleet ----------------------------------------------------------- */

static void look_end(struct worker *w)
{
    struct namesakes *n = &w->namesakes;
    int64_t pause_ms = n->n_workers * n->bytes / BYTES_PER_MS;
    if (pause_ms < PAUSE_BEATS * w->times.heartbeat_ms)
        pause_ms = PAUSE_BEATS * w->times.heartbeat_ms;
    *n = (struct namesakes){.due_mono_ms = w->clock.mono_ms() + pause_ms,
                            .other_wall_ms =
                                n->has_other_code ? n->other_wall_ms : 0};
}

static void on_page(const struct redisReply *reply, const struct stint_err *err,
                    void *arg)
{
    struct worker *w = arg;
    struct namesakes *n = &w->namesakes;
    size_t len;
    n->is_asking = 0;
    if (reply == NULL) {
        look_end(w);
        call_failed(w, NULL, err, "fleet_list");
        return;
    }
    for (size_t i = 4; i + 3 < reply_n(reply); i += 3) {
        n->n_workers++;
        (void)reply_str(reply, i + 2, &len);
        n->bytes += (int64_t)len;
        if (n->has_found ||
            reply_i64(reply, i + 1) < reply_i64(reply, 0) / 1000 ||
            strcmp(reply_str(reply, i, &len), w->name) == 0)
            continue;
        const char *text = reply_str(reply, i + 2, &len);
        json_t *record = json_loadb(text, len, 0, NULL);
        record_compare(w, record);
        json_decref(record);
    }
    snprintf(n->cursor, sizeof(n->cursor), "%s",
             reply_str(reply, reply_n(reply) - 1, &len));
    if (len == 0 && !n->has_found)
        trouble_clear(w, "modules");
    if (len == 0 || n->has_found)
        look_end(w);
    worker_wake(w);
}

static int has_modules(const struct config *c)
{
    for (int i = 0; i < c->n_types; i++)
        if (c->types[i].module[0] != '\0')
            return 1;
    return 0;
}

int64_t namesakes_tick(struct worker *w, int64_t now_ms)
{
    struct namesakes *n = &w->namesakes;
    struct args a;
    if (n->is_asking || now_ms < n->due_mono_ms)
        return n->is_asking ? INT64_MAX : n->due_mono_ms;
    if (!has_modules(w->config)) {
        trouble_clear(w, "modules");
        n->due_mono_ms = INT64_MAX;
        return INT64_MAX;
    }
    n->is_asking = 1;
    args_init(&a);
    args_add_str(&a, "workers");
    args_add_str(&a, n->cursor);
    script_call(w->redis.caller, SCRIPT_FLEET_LIST, NULL, &a, on_page, w);
    args_close(&a);
    return INT64_MAX;
}
