/* SPDX-License-Identifier: MIT */
/* Connections that block (BZPOPMIN) until there is something to do. Calls have
 * a connection of their own, so that no heartbeat has to wait behind them.
 *
 * Work: a group has one marker, which says when its earliest task is due. So a
 * new task wakes one worker. A worker that finds more than it takes puts the
 * marker back, which wakes the next. If a worker dies with a marker, the reaper
 * puts it back (lua/wake.lua).
 *
 * Signals: one may hold the task for an offer (offer.c). All others make the
 * worker send its heartbeat at once. That brings what there is to do, so a lost
 * signal costs one heartbeat.
 *
 * With one Redis there is one connection of each kind for all groups. In a
 * cluster each group has its own, as a command cannot name keys of several
 * slots; one more is for the signals of the fleet. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"

#define WAIT_S  "30"
#define KEY_CAP (3 * STINT_NAME_LEN + 32)

static void wait_stop(struct worker_wait *wait)
{
    if (wait->is_waiting)
        store_async_reset(wait->caller->store);
}

#define ALL -1 /* groups, even those that come later */

static int wait_end(const struct worker_wait *wait)
{
    return wait->n == ALL ? wait->worker->groups.n : wait->first + wait->n;
}

static int wait_new(struct worker *w, int for_work, int for_fleet, int first,
                    int n, struct stint_err *err)
{
    struct worker_wait *wait = &w->wakeups.at[w->wakeups.n];
    check(w->wakeups.n < w->wakeups.cap);
    *wait = (struct worker_wait){.worker = w,
                                 .for_work = for_work,
                                 .for_fleet = for_fleet,
                                 .first = first,
                                 .n = n};
    if (w->driver.open_wait != NULL &&
        w->driver.open_wait(wait, w->driver.arg, err) < 0)
        return -1;
    w->wakeups.n++;
    return 0;
}

int wakeups_make(struct worker *w, int is_cluster, struct stint_err *err)
{
    w->redis.is_cluster = is_cluster;
    w->wakeups.cap = is_cluster ? 2 * SERVED_MAX + 1 : 2;
    w->wakeups.at = calloc((size_t)w->wakeups.cap, sizeof(*w->wakeups.at));
    if (w->wakeups.at == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (is_cluster)
        return wait_new(w, 0, 1, 0, 0, err) < 0 ? -1 : wakeups_follow(w, err);
    return wait_new(w, 1, 0, 0, ALL, err) < 0 ||
                   wait_new(w, 0, 1, 0, ALL, err) < 0
               ? -1
               : 0;
}

int wakeups_follow(struct worker *w, struct stint_err *err)
{
    if (!w->redis.is_cluster) /* a call that blocks cannot get more keys */
        for (int i = 0; i < w->wakeups.n; i++)
            wait_stop(&w->wakeups.at[i]);
    for (int i = (w->wakeups.n - 1) / 2; w->redis.is_cluster && i < w->groups.n;
         i++)
        if (wait_new(w, 1, 0, i, 1, err) < 0 ||
            wait_new(w, 0, 0, i, 1, err) < 0)
            return -1;
    return 0;
}

int wait_key(const struct worker_wait *wait, const struct script_caller *c,
             char *key, size_t cap)
{
    const struct worker *w = wait->worker;
    const char *group = wait->n != 0 ? w->groups.at[wait->first].name : NULL;
    return wait->for_work ? script_wake_key(c, key, cap, group, NULL)
                          : script_signal_key(c, key, cap, group, w->name);
}

int wakeups_hear_signals(const struct worker_group *g)
{
    const struct worker *w = g->worker;
    int at = w->redis.is_cluster ? 2 + 2 * (int)(g - w->groups.at) : 1;
    return at < w->wakeups.n && w->wakeups.at[at].is_connected;
}

void wait_on_state(struct worker_wait *wait, int connected)
{
    struct worker *w = wait->worker;
    wait->is_connected = connected;
    /* The old connection may have taken a marker or a signal with it. */
    for (int i = wait->first; connected && i < wait_end(wait); i++) {
        if (wait->for_work)
            w->groups.at[i].is_hungry = 1;
        else
            w->groups.at[i].is_nudged = 1;
    }
    if (connected && wait->for_fleet)
        w->fleet.due_mono_ms = 0;
    worker_wake(w);
}

/* ---- Replies ------------------------------------------------------------- */

/* We took the marker of a group: score says when its next task is due. */
static void wait_hear_marker(struct worker_wait *wait, const char *key,
                             double score)
{
    struct worker *w = wait->worker;
    for (int i = wait->first; i < wait_end(wait); i++) {
        struct worker_group *g = &w->groups.at[i];
        char own[KEY_CAP];
        int n = script_wake_key(wait->caller, own, sizeof(own), g->name, NULL);
        if (strncmp(key, own, (size_t)n) != 0 ||
            (key[n] != '\0' && key[n] != ':'))
            continue;
        int64_t at = worker_group_mono_ms(g, (int64_t)score);
        g->has_marker = 1;
        g->has_passed_on = 0; /* for a group that we leave */
        if (at <= w->clock.mono_ms() || g->redis_off_us == 0)
            g->is_hungry = 1;
        else if (at < g->due_mono_ms)
            g->due_mono_ms = at;
    }
}

static void wait_hear_signal(struct worker_wait *wait, const char *key,
                             const struct redisReply *reply)
{
    size_t len;
    const char *text = reply_str(reply, 1, &len);
    struct worker *w = wait->worker;
    char own[KEY_CAP];
    for (int i = wait->first; i < wait_end(wait); i++) {
        script_signal_key(wait->caller, own, sizeof(own), w->groups.at[i].name,
                          w->name);
        if (strcmp(key, own) != 0)
            continue;
        if (!offer_hear(&w->groups.at[i], text, len))
            w->groups.at[i].is_nudged = 1;
        else /* to block again at once would compete with the run for the CPU */
            wait->rest_mono_ms = w->clock.mono_ms() + OFFER_PAUSE_MS;
        return;
    }
    script_signal_key(wait->caller, own, sizeof(own), NULL, w->name);
    if (strcmp(key, own) == 0)
        w->fleet.due_mono_ms = 0;
}

/* Warns only of a missing right, which does not come back by itself. */
static void wait_failed(struct worker_wait *wait,
                        const struct redisReply *reply,
                        const struct stint_err *err)
{
    struct worker *w = wait->worker;
    const char *what = wait->for_work ? "wait" : "signals";
    struct stint_err why = {0};
    if (reply != NULL)
        err_from_reply(&why, reply->str, reply->len);
    else
        why = *err;
    int is_refused = why.code == STINT_AUTH;
    wait->again_mono_ms =
        w->clock.mono_ms() + (is_refused ? REFUSED_MS : BACK_OFF_MS);
    log_at(w->log, is_refused ? STINT_LOG_WARN : STINT_LOG_DEBUG,
           log_event("call"), log_text("verb", what),
           log_text("error", why.text));
}

static void wait_on_reply(const struct redisReply *reply,
                          const struct stint_err *err, void *arg)
{
    struct worker_wait *wait = arg;
    struct worker *w = wait->worker;
    size_t len;
    wait->is_waiting = 0;
    if (reply == NULL || reply->type == REDIS_REPLY_ERROR)
        wait_failed(wait, reply, err);
    if (reply_n(reply) == 3) {
        const char *key = reply_str(reply, 0, &len);
        if (wait->for_work)
            wait_hear_marker(wait, key,
                             strtod(reply_str(reply, 2, &len), NULL));
        else
            wait_hear_signal(wait, key, reply);
    }
    worker_wake(w);
}

/* ---- Calls --------------------------------------------------------------- */

/* The keys of one command; they live until it is sent. */
struct keys {
    struct args args;
    char **at;
    int n;
};

static void keys_add(struct keys *k, const char *key)
{
    k->at[k->n] = strdup(key);
    check(k->at[k->n] != NULL);
    args_add_str(&k->args, k->at[k->n++]);
}

/* function NULL: the marker of the group itself. */
static void keys_add_wake(struct keys *k, const struct worker_wait *wait,
                          const char *group, const char *function)
{
    char key[KEY_CAP];
    script_wake_key(wait->caller, key, sizeof(key), group, function);
    keys_add(k, key);
}

static void keys_add_work(struct keys *k, const struct worker_wait *wait)
{
    const struct worker *w = wait->worker;
    char *sealed = sealed_names(w, w->config->types, w->config->n_types);
    for (int i = wait->first; i < wait_end(wait); i++) {
        const struct worker_group *g = &w->groups.at[i];
        if (g->stay != GROUP_SERVED)
            continue;
        if (w->held.suspects == 0)
            keys_add_wake(k, wait, g->name, "!lost");
        keys_add_wake(k, wait, g->name, NULL);
        for (int f = 0; f < w->config->n_types; f++)
            keys_add_wake(k, wait, g->name, w->config->types[f].name);
        for (char *name = sealed; name && *name; name += strlen(name) + 1)
            keys_add_wake(k, wait, g->name, name);
    }
    free(sealed);
}

static void keys_add_signals(struct keys *k, const struct worker_wait *wait)
{
    struct worker *w = wait->worker;
    char key[KEY_CAP];
    for (int i = wait->first; i < wait_end(wait); i++) {
        if (w->groups.at[i].stay == GROUP_GONE)
            continue;
        script_signal_key(wait->caller, key, sizeof(key), w->groups.at[i].name,
                          w->name);
        keys_add(k, key);
    }
    if (wait->for_fleet) {
        script_signal_key(wait->caller, key, sizeof(key), NULL, w->name);
        keys_add(k, key);
    }
}

static void wait_send(struct worker_wait *wait)
{
    struct keys k = {.n = 0};
    size_t groups = (size_t)(wait_end(wait) - wait->first);
    size_t names =
        (size_t)wait->worker->config->n_types * (1 + wait->worker->keys.n);
    k.at = calloc(groups * (names + 2) + 1, sizeof(*k.at));
    check(k.at != NULL);
    args_init(&k.args);
    args_add_str(&k.args, "BZPOPMIN");
    if (wait->for_work)
        keys_add_work(&k, wait);
    else
        keys_add_signals(&k, wait);
    args_add_str(&k.args, WAIT_S);
    wait->no_suspects = wait->worker->held.suspects > 0;
    wait->is_waiting = 1;
    script_command(wait->caller, &k.args, wait_on_reply, wait);
    args_close(&k.args);
    while (k.n > 0)
        free(k.at[--k.n]);
    free(k.at);
}

void wakeups_stop(struct worker *w)
{
    for (int i = 0; i < w->wakeups.n; i++)
        if (w->wakeups.at[i].for_work)
            wait_stop(&w->wakeups.at[i]);
}

/* ---- Ticks --------------------------------------------------------------- */

/* A connection in a cluster may belong to a group that we left. */
static int wait_has_keys(const struct worker_wait *wait)
{
    for (int i = wait->first; i < wait_end(wait); i++) {
        enum group_stay stay = wait->worker->groups.at[i].stay;
        if (wait->for_work ? stay == GROUP_SERVED : stay != GROUP_GONE)
            return 1;
    }
    return wait->for_fleet;
}

static int64_t waits_tick(struct worker *w, int64_t now_ms, int for_work)
{
    int64_t next = INT64_MAX;
    for (int i = 0; i < w->wakeups.n; i++) {
        struct worker_wait *wait = &w->wakeups.at[i];
        if (wait->for_work != for_work || wait->is_waiting ||
            !wait->is_connected || !wait_has_keys(wait))
            continue;
        int64_t due_ms = wait->again_mono_ms;
        if (due_ms < wait->rest_mono_ms && worker_offered_slots(w) == 0)
            due_ms = wait->rest_mono_ms;
        if (now_ms >= due_ms)
            wait_send(wait);
        else if (due_ms < next)
            next = due_ms;
    }
    return next;
}

int64_t wakeups_tick_work(struct worker *w, int64_t now_ms, int has_room)
{
    for (int i = 0; i < w->wakeups.n; i++) {
        struct worker_wait *wait = &w->wakeups.at[i];
        if (wait->for_work && wait->is_waiting && wait->no_suspects &&
            w->held.suspects == 0) {
            wait->no_suspects = 0; /* it may wait for one now */
            wait_stop(wait);
        }
    }
    return has_room ? waits_tick(w, now_ms, 1) : INT64_MAX;
}

int64_t wakeups_tick_signals(struct worker *w, int64_t now_ms)
{
    return waits_tick(w, now_ms, 0);
}
