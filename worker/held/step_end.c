/* SPDX-License-Identifier: MIT */
/* What the end of a run means for a workflow: which steps have failed with it,
 * which progress stays, and with which payload it starts over. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "run/run_progress.h"
#include "task/seal.h"
#include "text/json_text.h"

static void timeout_describe(char text[static STEP_END_ERROR_CAP], int64_t ms)
{
    snprintf(text, STEP_END_ERROR_CAP, "timeout after %.12g s",
             (double)ms / 1000);
}

/* ---- Starting over ------------------------------------------------------- */

/* Returns the members of a payload that encryption covers, and removes the old
 * ones from `task`. */
static json_t *arguments_make(json_t *task, const json_t *given)
{
    static const char *const keys[] = {"args", "vars", "context"};
    json_t *all = json_object();
    check(all != NULL);
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        json_t *value = json_object_get(i < 2 ? given : task, keys[i]);
        if (json_array_size(value) + json_object_size(value) > 0)
            check(json_object_set(all, keys[i], value) == 0);
        json_object_del(task, keys[i]);
    }
    return all;
}

/* Returns the JSON of the task with other arguments. The caller frees it. */
static char *payload_make(const struct worker *w, const struct held *h,
                          const json_t *given)
{
    const char *old = strchr(h->queued, ' ') + 1;
    json_t *task = json_read(old, strlen(old), 0, NULL);
    check(task != NULL); /* It was parsed before, for the run. */
    json_t *made = arguments_make(task, given);
    char *plain = json_write(made, JSON_COMPACT);
    check(plain != NULL);
    if (w->keys.n > 0 && strlen(plain) <= ARGS_BYTES_MAX) {
        json_decref(made);
        made = seal_make(&w->keys, h->run.function, h->run.id, plain);
    }
    check(made != NULL && json_object_update(made, task) == 0);
    char *text = json_write(made, JSON_COMPACT);
    check(text != NULL);
    free(plain);
    json_decref(made);
    json_decref(task);
    return text;
}

/* Sets end->payload. Returns why the workflow cannot start over, or NULL. */
static const char *start_over(const struct worker *w, const struct held *h,
                              struct step_end *end)
{
    struct run_again *again = &end->result.again;
    if (h->run.scheduled_ms != 0 || h->is_cast)
        return "start_over: a schedule or a broadcast cannot start over";
    json_t *given =
        json_read(again->state, again->state_len, JSON_REJECT_DUPLICATES, NULL);
    const json_t *args = json_object_get(given, "args");
    const json_t *vars = json_object_get(given, "vars");
    if (json_is_object(given) && (args == NULL || json_is_array(args)) &&
        (vars == NULL || json_is_object(vars)))
        end->payload = payload_make(w, h, given);
    json_decref(given);
    if (end->payload == NULL)
        return "start_over: must be an object with a list args and an object "
               "vars";
    again->state = end->payload;
    again->state_len = strlen(end->payload);
    return again->state_len > ARGS_BYTES_MAX
               ? "start_over: the arguments are too big for a task"
               : NULL;
}

/* ---- The result ---------------------------------------------------------- */

const struct run_result *step_end_amend(const struct worker *w,
                                        const struct held *h,
                                        const struct run_result *r,
                                        struct step_end *end)
{
    const struct step_caller *caller = h->step.caller;
    const struct open_step *first = caller != NULL ? caller->clock.first : NULL;
    end->payload = NULL;
    if (r->outcome == RUN_COMPLETED)
        return r;
    end->result = *r;
    if (r->outcome == RUN_FAILED && r->is_step_timeout) {
        end->result.outcome = RUN_TIMEOUT;
    } else if (r->outcome == RUN_TIMEOUT && first != NULL &&
               w->clock.mono_ms() >= caller->clock.due_ms) {
        timeout_describe(end->error, first->timeout_ms);
        end->result.error = end->error;
    } else if (r->outcome == RUN_CONTINUED && r->again.starts_over &&
               (end->result.error = start_over(w, h, end)) != NULL) {
        end->result.outcome = RUN_FAILED;
        end->result.retry = RETRY_NEVER;
    }
    return &end->result;
}

/* ---- Calls after the run ------------------------------------------------- */

/* Takes `value`. */
static void call_add(struct worker *w, struct held *h, struct step_ask *ask,
                     json_t *value)
{
    char *text = value != NULL
                     ? json_write(value, JSON_COMPACT | JSON_REAL_PRECISION(6))
                     : NULL;
    check(text != NULL);
    ask->value = text;
    ask->value_len = strlen(text);
    held_add_step_call(w, h, ask);
    free(text);
    json_decref(value);
}

const char *step_end_culprit(const struct held *h, const struct run_result *r)
{
    if (h->step.caller == NULL)
        return NULL;
    const struct step_clock *clock = &h->step.caller->clock;
    return clock->n_open == 1 ||
                   (clock->n_open > 1 && r->outcome == RUN_TIMEOUT)
               ? clock->first->name
               : NULL;
}

static void step_fail(struct worker *w, struct held *h,
                      const struct open_step *step, const struct run_result *r)
{
    struct step_ask ask = {.op = STEP_OP_FAIL};
    char error[STEP_END_ERROR_CAP];
    int is_timeout = r->outcome == RUN_TIMEOUT;
    int is_final = r->outcome == RUN_FAILED && r->retry == RETRY_NEVER;
    strcpy(ask.name, step->name);
    snprintf(ask.detail, sizeof(ask.detail), "%" PRId64 "%s unseen%.*s",
             w->clock.mono_ms() - step->began_ms, is_final ? " never" : "",
             STEP_DETAIL_LEN - 40, step->detail);
    timeout_describe(error, step->timeout_ms);
    json_t *text =
        is_timeout                  ? json_string(error)
        : r->outcome == RUN_STOPPED ? json_string("it was stopped while it ran")
        : r->error != NULL && step_end_culprit(h, r) == NULL
            ? json_sprintf("it or a step beside it has crashed: %s", r->error)
            : json_string(r->error);
    call_add(w, h, &ask,
             json_pack("{s:o, s:s*, s:n, s:o*}", "error",
                       text != NULL ? text : json_string("it has crashed"),
                       "error_class", is_timeout ? NULL : r->error_class,
                       "cause", "timeout", is_timeout ? json_true() : NULL));
}

/* Returns 1 if the function had seen a failure when the step began. */
static int may_undo(const struct open_step *step)
{
    const char *seen = strstr(step->detail, " seen=");
    return seen != NULL && strcmp(seen, " seen=0") != 0;
}

void step_end_blame(struct worker *w, struct held *h,
                    const struct run_result *r)
{
    if (h->step.caller == NULL)
        return;
    const struct step_clock *clock = &h->step.caller->clock;
    int is_late = w->clock.mono_ms() >= clock->due_ms;
    for (const struct open_step *step = clock->first; step; step = step->next)
        if (!step->is_call &&
            (r->outcome == RUN_FAILED ||
             (r->outcome == RUN_TIMEOUT && is_late) ||
             (r->outcome == RUN_STOPPED && h->is_stopping && may_undo(step))))
            step_fail(w, h, step, r);
}

void step_end_keep_progress(struct worker *w, struct held *h,
                            const struct run_result *r)
{
    struct step_ask ask = {.op = STEP_OP_PROGRESS};
    if (h->step.caller == NULL || r->outcome == RUN_COMPLETED ||
        r->progress == NULL || !r->progress->is_told)
        return;
    call_add(
        w, h, &ask,
        json_pack("{s:o}", "progress",
                  run_progress_json(r->progress->percent, r->progress->text)));
}
