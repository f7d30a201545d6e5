/* SPDX-License-Identifier: MIT */
/* Keeps a slow link to Redis from failing tasks, in two ways:
 *
 * - After a slow reply to assign, the worker asks for only as many tasks as
 *   arrive in CARRY_MS, and at least one. Each quick reply doubles that number.
 * - Heartbeats share their connection with tasks and results, because their
 *   order tells what we hold. While one is held up there, a spare connection
 *   renews the lease, and does nothing else. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>

#define CARRY_MS    1000
#define BYTES_LEAST 32768 /* A smaller reply is slow for other reasons. */
#define SPARE_BEATS 4     /* how long an unused spare connection stays */

/* ---- Taking less --------------------------------------------------------- */

void slow_link_note(struct worker *w, const struct redisReply *reply,
                    int64_t took_ms)
{
    int n = (int)(reply_n(reply) / 3) - 1;
    size_t bytes = 0;
    for (int i = 1; i <= n && took_ms > CARRY_MS; i++)
        bytes += assigned_read(reply, 3 * (size_t)i).task_len;
    if (bytes >= BYTES_LEAST)
        w->link.most = MAX((int)(n * (int64_t)CARRY_MS / took_ms), 1);
    else if (n > 0 && took_ms < CARRY_MS / 2)
        w->link.most = w->link.most < CHUNK_TASKS_MAX ? 2 * w->link.most : 0;
}

int slow_link_room(const struct worker *w)
{
    if (w->link.most == 0)
        return INT_MAX;
    return MAX(w->link.most - worker_asked_slots(w) + worker_offered_slots(w),
               0);
}

/* ---- Renewing leases ----------------------------------------------------- */

static void on_renewed(const struct redisReply *reply,
                       const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    struct worker *w = g->worker;
    size_t len;
    (void)err; /* The connection for calls tells what is wrong. */
    g->is_renewing = 0;
    if (reply == NULL) {
        w->link.again_mono_ms = w->clock.mono_ms() + BACK_OFF_MS;
    } else if (strcmp(reply_str(reply, 1, &len), "NEW") != 0) {
        g->leased_mono_ms = MAX(g->leased_mono_ms, g->renewing_mono_ms);
    } else { /* The lease had ended, and no other heartbeat will say so now. */
        w->record.leases_lost += g->had_lease;
        g->has_lease = g->had_lease = g->functions.are_sent = 0;
        g->must_list = 1;
        offer_forget(g);
    }
    worker_wake(w);
}

static void renew_send(struct worker_group *g, struct script_caller *spare,
                       int64_t now_ms)
{
    struct worker *w = g->worker;
    struct args a;
    args_init(&a);
    args_add_str(&a, w->name);
    args_add_i64(&a, w->times.lease_ms);
    args_add_str(&a, worker_rests(w) ? "0r" : "0");
    g->is_renewing = 1;
    g->renewing_mono_ms = now_ms;
    script_call(spare, SCRIPT_HEARTBEAT, g->name, &a, on_renewed, g);
    args_close(&a);
    if (w->fleet.is_beating && now_ms >= w->link.fleet_mono_ms) {
        w->link.fleet_mono_ms = now_ms + w->times.heartbeat_ms / 2;
        call_fleet_renew(w, spare);
    }
}

/* Returns when the group's heartbeat is a quarter of its period late. One with a
 * list is not even sent while other calls are under way. */
static int64_t renew_due_ms(const struct worker_group *g)
{
    const struct worker *w = g->worker;
    int is_held_up = g->is_beating || g->assigning > 0 || g->sending > 0;
    if (!is_held_up || !g->has_lease || g->is_renewing || g->is_parting)
        return INT64_MAX;
    int64_t due_ms = MAX(g->leased_mono_ms + w->times.heartbeat_ms,
                         g->is_beating ? g->sent_mono_ms : 0);
    return MAX(due_ms + w->times.heartbeat_ms / 4, w->link.again_mono_ms);
}

int64_t slow_link_tick(struct worker *w, int64_t now_ms)
{
    struct slow_link *link = &w->link;
    int64_t next = INT64_MAX;
    for (int i = 0; i < w->groups.n && w->driver.spare != NULL; i++) {
        struct worker_group *g = &w->groups.at[i];
        int64_t due_ms = renew_due_ms(g);
        if (now_ms < due_ms) {
            next = MIN(next, due_ms);
            continue;
        }
        link->spare_mono_ms = now_ms + SPARE_BEATS * w->times.heartbeat_ms;
        struct script_caller *spare = w->driver.spare(1, w->driver.arg);
        if (spare != NULL) /* else it asks for a tick when it is ready */
            renew_send(g, spare, now_ms);
    }
    if (link->spare_mono_ms != 0 && now_ms >= link->spare_mono_ms) {
        link->spare_mono_ms = 0;
        (void)w->driver.spare(0, w->driver.arg);
    }
    return next;
}
