/* SPDX-License-Identifier: MIT */
/* A store is a connection to Redis, or to the primaries of a cluster. All that
 * Stint says to Redis goes through this interface.
 *
 * A store calls back exactly once for each command: with the reply, or with
 * NULL and an error (UNREACHABLE: not sent; UNKNOWN: sent, but no reply came,
 * so it may have happened). Error replies of Redis are replies of type
 * REDIS_REPLY_ERROR. Callbacks never run inside store_call, except without
 * memory (NOMEM), when there is no place to note the call.
 *
 *   store_sync.c           blocking, for programs that make one call at a time
 *   store_async.c          on an event loop, for workers, brokers, stint_async
 *   store_cluster*.c       both, for the primaries of a cluster
 *   client/lib/async/store_fiber.c   one call of a stint_async, over its connection
 *   memory/store_memory.c      the server in memory, for tests
 *
 * The blocking store does not use the other one on a private loop: a lone call
 * would take a tenth longer, and a fifth more processor time. */
#ifndef STINT_CORE_STORE_H
#define STINT_CORE_STORE_H

#include <stdint.h>
#include <stint/stint.h>

struct redisReply;
struct event_base;
struct conf;
struct slots;
struct store;

typedef void (*store_reply_fn)(const struct redisReply *reply,
                               const struct stint_err *err, void *arg);

struct store_ops {
    /* Sends a command, and borrows argv and its texts until it returns. It
     * cannot fail: all errors go to fn. */
    void (*call)(struct store *s, int argc, const char *const *argv,
                 const size_t *argv_len, store_reply_fn fn, void *arg);
    /* Sends the commands, and runs callbacks until all are answered. This is
     * NULL in a store that does not block. */
    void (*wait)(struct store *s);
    /* Fails the commands under way and runs their callbacks. Then it closes and
     * frees the store. */
    void (*close)(struct store *s);
    /* As `call`, but it goes to the node of a cluster that has `key`. This is
     * NULL without a cluster. */
    void (*call_at)(struct store *s, const char *key, int argc,
                    const char *const *argv, const size_t *argv_len,
                    store_reply_fn fn, void *arg);
    /* Returns 1 for a cluster. If this is NULL, a store with call_at is a
     * cluster. */
    int (*is_cluster)(const struct store *s);
    /* Lets other calls run for `ms`, or for less if this call is cancelled. If
     * this is NULL, there are no other calls, and the caller sleeps. */
    void (*pause)(struct store *s, int64_t ms);
    /* Has the store wait at most `ms` for a reply, and skip nodes that have
     * failed to answer. This is for looking at many groups of a cluster. An
     * `ms` of 0 switches it off. The function may be NULL. */
    void (*hurry)(struct store *s, int64_t ms);
    /* Drops the connection and makes a new one. Commands under way fail with
     * UNKNOWN. This is NULL in a store without a connection. */
    void (*reset)(struct store *s);
    /* Asks for the map of the cluster soon. This is NULL without a cluster. */
    void (*refresh)(struct store *s);
    /* Returns the map of the cluster, which is valid until the next call or
     * reply. Without a cluster, this is NULL or returns NULL. */
    const struct slots *(*map)(const struct store *s);
};

struct store {
    /* Each implementation has this struct as its first member. */
    const struct store_ops *ops;
    /* The caller may set this to a time of clock_mono_ms. `wait` then fails
     * what is not answered by that time. With 0, the store's own timeout
     * holds. */
    int64_t until_ms;
    /* The caller of a blocking store sets this to how long its command may
     * block. The reply may take that much longer. */
    int64_t block_ms;
};

static inline void store_call(struct store *s, int argc,
                              const char *const *argv, const size_t *argv_len,
                              store_reply_fn fn, void *arg)
{
    s->ops->call(s, argc, argv, argv_len, fn, arg);
}

/* Sends a command that names no key. In a cluster, it goes to the node that has
 * `key`, a C string. */
static inline void store_call_at(struct store *s, const char *key, int argc,
                                 const char *const *argv,
                                 const size_t *argv_len, store_reply_fn fn,
                                 void *arg)
{
    if (s->ops->call_at != NULL)
        s->ops->call_at(s, key, argc, argv, argv_len, fn, arg);
    else
        s->ops->call(s, argc, argv, argv_len, fn, arg);
}

static inline int store_is_cluster(const struct store *s)
{
    return s->ops->is_cluster != NULL ? s->ops->is_cluster(s)
                                      : s->ops->call_at != NULL;
}

static inline const struct slots *store_map(const struct store *s)
{
    return s->ops->map != NULL ? s->ops->map(s) : NULL;
}

static inline void store_hurry(struct store *s, int64_t ms)
{
    if (s->ops->hurry != NULL)
        s->ops->hurry(s, ms);
}

static inline void store_async_reset(struct store *s)
{
    if (s->ops->reset != NULL)
        s->ops->reset(s);
}

/* Call this if another connection noticed a failover: a store that only waits
 * for a reply does not notice. */
static inline void store_async_refresh(struct store *s)
{
    if (s->ops->refresh != NULL)
        s->ops->refresh(s);
}

/* In a cluster, a command goes to the node that has its first key. A command
 * without a key, such as CONFIG, WAIT or PING, goes to all primaries. Its
 * answer is the first failure or error if there is one. Otherwise it is the
 * smallest reply if these are integers, or else any one reply. The replies to
 * CONFIG must all be the same.
 *
 * If a hash slot has moved or is being moved, the call fails with UNREACHABLE.
 * Nothing has happened then, and the next try finds the new node. Never close
 * the store of a cluster in a callback. */

/* The error reply if the primaries answer CONFIG differently. */
#define STORE_DIFFERS "ERR the primaries of the cluster are not set up alike"

/* In a cluster, each primary's part of INFO begins with a line of this name, whose
 * value is its HOST:PORT. */
#define STORE_INFO_NODE "stint_node"

/* Opens a blocking store (store_open.c). It connects at once (AUTH, SELECT,
 * CLIENT SETNAME), and again at the next call after a failure. A reply later
 * than timeout_ms drops the connection (UNKNOWN). */
struct store *store_sync_open(const struct conf *conf, int64_t timeout_ms,
                              struct stint_err *err);
/* As store_sync_open, but it does not connect yet. Calls do that, and fail with
 * the errors of store_sync_open until one succeeds. Errors: NOMEM. */
struct store *store_sync_open_later(const struct conf *conf, int64_t timeout_ms,
                                    struct stint_err *err);

/* Opens a store on a libevent base (store_open_async.c). It never blocks. It
 * connects, and after a failure it reconnects in 50 ms to 5 s, with jitter.
 * After refused credentials it waits at least 1 s.
 *
 * on_state gets 1 when the store is ready: after AUTH, SELECT and a HELLO that
 * shows that the server is no replica. Redis may still be loading then, and the
 * first call fails with LOADING. on_state gets 0 and the reason when the
 * connection is lost. During an outage it is called again when the error code
 * changes, and once if Redis has too many clients.
 *
 * Without a connection, calls fail with UNREACHABLE. The store reconnects after
 * the error replies READONLY, LOADING, MASTERDOWN and NOAUTH. It drops the
 * connection if a call waits, and within deadline_ms nothing is sent and less
 * than 1 KiB arrives. A deadline of 0 means none. */
typedef void (*store_state_fn)(int connected, const struct stint_err *why,
                               void *arg);
struct store *store_async_open(const struct conf *conf, struct event_base *base,
                               int64_t deadline_ms, store_state_fn on_state,
                               void *arg, struct stint_err *err);
/* Does the same, but in a cluster it connects only to the node that has `key`.
 * This is for calls that block. If `key` is NULL, it connects to all primaries,
 * and on_state gets:
 *   1          The map is known, all primaries were tried, and one is
 *              connected. This comes again when a primary is back, and the
 *              caller should then look at everything anew.
 *   1, reason  A primary is lost, and its calls under way have failed.
 *   0, reason  No primary is left. */
struct store *store_async_open_at(const struct conf *conf,
                                  struct event_base *base, int64_t deadline_ms,
                                  const char *key, store_state_fn on_state,
                                  void *arg, struct stint_err *err);

#endif
