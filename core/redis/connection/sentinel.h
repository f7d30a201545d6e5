/* SPDX-License-Identifier: MIT */
/* Asks sentinels where the primary is: one after the other, beginning with the
 * one that answered last; each has a second. The store that connects to the
 * address verifies it (conf.of_primary), as a sentinel may be behind.
 *
 * A store with sentinels asks them by a store of its own for each, so
 * sentinel*.c and store_sync.c or store_async.c call each other. A sentinel has
 * no sentinels (conf_of_sentinel), so that ends there. */
#ifndef STINT_CORE_SENTINEL_H
#define STINT_CORE_SENTINEL_H

#include <stdint.h>

#include "redis/url/conf.h"
#include "store.h"

struct event_base;
struct sentinel_asking;

/* to NULL: no sentinel knew; *err is the error of the first. */
typedef void (*sentinel_done_fn)(const struct conf_node *to,
                                 const struct stint_err *err, void *arg);

/* Asks and waits. *first: the sentinel to begin with; then the one that
 * answered. Errors: UNREACHABLE, AUTH. */
int sentinel_ask(const struct conf *conf, unsigned *first, int64_t timeout_ms,
                 struct conf_node *to, struct stint_err *err);

/* Asks on the event loop, which calls fn once, unless sentinel_ask_stop comes
 * first. conf and first are borrowed until then. NULL: *err. */
struct sentinel_asking *sentinel_ask_start(const struct conf *conf,
                                           unsigned *first,
                                           struct event_base *base,
                                           sentinel_done_fn fn, void *arg,
                                           struct stint_err *err);
/* Frees it: always call this, before fn, in it or after it. NULL is fine. */
void sentinel_ask_stop(struct sentinel_asking *a);

/* ---- For both files ------------------------------------------------------ */

#define SENTINEL_ASK_MS     1000 /* for one of several sentinels */
#define SENTINEL_ASK_MIN_MS 100  /* for the first one, however late it is */

/* Writes how to reach sentinel k; behind the last comes the first again. */
void sentinel_choose(const struct conf *conf, unsigned k, struct conf *at);
/* Sends the question to a sentinel. */
void sentinel_call(struct store *s, const struct conf *conf, store_reply_fn fn,
                   void *arg);
/* Reads the answer. asked: the sentinel, for messages. Errors: UNREACHABLE,
 * AUTH. */
int sentinel_answer(const struct redisReply *reply, const struct conf *conf,
                    const char *asked, struct conf_node *to,
                    struct stint_err *err);

#endif
