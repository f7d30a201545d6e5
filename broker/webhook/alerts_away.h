/* SPDX-License-Identifier: MIT */
/* The alert redis_away. All other alerts need Redis for their lease and their
 * notes, so each broker posts this one by itself, and remembers it in memory. */
#ifndef STINT_BROKER_ALERTS_AWAY_H
#define STINT_BROKER_ALERTS_AWAY_H

#include "webhook_send.h"

/* The state of one hook. It begins as all zero. */
struct away {
    /* Since when all calls have failed, on the monotonic clock, or 0. */
    int64_t since_ms;
    bool fires;               /* the last alert was a firing one */
    struct delivery *sending; /* the delivery under way, or NULL */
    /* Set these before the first call. They are borrowed. */
    const struct webhook_net *net;
    const struct webhook_config *c;
    const char *who;
    /* on_retry is called when the first try of a delivery fails. on_sent is
     * called when the delivery ends, and must set `sending` to NULL. */
    delivery_done_fn on_retry, on_sent;
    void *arg;
};

/* Takes the result of one of the hook's calls to Redis, and posts the alert if its
 * state has changed. `err` is NULL if the call has succeeded. */
void away_note(struct away *a, const struct stint_err *err, int64_t mono_ms);

#endif
