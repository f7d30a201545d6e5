/* SPDX-License-Identifier: MIT */
/* Notices that a connection of wakeups.c cannot wake the worker. The worker
 * then has the trouble "wake", and polls for tasks until a blocking call is
 * answered again. There are three signs:
 *
 * - Blocking calls fail, twice in a row. A connection that stays away fails
 *   them too, with the reason.
 * - A call gets no reply, although its time is over.
 * - Two heartbeats find something that a blocking call should have taken. */
#include "calls/calls.h"

#include <string.h>

#include "err.h"

#define FAILURES_DEAF 2
#define POLL_MS       1000
#define POLL_PART_MS  10 /* with many parts: at most 100 calls a second */

int wait_is_deaf(const struct worker_wait *wait)
{
    return wait->n_failed >= FAILURES_DEAF;
}

static void wait_hangs(struct worker_wait *wait)
{
    wait->n_failed = FAILURES_DEAF;
    wait->why = (struct stint_err){0};
    err_set(&wait->why, STINT_UNKNOWN,
            "its blocking call to Redis (BZPOPMIN) gets no reply");
}

static int is_connection_error(const struct stint_err *err)
{
    return err->code == STINT_UNREACHABLE || err->code == STINT_UNKNOWN;
}

void unwoken_note_failure(struct worker_wait *wait, const struct stint_err *why)
{
    int64_t took_ms = wait->worker->clock.mono_ms() - wait->sent_mono_ms;
    if (is_connection_error(why) &&
        took_ms > wait->block_ms + CALL_DEADLINE_MS) {
        wait_hangs(wait);
        return;
    }
    if (is_connection_error(why) && took_ms > PROBE_MS)
        return; /* proxies close connections that are idle */
    /* A Redis that refuses a connection also closes it: keep its own words. */
    if (wait->n_failed == 0 || !is_connection_error(why) ||
        is_connection_error(&wait->why))
        wait->why = *why;
    wait->n_failed += !wait_is_deaf(wait);
}

/* Redis serves a blocked call at once. So if the call's key has something
 * twice, the call has not arrived, or its reply does not. */
static void wait_missed(struct worker_wait *wait)
{
    int64_t now_ms = wait->worker->clock.mono_ms();
    if (!wait->is_waiting || wait->is_dropped)
        return;
    if (wait->missed_mono_ms == 0) {
        wait->missed_mono_ms = now_ms;
    } else if (now_ms - wait->missed_mono_ms >= PROBE_MS) {
        wait_hangs(wait);
        wait_stop(wait);
    }
}

void unwoken_hear(struct worker_group *g, const char *words)
{
    struct worker_wait *work = wakeups_find(g, 1);
    struct worker_wait *signals = wakeups_find(g, 0);
    if (work != NULL && g->stay == GROUP_SERVED && strstr(words, "marker")) {
        g->is_hungry |= work->is_waiting;
        wait_missed(work);
    }
    if (signals != NULL && strstr(words, "signal"))
        wait_missed(signals);
}

/* A deaf connection that is still needed, for work if there is one; or NULL. */
static const struct worker_wait *deaf_find(const struct worker *w)
{
    const struct worker_wait *found = NULL;
    for (int i = 0; i < w->wakeups.n; i++) {
        const struct worker_wait *wait = &w->wakeups.at[i];
        if (wait_is_deaf(wait) && wait_has_keys(wait) &&
            (found == NULL || wait->for_work > found->for_work))
            found = wait;
    }
    return found;
}

/* Has the worker look at each group that cannot wake it. */
static int64_t groups_poll(struct worker *w, int64_t now_ms)
{
    int64_t pause_ms = (int64_t)w->groups.n * POLL_PART_MS;
    if (now_ms < w->wakeups.poll_mono_ms)
        return w->wakeups.poll_mono_ms;
    for (int i = 0; i < w->groups.n; i++) {
        const struct worker_wait *wait = wakeups_find(&w->groups.at[i], 1);
        w->groups.at[i].is_hungry |= wait != NULL && wait_is_deaf(wait);
    }
    w->wakeups.poll_mono_ms =
        now_ms + (pause_ms > POLL_MS ? pause_ms : POLL_MS);
    return w->wakeups.poll_mono_ms;
}

/* Gives up on deaf connections that hang again, so that new ones are tried. */
static void probes_end(struct worker *w, int64_t now_ms)
{
    for (int i = 0; i < w->wakeups.n; i++) {
        struct worker_wait *wait = &w->wakeups.at[i];
        if (wait_is_deaf(wait) && wait->is_waiting && !wait->is_dropped &&
            now_ms - wait->sent_mono_ms > PROBE_MS + CALL_DEADLINE_MS) {
            wait_hangs(wait);
            wait_stop(wait);
        }
    }
}

int64_t unwoken_tick(struct worker *w, int64_t now_ms)
{
    const struct worker_wait *wait = deaf_find(w);
    if (wait == NULL) {
        trouble_clear(w, "wake");
        return INT64_MAX;
    }
    trouble_set(w, "wake", "it cannot be woken, so %s: %s",
                wait->for_work ? "it polls for tasks"
                               : "commands wait for its next heartbeat",
                wait->why.text);
    probes_end(w, now_ms);
    return groups_poll(w, now_ms);
}
