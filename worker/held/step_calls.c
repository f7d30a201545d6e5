/* SPDX-License-Identifier: MIT */
/* Takes the steps that runs of workflows want to store, and gives the runs their
 * answers. A step is stored even if its run has ended meanwhile: else its work
 * would be done again. So the report waits for it. */
#define _GNU_SOURCE /* memmem */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "text/json_text.h"

/* ---- Lists --------------------------------------------------------------- */

void step_list_add(struct step_list *list, struct step_call *call)
{
    call->next = NULL;
    *(list->first != NULL ? &list->last->next : &list->first) = call;
    list->last = call;
}

struct step_call *step_list_take(struct step_list *list)
{
    struct step_call *call = list->first;
    if (call != NULL)
        list->first = call->next;
    return call;
}

/* ---- Runs ---------------------------------------------------------------- */

/* Returns how many replicas the task's durability asks for. */
static int replicas_read(const struct held *h)
{
    static const char key[] = "\"durability\":";
    struct durability d = {0};
    if (memmem(h->run.json, h->run.json_len, key, strlen(key)) == NULL)
        return 0;
    json_t *task = json_loadb(h->run.json, h->run.json_len, 0, NULL);
    const json_t *given = json_object_get(task, "durability");
    const char *text =
        json_integer_value(given) == 3 ? "3" : json_string_value(given);
    int is_read = text != NULL && durability_parse(&d, text) == 0;
    json_decref(task);
    return is_read ? d.replicas : 0;
}

static struct step_caller *caller_get(struct worker *w, struct held *h)
{
    if (h->step.caller != NULL)
        return h->step.caller;
    h->step.caller = malloc(sizeof(*h->step.caller));
    check(h->step.caller != NULL);
    *h->step.caller = (struct step_caller){
        .worker = w, .held = h, .replicas = replicas_read(h)};
    return h->step.caller;
}

static void held_answer(struct held *h, int64_t n, const char *answer)
{
    struct executor *e = h->config->executors[h->type->runs_on];
    e->ops->stepped(e, &h->run, n, answer);
}

/* ---- Calls --------------------------------------------------------------- */

int step_call_is_awaited(const struct step_call *call)
{
    const struct held *h = call->caller->held;
    return h != NULL && h->state == HELD_RUNNING && !h->is_lost;
}

int step_call_is_needed(const struct step_call *call)
{
    const struct held *h = call->caller->held;
    return call->ask.op == STEP_OP_LOAD || call->ask.op == STEP_OP_VALUE ||
                   call->ask.op == STEP_OP_SESSION
               ? step_call_is_awaited(call)
               : h != NULL && !h->is_lost;
}

static void step_call_drop(struct step_call *call)
{
    if (call->ask.op != STEP_OP_RESULT)
        large_value_free(call->large);
    free(call->ask.children);
    free(call->value);
    free(call->error);
    free(call->answer);
    free(call);
}

static void step_call_free(struct step_call *call)
{
    struct step_caller *caller = call->caller;
    caller->bytes -= call->bytes;
    caller->large_bytes -= call->ask.large_len;
    if (--caller->n_calls == 0 && caller->held == NULL)
        free(caller);
    step_call_drop(call);
}

void held_forget_steps(struct held *h)
{
    struct step_caller *caller = h->step.caller;
    step_clock_close(&caller->clock);
    while (caller->doubted.first != NULL)
        step_call_drop(step_list_take(&caller->doubted));
    if (caller->n_calls > 0)
        caller->held = NULL;
    else
        free(caller);
}

void step_call_end(struct step_call *call)
{
    struct worker *w = call->caller->worker;
    struct held *h = step_call_is_awaited(call) ? call->caller->held : NULL;
    if (h == NULL)
        worker_wake(w); /* Its report may be waiting. */
    else if (call->answer != NULL)
        held_answer(h, call->ask.n, call->answer);
    step_call_free(call);
    if (h != NULL)
        step_clock_hear(w, h, NULL);
}

static char *text_copy(const char *text, size_t len)
{
    char *copy = text != NULL ? strndup(text, len) : NULL;
    check(copy != NULL || text == NULL);
    return copy;
}

static void held_refuse_step(struct held *h, int64_t n)
{
    struct stint_err err = {0};
    err_set(&err, STINT_TOO_BIG,
            "a run may have at most %d steps, of %d bytes together, that wait "
            "to be stored. Their large values may have %d bytes more",
            JOURNAL_STEPS_MAX, JOURNAL_BYTES_MAX, TASK_LARGE_BYTES_MAX);
    char *answer = step_error_write(&err);
    held_answer(h, n, answer);
    free(answer);
}

static size_t children_len(const struct step_ask *ask)
{
    return ask->children != NULL ? strlen(ask->children) : 0;
}

/* Returns the error in the value of a step, or NULL. An error such as "fetch
 * failed" says nothing, so this adds the message of its first cause. */
static char *error_with_cause(const json_t *value)
{
    const char *error = json_string_value(json_object_get(value, "error"));
    const char *first = "";
    const json_t *cause = json_object_get(value, "cause");
    while ((cause = json_object_get(cause, "cause")) != NULL) {
        const json_t *text = json_object_get(cause, "message");
        if (json_string_length(text) == 0)
            text = json_object_get(json_object_get(cause, "fields"), "code");
        first = json_is_string(text) ? json_string_value(text) : first;
    }
    char both[LOG_VALUE_MAX + 8];
    if (error == NULL || strstr(error, first) != NULL)
        return text_copy(error, sizeof(both));
    snprintf(both, sizeof(both), "%s (cause: %s)", error, first);
    return text_copy(both, sizeof(both));
}

/* Returns the error of a failure for the log, or NULL. The caller frees it. */
static char *error_copy(const struct worker *w, const struct held *h,
                        const struct step_ask *ask)
{
    if (ask->value == NULL)
        return NULL;
    json_t *value = json_read(ask->value, ask->value_len,
                              JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
    /* The error of a crash quotes stderr. */
    struct run_result end = {.has_exit =
                                 strstr(ask->detail, "unseen") != NULL &&
                                 !json_object_get(value, "timeout")};
    char *error = NULL;
    if (held_may_show_error(w, h, &end))
        error = error_with_cause(value);
    json_decref(value);
    return error;
}

void step_call_make_due(struct worker *w, struct step_call *call)
{
    /* Replicas that have a reference also have the pieces before it. */
    int is_durable = call->caller->replicas > 0 && step_call_is_needed(call) &&
                     !step_call_has_pieces(call);
    step_list_add(is_durable ? &w->steps.durable.unsent : &w->steps.unsent,
                  call);
    worker_wake(w);
}

static void step_call_queue(struct worker *w, struct step_call *call)
{
    const struct held *h = call->caller->held;
    call->caller->n_calls++;
    call->n_emitted = held_n_emitted(h);
    if (held_has_unstored_values(h, call->n_emitted))
        step_list_add(&h->step.stream->behind, call);
    else
        step_call_make_due(w, call);
}

void held_add_step_call(struct worker *w, struct held *h,
                        const struct step_ask *ask)
{
    struct step_caller *caller = h->step.caller;
    size_t bytes = ask->value_len + children_len(ask);
    struct step_call *call = malloc(sizeof(*call));
    check(call != NULL);
    *call = (struct step_call){.caller = caller, .ask = *ask, .bytes = bytes};
    if (ask->large != NULL || ask->op == STEP_OP_VALUE)
        call->large = large_value_new(w, ask->large, ask->large_len);
    call->value =
        ask->large != NULL
            ? held_refer(w, h, call->large,
                         json_read(ask->value, ask->value_len, 0, NULL))
            : held_seal(w, h, text_copy(ask->value, ask->value_len));
    call->ask.value = call->ask.large = call->ask.rest = NULL;
    caller->large_bytes += ask->large_len;
    call->ask.children = text_copy(ask->children, children_len(ask));
    if (ask->op == STEP_OP_FAIL || ask->is_doubted)
        call->error = error_copy(w, h, ask);
    if (ask->is_doubted) {
        call->ask.op = STEP_OP_FAIL;
        call->bytes += sizeof(*call); /* which bounds their number */
        step_list_add(&caller->doubted, call);
    } else {
        step_call_queue(w, call);
    }
    caller->bytes += call->bytes;
}

void held_add_result_call(struct worker *w, struct held *h)
{
    struct step_call *call = malloc(sizeof(*call));
    check(call != NULL);
    *call = (struct step_call){.caller = caller_get(w, h),
                               .ask.op = STEP_OP_RESULT,
                               .large = h->large_result};
    step_call_queue(w, call);
}

void held_count_doubted_steps(struct worker *w, struct held *h)
{
    while (h->step.caller != NULL && h->step.caller->doubted.first != NULL)
        step_call_queue(w, step_list_take(&h->step.caller->doubted));
}

void held_on_step(struct run *run, const struct step_ask *ask, void *arg)
{
    struct worker *w = arg;
    struct held *h = (struct held *)run;
    const struct step_caller *caller = caller_get(w, h);
    size_t bytes = caller->bytes + ask->value_len + children_len(ask);
    int is_for_redis = ask->op < STEP_OP_BEGIN;
    if (is_for_redis &&
        (caller->n_calls >= JOURNAL_STEPS_MAX || bytes > JOURNAL_BYTES_MAX ||
         caller->large_bytes + ask->large_len > TASK_LARGE_BYTES_MAX))
        held_refuse_step(h, ask->n);
    else if (is_for_redis || (ask->is_doubted && bytes <= JOURNAL_BYTES_MAX))
        held_add_step_call(w, h, ask);
    step_clock_hear(w, h, ask);
}

void held_leave(struct held *h)
{
    struct executor *e = h->config->executors[h->type->runs_on];
    if (h->state != HELD_RUNNING)
        return;
    h->run.must_leave = 1;
    if (e->ops->leave != NULL && h->gathered.in == NULL)
        e->ops->leave(e, &h->run);
}

void held_leave_steps(struct worker *w)
{
    for (struct held *h = w->held.in[HELD_RUNNING].first; h; h = h->next)
        held_leave(h);
}

void held_close_steps(struct worker *w)
{
    struct step_list *lists[] = {&w->steps.unsent, &w->steps.failed,
                                 &w->steps.durable.unsent,
                                 &w->steps.durable.answered};
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++)
        while (lists[i]->first != NULL)
            step_call_free(step_list_take(lists[i]));
    step_cache_close(&w->steps.cache);
}
