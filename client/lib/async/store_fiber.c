/* SPDX-License-Identifier: MIT */
/* The store of one call of a stint_async. Each command that is sent has a
 * record, which stays until its reply comes. If the call is cancelled before
 * that, its records stay and belong to no call.
 *
 * Without a connection, a command waits a little for one, just as the blocking
 * store connects first. If none comes, the command fails, and the caller
 * repeats it. */
#include "store_fiber.h"

#include <stdlib.h>

#include "err.h"
#include "time/clock.h"

/* This is longer than the first attempts to reconnect. */
#define CONNECTION_MS 250

/* A command whose reply has not come. */
struct ask {
    struct stint_call *c; /* NULL if the call was cancelled */
    store_reply_fn fn;
    void *arg;
    struct ask *next, *prev; /* in the list of its call */
};

static void ask_unlink(struct ask *k)
{
    struct stint_call *c = k->c;
    if (k->next != NULL)
        k->next->prev = k->prev;
    if (k->prev != NULL)
        k->prev->next = k->next;
    else
        c->asks = k->next;
    k->c = NULL;
}

/* fn may send more commands. */
static void ask_on_reply(const struct redisReply *reply,
                         const struct stint_err *err, void *arg)
{
    struct ask k = *(struct ask *)arg;
    if (k.c != NULL)
        ask_unlink(arg);
    free(arg);
    if (k.c == NULL)
        return;
    k.fn(reply, err, k.arg);
    if (k.c->asks == NULL && k.c->state == CALL_REPLIES)
        async_wake(k.c);
}

/* Waits for a connection, unless that has just failed.
 *
 * A command that is sent from a reply's callback, where a->current is not c,
 * loads missing scripts. One load serves all calls, so they wait for it. In a
 * cluster, each primary has its own scripts, and each call loads them into the
 * primary that it uses. */
static void fiber_connect(struct stint_call *c)
{
    struct stint_async *a = c->a;
    if (a->current != c && !a->is_cluster)
        async_reload(a);
    if (a->is_ready || c->tried || a->current != c)
        return;
    async_load(a);
    int64_t until = clock_mono_ms() + c->s.timeout_ms;
    do /* A slow Redis may take longer to load the scripts. */
        async_yield_ms(c, CALL_CONNECTION,
                       c->s.timeout_ms < CONNECTION_MS ? c->s.timeout_ms
                                                       : CONNECTION_MS);
    while (!a->is_ready && a->is_connected && a->is_loading &&
           !c->is_cancelled && clock_mono_ms() < until);
    c->tried = !a->is_ready;
}

static void fiber_fail(struct stint_call *c, enum stint_code code,
                       store_reply_fn fn, void *arg)
{
    struct pending call = {.fn = fn, .arg = arg, .failed = code};
    if (pending_reserve(&c->failed, c->failed.n + 1) == 0)
        pending_push(&c->failed, &call);
    else
        pending_lacks_memory(fn, arg);
}

/* Returns the record for a command that may be sent, or NULL if the command has
 * failed already. */
static struct ask *fiber_ask(struct stint_call *c, store_reply_fn fn, void *arg)
{
    int as_scripts = c->s.caller.no_functions;
    if (!c->is_cancelled)
        fiber_connect(c);
    enum stint_code code = STINT_OK;
    if (c->is_cancelled)
        code = STINT_CLOSED;
    else if (!c->a->is_ready)
        code = c->a->why.code;
    else if (c->s.caller.no_functions != as_scripts)
        /* The command was written for FCALL but this Redis needs EVALSHA, or
         * the reverse. */
        code = STINT_UNREACHABLE;
    struct ask *k = code == STINT_OK ? malloc(sizeof(*k)) : NULL;
    if (k == NULL) {
        fiber_fail(c, code == STINT_OK ? STINT_NOMEM : code, fn, arg);
        return NULL;
    }
    *k = (struct ask){.c = c, .fn = fn, .arg = arg, .next = c->asks};
    if (c->asks != NULL)
        c->asks->prev = k;
    c->asks = k;
    return k;
}

static void fiber_call(struct store *base, int argc, const char *const *argv,
                       const size_t *argv_len, store_reply_fn fn, void *arg)
{
    struct stint_call *c = (struct stint_call *)base;
    struct ask *k = fiber_ask(c, fn, arg);
    if (k != NULL)
        store_call(c->a->net, argc, argv, argv_len, ask_on_reply, k);
}

static void fiber_call_at(struct store *base, const char *key, int argc,
                          const char *const *argv, const size_t *argv_len,
                          store_reply_fn fn, void *arg)
{
    struct stint_call *c = (struct stint_call *)base;
    struct ask *k = fiber_ask(c, fn, arg);
    if (k != NULL)
        store_call_at(c->a->net, key, argc, argv, argv_len, ask_on_reply, k);
}

static int fiber_is_cluster(const struct store *base)
{
    return store_is_cluster(((const struct stint_call *)base)->a->net);
}

static const struct slots *fiber_map(const struct store *base)
{
    return store_map(((const struct stint_call *)base)->a->net);
}

static void fiber_tell_failed(struct stint_call *c)
{
    struct pending call = pending_pop(&c->failed);
    struct stint_err err = {0};
    int is_why = call.failed == c->a->why.code;
    err_set(&err, call.failed, "%s",
            is_why ? c->a->why.text : stint_code_text(call.failed));
    call.fn(NULL, &err, call.arg);
}

/* Fails the commands that wait for a reply. */
static void asks_fail(struct stint_call *c, enum stint_code code,
                      const char *why)
{
    struct stint_err err = {0};
    err_set(&err, code, "%s", why);
    while (c->asks != NULL) {
        struct ask *k = c->asks;
        ask_unlink(k);
        k->fn(NULL, &err, k->arg);
    }
}

/* A late reply does not drop the connection, as other calls share it. */
static void fiber_wait_replies(struct stint_call *c)
{
    if (c->store.until_ms == 0) {
        async_yield(c, CALL_REPLIES);
        return;
    }
    int64_t left = c->store.until_ms - clock_mono_ms();
    if (left > 0)
        async_yield_ms(c, CALL_REPLIES, left);
    else
        asks_fail(c, STINT_UNKNOWN, "no reply in time");
}

static void fiber_wait(struct store *base)
{
    struct stint_call *c = (struct stint_call *)base;
    while (c->failed.n > 0 || c->asks != NULL)
        if (c->failed.n > 0)
            fiber_tell_failed(c);
        else
            fiber_wait_replies(c);
    c->tried = 0;
}

static void fiber_pause(struct store *base, int64_t ms)
{
    struct stint_call *c = (struct stint_call *)base;
    if (!c->is_cancelled)
        async_yield_ms(c, CALL_TIME, ms);
}

/* Reconnects. The commands that other calls have under way fail, and are
 * repeated. */
static void fiber_reset(struct store *base)
{
    store_async_reset(((struct stint_call *)base)->a->net);
}

static const struct store_ops fiber_ops = {.call = fiber_call,
                                           .wait = fiber_wait,
                                           .call_at = fiber_call_at,
                                           .is_cluster = fiber_is_cluster,
                                           .map = fiber_map,
                                           .pause = fiber_pause,
                                           .reset = fiber_reset};

void store_fiber_init(struct stint_call *c)
{
    c->store.ops = &fiber_ops;
}

void store_fiber_cancel(struct stint_call *c)
{
    asks_fail(c, STINT_CLOSED, "the call was cancelled");
}

void store_fiber_close(struct stint_call *c)
{
    check(c->asks == NULL && c->failed.n == 0);
    pending_close(&c->failed);
}
