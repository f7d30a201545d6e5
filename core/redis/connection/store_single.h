/* SPDX-License-Identifier: MIT */
/* The stores of one Redis. A cluster has one for each primary; everybody else
 * opens stores by store.h, which finds out what the URL is of. */
#ifndef STINT_CORE_STORE_SINGLE_H
#define STINT_CORE_STORE_SINGLE_H

#include "redis/url/conf.h"
#include "store.h"

/* store_sync.c. Not connected yet: the first call does that. NULL: NOMEM. */
struct store *single_sync_new(const struct conf *conf, int64_t timeout_ms,
                              struct stint_err *err);
int single_sync_connect(struct store *s, struct stint_err *err);
/* As store_sync_open_later. */
struct store *single_sync_open_later(const struct conf *conf,
                                     int64_t timeout_ms, struct stint_err *err);
/* Writes the commands, but does not wait: so several nodes work at a time. */
void single_sync_flush(struct store *s);
void single_sync_set_deadline(struct store *s, int64_t timeout_ms);

/* store_async.c. As store_async_open. */
struct store *single_async_open(const struct conf *conf,
                                struct event_base *base, int64_t deadline_ms,
                                store_state_fn on_state, void *arg,
                                struct stint_err *err);

#endif
