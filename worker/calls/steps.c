/* SPDX-License-Identifier: MIT */
/* Sends the calls of workflows' runs, and repeats those that failed. All that
 * one tick sends travels in one write. The calls under way are limited to what
 * Redis can do in a few milliseconds, so that heartbeats never queue behind
 * steps. */
#include "calls/calls.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/part.h"
#include "task/journal.h"

/* Each call counts as this many bytes more. */
#define CALL_BYTES (CHUNK_BYTES_MAX / 250)
/* A load counts as this, because its reply may be large. */
#define LOAD_BYTES (CHUNK_BYTES_MAX / 32)

static const enum script_id scripts[STEP_OP_N] = {
    [STEP_OP_COMPLETE] = SCRIPT_COMPLETE_STEP,
    [STEP_OP_FAIL] = SCRIPT_FAIL_STEP,
    [STEP_OP_SLEEP] = SCRIPT_SLEEP_STEP,
    [STEP_OP_SIGNAL] = SCRIPT_AWAIT_SIGNAL,
    [STEP_OP_CALL] = SCRIPT_OPEN_CALL,
    [STEP_OP_PART] = SCRIPT_STORE_PART,
    [STEP_OP_JOIN] = SCRIPT_AWAIT_CHILDREN,
    [STEP_OP_TAKE] = SCRIPT_TAKE_SLOTS,
    [STEP_OP_GIVE] = SCRIPT_GIVE_SLOTS,
    [STEP_OP_LOAD] = SCRIPT_LOAD_STEPS,
    [STEP_OP_SESSION] = SCRIPT_LOAD_SESSION,
    [STEP_OP_PROGRESS] = SCRIPT_PROGRESS};

static size_t step_weight(const struct step_call *call)
{
    return call->ask.op == STEP_OP_LOAD || call->ask.op == STEP_OP_SESSION
               ? LOAD_BYTES
               : CALL_BYTES + call->bytes;
}

/* Returns 1 if the call stores a step, so that its reply has the step's head. */
static int is_for_journal(const struct step_call *call)
{
    return call->ask.op <= STEP_OP_JOIN;
}

int steps_have_room(const struct worker *w)
{
    return w->steps.sent_bytes < CHUNK_BYTES_MAX;
}

/* ---- The reply ----------------------------------------------------------- */

int call_is_refused(enum stint_code code)
{
    return code == STINT_INVALID || code == STINT_TOO_BIG ||
           code == STINT_STATE || code == STINT_NOT_FOUND ||
           code == STINT_AUTH || code == STINT_REDIS;
}

/* Puts the steps of a load back into the cache, unless its run is over. */
static void journal_return(struct worker *w, struct step_call *call)
{
    if (call->journal != NULL && step_call_is_awaited(call))
        step_cache_put(&w->steps.cache, call->journal);
    else if (call->journal != NULL)
        cached_journal_free(call->journal);
    call->journal = NULL;
}

void step_call_fail(struct worker *w, struct step_call *call,
                    const struct stint_err *err)
{
    struct step_calls *steps = &w->steps;
    journal_return(w, call);
    if (call->ask.op == STEP_OP_PROGRESS) { /* it must not hold up a report */
        step_call_end(call);
        return;
    }
    if (err->code != STINT_INVALID && err->code != STINT_TOO_BIG)
        call_failed(w, NULL, err, "step");
    /* Like its report, a result waits for a Redis that refuses it for now. */
    int is_result = call->ask.op == STEP_OP_RESULT;
    if (call_is_refused(err->code) &&
        !(is_result && (err->code == STINT_AUTH || err->code == STINT_REDIS))) {
        if (is_result)
            held_refuse_result(w, call->caller->held, err);
        if (call->ask.op != STEP_OP_GIVE)
            call->answer = step_error_write(err);
        step_call_end(call);
        return;
    }
    if (steps->failed.first == NULL)
        steps->again_mono_ms = w->clock.mono_ms() + BACK_OFF_MS;
    step_list_add(&steps->failed, call);
}

/* Returns 1 if the step is COMPLETED with the value that the call has sent. */
static int is_stored(const struct redisReply *reply)
{
    struct journal_head head;
    size_t len, value_len;
    const char *text = reply_str(reply, 2, &len);
    (void)reply_str(reply, 3, &value_len);
    return value_len == 0 && journal_head_read(&head, text, len) == 0 &&
           strcmp(head.status, "COMPLETED") == 0;
}

static void failure_log(const struct worker *w, const struct step_call *call,
                        const struct redisReply *reply)
{
    const struct held *h = call->caller->held;
    struct journal_head head;
    size_t len;
    const char *text = reply_str(reply, 2, &len);
    if (h == NULL || journal_head_read(&head, text, len) != 0 ||
        strcmp(head.status, "COMPLETED") == 0)
        return;
    log_at(w->log, held_failure_level(w), log_event("step_failed"),
           log_text("id", h->run.id), log_text("function", h->run.function),
           log_text("group", h->group->shown), log_text("step", head.name),
           log_text("step_status", head.status),
           log_n_if(head.attempts > 0, "attempt", head.attempts),
           log_text("error", call->error));
}

static char *verdict_write(const struct redisReply *reply)
{
    char text[40];
    size_t len;
    snprintf(text, sizeof(text), "{\"verdict\":\"%.20s\"}",
             reply_str(reply, 1, &len));
    char *answer = strdup(text);
    check(answer != NULL);
    return answer;
}

/* See lua/features/workflows/lost_steps.lua. */
static void confirmed_note(struct step_call *call,
                           const struct redisReply *reply)
{
    size_t len;
    const char *head = reply_str(reply, 2, &len);
    int64_t n = len > 0 ? strtoll(head, NULL, 10) + 1 : 0;
    if (n > call->caller->n_confirmed)
        call->caller->n_confirmed = n;
}

static void stale_drop(struct worker *w, struct held *h)
{
    log_warn(
        w->log, log_event("stale"), log_text("id", h->run.id),
        log_text("function", h->run.function),
        log_text("text", "not ours any more, or Redis has lost steps of it"));
    held_drop(w, h);
}

static void step_heard(struct worker *w, struct step_call *call,
                       const struct redisReply *reply)
{
    struct held *h = call->caller->held;
    size_t len;
    int is_awaited = step_call_is_awaited(call);
    if (call->large != NULL &&
        strcmp(reply_str(reply, 1, &len), "MISSING") == 0) {
        step_call_restart(w, call);
        return;
    }
    if (call->ask.op == STEP_OP_FAIL)
        failure_log(w, call, reply);
    if (is_for_journal(call))
        confirmed_note(call, reply);
    if (is_awaited && call->journal == NULL &&
        strcmp(reply_str(reply, 6, &len), "LEAVE") == 0)
        held_leave(h); /* It has been stopped, and owes undos. */
    if (is_awaited && strcmp(reply_str(reply, 1, &len), "STALE") == 0)
        stale_drop(w, h);
    else if (is_awaited && call->ask.op == STEP_OP_TAKE)
        call->answer = verdict_write(reply);
    else if (is_awaited && call->ask.op == STEP_OP_SESSION)
        call->answer = session_answer_write(w, h, reply);
    else if (call->ask.op == STEP_OP_GIVE)
        call->answer = NULL;
    else if (is_awaited && call->ask.is_brief && is_stored(reply))
        check((call->answer = strdup("{\"stored\":true}")) != NULL);
    else if (is_awaited && call->journal != NULL)
        call->answer = step_page_write(w, h, call->journal, &call->ask, reply);
    else if (is_awaited)
        call->answer = step_answer_write(
            w, h, reply, call->large != NULL ? call->value : NULL);
    journal_return(w, call);
    if (call->answer != NULL && call->caller->replicas > 0)
        step_list_add(&w->steps.durable.answered, call);
    else
        step_call_end(call);
}

static void on_step(const struct redisReply *reply, const struct stint_err *err,
                    void *arg)
{
    struct step_call *call = arg;
    struct worker *w = call->caller->worker;
    if (!steps_have_room(w))
        worker_wake(w);
    w->steps.sent_bytes -= step_weight(call);
    if (reply != NULL)
        step_heard(w, call, reply);
    else
        step_call_fail(w, call, err);
}

/* ---- The call ------------------------------------------------------------ */

/* Turns each GROUP/ID into PART/ID, so that a child process need not know the
 * parts. If our number of parts is old, the workflow finds nothing to wait for,
 * and asks again at once. So we have that number read again soon. */
static char *children_locate(struct worker *w, const char *at)
{
    struct buf all;
    const char *child;
    size_t len;
    reaper_list_soon(&w->reaper);
    buf_init(&all, FRAME_BYTES_MAX);
    while ((child = journal_child_next(&at, &len)) != NULL) {
        char ref[TASK_REF_CAP], part[STINT_NAME_LEN + 1];
        snprintf(ref, sizeof(ref), "%.*s", (int)len, child);
        const char *id = ref + strcspn(ref, "/");
        snprintf(part, sizeof(part), "%.*s", (int)(id - ref), ref);
        if (*id == '/' && strchr(part, '~') == NULL)
            part_name(part, part,
                      part_of_id(id + 1, reaper_parts_of(&w->reaper, part)));
        check(buf_printf(&all, "%s%s ", part, id) == 0);
    }
    return buf_take(&all);
}

static void args_add_step(struct args *a, const struct step_call *call,
                          const char *children)
{
    const char *at = children != NULL ? children : "", *child;
    size_t len;
    args_add_str(a, call->ask.name);
    if (call->ask.op == STEP_OP_TAKE || call->ask.op == STEP_OP_GIVE) {
        args_add_str(a, at);
        return;
    }
    args_add_str(a, call->ask.detail);
    args_add_str(a, call->value != NULL ? call->value : "");
    while ((child = journal_child_next(&at, &len)) != NULL)
        args_add(a, child, len);
}

static void args_add_load(struct args *a, struct worker *w,
                          struct step_call *call)
{
    const struct held *h = call->caller->held;
    const char *since = call->ask.children;
    struct cached_journal *j =
        since != nullptr && *since != '\0'
            ? cached_journal_of_child(since)
            : step_cache_take(&w->steps.cache, h->group->name, h->run.id);
    call->journal = j;
    args_add_str(a, call->ask.detail);
    args_add_str(a, j->version != NULL ? j->version : "");
}

void call_step(struct worker *w, struct step_call *call)
{
    const struct held *h = call->caller->held;
    if (step_call_has_pieces(call)) {
        call_piece(w, call);
        return;
    }
    /* Part 0 has the same name as its group, so only the detail tells whether
     * the child process has named parts or groups. */
    char *placed = call->ask.op == STEP_OP_JOIN && call->ask.children != NULL &&
                           strncmp(call->ask.detail, "parts", 5) != 0
                       ? children_locate(w, call->ask.children)
                       : NULL;
    char counted[sizeof(h->record.ticket) + 24];
    snprintf(counted, sizeof(counted), "%s %" PRId64, h->record.ticket,
             call->caller->n_confirmed);
    struct args a;
    args_init(&a);
    if (call->ask.op == STEP_OP_PROGRESS)
        args_add_str(&a, w->name);
    args_add_str(&a, h->run.id);
    args_add_str(&a, is_for_journal(call) ? counted : h->record.ticket);
    if (call->ask.op == STEP_OP_LOAD)
        args_add_load(&a, w, call);
    else if (call->ask.op == STEP_OP_PROGRESS)
        args_add_str(&a, call->value);
    else if (call->ask.op == STEP_OP_SESSION)
        args_add_str(&a, call->ask.name);
    else
        args_add_step(&a, call, placed != NULL ? placed : call->ask.children);
    w->steps.sent_bytes += step_weight(call);
    script_call(w->redis.caller, scripts[call->ask.op], h->group->name, &a,
                on_step, call);
    args_close(&a);
    free(placed);
}

int64_t steps_tick(struct worker *w, int64_t now_ms)
{
    struct step_calls *steps = &w->steps;
    while (steps->failed.first != NULL && now_ms >= steps->again_mono_ms)
        step_call_make_due(w, step_list_take(&steps->failed));
    int64_t next = steps->durable.unsent.first != NULL
                       ? steps_confirm_tick(w, now_ms)
                       : INT64_MAX;
    while (steps->unsent.first != NULL && steps_have_room(w)) {
        struct step_call *call = step_list_take(&steps->unsent);
        steps->sent_mono_ms = now_ms;
        if (step_call_is_needed(call))
            call_step(w, call);
        else
            step_call_end(call);
    }
    return steps->failed.first != NULL && steps->again_mono_ms < next
               ? steps->again_mono_ms
               : next;
}
