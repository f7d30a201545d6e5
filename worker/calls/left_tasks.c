/* SPDX-License-Identifier: MIT */
/* Finds out what is left to do in the worker's groups, for decide/drain.c. It
 * counts their tasks, and finds the tasks of other groups that these wait
 * for. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "err.h"

/* The most tasks that a look asks about. If there are more, it assumes that one
 * of them may end. */
#define REFS_MAX 100000

/* ---- How many ------------------------------------------------------------ */

static void on_stats(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    g->count.is_asked = 0;
    g->count.left = -1;
    if (reply == NULL) {
        call_failed(g->worker, g, err, "stats");
        return;
    }
    g->count.left = reply_i64(reply, STATS_REPLY_QUEUED) +
                    reply_i64(reply, STATS_REPLY_ASSIGNED) +
                    reply_i64(reply, STATS_REPLY_RUNNING) +
                    reply_i64(reply, STATS_REPLY_BROADCASTS);
    /* Dormant tasks wait for a signal. */
    g->count.left -= reply_i64(reply, STATS_REPLY_COUNTED);
    g->count.unknown = reply_i64(reply, STATS_REPLY_PARKED);
    g->count.waiting = reply_i64(reply, STATS_REPLY_WAITING);
    g->count.ended = 0;
    for (size_t i = STATS_REPLY_COMPLETED; i <= STATS_REPLY_EXPIRED; i++)
        g->count.ended += reply_i64(reply, i);
    worker_wake(g->worker);
}

void call_stats(struct worker *w, struct worker_group *g)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, "dormant");
    args_add_i64(&a, w->clock.mono_ms() - w->drain.began_mono_ms);
    g->count.is_asked = 1;
    g->count.left = -1;
    script_call(w->redis.caller, SCRIPT_STATS, g->name, &a, on_stats, g);
    args_close(&a);
}

/* ---- For whom they wait -------------------------------------------------- */

void awaited_close(struct drain *d)
{
    json_decref(d->refs);
    json_decref(d->seen);
    d->refs = d->seen = NULL;
}

void awaited_begin(struct drain *d)
{
    awaited_close(d);
    d->refs = json_array();
    d->seen = json_object();
    d->group = d->has_moving = 0;
    d->at = 0;
    d->n_asked = 0;
}

static int group_is_served(const struct worker *w, const char *name, size_t len)
{
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].stay == GROUP_SERVED &&
            strlen(w->groups.at[i].name) == len &&
            memcmp(w->groups.at[i].name, name, len) == 0)
            return 1;
    return 0;
}

/* Notes GROUP/ID to ask about later. It skips tasks that were noted before, and
 * those of our own groups, which have nothing to do. It does not skip a batch,
 * @NAME, which may have members in other groups. */
static void ref_add(struct worker *w, const char *ref)
{
    struct drain *d = &w->drain;
    const char *slash = strchr(ref, '/');
    if (slash == NULL ||
        (slash[1] != '@' && group_is_served(w, ref, (size_t)(slash - ref))) ||
        json_object_get(d->seen, ref) != NULL)
        return;
    check(json_object_set_new(d->seen, ref, json_true()) == 0);
    check(json_array_append_new(d->refs, json_string(ref)) == 0);
    if (json_array_size(d->refs) > REFS_MAX)
        d->has_moving = 1;
}

static void on_awaited(const struct redisReply *reply,
                       const struct stint_err *err, void *arg)
{
    struct worker *w = arg;
    struct drain *d = &w->drain;
    size_t len;
    d->is_asking = 0;
    worker_wake(w);
    if (reply == NULL) {
        log_at(w->log,
               err->code == STINT_AUTH ? STINT_LOG_WARN : STINT_LOG_DEBUG,
               log_event("call"), log_text("verb", "awaited"),
               log_text("error", err->text));
        d->is_denied = err->code == STINT_AUTH;
        /* Without an answer, assume that one may end. */
        d->has_moving = !d->is_denied;
        return;
    }
    d->has_moving |= strcmp(reply_str(reply, 1, &len), "MOVES") == 0;
    if (d->group < w->groups.n) { /* the call was for a group of ours */
        d->at = reply_i64(reply, 2);
        d->group += d->at == 0;
    }
    for (size_t i = 3; i < reply_n(reply); i++)
        ref_add(w, reply_str(reply, i, &len));
}

static void awaited_call(struct worker *w, const char *group,
                         const struct args *a)
{
    w->drain.is_asking = 1;
    script_call(w->redis.caller, SCRIPT_AWAITED, group, a, on_awaited, w);
}

/* Asks which tasks the waiting ones of our next group wait for. Returns 0 if no
 * group is left. */
static int group_ask(struct worker *w)
{
    struct drain *d = &w->drain;
    const struct worker_group *g = &w->groups.at[d->group];
    struct args a;
    for (; d->group < w->groups.n; d->group++, g++)
        if (g->stay == GROUP_SERVED && g->count.waiting > 0)
            break;
    if (d->group == w->groups.n)
        return 0;
    args_init(&a);
    args_add_i64(&a, d->at);
    awaited_call(w, g->name, &a);
    args_close(&a);
    return 1;
}

/* Asks about the next awaited tasks of another group. Returns 0 if none is
 * left. */
static int refs_ask(struct worker *w)
{
    struct drain *d = &w->drain;
    char group[STINT_NAME_LEN + 1];
    struct args a;
    const char *ref = json_string_value(json_array_get(d->refs, d->n_asked));
    if (ref == NULL)
        return 0;
    int len =
        snprintf(group, sizeof(group), "%.*s", (int)strcspn(ref, "/"), ref);
    args_init(&a);
    args_add_str(&a, "");
    for (int n = 0; n < CHUNK_TASKS_MAX && ref != NULL &&
                    strncmp(ref, group, (size_t)len) == 0 && ref[len] == '/';
         n++) {
        args_add_str(&a, ref + len + 1);
        ref = json_string_value(json_array_get(d->refs, ++d->n_asked));
    }
    awaited_call(w, group, &a);
    args_close(&a);
    return 1;
}

int call_awaited(struct worker *w)
{
    return group_ask(w) || refs_ask(w);
}
