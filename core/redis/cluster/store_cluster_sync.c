/* SPDX-License-Identifier: MIT */
/* The blocking store of a cluster. It has a blocking store for each primary,
 * which connects at its first call. It asks for the map over a separate
 * connection when it is opened. After a failure it asks again before the next
 * call, if no call is under way. `wait` writes to all nodes first, so that they
 * work at the same time. */
#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/connection/store_single.h"
#include "store_cluster.h"
#include "time/clock.h"

#define ASK_SOON_MS     300  /* how long each node gets in the first round */
#define ASK_DEADLINE_MS 2000 /* the same in the second round */
#define ASK_EVERY_MS    100

struct cluster_sync {
    struct cluster c;
    int64_t timeout_ms; /* for a reply */
    int64_t hurry_ms;   /* the timeout while it hurries, or else 0 */
    unsigned candidate; /* the node that answered last */
    int64_t asked_ms;   /* when it last asked, by the monotonic clock */
    int is_stale;       /* The map must be read again. */
    int is_waiting;     /* callbacks may run */
};

/* ---- The map ------------------------------------------------------------ */

struct asking {
    struct cluster_sync *s;
    const char *host;
    struct stint_err err;
};

static void sync_on_slots(const struct redisReply *reply,
                          const struct stint_err *err, void *arg)
{
    struct asking *a = arg;
    if (reply == NULL)
        a->err = *err;
    else
        (void)cluster_learn(&a->s->c, reply, a->host, &a->err);
}

static int sync_ask_node(struct cluster_sync *s, const struct conf_node *at,
                         int64_t ms, struct stint_err *err)
{
    struct asking a = {.s = s, .host = at->host};
    struct conf conf;
    conf_of_node(&conf, &s->c.conf, at);
    ms = conf_patience_ms(&conf, ms);
    int64_t until =
        store_until(&s->c.base, s->timeout_ms < ms ? s->timeout_ms : ms);
    struct store *node = single_sync_new(&conf, until - clock_mono_ms(), err);
    if (node == NULL)
        return -1;
    int rc = single_sync_connect(node, err);
    if (rc == 0) {
        cluster_ask(node, sync_on_slots, &a);
        node->ops->wait(node);
    }
    node->ops->close(node);
    return a.err.code ? err_set(err, a.err.code, "%s", a.err.text) : rc;
}

/* Asks one node after the other, beginning with the last that answered. */
static int sync_ask(struct cluster_sync *s, struct stint_err *err)
{
    struct stint_err first = {0};
    int n = cluster_candidates(&s->c);
    s->asked_ms = clock_mono_ms();
    for (int i = 0; i < 2 * n; i++) {
        struct stint_err why = {0};
        struct conf_node at;
        cluster_candidate(&s->c, s->candidate, &at);
        if (sync_ask_node(s, &at, i < n ? ASK_SOON_MS : ASK_DEADLINE_MS,
                          &why) == 0) {
            s->is_stale = 0;
            cluster_sweep(&s->c);
            return 0;
        }
        err_set(&first, why.code, "%s", why.text);
        s->candidate++;
        if (why.code != STINT_UNREACHABLE && why.code != STINT_UNKNOWN &&
            i + 1 >= n)
            break; /* A longer wait does not help with this error. */
    }
    return err_set(err, first.code, "%s", first.text);
}

/* Reads a stale map again, but only if no call is under way, because nodes may
 * be closed. If no node answers, the old map stays. If there is no old map,
 * calls fail with that error. */
static void sync_refresh_now(struct cluster_sync *s)
{
    struct stint_err why = {0};
    if (s->is_stale && !s->is_waiting && s->c.outstanding == 0 &&
        s->c.failed.n == 0 && clock_mono_ms() - s->asked_ms >= ASK_EVERY_MS &&
        sync_ask(s, &why) < 0 && s->c.slots.n_nodes == 0)
        s->c.why = why;
}

/* ---- The form ----------------------------------------------------------- */

static int64_t sync_deadline_ms(const struct cluster_sync *s)
{
    return s->hurry_ms > 0 && s->hurry_ms < s->timeout_ms ? s->hurry_ms
                                                          : s->timeout_ms;
}

static struct store *sync_open_node(struct cluster *c, struct cluster_node *n,
                                    const struct conf *conf,
                                    struct stint_err *err)
{
    (void)n;
    return single_sync_new(conf, sync_deadline_ms((struct cluster_sync *)c),
                           err);
}

static void sync_refresh(struct cluster *c)
{
    ((struct cluster_sync *)c)->is_stale = 1;
}

static void sync_soon(struct cluster *c)
{
    (void)c; /* sync_wait does this work. */
}

static const struct cluster_form sync_form = {sync_open_node, sync_refresh,
                                              sync_soon};

/* ---- store_ops ---------------------------------------------------------- */

static void sync_call(struct store *base, int argc, const char *const *argv,
                      const size_t *argv_len, store_reply_fn fn, void *arg)
{
    sync_refresh_now((struct cluster_sync *)base);
    cluster_call(base, argc, argv, argv_len, fn, arg);
}

static void sync_call_at(struct store *base, const char *key, int argc,
                         const char *const *argv, const size_t *argv_len,
                         store_reply_fn fn, void *arg)
{
    sync_refresh_now((struct cluster_sync *)base);
    cluster_call_at(base, key, argc, argv, argv_len, fn, arg);
}

static void sync_wait_nodes(struct cluster *c)
{
    for (int i = 0; i < c->slots.n_nodes; i++)
        if (c->nodes[i] != NULL)
            single_sync_flush(c->nodes[i]->store);
    for (int i = 0; i < c->slots.n_nodes; i++)
        if (c->nodes[i] != NULL)
            c->nodes[i]->store->ops->wait(c->nodes[i]->store);
}

static void sync_wait(struct store *base)
{
    struct cluster_sync *s = (struct cluster_sync *)base;
    struct cluster *c = &s->c;
    s->is_waiting = 1;
    while (c->outstanding > 0 || c->failed.n > 0) {
        while (c->failed.n > 0)
            pending_tell_failed(&c->failed, &c->why);
        sync_wait_nodes(c);
    }
    s->is_waiting = 0;
}

static void sync_hurry(struct store *base, int64_t ms)
{
    struct cluster_sync *s = (struct cluster_sync *)base;
    s->hurry_ms = conf_patience_ms(&s->c.conf, ms);
    s->c.hurries = ms > 0;
    for (int i = 0; i < s->c.slots.n_nodes; i++) {
        struct cluster_node *n = s->c.nodes[i];
        if (n == NULL)
            continue;
        n->is_silent = 0; /* Give each node another chance. */
        single_sync_set_deadline(n->store, sync_deadline_ms(s));
    }
}

static void sync_close(struct store *base)
{
    struct cluster_sync *s = (struct cluster_sync *)base;
    s->is_waiting = 1;
    cluster_close_nodes(&s->c);
    while (s->c.failed.n > 0)
        pending_tell_failed(&s->c.failed, &s->c.why);
    cluster_free(&s->c);
}

static const struct store_ops sync_ops = {.call = sync_call,
                                          .wait = sync_wait,
                                          .close = sync_close,
                                          .call_at = sync_call_at,
                                          .map = cluster_map,
                                          .hurry = sync_hurry};

struct store *cluster_sync_new(const struct conf *conf, int64_t timeout_ms,
                               struct stint_err *err)
{
    struct cluster_sync *s = calloc(1, sizeof(*s));
    if (s == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    cluster_init(&s->c, &sync_ops, &sync_form, conf);
    s->timeout_ms = timeout_ms > 0 ? timeout_ms : 1;
    s->is_stale = 1;
    return &s->c.base;
}

int cluster_sync_connect(struct store *base, struct stint_err *err)
{
    return sync_ask((struct cluster_sync *)base, err);
}
