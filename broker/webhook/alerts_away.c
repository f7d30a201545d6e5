/* SPDX-License-Identifier: MIT */
#include "alerts_away.h"

#include <inttypes.h>
#include <stdio.h>

#include "task/public_json.h"
#include "text/json_build.h"
#include "text/json_text.h"
#include "time/clock.h"

enum { AWAY_MS = 30000 }; /* A restart or a failover takes less. */

#define BLIND ". Until then, this broker cannot see other problems"

static const char *remedy_of(const struct stint_err *err)
{
    return err->code == STINT_UNREACHABLE || err->code == STINT_UNKNOWN
               ? "start Redis, or fix the connection to it" BLIND
               : "Redis answers, so remove the cause that its error "
                 "names" BLIND;
}

/* Returns the body, or NULL without memory. The alert fires if there is `err`. */
static char *body_write(const struct stint_err *err, int64_t wall_ms)
{
    char text[sizeof(err->text) + 80] = "Resolved. redis_away is over";
    json_t *o = json_new_object();
    json_put(o, "code", json_of_text("redis_away"));
    if (err != NULL) {
        snprintf(text, sizeof(text),
                 "a broker has not been able to use Redis for %d s: %s",
                 AWAY_MS / 1000, err->text);
        json_put(o, "severity", json_of_text("fault"));
        json_put(o, "remedy", json_of_text(remedy_of(err)));
    }
    json_put(o, "name", json_null());
    json_put(o, "text", json_of_text(text));
    json_put(o, "group_name", json_null());
    json_put(o, "alert", json_of_text("redis_away"));
    json_put(o, "state", json_of_text(err != NULL ? "firing" : "resolved"));
    json_put(o, "at", json_of_time(wall_ms));
    char *body = json_write(o, JSON_COMPACT);
    json_decref(o);
    return body;
}

void away_note(struct away *a, const struct stint_err *err, int64_t mono_ms)
{
    char id[160];
    if (!a->c->has_alerts || a->c->alerts.troubles == 0 ||
        (err != NULL &&
         (err->code == STINT_INVALID || err->code == STINT_NOMEM)))
        return; /* These two errors come from the broker, not from Redis. */
    if (err == NULL || a->since_ms == 0)
        a->since_ms = err != NULL ? mono_ms : 0;
    bool fires = err != NULL && (a->fires || mono_ms - a->since_ms >= AWAY_MS);
    /* One is sent at a time, so that they arrive in order. */
    if (fires == a->fires || a->sending != NULL)
        return;
    int64_t wall_ms = clock_wall_ms();
    char *body = body_write(err, wall_ms);
    snprintf(id, sizeof(id), "redis_away/%s/%s/%" PRId64, a->who,
             fires ? "firing" : "resolved", wall_ms);
    if (body != NULL)
        a->sending = delivery_start(a->net, a->c, id, body, a->on_sent, a->arg);
    if (a->sending == NULL)
        return; /* without memory, the next call tries again */
    delivery_on_retry(a->sending, a->on_retry);
    a->fires = fires;
}
