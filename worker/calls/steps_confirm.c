/* SPDX-License-Identifier: MIT */
/* Sends the steps of tasks whose durability asks for replicas. They go in
 * rounds: the calls of one group, then a write, then WAIT. The write is needed
 * because WAIT counts only the writes of its own connection, and a repeated call
 * writes nothing. Calls that were not confirmed are made again, since Redis may
 * have failed over meanwhile.
 *
 * WAIT holds up all other calls of the worker. So it is short, and a rest follows
 * one that ran out. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS_MAX 500
#define REST_WAITS  4 /* a rest is as long as so many of them */

static int64_t wait_ms(const struct worker *w)
{
    int64_t ms = w->times.heartbeat_ms / 4 + 1;
    return ms < WAIT_MS_MAX ? ms : WAIT_MS_MAX;
}

static void on_marked(const struct redisReply *reply,
                      const struct stint_err *err, void *arg)
{
    struct worker *w = arg;
    (void)err;
    w->steps.durable.has_marked =
        reply != NULL && reply->type != REDIS_REPLY_ERROR;
}

static void lack_log(const struct worker *w, const struct step_call *call,
                     const struct redisReply *reply)
{
    log_warn(
        w->log, log_event("durability"),
        log_text("id", call->caller->held->run.id),
        log_n("replicas", call->caller->replicas),
        log_text("error", reply->type == REDIS_REPLY_ERROR ? reply->str : NULL),
        log_text("text", "its step waits until so many replicas have it"));
}

static void on_waited(const struct redisReply *reply,
                      const struct stint_err *err, void *arg)
{
    struct worker *w = arg;
    struct step_call *call;
    int is_counted = reply != NULL && reply->type == REDIS_REPLY_INTEGER &&
                     w->steps.durable.has_marked;
    int n_left = 0;
    (void)err;
    while ((call = step_list_take(&w->steps.durable.answered)) != NULL) {
        if (!step_call_is_awaited(call) ||
            (is_counted && reply->integer >= call->caller->replicas)) {
            step_call_end(call);
            continue;
        }
        if (n_left++ == 0 && reply != NULL)
            lack_log(w, call, reply);
        free(call->answer);
        call->answer = NULL;
        step_list_add(&w->steps.durable.unsent, call);
    }
    w->steps.durable.is_waiting = 0;
    if (n_left > 0)
        w->steps.durable.again_mono_ms =
            w->clock.mono_ms() + REST_WAITS * wait_ms(w);
    worker_wake(w);
}

static void call_wait(struct worker *w, const struct worker_group *g,
                      int replicas)
{
    struct script_caller *c = w->redis.caller;
    char key[2 * STINT_NAME_LEN + 32], n[16], ms[24];
    script_written_key(c, key, sizeof(key), g->name);
    snprintf(n, sizeof(n), "%d", replicas);
    snprintf(ms, sizeof(ms), "%" PRId64, wait_ms(w));
    const char *set[] = {"SET", key, "1", "PX", "1000"};
    const size_t set_len[] = {3, strlen(key), 1, 2, 4};
    const char *wait[] = {"WAIT", n, ms};
    const size_t wait_len[] = {4, strlen(n), strlen(ms)};
    w->steps.durable.is_waiting = 1;
    store_call(c->store, 5, set, set_len, on_marked, w);
    store_call_at(c->store, key, 3, wait, wait_len, on_waited, w);
}

int64_t steps_confirm_tick(struct worker *w, int64_t now_ms)
{
    struct step_list all = w->steps.durable.unsent;
    const struct worker_group *g = NULL;
    struct step_call *call;
    int replicas = 0;
    if (w->steps.durable.is_waiting || !steps_have_room(w))
        return INT64_MAX; /* a reply will ask for a tick */
    if (now_ms < w->steps.durable.again_mono_ms)
        return w->steps.durable.again_mono_ms;
    w->steps.durable.unsent = (struct step_list){0};
    while ((call = step_list_take(&all)) != NULL) {
        const struct step_caller *caller = call->caller;
        if (!step_call_is_needed(call)) {
            step_call_end(call);
        } else if (steps_have_room(w) && (!g || g == caller->held->group)) {
            g = caller->held->group;
            replicas =
                caller->replicas > replicas ? caller->replicas : replicas;
            call_step(w, call);
        } else {
            step_list_add(&w->steps.durable.unsent, call);
        }
    }
    if (g != NULL)
        call_wait(w, g, replicas);
    return INT64_MAX;
}
