/* SPDX-License-Identifier: MIT */
/* Connections that block (BZPOPMIN) until there is something to do. Calls have
 * a connection of their own, so that no heartbeat has to wait behind them.
 *
 * Work: a group has one marker, which says when its earliest task is due. So a
 * new task wakes one worker. A worker that finds more than it takes puts the
 * marker back, which wakes the next. If a worker dies with a marker, the reaper
 * puts it back (wake.lua). For work that is due later, two workers have an alarm.
 *
 * Signals: one may hold the task for an offer (offer.c). All others make the
 * worker send its heartbeat at once. That brings what there is to do, so a lost
 * signal costs one heartbeat.
 *
 * With one Redis there is one connection of each kind for all groups. Where a
 * command cannot name keys of several slots, each group has its own, and one
 * more is for the signals of the fleet. That is so in a cluster, and with shards
 * behind one address, which show only by the error CROSSSLOT. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"

#define KEY_CAP  (3 * STINT_NAME_LEN + 32)
#define SUSPECTS "!lost"

/* Rare heartbeats are meant to save calls, so waits are longer then, too. Load
 * balancers forget connections that are silent for four minutes. */
#define BLOCK_LEAST_MS 30000
#define BLOCK_MOST_MS  120000
#define AWAY_MS        3000 /* a connection may take so long to come back */
/* How long a call blocks that leaves out the markers of some functions. */
#define BLOCK_PARTIAL_MS 1000

/* ---- The connections ----------------------------------------------------- */

/* In wakeups.at: work and signals of all groups, or of the first if they are
 * apart. Then follow the fleet's signals, and two for each further group. */
enum { AT_WORK, AT_SIGNALS, AT_FLEET, WAITS_MAX = 2 * SERVED_MAX + 1 };

#define ALL -1 /* groups, even those that come later */

int64_t wakeups_block_ms(const struct worker *w)
{
    int64_t ms = 2 * w->times.heartbeat_ms;
    return ms < BLOCK_LEAST_MS  ? BLOCK_LEAST_MS
           : ms > BLOCK_MOST_MS ? BLOCK_MOST_MS
                                : ms;
}

void wait_stop(struct worker_wait *wait)
{
    if (!wait->is_waiting)
        return;
    wait->is_dropped = 1;
    store_async_reset(wait->caller->store);
}

static int wait_end(const struct worker_wait *wait)
{
    return wait->n == ALL ? wait->worker->groups.n : wait->first + wait->n;
}

static int wait_new(struct worker *w, int for_work, int for_fleet, int first,
                    int n, struct stint_err *err)
{
    struct worker_wait *wait = &w->wakeups.at[w->wakeups.n];
    check(w->wakeups.n < WAITS_MAX);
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
    const int n = is_cluster ? 1 : ALL;
    w->redis.is_cluster = w->wakeups.is_apart = is_cluster;
    w->wakeups.at = malloc(WAITS_MAX * sizeof(*w->wakeups.at));
    if (w->wakeups.at == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (wait_new(w, 1, 0, 0, n, err) < 0 ||
        wait_new(w, 0, !is_cluster, 0, n, err) < 0)
        return -1;
    return wakeups_follow(w, err);
}

int wakeups_follow(struct worker *w, struct stint_err *err)
{
    struct wakeups *all = &w->wakeups;
    if (!all->is_apart) { /* a call that blocks cannot get more keys */
        for (int i = 0; i < all->n; i++)
            wait_stop(&all->at[i]);
        return 0;
    }
    if (all->n == AT_FLEET && wait_new(w, 0, 1, 0, 0, err) < 0)
        return -1;
    for (int i = 1; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        if (g->is_unwaited || g->first_wait != 0)
            continue;
        g->first_wait = all->n;
        if (wait_new(w, 1, 0, i, 1, err) < 0 ||
            wait_new(w, 0, 0, i, 1, err) < 0)
            return -1;
    }
    return 0;
}

/* This Redis has shards, each with a clock of its own. */
static void wakeups_split(struct worker *w)
{
    struct stint_err err = {0};
    log_info(w->log, log_event("shards"),
             log_text("text", "each group gets connections of its own"));
    w->wakeups.is_apart = w->reaper.apart = 1;
    for (int i = AT_WORK; i <= AT_SIGNALS; i++) {
        w->wakeups.at[i].n = 1;
        w->wakeups.at[i].for_fleet = 0;
        wait_stop(&w->wakeups.at[i]);
    }
    if (wakeups_follow(w, &err) < 0) {
        log_error(w->log, log_event("wait"), log_text("error", err.text),
                  log_text("text", "the worker ends"));
        w->stop.n_asked = 1;
    }
}

struct worker_wait *wakeups_find(const struct worker_group *g, int for_work)
{
    const struct wakeups *all = &g->worker->wakeups;
    if (all->is_apart && g->first_wait == 0 && g != g->worker->groups.at)
        return NULL;
    int at = g->first_wait + (for_work ? AT_WORK : AT_SIGNALS);
    return at < all->n ? &all->at[at] : NULL;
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
    const struct worker_wait *wait = wakeups_find(g, 0);
    return wait != NULL && wait->is_connected && !wait_is_deaf(wait);
}

void wait_on_state(struct worker_wait *wait, int connected)
{
    struct worker *w = wait->worker;
    wait->is_connected = connected;
    wait->away_mono_ms = 0;
    /* The old connection may have taken a marker or a signal with it. */
    for (int i = wait->first; connected && i < wait_end(wait); i++) {
        if (wait->for_work)
            w->groups.at[i].is_hungry = 1;
        else
            w->groups.at[i].is_nudged = 1;
    }
    if (connected && wait->for_fleet && wait->block_ms > 0) /* it has waited */
        w->fleet.due_mono_ms = 0;
    worker_wake(w);
}

/* ---- Replies ------------------------------------------------------------- */

/* `name` is FUNCTION or FUNCTION@KEY, or stands for the suspects. NULL and the
 * name of a list stand for all functions. */
static void function_hear_marker(struct worker_group *g, const char *name)
{
    struct config *c = g->worker->config;
    int is_all = name == NULL || (*name == '!' && strcmp(name, SUSPECTS) != 0);
    const struct task_type *t =
        is_all ? NULL : config_find(c, name, strcspn(name, "@"));
    g->has_function_marker = 1;
    for (int i = 0; i < c->n_types; i++)
        c->types[i].has_marker |= is_all || t == &c->types[i];
}

int64_t wakeups_tick_alarm(struct worker_group *g, int64_t now_ms)
{
    if (g->alarm.redis_ms == 0 || g->stay == GROUP_GONE)
        return INT64_MAX;
    if (now_ms < g->alarm.mono_ms)
        return g->alarm.mono_ms;
    /* It counts as every marker, so we pass it on if we are full. */
    g->alarm.redis_ms = g->has_passed_on = 0;
    g->is_hungry = g->has_marker = 1;
    function_hear_marker(g, NULL);
    return INT64_MAX;
}

/* Returns 1 if a marker for a later time needs a call of assign, which decides
 * who gets an alarm. Ours makes that needless, unless the marker was to find a
 * second worker. Then we set it again, once, and are now the last in line. */
static int marker_needs_call(struct worker_group *g, int64_t redis_ms)
{
    if (g->alarm.redis_ms == 0 || redis_ms < g->alarm.redis_ms)
        return 1;
    if (redis_ms > g->alarm.redis_ms || g->alarm.is_shared)
        return 0;
    return g->alarm.is_shared = 1;
}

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
        wait->turn = i - wait->first + 1;
        g->has_marker = 1;
        if (key[n] == ':')
            function_hear_marker(g, key + n + 1);
        g->has_passed_on = 0; /* for a group that we leave */
        if (at <= w->clock.mono_ms() || g->redis_off_us == 0 ||
            marker_needs_call(g, (int64_t)score))
            g->is_hungry = 1;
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
        if (strcmp(text, "w") == 0) /* A task is parked for our module. */
            w->groups.at[i].is_hungry = 1;
        else if (!offer_hear(&w->groups.at[i], text, len))
            w->groups.at[i].is_nudged = 1;
        else /* to block again at once would compete with the run for the CPU */
            wait->rest_mono_ms = w->clock.mono_ms() + OFFER_PAUSE_MS;
        return;
    }
    script_signal_key(wait->caller, own, sizeof(own), NULL, w->name);
    if (strcmp(key, own) == 0)
        w->fleet.due_mono_ms = 0;
}

static void wait_failed(struct worker_wait *wait,
                        const struct redisReply *reply,
                        const struct stint_err *err)
{
    struct worker *w = wait->worker;
    struct stint_err why = {0};
    if (reply != NULL)
        err_from_reply(&why, reply->str, reply->len);
    else
        why = *err;
    log_debug(w->log, log_event("call"),
              log_text("verb", wait->for_work ? "wait" : "signals"),
              log_text("error", why.text));
    if (!w->wakeups.is_apart && strstr(why.text, "CROSSSLOT") != NULL) {
        wakeups_split(w);
        return;
    }
    if (!wait->is_dropped)
        unwoken_note_failure(wait, &why);
    wait->again_mono_ms =
        w->clock.mono_ms() + (wait_is_deaf(wait) ? REFUSED_MS : BACK_OFF_MS);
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
    else
        wait->n_failed = 0;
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

/* Adds the markers of parked tasks, except those of functions without room. We
 * could only put such a marker back, and would then take it again. Returns 1 if
 * it has left any out. */
static int keys_add_parked(struct keys *k, const struct worker_wait *wait,
                           const struct worker_group *g, const char *sealed)
{
    const struct worker *w = wait->worker;
    int n = w->config->n_types, is_partial = 0;
    /* For each key, the sealed names go through all functions in order. */
    for (int at = 0; at < n || (sealed != NULL && *sealed != '\0'); at++) {
        struct task_type *t = &w->config->types[at % n];
        if (w->rooms.is_tight && type_room(t, g) <= 0) {
            type_omit(t, g);
            is_partial = 1;
        } else {
            keys_add_wake(k, wait, g->name, at < n ? t->name : sealed);
        }
        if (at >= n)
            sealed += strlen(sealed) + 1;
    }
    return is_partial;
}

/* Redis pops the first key that has a marker, so the groups take turns at being
 * first. Returns 1 if markers were left out. */
static int keys_add_work(struct keys *k, struct worker_wait *wait)
{
    const struct worker *w = wait->worker;
    char *sealed = sealed_names(w, w->config->types, w->config->n_types);
    int n = wait_end(wait) - wait->first, is_partial = 0;
    int has_all = !w->rooms.is_tight || w->rooms.n_full + w->rooms.n_down == 0;
    for (int i = 0; i < n; i++) {
        const struct worker_group *g =
            &w->groups.at[wait->first + (wait->turn + i) % n];
        if (g->stay != GROUP_SERVED)
            continue;
        if (w->held.suspects == 0)
            keys_add_wake(k, wait, g->name, SUSPECTS);
        keys_add_wake(k, wait, g->name, NULL);
        if (zones_are_avoided(w))
            continue;
        if (has_all && group_list(g) != NULL)
            keys_add_wake(k, wait, g->name, group_list(g));
        else
            is_partial |= keys_add_parked(k, wait, g, sealed);
    }
    free(sealed);
    return is_partial;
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
    int is_partial = wait->for_work && keys_add_work(&k, wait);
    if (!wait->for_work)
        keys_add_signals(&k, wait);
    wait->block_ms = is_partial           ? BLOCK_PARTIAL_MS
                     : wait_is_deaf(wait) ? PROBE_MS
                                          : wakeups_block_ms(wait->worker);
    args_add_i64(&k.args, wait->block_ms / 1000);
    wait->sent_mono_ms = wait->worker->clock.mono_ms();
    wait->missed_mono_ms = wait->is_dropped = 0;
    wait->no_suspects = wait->worker->held.suspects > 0;
    wait->no_parked = zones_are_avoided(wait->worker);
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

int wait_has_keys(const struct worker_wait *wait)
{
    for (int i = wait->first; i < wait_end(wait); i++) {
        enum group_stay stay = wait->worker->groups.at[i].stay;
        if (wait->for_work ? stay == GROUP_SERVED : stay != GROUP_GONE)
            return 1;
    }
    return wait->for_fleet;
}

/* When its next call is due. If the connection stays away, the call is made all
 * the same: it fails, and so tells the reason. */
static int64_t wait_due_ms(struct worker_wait *wait, int64_t now_ms)
{
    int64_t due_ms = wait->again_mono_ms;
    if (!wait->is_connected && wait->away_mono_ms == 0)
        wait->away_mono_ms = now_ms;
    if (!wait->is_connected && !wait_is_deaf(wait) &&
        due_ms < wait->away_mono_ms + AWAY_MS)
        return wait->away_mono_ms + AWAY_MS;
    if (due_ms < wait->rest_mono_ms && worker_offered_slots(wait->worker) == 0)
        return wait->rest_mono_ms;
    return due_ms;
}

static int64_t waits_tick(struct worker *w, int64_t now_ms, int for_work)
{
    int64_t next = INT64_MAX;
    for (int i = 0; i < w->wakeups.n; i++) {
        struct worker_wait *wait = &w->wakeups.at[i];
        if (wait->for_work != for_work || wait->is_waiting ||
            !wait_has_keys(wait))
            continue;
        int64_t due_ms = wait_due_ms(wait, now_ms);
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
        if (wait->for_work && wait->is_waiting &&
            ((wait->no_suspects && w->held.suspects == 0) ||
             (wait->no_parked && !zones_are_avoided(w)))) {
            wait->no_suspects = wait->no_parked = 0; /* it may wait for more */
            wait_stop(wait);
        }
    }
    return has_room ? waits_tick(w, now_ms, 1) : INT64_MAX;
}

int64_t wakeups_tick_signals(struct worker *w, int64_t now_ms)
{
    return waits_tick(w, now_ms, 0);
}
