/* SPDX-License-Identifier: MIT */
/* The heartbeat to the fleet publishes this worker's record. Its reply names
 * the groups, says whether we lead, and brings the commands of users. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"

/* ---- Commands ------------------------------------------------------------ */

static void worker_disable(struct worker *w, int is_disabled)
{
    w->is_disabled = is_disabled;
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        g->is_nudged = 1;
        g->is_hungry = 1;
        /* Perhaps only we know when the next task is due, so pass that on. */
        g->has_marker |= is_disabled;
    }
    if (is_disabled) {
        held_release_assigned(&w->held, NULL);
        wakeups_stop(w);
    }
}

static void worker_command(struct worker *w, const char *verb)
{
    log_info(w->log, log_event("command"), log_text("verb", verb));
    if (strcmp(verb, "disable") == 0)
        worker_disable(w, 1);
    else if (strcmp(verb, "resume") == 0)
        worker_disable(w, 0);
    else if (strcmp(verb, "terminate") == 0 && w->stop.n_asked == 0)
        w->stop.n_asked = w->stop.is_patient = 1;
    else if (strcmp(verb, "kill") == 0)
        w->stop.n_asked = 2;
    else if (strcmp(verb, "declare") == 0)
        w->fleet.must_declare = 1;
    worker_wake(w);
}

/* Obeys the commands that are new. Each has the form "NUMBER VERB". The next
 * heartbeat tells the fleet that we have obeyed. */
static void commands_obey(struct worker *w, const struct redisReply *commands)
{
    for (size_t i = 0; i < reply_n(commands); i++) {
        size_t len;
        char *verb;
        int64_t number = strtoll(reply_str(commands, i, &len), &verb, 10);
        if (number <= w->fleet.last_command || *verb != ' ')
            continue;
        w->fleet.last_command = number;
        w->fleet.due_mono_ms = 0;
        worker_command(w, verb + 1);
    }
}

static int is_forgotten(const struct redisReply *commands)
{
    size_t len, n = reply_n(commands);
    return n > 0 &&
           strcmp(reply_str(commands, n - 1, &len), "0 forgotten") == 0;
}

/* ---- The heartbeat ------------------------------------------------------- */

/* In a cluster the fleet's keys live at one primary. While that is away nobody
 * can be elected, so each worker leads for its own groups. That is more work,
 * but it is safe, and groups at other primaries go on. */
static void lead_alone(struct worker *w)
{
    w->fleet.is_leader = w->redis.is_cluster;
    for (int i = 0; w->redis.is_cluster && i < w->groups.n; i++) {
        const struct worker_group *g = &w->groups.at[i];
        if (g->stay != GROUP_GONE)
            reaper_add_group(&w->reaper, g->name, strlen(g->name));
    }
}

/* Redis has read its clock at some time during the round trip. Returns the
 * difference of the clocks that the round trip does not explain. */
static int64_t least_skew_ms(const struct worker *w, int64_t redis_ms)
{
    int64_t at_reply = w->clock.wall_ms() - redis_ms;
    int64_t at_call = at_reply - (w->clock.mono_ms() - w->fleet.sent_mono_ms);
    return at_call > 0 ? at_call : at_reply < 0 ? at_reply : 0;
}

static void on_fleet(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    struct worker *w = arg;
    w->fleet.is_beating = 0;
    if (reply == NULL) {
        lead_alone(w);
        call_failed(w, NULL, err, "heartbeat");
        return;
    }
    int64_t redis_ms = reply_i64(reply, 0) / 1000;
    data_lost_check(w, is_forgotten(reply_at(reply, 2)), redis_ms);
    w->fleet.is_known = 1;
    w->fleet.skew_ms = least_skew_ms(w, redis_ms);
    int is_leader = reply_i64(reply, 1) == 1;
    if (is_leader && !w->fleet.is_leader)
        log_debug(w->log, log_event("lead"));
    w->fleet.is_leader = is_leader;
    commands_obey(w, reply_at(reply, 2));
    for (size_t i = 3; i < reply_n(reply); i++) {
        size_t len;
        const char *name = reply_str(reply, i, &len);
        groups_heard(w, name, len);
    }
    worker_wake(w);
}

static void fleet_send(struct worker *w, struct script_caller *caller,
                       int leave, script_done_fn fn)
{
    char lease[64], *text = record_write(w);
    struct args a;
    args_init(&a);
    args_add_str(&a, w->name);
    args_add_str(&a, text);
    snprintf(lease, sizeof(lease), "%" PRId64 " %" PRId64,
             leave ? 0 : w->times.lease_ms, w->fleet.last_command);
    args_add_str(&a, lease);
    for (int i = 0; i < w->groups.n; i++) {
        const struct worker_group *g = &w->groups.at[i];
        /* Name each group once, not each part. */
        if (g->stay == GROUP_SERVED && g->head == g)
            args_add_str(&a, g->name);
    }
    script_call(caller, SCRIPT_FLEET_HEARTBEAT, NULL, &a, fn, w);
    args_close(&a);
    free(text);
}

void call_fleet_heartbeat(struct worker *w, int leave)
{
    log_settle(w->log, leave);
    w->fleet.is_beating = 1;
    w->fleet.sent_mono_ms = w->clock.mono_ms();
    fleet_send(w, w->redis.caller, leave, on_fleet);
}

static void on_fleet_renewed(const struct redisReply *reply,
                             const struct stint_err *err, void *arg)
{
    (void)reply, (void)err, (void)arg; /* The next heartbeat tells the same. */
}

void call_fleet_renew(struct worker *w, struct script_caller *caller)
{
    fleet_send(w, caller, 0, on_fleet_renewed);
}
