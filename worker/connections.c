/* SPDX-License-Identifier: MIT */
/* A worker has one connection to Redis for calls, and others that block
 * (w.wakeups). The worker counts as connected when Redis has our functions.
 *
 * These and the spare one (calls/slow_link.c) are open only while the one for calls is.
 * Otherwise they could take the last connections that maxclients allows, and
 * keep the worker out for good. */
#include <event2/event.h>
#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "err.h"
#include "redis/cluster/slots.h"
#include "redis/info.h"
#include "stint_worker.h"

#define WAIT_MARGIN_MS 10000 /* how long a reply may take beyond its blocking */
#define LOAD_AGAIN_S   1
#define POLICY_CAP     32
#define POLICY_MS      2000 /* how long a node may take to tell its policy */
#define NAMES_TRIED    (16 * SLOTS_N)

/* ---- The hash seed ------------------------------------------------------- */

static void on_seed(const struct redisReply *reply, const struct stint_err *err,
                    void *arg)
{
    stint_worker *sw = arg;
    (void)err;
    if (reply != NULL && reply_n(reply) > 1)
        snprintf(sw->hash_seed, sizeof(sw->hash_seed), "PYTHONHASHSEED=%lld",
                 (long long)reply_i64(reply, 1));
}

/* Asks for the seed that gives a set of Python the same order in all processes. The
 * worker proposes the one that it has, in case that Redis has lost it. */
static void seed_ask(stint_worker *sw, struct script_caller *caller,
                     script_done_fn done)
{
    const char *known = strchr(sw->hash_seed, '=');
    uint32_t drawn = 0;
    struct args a;
    args_init(&a);
    if (known != NULL)
        args_add_str(&a, known + 1);
    else if (getrandom(&drawn, sizeof(drawn), GRND_NONBLOCK) > 0 && drawn != 0)
        args_add_i64(&a, drawn);
    else
        args_add_i64(&a, 1);
    script_call(caller, SCRIPT_FLEET_SEED, NULL, &a, done, sw);
    args_close(&a);
}

/* ---- Before it starts ---------------------------------------------------- */

static void on_probe(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    if (reply == NULL)
        *(struct stint_err *)arg = *err;
}

/* Returns 1 if INFO shows a policy under which Redis evicts tasks. */
static int policy_evicts(const struct redisReply *info,
                         char policy[static POLICY_CAP])
{
    return info != NULL && info->type == REDIS_REPLY_STRING &&
           info_text(info->str, "maxmemory_policy", policy, POLICY_CAP) &&
           strncmp(policy, "allkeys-", strlen("allkeys-")) == 0;
}

static void on_policy(const struct redisReply *reply,
                      const struct stint_err *err, void *arg)
{
    char policy[POLICY_CAP];
    (void)err;
    if (policy_evicts(reply, policy))
        err_set(arg, STINT_INVALID,
                "Redis has maxmemory-policy %s, so it deletes tasks when it is "
                "full. Set it to noeviction, or accept the loss with "
                "eviction=accept in the URL",
                policy);
}

/* Writes the name of a group whose keys would be in a node of the cluster.
 * Returns 0 if there is no such node. */
static int node_group(const struct script_caller *c, int node, char *group,
                      size_t cap)
{
    const struct slots *map = store_map(c->store);
    if (map == NULL || node >= map->n_nodes)
        return 0;
    for (int i = 0; i < NAMES_TRIED; i++) {
        snprintf(group, cap, "%d", i);
        if (map->owner[script_slot_of(c, group)] == node)
            break;
    }
    return 1;
}

/* Asks each primary, because a part of a group may be in any of them. A node
 * that does not answer passes. */
static int eviction_check(struct script_caller *c, struct stint_err *err)
{
    struct stint_err why = {0};
    char group[16];
    store_hurry(c->store, POLICY_MS);
    if (store_map(c->store) == NULL)
        script_ask_info(c, NULL, "memory", on_policy, &why);
    for (int node = 0; node_group(c, node, group, sizeof(group)); node++)
        script_ask_info(c, group, "memory", on_policy, &why);
    c->store->ops->wait(c->store);
    return why.code != STINT_OK ? err_set(err, why.code, "%s", why.text) : 0;
}

/* Reports a wrong URL, a wrong password or a newer Stint at once. Otherwise the
 * worker would keep trying for ever. Also refuses a Redis that evicts tasks. */
static int redis_probe(stint_worker *sw, struct stint_err *err)
{
    const struct conf *conf = &sw->conf;
    struct stint_err why = {0};
    struct script_caller caller;
    struct store *s = store_sync_open(conf, CALL_DEADLINE_MS, err);
    if (s == NULL)
        return -1;
    script_caller_init(&caller, s, conf->name_space);
    script_load(&caller, NULL, on_probe, &why);
    s->ops->wait(s);
    if (why.code == STINT_OK && sw->config->n_pools > 0) {
        seed_ask(sw, &caller, on_seed);
        s->ops->wait(s);
    }
    int rc = *conf->eviction ? 0 : eviction_check(&caller, err);
    s->ops->close(s);
    sw->was_refused = why.code != STINT_OK;
    return why.code == STINT_PROTOCOL ? err_set(err, why.code, "%s", why.text)
                                      : rc;
}

int connections_check(stint_worker *sw, struct stint_err *err)
{
    struct conf *conf = &sw->conf;
    if (conf_provide(sw->url, err) < 0 || conf_resolve(conf, sw->url, err) < 0)
        return -1;
    const char *space = conf_name_space(conf, sw->name_space);
    if (!task_group_is_valid(space, strlen(space)))
        return err_set(err, STINT_INVALID,
                       "the namespace must be 1 to %d of "
                       "A-Za-z0-9_.-",
                       STINT_NAME_LEN);
    memmove(conf->name_space, space, strlen(space) + 1);
    sw->access.conf = conf;
    sw->access.worker = sw->w.name;
    return redis_probe(sw, err);
}

/* ---- Settings of Redis that lose tasks ----------------------------------- */

static void on_info(const struct redisReply *reply, const struct stint_err *err,
                    void *arg)
{
    stint_worker *sw = arg;
    char policy[POLICY_CAP];
    (void)err;
    if (reply == NULL || reply->type != REDIS_REPLY_STRING)
        return;
    host_note_see_info(&sw->w.fleet.note, reply->str);
    if (sw->has_warned)
        return;
    /* The policy has changed since the worker started. */
    if (!*sw->conf.eviction && policy_evicts(reply, policy)) {
        log_warn(&sw->log, log_event("settings"),
                 log_text("maxmemory-policy", policy),
                 log_text("text", "Redis will throw tasks away when its "
                                  "memory is full: it must be noeviction"));
        sw->has_warned = 1;
    }
    if (info_find(reply->str, "aof_enabled") != NULL &&
        info_count(reply->str, "aof_enabled") == 0) {
        log_warn(&sw->log, log_event("settings"), log_text("appendonly", "no"),
                 log_text("text", "Redis keeps no append-only file: it loses "
                                  "tasks when it stops"));
        sw->has_warned = 1;
    }
}

/* This reads INFO, which more users of Redis may call than CONFIG. */
static void settings_check(stint_worker *sw)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, "INFO");
    script_command(&sw->caller, &a, on_info, sw);
    args_close(&a);
}

/* ---- Connections that block ---------------------------------------------- */

static void on_wait_state(int connected, const struct stint_err *why, void *arg)
{
    (void)why;
    wait_on_state(arg, connected);
}

static int wait_connect(stint_worker *sw, struct wait_connection *c,
                        struct stint_err *err)
{
    char key[2 * STINT_NAME_LEN + 32];
    wait_key(c->wait, &sw->caller, key, sizeof(key));
    c->store = store_async_open_at(&sw->conf, sw->base,
                                   wakeups_block_ms(&sw->w) + WAIT_MARGIN_MS,
                                   key, on_wait_state, c->wait, err);
    script_caller_init(&c->caller, c->store, sw->conf.name_space);
    return c->store != NULL ? 0 : -1;
}

static int wait_open(struct worker_wait *wait, void *arg, struct stint_err *err)
{
    stint_worker *sw = arg;
    struct wait_connection *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    c->wait = wait;
    if (sw->w.redis.is_connected && wait_connect(sw, c, err) < 0) {
        free(c);
        return -1;
    }
    wait->caller = &c->caller;
    c->next = sw->waits;
    sw->waits = c;
    return 0;
}

/* Has the open waits look for their primary again. They hear nothing for a long
 * time, and so would notice a failover late. */
static void waits_refresh(stint_worker *sw)
{
    for (struct wait_connection *c = sw->waits; c != NULL; c = c->next)
        if (c->store != NULL)
            store_async_refresh(c->store);
}

static int waits_connect(stint_worker *sw, struct stint_err *err)
{
    waits_refresh(sw);
    for (struct wait_connection *c = sw->waits; c != NULL; c = c->next)
        if (c->store == NULL && wait_connect(sw, c, err) < 0)
            return -1;
    return 0;
}

static void waits_disconnect(stint_worker *sw)
{
    for (struct wait_connection *c = sw->waits; c != NULL; c = c->next) {
        if (c->store == NULL)
            continue;
        c->wait->is_dropped = 1;
        c->store->ops->close(c->store);
        c->store = NULL;
        wait_on_state(c->wait, 0);
    }
}

/* ---- The spare connection ------------------------------------------------ */

static void on_spare_state(int connected, const struct stint_err *why,
                           void *arg)
{
    stint_worker *sw = arg;
    (void)why;
    sw->spare.is_connected = connected;
    worker_wake(&sw->w);
}

static struct script_caller *spare_set(int is_wanted, void *arg)
{
    stint_worker *sw = arg;
    struct store *store = sw->spare.store;
    struct stint_err err = {0}; /* Without memory, the next call tries again. */
    if (is_wanted && store == NULL) {
        sw->spare.store = store_async_open(
            &sw->conf, sw->base, CALL_DEADLINE_MS, on_spare_state, sw, &err);
        script_caller_init(&sw->spare.caller, sw->spare.store,
                           sw->conf.name_space);
        sw->spare.caller.no_functions = sw->caller.no_functions;
    } else if (!is_wanted && store != NULL) {
        sw->spare.store = NULL;
        sw->spare.is_connected = 0;
        store->ops->close(store);
    }
    return sw->spare.is_connected ? &sw->spare.caller : NULL;
}

/* ---- The connection for calls -------------------------------------------- */

/* Tries to load the functions again on this connection: a new connection would
 * be refused in the same way. */
static void load_later(stint_worker *sw, const struct stint_err *err)
{
    const struct timeval tv = {LOAD_AGAIN_S, 0};
    if (err->code != sw->told)
        log_warn(&sw->log, log_event("library"), log_text("error", err->text),
                 log_text("text", "the worker takes no tasks, and "
                                  "keeps trying"));
    announce_fault(sw, err);
    sw->told = err->code;
    evtimer_add(sw->again, &tv);
}

static void on_load_ignored(const struct redisReply *reply,
                            const struct stint_err *err, void *arg)
{
    /* A later call loads the functions if they are missing. */
    (void)reply, (void)err, (void)arg;
}

/* Starts the processes that have waited for Redis, unless it is away again. */
static void on_seed_late(const struct redisReply *reply,
                         const struct stint_err *err, void *arg)
{
    stint_worker *sw = arg;
    on_seed(reply, err, sw);
    int is_lost =
        reply == NULL && !sw->w.redis.is_cluster &&
        (err->code == STINT_UNREACHABLE || err->code == STINT_UNKNOWN);
    if (!is_lost && sw->config->executors[EXECUTOR_CHILDREN] != NULL)
        children_executor_begin(sw->config->executors[EXECUTOR_CHILDREN]);
}

static void on_load(const struct redisReply *reply, const struct stint_err *err,
                    void *arg)
{
    stint_worker *sw = arg;
    /* In a cluster the fleet's primary may be away while others are there. */
    int is_away =
        reply == NULL && sw->w.redis.is_cluster &&
        (err->code == STINT_UNREACHABLE || err->code == STINT_UNKNOWN);
    if (reply == NULL && !is_away) {
        if (err->code != STINT_UNREACHABLE && err->code != STINT_UNKNOWN)
            load_later(sw, err);
        return; /* A lost connection comes back by itself. */
    }
    struct stint_err why = {0};
    if (waits_connect(sw, &why) < 0) {
        load_later(sw, &why);
        return;
    }
    sw->told = STINT_OK;
    log_info(&sw->log, log_event("connect"), log_text("redis", sw->conf.shown));
    if (!sw->has_library)
        log_info(&sw->log, log_event("worker"),
                 log_text("status", worker_status(&sw->w)),
                 log_text("worker", sw->w.name));
    sw->has_library = 1;
    for (int i = 0; sw->w.redis.is_cluster && i < sw->w.groups.n; i++)
        script_load(&sw->caller, sw->w.groups.at[i].name, on_load_ignored,
                    NULL);
    worker_on_connected(&sw->w, 1);
    if (sw->config->executors[EXECUTOR_CHILDREN] != NULL)
        seed_ask(sw, &sw->caller, on_seed_late);
    announce_ready(sw);
    settings_check(sw);
}

static void on_again(evutil_socket_t fd, short what, void *arg)
{
    stint_worker *sw = arg;
    (void)fd, (void)what;
    script_load(&sw->caller, NULL, on_load, sw);
}

static void on_state(int connected, const struct stint_err *why, void *arg)
{
    stint_worker *sw = arg;
    if (connected && why != NULL) {
        log_warn(&sw->log, log_event("disconnect"),
                 log_text("error", why->text),
                 log_text("text", "the other shards go on"));
        waits_refresh(sw);
        return;
    }
    evtimer_del(sw->again);
    if (connected) {
        script_load(&sw->caller, NULL, on_load, sw);
        return;
    }
    int is_news = sw->w.redis.is_connected || why->code != STINT_UNREACHABLE ||
                  err_is_maxclients(why);
    log_at(&sw->log, is_news ? STINT_LOG_WARN : STINT_LOG_DEBUG,
           log_event("disconnect"), log_text("error", why->text));
    worker_on_connected(&sw->w, 0);
    waits_disconnect(sw);
    (void)spare_set(0, sw);
}

/* ---- All of them --------------------------------------------------------- */

int connections_open(stint_worker *sw, struct stint_err *err)
{
    struct worker *w = &sw->w;
    host_note_open(&w->fleet.note, w->record.host, &sw->conf);
    sw->again = evtimer_new(sw->base, on_again, sw);
    if (sw->again == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    sw->store = store_async_open(&sw->conf, sw->base, CALL_DEADLINE_MS,
                                 on_state, sw, err);
    if (sw->store == NULL)
        return -1;
    script_caller_init(&sw->caller, sw->store, sw->conf.name_space);
    sw->caller.meter = &w->redis.meter;
    w->redis.caller = &sw->caller;
    w->driver.open_wait = wait_open;
    w->driver.spare = spare_set;
    return wakeups_make(w, sw->conf.n_nodes > 0, err);
}

void connections_close(stint_worker *sw)
{
    /* Close it first, because its last replies may open other connections. */
    if (sw->store != NULL)
        sw->store->ops->close(sw->store);
    (void)spare_set(0, sw);
    while (sw->waits != NULL) {
        struct wait_connection *c = sw->waits;
        sw->waits = c->next;
        if (c->store != NULL)
            c->store->ops->close(c->store);
        free(c);
    }
    if (sw->again != NULL)
        event_free(sw->again);
    free(sw->w.wakeups.at);
    sw->store = NULL;
    sw->again = NULL;
    sw->w.wakeups.at = NULL;
    sw->w.wakeups.n = 0;
}
