/* SPDX-License-Identifier: MIT */
/* Posts one end of a task to one URL. Repeats with growing delays until the
 * answer is 2xx or the tries are over. Follows no redirects. Reads a bounded
 * answer and drops it. */
#ifndef STINT_BROKER_WEBHOOK_SEND_H
#define STINT_BROKER_WEBHOOK_SEND_H

#include <stddef.h>

#include "webhook_config.h"

#define WEBHOOK_TRIES_MAX   10
#define WEBHOOK_WAIT_MS     1000 /* before the second try, then twice that... */
#define WEBHOOK_WAIT_MS_MAX 60000

struct event_base;
struct evdns_base;
struct webhook_tls;

/* What all deliveries of a program share; borrowed by them. */
struct webhook_net {
    struct event_base *base;
    struct evdns_base *dns;
    struct webhook_tls *tls; /* NULL: no https */
};

struct delivery;
/* Called when the delivery is over; it is freed afterwards. code: 2xx, or that
 * of the last try, 0 if no answer came. */
typedef void (*delivery_done_fn)(struct delivery *d, int code, void *arg);

/* `id` names the event, the same whenever it is sent again; body is taken.
 * NULL: out of memory (body is freed then, too). */
struct delivery *delivery_start(const struct webhook_net *net,
                                const struct webhook_config *to, const char *id,
                                char *body, delivery_done_fn done, void *arg);
/* Gives it up; `done` is not called. Not from inside of `done`. */
void delivery_cancel(struct delivery *d);
const char *delivery_id(const struct delivery *d);

/* Has `fn` called if the first try fails. The delivery goes on. */
void delivery_on_retry(struct delivery *d, delivery_done_fn fn);

#endif
