/* SPDX-License-Identifier: MIT */
/* Notices that Redis has lost its data: it has forgotten this worker's heartbeats,
 * although it keeps the record even of a dead worker for an hour.
 * The worker logs that, and
 * publishes it for stint_troubles. reload.c then starts its processes anew. */
#include "calls/calls.h"

#define RECORD_KEPT_MS 3600000 /* as in lua/verbs/fleet/fleet_heartbeat.lua */

void data_lost_check(struct worker *w, int is_forgotten, int64_t redis_ms)
{
    int64_t silent_ms = redis_ms - w->fleet.heard_redis_ms;
    w->fleet.heard_redis_ms = redis_ms;
    if (!is_forgotten || silent_ms >= RECORD_KEPT_MS)
        return;
    log_error(
        w->log, log_event("data_lost"),
        log_text("text",
                 "Redis has lost its data, or all since an older snapshot. "
                 "Check its persistence with "
                 "stint doctor"));
    w->fleet.data_lost_ms = redis_ms;
    w->fleet.must_declare = 1;
    w->fleet.due_mono_ms = 0;
}
