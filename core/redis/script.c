/* SPDX-License-Identifier: MIT */
/* The first argument of each script is the protocol, the second the time: 0
 * means Redis's clock. If the library is missing or old, it is loaded, and
 * calls made meanwhile fail with NOSCRIPT. In a cluster each primary has its
 * own library. The library is loaded only into the primary that lacks it,
 * because others may have a newer one.
 *
 * Without functions each verb is a script with its own copy of the modules that
 * it needs, several MB in all. So a caller asks which scripts Redis lacks, and
 * sends each right before its first call. */
#include "script.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "bounds.h"
#include "err.h"
#include "lua_scripts.h"
#include "redis/cluster/slots.h"
#include "redis/url/conf.h"

#define KEY_CAP (2 * STINT_NAME_LEN + 16)

struct script_wait {
    struct script_caller *c;
    script_done_fn fn;
    void *arg;
    char key[KEY_CAP]; /* the key that has routed the call */
    long found;        /* For loading: the version that Redis has, or -1. */
    int by_scripts;    /* it was sent as EVALSHA, not as FCALL */
    enum script_id id; /* the script that is called */
    int64_t sent_us;   /* by the clock of the meter, if there is one */
};

void script_caller_init(struct script_caller *c, struct store *store,
                        const char *name_space)
{
    *c = (struct script_caller){.store = store};
    snprintf(c->base, sizeof(c->base), "%s",
             name_space != NULL ? name_space : "stint");
}

static struct script_wait *script_wait_new(struct script_caller *c,
                                           const char *key, script_done_fn fn,
                                           void *arg)
{
    struct script_wait *w = malloc(sizeof(*w));
    if (w != NULL) {
        w->c = c;
        w->fn = fn;
        w->arg = arg;
        w->found = -1;
        w->by_scripts = c->no_functions;
        snprintf(w->key, sizeof(w->key), "%s", key);
    }
    return w;
}

static void script_base_key(const struct script_caller *c, char key[KEY_CAP],
                            const char *group)
{
    if (group != NULL)
        snprintf(key, KEY_CAP, "{%s:%s}", c->base, group);
    else
        snprintf(key, KEY_CAP, "{%s}", c->base);
}

unsigned script_slot_of(const struct script_caller *c, const char *group)
{
    char key[KEY_CAP];
    script_base_key(c, key, group);
    return slots_of_key(key, strlen(key));
}

int script_shard_of(const struct script_caller *c, const char *group,
                    char *name, size_t cap)
{
    const struct slots *map = store_map(c->store);
    snprintf(name, cap, "-");
    if (map == NULL)
        return 0;
    unsigned owner = map->owner[script_slot_of(c, group)];
    if (owner == SLOTS_NOBODY)
        return -1;
    snprintf(name, cap, "%s:%d", map->nodes[owner].host,
             map->nodes[owner].port);
    return 0;
}

void script_ask_info(struct script_caller *c, const char *group,
                     const char *section, store_reply_fn fn, void *arg)
{
    char key[KEY_CAP];
    const char *argv[] = {"INFO", section};
    const size_t len[] = {4, strlen(section)};
    script_base_key(c, key, group);
    store_call_at(c->store, key, 2, argv, len, fn, arg);
}

int reply_lacks_command(const struct redisReply *r)
{
    static const char *const words[] = {
        "ERR unknown command", "ERR unknown subcommand",
        "ERR unsupported command", "ERR command is not available"};
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (r->type == REDIS_REPLY_ERROR &&
            strncasecmp(r->str, words[i], strlen(words[i])) == 0)
            return 1;
    return 0;
}

static int reply_is_missing(const struct redisReply *r)
{
    return r->type == REDIS_REPLY_ERROR &&
           (strncmp(r->str, "NOSCRIPT", 8) == 0 ||
            strncmp(r->str, "ERR Function not found", 22) == 0);
}

/* Returns 1 for a redirection. Only a plain store passes these on: the store of
 * a cluster handles them. */
static int reply_is_moved(const struct redisReply *r)
{
    return r->type == REDIS_REPLY_ERROR && (strncmp(r->str, "MOVED ", 6) == 0 ||
                                            strncmp(r->str, "ASK ", 4) == 0);
}

static void script_ignore(const struct redisReply *reply,
                          const struct stint_err *err, void *arg)
{
    (void)reply, (void)err,
        (void)arg; /* The next call shows whether it has worked. */
}

static void script_load_at(struct script_caller *c, const char *key,
                           script_done_fn fn, void *arg);

/* Without memory, it returns -1 and does not call fn. */
static int script_load_one(struct script_caller *c, const char *key,
                           enum script_id id, store_reply_fn fn, void *arg)
{
    char *text = script_text(id);
    if (text == NULL)
        return -1;
    const char *argv[] = {"SCRIPT", "LOAD", text};
    const size_t len[] = {6, 4, strlen(text)};
    store_call_at(c->store, key, 3, argv, len, fn, arg);
    free(text);
    return 0;
}

/* Sends the script to the node of `key` if c->lacks names it. */
static void script_supply(struct script_caller *c, enum script_id id,
                          const char *key)
{
    if (!c->no_functions || !c->lacks[id])
        return;
    c->lacks[id] = 0;
    script_load_one(c, key, id, script_ignore, NULL);
}

static void script_on_reply(const struct redisReply *reply,
                            const struct stint_err *why, void *arg)
{
    struct script_wait w = *(struct script_wait *)arg;
    struct stint_err err = {0};
    free(arg);
    if (w.c->meter != NULL) {
        w.c->meter->last_us = w.c->meter->clock_us() - w.sent_us;
        w.c->meter->us += w.c->meter->last_us;
    }
    if (reply == NULL) {
        w.fn(NULL, why, w.arg);
        return;
    }
    if (reply->type == REDIS_REPLY_ARRAY && reply->elements > 0) {
        w.fn(reply, NULL, w.arg);
        return;
    }
    if (reply_is_missing(reply) ||
        (!w.by_scripts && reply_lacks_command(reply))) {
        script_load_at(w.c, w.key, script_ignore, NULL);
        w.c->lacks[w.id] = 1;
        err_set(&err, STINT_NOSCRIPT,
                "Redis does not have Stint's functions "
                "(stint library load): %.100s",
                reply->str);
    } else if (reply_is_moved(reply)) {
        err_set(&err, STINT_INVALID,
                "this Redis is a node of a cluster: use "
                "redis+cluster:// instead of redis://");
    } else if (reply->type == REDIS_REPLY_ERROR) {
        err_from_reply(&err, reply->str, reply->len);
    } else {
        err_set(&err, STINT_PROTOCOL, "a reply that makes no sense");
    }
    w.fn(NULL, &err, w.arg);
}

void script_call_at(struct script_caller *c, enum script_id id,
                    const char *group, int64_t now_ms, const struct args *args,
                    script_done_fn fn, void *arg)
{
    char key[KEY_CAP], name[64];
    struct stint_err err = {0};
    struct args a;
    args_init(&a);
    script_base_key(c, key, group);
    snprintf(name, sizeof(name), "stint_%s", lua_scripts[id].name);
    args_add_str(&a, c->no_functions ? "EVALSHA" : "FCALL");
    args_add_str(&a, c->no_functions ? lua_scripts[id].sha1 : name);
    args_add_str(&a, "1");
    args_add_str(&a, key);
    args_add_str(&a, SCRIPT_PROTOCOL);
    args_add_i64(&a, now_ms);
    for (int i = 0; i < args->n; i++)
        args_add(&a, args->argv[i], args->len[i]);
    struct script_wait *w = script_wait_new(c, key, fn, arg);
    if (a.failed || args->failed || w == NULL) {
        free(w);
        err_set(&err, STINT_NOMEM, "out of memory");
        fn(NULL, &err, arg);
    } else {
        w->id = id;
        script_supply(c, id, key);
        if (c->meter != NULL) {
            c->meter->calls++;
            w->sent_us = c->meter->clock_us();
        }
        store_call(c->store, a.n, a.argv, a.len, script_on_reply, w);
    }
    args_close(&a);
}

void script_call(struct script_caller *c, enum script_id id, const char *group,
                 const struct args *args, script_done_fn fn, void *arg)
{
    script_call_at(c, id, group, 0, args, fn, arg);
}

void script_command(struct script_caller *c, const struct args *args,
                    store_reply_fn fn, void *arg)
{
    struct stint_err err = {0};
    if (args->failed) {
        err_set(&err, STINT_NOMEM, "out of memory");
        fn(NULL, &err, arg);
        return;
    }
    store_call(c->store, args->n, args->argv, args->len, fn, arg);
}

/* ---- Loading ------------------------------------------------------------ */

static int reply_is_denied(const struct redisReply *r)
{
    return r->type == REDIS_REPLY_ERROR && strncmp(r->str, "NOPERM", 6) == 0;
}

/* If the reply says that Redis has no functions, this loads the same code as
 * plain scripts instead. It then frees w and returns 1. */
static int script_falls_back(struct script_wait *w, const struct redisReply *r)
{
    struct script_wait was = *w;
    if (r == NULL || !reply_lacks_command(r) || w->by_scripts)
        return 0;
    free(w);
    was.c->no_functions = 1;
    script_load_at(was.c, was.key, was.fn, was.arg);
    return 1;
}

/* Sets the error for a user who may not load the library, so that somebody else
 * has to. */
static void script_denied(const struct script_wait *w, struct stint_err *err)
{
    char has[64] = "does not have Stint's functions";
    if (w->found >= 0)
        snprintf(has, sizeof(has), "has version %ld of Stint's functions",
                 w->found);
    err_set(err, STINT_AUTH,
            "Redis %s, version %d is needed, and this user "
            "may not load it: run `stint library load` as one who may "
            "(stint-deploy)",
            has, SCRIPT_LIBRARY);
}

/* doctor needs the library too, so this must say all. */
int script_err_full(struct stint_err *err)
{
    err->code = STINT_OK; /* Else the error of the reply would stay. */
    return err_set(err, STINT_OOM,
                   "Redis is full, so it cannot load this release's functions, "
                   "which all its workers and commands need: raise maxmemory "
                   "above the used_memory of INFO, with CONFIG SET or at your "
                   "provider");
}

/* Takes the reply to the load, and passes the outcome to the caller. A user who
 * may not load can go on with another build of our version. */
static void script_on_loaded(const struct redisReply *reply,
                             const struct stint_err *why, void *arg)
{
    struct script_wait w = *(struct script_wait *)arg;
    struct stint_err err = {0};
    if (script_falls_back(arg, reply))
        return;
    if (reply != NULL && reply->type == REDIS_REPLY_ERROR) {
        if (!reply_is_denied(reply)) {
            err_from_reply(&err, reply->str, reply->len);
            if (err.code == STINT_OOM)
                script_err_full(&err);
            else
                err_wrap(&err, "cannot load Stint's functions into Redis");
            why = &err;
        } else if (w.found != SCRIPT_LIBRARY) {
            script_denied(&w, &err);
            why = &err;
        }
    }
    free(arg);
    w.fn(why != NULL ? NULL : reply, why, w.arg);
}

static void script_load_library(struct script_caller *c, struct script_wait *w)
{
    const char *argv[] = {"FUNCTION", "LOAD", "REPLACE", lua_library};
    const size_t len[] = {8, 4, 7, lua_library_len};
    store_call_at(c->store, w->key, 4, argv, len, script_on_loaded, w);
}

/* Frees w, and passes the error to its callback. */
static void script_wait_fail(struct script_wait *w, const struct stint_err *err)
{
    struct script_wait over = *w;
    free(w);
    over.fn(NULL, err, over.arg);
}

static void script_on_exists(const struct redisReply *reply,
                             const struct stint_err *why, void *arg)
{
    struct script_caller *c = arg;
    (void)why; /* Without an answer, NOSCRIPT will tell what is missing. */
    for (size_t id = 0; id < SCRIPT_N && reply_n(reply) == SCRIPT_N; id++)
        c->lacks[id] =
            id != SCRIPT_FLEET_LIST && reply_at(reply, id)->integer != 1;
}

static void script_ask_exists(struct script_caller *c, const char *key)
{
    const char *argv[2 + SCRIPT_N] = {"SCRIPT", "EXISTS"};
    size_t len[2 + SCRIPT_N];
    for (size_t i = 0; i < 2 + SCRIPT_N; i++) {
        argv[i] = i < 2 ? argv[i] : lua_scripts[i - 2].sha1;
        len[i] = strlen(argv[i]);
    }
    store_call_at(c->store, key, 2 + SCRIPT_N, argv, len, script_on_exists, c);
}

/* Loads the script that tells the version; the others follow when needed. */
static void script_load_first(struct script_caller *c, struct script_wait *w)
{
    struct stint_err err = {0};
    if (script_load_one(c, w->key, SCRIPT_FLEET_LIST, script_on_loaded, w)) {
        err_set(&err, STINT_NOMEM, "out of memory");
        script_wait_fail(w, &err);
    }
}

/* Returns the library's version from the reply of fleet_list, and points *sha1
 * behind it. */
static long script_version(const struct redisReply *reply, char **sha1)
{
    size_t len;
    return strtol(reply_str(reply, 2, &len), sha1, 10);
}

/* Returns 1 if the library in Redis is ours or a newer one. Of two builds with
 * one version, the last to connect wins, which helps those who work on lua/. */
static int script_is_ours(const struct redisReply *reply)
{
    char *sha1;
    long version = script_version(reply, &sha1);
    if (version != SCRIPT_LIBRARY)
        return version > SCRIPT_LIBRARY;
    return *sha1 == ' ' && strcmp(sha1 + 1, lua_library_sha1) == 0;
}

/* Returns 1 and sets err if Redis has the functions or the data of a newer
 * major version. These must stay as they are. An older library names a lower
 * protocol, and is replaced. */
static int script_is_refused(const struct redisReply *reply,
                             struct stint_err *err)
{
    static const char speaks[] = "PROTOCOL this library speaks protocol ";
    if (reply->type != REDIS_REPLY_ERROR ||
        strncmp(reply->str, "PROTOCOL ", 9) != 0)
        return 0;
    if (strncmp(reply->str, speaks, sizeof(speaks) - 1) == 0 &&
        strtol(reply->str + sizeof(speaks) - 1, NULL, 10) <
            strtol(SCRIPT_PROTOCOL, NULL, 10))
        return 0;
    err_set(
        err, STINT_PROTOCOL,
        "a newer Stint uses this Redis, and this one is too old for it (%.60s)",
        reply->str + 9);
    return 1;
}

/* `stint check` changes nothing, so neither it nor the code that it checks loads
 * the library. Another build of our version will do. */
static void script_leave_library(struct script_wait *w,
                                 const struct redisReply *reply)
{
    struct script_wait over = *w;
    struct stint_err err = {0};
    free(w);
    if (reply_is_missing(reply) ||
        (over.found >= 0 && over.found != SCRIPT_LIBRARY)) {
        err_set(&err, STINT_STATE,
                "Redis lacks version %d of Stint's functions, and a check "
                "changes nothing: run `stint library load` first",
                SCRIPT_LIBRARY);
        over.fn(NULL, &err, over.arg);
    } else { /* The next call reports any other error. */
        over.fn(reply, NULL, over.arg);
    }
}

/* Takes the reply that says which library Redis has. */
static void script_on_version(const struct redisReply *reply,
                              const struct stint_err *why, void *arg)
{
    struct script_wait *w = arg;
    struct script_caller *c = w->c;
    struct stint_err err = {0};
    if (reply == NULL) {
        script_wait_fail(w, why);
        return;
    }
    if (script_falls_back(w, reply))
        return;
    if (script_is_refused(reply, &err)) {
        script_wait_fail(w, &err);
        return;
    }
    if (script_is_ours(reply)) {
        script_on_loaded(reply, NULL, w);
        return;
    }
    if (reply_is_denied(reply)) {
        err_set(&err, STINT_AUTH,
                "this user may not call Stint's functions "
                "(deploy/users.acl): %.100s",
                reply->str);
        script_wait_fail(w, &err);
        return;
    }
    char *sha1;
    if (reply->type == REDIS_REPLY_ARRAY)
        w->found = script_version(reply, &sha1);
    /* The library is missing or older. If Redis has refused for another reason,
     * the load fails with that error. */
    const char *check = getenv("STINT_CHECK");
    if (c->no_functions)
        script_load_first(c, w);
    else if (check != NULL && strcmp(check, "1") == 0)
        script_leave_library(w, reply);
    else
        script_load_library(c, w);
}

/* FLEET_LIST tells the library's version whatever its key is. */
static void script_load_at(struct script_caller *c, const char *key,
                           script_done_fn fn, void *arg)
{
    struct stint_err err = {0};
    struct script_wait *w = script_wait_new(c, key, fn, arg);
    if (w == NULL) {
        err_set(&err, STINT_NOMEM, "out of memory");
        fn(NULL, &err, arg);
        return;
    }
    const char *argv[] = {c->no_functions ? "EVALSHA" : "FCALL",
                          c->no_functions ? lua_scripts[SCRIPT_FLEET_LIST].sha1
                                          : "stint_fleet_list",
                          "1",
                          key,
                          SCRIPT_PROTOCOL,
                          "0",
                          "none"};
    size_t len[7];
    for (int i = 0; i < 7; i++)
        len[i] = strlen(argv[i]);
    if (c->no_functions)
        script_ask_exists(c, key);
    store_call(c->store, 7, argv, len, script_on_version, w);
}

void script_load(struct script_caller *c, const char *group, script_done_fn fn,
                 void *arg)
{
    char key[KEY_CAP];
    script_base_key(c, key, group);
    script_load_at(c, key, fn, arg);
}

int script_written_key(const struct script_caller *c, char *key, size_t cap,
                       const char *group)
{
    return snprintf(key, cap, "{%s:%s}:written", c->base, group);
}

int script_wake_key(const struct script_caller *c, char *key, size_t cap,
                    const char *group, const char *function)
{
    return snprintf(key, cap, "{%s:%s}:wake%s%s", c->base, group,
                    function != NULL ? ":" : "",
                    function != NULL ? function : "");
}

int script_signal_key(const struct script_caller *c, char *key, size_t cap,
                      const char *group, const char *worker)
{
    return snprintf(key, cap, "{%s%s%s}:signal:%s", c->base,
                    group != NULL ? ":" : "", group != NULL ? group : "",
                    worker);
}

/* ---- Replies ------------------------------------------------------------ */

size_t reply_n(const struct redisReply *r)
{
    return r != NULL && r->type == REDIS_REPLY_ARRAY ? r->elements : 0;
}

const struct redisReply *reply_at(const struct redisReply *r, size_t i)
{
    return i < reply_n(r) ? r->element[i] : NULL;
}

const char *reply_str(const struct redisReply *r, size_t i, size_t *len)
{
    const struct redisReply *e = reply_at(r, i);
    if (e == NULL || e->type != REDIS_REPLY_STRING) {
        *len = 0;
        return "";
    }
    *len = e->len;
    return e->str;
}

int64_t reply_i64(const struct redisReply *r, size_t i)
{
    size_t len;
    const char *s = reply_str(r, i, &len);
    return strtoll(s, NULL, 10);
}
