/* SPDX-License-Identifier: MIT */
/* Webhooks post the ends of tasks to URLs of the configuration. They read the
 * ends from the event streams. Other hooks post alerts: see alerts.h.
 *
 * Each hook is a reader of events in Redis ("webhook:NAME"). Among all brokers
 * with this hook, the one that has its lease sends. If it dies, another one
 * goes on after WEBHOOK_LEASE_MS.
 *
 * The hook's position moves on when a whole page was accepted or given up after
 * its tries. So each end is delivered at least once, and some twice after a
 * broker died; the header Stint-Delivery is the same for both. Ends are missed
 * if the stream dropped them before they were read, or if the group keeps no
 * events. */
#ifndef STINT_BROKER_WEBHOOK_H
#define STINT_BROKER_WEBHOOK_H

#include <jansson.h>
#include <stint/stint.h>

struct event_base;
struct hide;
struct webhooks;

/* `array`: of the configuration, see webhook_config.h; read, not kept. NULL:
 * err, INVALID says which hook and what. `hide` is borrowed. log may be NULL. */
struct webhooks *webhooks_new(const json_t *array, const struct hide *hide,
                              stint_log_fn log, void *log_arg,
                              struct stint_err *err);
/* Borrows both until webhooks_stop, which must be called before
 * stint_async_close. -1: err, NOMEM. */
int webhooks_start(struct webhooks *w, struct event_base *base,
                   stint_async *async, struct stint_err *err);
/* Ends them. The broker that goes on sends again what was on its way.
 * Calls of `async` may end after this. NULL is fine. */
void webhooks_stop(struct webhooks *w);
/* Call it after stint_async_close, and before the event base is freed. NULL is
 * fine. */
void webhooks_free(struct webhooks *w);

#endif
