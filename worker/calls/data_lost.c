/* SPDX-License-Identifier: MIT */
/* Notices that Redis has lost its data: it has forgotten a heartbeat that it has
 * answered within the last hour. A worker asks about its own last heartbeat, and
 * at its start about the last one of its host (state/host_note.h).
 * The worker logs the loss, and publishes it for stint_troubles. If its processes
 * are older than the loss, reload.c starts them anew. */
#include "calls/calls.h"

#define RECORD_KEPT_MS 3600000 /* as in lua/verbs/fleet/fleet_heartbeat.lua */

/* Whoever empties a running Redis between two workers means it, as tests do. */
static int is_same_life(const struct host_note *n)
{
    return n->life != 0 && n->life == n->heard_life;
}

void data_lost_check(struct worker *w, int is_forgotten, int64_t redis_ms)
{
    struct worker_fleet *f = &w->fleet;
    int is_first = !f->is_known;
    int64_t silent_ms =
        redis_ms - (is_first ? f->note.heard_ms : f->heard_redis_ms);
    f->heard_redis_ms = redis_ms;
    host_note_write(&f->note, redis_ms);
    if (!is_forgotten || silent_ms >= RECORD_KEPT_MS ||
        (is_first && is_same_life(&f->note)))
        return;
    log_error(
        w->log, log_event("data_lost"),
        log_text("text",
                 "Redis has lost its data, or all since an older snapshot. "
                 "Check its persistence with "
                 "stint doctor"));
    f->data_lost_ms = redis_ms;
    f->must_declare |= !is_first;
    f->due_mono_ms = 0;
}
