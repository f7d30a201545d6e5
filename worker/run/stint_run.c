/* SPDX-License-Identifier: MIT */
/* The functions stint_run_*, for handlers. Nothing here takes a lock: a run
 * belongs to the thread of its handler until that returns. What other threads
 * may touch is behind ops. */
#include "stint_run.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "again.h"
#include "names/key_text.h"
#include "result.h"
#include "task/step_value.h"
#include "task/task.h"
#include "text/buf.h"
#include "text/json_text.h"
#include "text/last_line.h"
#include "text/utf8.h"
#include "time/clock.h"

#define LOG_LINE_MAX 4096      /* bytes of one stint_run_log */
#define RETRY_S_MAX  315360000 /* ten years */

/* ---- What the handler gets ----------------------------------------------- */

const char *stint_run_id(const stint_run *r)
{
    return r != NULL ? r->id : NULL;
}

const char *stint_run_function(const stint_run *r)
{
    return r != NULL ? r->function : NULL;
}

uint64_t stint_run_fence(const stint_run *r)
{
    return r != NULL ? r->fence : 0;
}

int stint_run_attempt(const stint_run *r)
{
    return r != NULL ? r->attempt : 0;
}

int64_t stint_run_scheduled_ms(const stint_run *r)
{
    return r != NULL ? r->scheduled_ms : 0;
}

int64_t stint_run_deadline_ms(const stint_run *r)
{
    return r != NULL ? r->deadline_wall_ms : 0;
}

double stint_run_left_s(const stint_run *r)
{
    if (r == NULL)
        return -1;
    int64_t now_ms = stint_run_mono_ms((stint_run *)r);
    return (double)(r->end_mono_ms - now_ms) / 1000;
}

/* Makes the run fail, whatever its function returns, unless it has answered.
 * Returns -1. */
__attribute__((format(printf, 2, 3))) static int refuse(stint_run *r,
                                                        const char *format, ...)
{
    va_list ap;
    if (r->is_answered)
        return -1;
    va_start(ap, format);
    vsnprintf(r->refused, sizeof(r->refused), format, ap);
    va_end(ap);
    return -1;
}

/* Keeps what it parses in the run, which is const only for the handler. */
static struct json_t *run_part(const stint_run *r, const char *key)
{
    if (r == NULL)
        return NULL;
    stint_run *own = (stint_run *)r;
    if (own->task == NULL)
        own->task = json_loadb(r->json, r->json_len, 0, NULL);
    if (own->task == NULL)
        refuse(own, "the task is not JSON, or out of memory");
    return json_object_get(own->task, key);
}

static const char *run_part_text(const stint_run *r, const char *key,
                                 char **text, const char *none)
{
    if (*text != NULL)
        return *text;
    const json_t *part = run_part(r, key);
    if (part == NULL)
        return none;
    *text = json_write(part, JSON_COMPACT | JSON_ENCODE_ANY);
    if (*text == NULL)
        refuse((stint_run *)r, "out of memory");
    return *text != NULL ? *text : none;
}

const char *stint_run_args(const stint_run *r)
{
    return r != NULL ? run_part_text(r, "args", &((stint_run *)r)->args, "[]")
                     : NULL;
}

const char *stint_run_vars(const stint_run *r)
{
    return r != NULL ? run_part_text(r, "vars", &((stint_run *)r)->vars, "{}")
                     : NULL;
}

const struct json_t *stint_run_arg(const stint_run *r, size_t i)
{
    return json_array_get(run_part(r, "args"), i);
}

const struct json_t *stint_run_var(const stint_run *r, const char *name)
{
    return json_object_get(run_part(r, "vars"), name);
}

const char *stint_run_traceparent(const stint_run *r)
{
    return json_string_value(run_part(r, "traceparent"));
}

int stint_run_is_cancelled(const stint_run *r)
{
    return r == NULL || r->ops->is_cancelled((stint_run *)r);
}

/* ---- What the handler says ----------------------------------------------- */

int stint_run_set_result(stint_run *r, const char *json)
{
    if (r == NULL || r->is_answered)
        return -1;
    size_t len = json != NULL ? strlen(json) : 0; /* "" is not JSON either */
    const char *why = result_fault(json != NULL ? json : "", len);
    r->has_bad_result |= why != NULL;
    if (why != NULL)
        return refuse(r, "the result %s", why);
    char *copy = malloc(len + 1);
    if (copy == NULL)
        return refuse(r, "out of memory");
    memcpy(copy, json, len + 1);
    free(r->result);
    r->result = copy;
    r->result_len = len;
    return 0;
}

int stint_run_set_result_json(stint_run *r, const struct json_t *value)
{
    if (r == NULL)
        return -1;
    char *text = json_write(value, JSON_COMPACT | JSON_ENCODE_ANY);
    r->has_bad_result |= text == NULL;
    if (text == NULL)
        return refuse(r, "the result is not JSON, or out of memory");
    int rc = stint_run_set_result(r, text);
    free(text);
    return rc;
}

/* Copies at most max bytes of a text, made valid UTF-8. to: max + 1 bytes. */
static void text_fit(char *to, size_t max, const char *text)
{
    struct buf clean;
    size_t len = strnlen(text, max * 4);
    to[0] = '\0';
    buf_init(&clean, max * 16);
    if (utf8_clean(&clean, text, len) == 0 && clean.len > 0) {
        len = utf8_cut(clean.data, clean.len, max);
        memcpy(to, clean.data, len);
        to[len] = '\0';
        last_line_keep(to, max, text);
    }
    buf_close(&clean);
}

void stint_run_set_error(stint_run *r, const char *text)
{
    if (r != NULL && !r->is_answered)
        text_fit(r->error, ERROR_BYTES_MAX, text != NULL ? text : "");
}

void stint_run_set_retry(stint_run *r, double delay_s)
{
    if (r == NULL || r->is_answered)
        return;
    if (!(delay_s >= 0)) {
        r->retry = RETRY_NEVER;
        return;
    }
    r->retry = RETRY_AFTER;
    r->retry_ms = delay_s < RETRY_S_MAX ? (int64_t)(delay_s * 1000)
                                        : INT64_C(1000) * RETRY_S_MAX;
}

int stint_run_hold_limit(stint_run *r, const char *limit, double delay_s)
{
    if (r == NULL || r->is_answered || limit == NULL || !(delay_s >= 0) ||
        !key_limit_is_valid(limit, strlen(limit)))
        return -1;
    stint_run_set_retry(r, delay_s);
    free(r->held_limit);
    r->held_limit = strdup(limit);
    return r->held_limit != NULL ? 0 : -1;
}

int stint_run_spend(stint_run *r, const char *limit, int64_t cost)
{
    return r == NULL || r->is_answered || r->n_members > 0 ||
                   r->on_answer != NULL
               ? -1
               : result_spend(&r->spent, limit, (double)cost);
}

void stint_run_progress(stint_run *r, double percent, const char *text)
{
    if (r == NULL)
        return;
    char fit[PROGRESS_BYTES_MAX + 1] = "";
    if (text != NULL)
        text_fit(fit, PROGRESS_BYTES_MAX, text);
    if (!(percent >= 0))
        percent = -1;
    r->ops->progress(r, percent > 100 ? 100 : percent, fit);
}

void stint_run_log(stint_run *r, const char *format, ...)
{
    char line[LOG_LINE_MAX];
    va_list values;
    if (r == NULL || format == NULL)
        return;
    va_start(values, format);
    int n = vsnprintf(line, sizeof(line) - 1, format, values);
    va_end(values);
    if (n < 0)
        return;
    size_t len = (size_t)n < sizeof(line) - 2 ? (size_t)n : sizeof(line) - 2;
    if (len == 0 || line[len - 1] != '\n')
        line[len++] = '\n';
    r->ops->log(r, line, len);
}

/* ---- Many tasks in one call ---------------------------------------------- */

size_t stint_run_count(const stint_run *r)
{
    return r == NULL ? 0 : r->members != NULL ? r->n_members : 1;
}

stint_run *stint_run_at(stint_run *r, size_t i)
{
    if (i >= stint_run_count(r))
        return NULL;
    if (r->members == NULL)
        return r;
    r->members[i]->is_seen = 1;
    return r->members[i];
}

void stint_run_answer(stint_run *r, int status)
{
    struct run_result result = {0};
    if (r == NULL || r->is_answered)
        return;
    r->is_answered = 1;
    r->status = status;
    if (r->on_answer == NULL)
        return;
    stint_run_judge(r, status, &result);
    r->on_answer(r, &result);
}

/* ---- Steps --------------------------------------------------------------- */

static const char *step_text(stint_run *r, const char *key, char **text)
{
    const json_t *value = json_object_get(run_part(r, "step"), key);
    if (value != NULL && *text == NULL)
        *text = json_write(value, JSON_COMPACT | JSON_ENCODE_ANY);
    if (value != NULL && *text == NULL)
        refuse(r, "out of memory");
    return *text;
}

const char *stint_run_state(const stint_run *r)
{
    stint_run *own = (stint_run *)r;
    return r != NULL ? step_text(own, "state", &own->state) : NULL;
}

const char *stint_run_signal_data(const stint_run *r)
{
    stint_run *own = (stint_run *)r;
    return r != NULL ? step_text(own, "signal", &own->signal) : NULL;
}

static int is_collected(const stint_run *r)
{
    return r->members != NULL || r->on_answer != NULL;
}

int stint_run_save(stint_run *r, const char *state)
{
    struct stint_err why = {0};
    if (r == NULL)
        return -1;
    if (is_collected(r))
        return refuse(r, AGAIN_COLLECTS);
    if (state == NULL)
        state = "";
    if (step_value_check(STEP_STATE, state, strlen(state), &why) < 0)
        return refuse(r, "%s", why.text);
    r->n_saves++;
    return r->ops->save(r, state);
}

int stint_run_emit(stint_run *r, const char *value)
{
    struct stint_err why = {0};
    if (r == NULL)
        return -1;
    if (is_collected(r))
        return refuse(r, "a function with collect cannot emit values");
    if (value == NULL)
        value = "";
    if (step_value_check(STEP_EMITTED, value, strlen(value), &why) < 0)
        return refuse(r, "%s", why.text);
    r->ops->emit(r, value);
    return 0;
}

int stint_run_again(stint_run *r, double after_s, const char *state)
{
    struct stint_err why = {0};
    if (r == NULL || r->is_answered)
        return -1;
    if (is_collected(r))
        return refuse(r, AGAIN_COLLECTS);
    if (again_fill(&r->again, after_s, state, state != NULL ? strlen(state) : 0,
                   &why) < 0)
        return refuse(r, "%s", why.text);
    free(r->next_state);
    r->again.state = r->next_state = state != NULL ? strdup(state) : NULL;
    if (state != NULL && r->next_state == NULL)
        return refuse(r, "out of memory");
    r->goes_on = 1;
    return 0;
}

int stint_run_await_signal(stint_run *r, double deadline_s, const char *state)
{
    if (stint_run_again(r, deadline_s, state) < 0)
        return -1;
    r->again.for_signal = 1;
    return 0;
}

/* ---- For executors ------------------------------------------------------- */

void stint_run_show(struct stint_run *r, const struct run *run,
                    int64_t end_mono_ms)
{
    r->id = run->id;
    r->function = run->function;
    r->json = run->json;
    r->json_len = run->json_len;
    r->fence = run->fence;
    r->attempt = run->attempt;
    r->scheduled_ms = run->scheduled_ms;
    r->deadline_wall_ms = run->deadline_wall_ms;
    r->end_mono_ms = end_mono_ms;
}

int64_t stint_run_mono_ms(struct stint_run *r)
{
    return r->ops->mono_ms != NULL ? r->ops->mono_ms(r) : clock_mono_ms();
}

static int has_failed(const struct stint_run *r, int status)
{
    return status != 0 || r->refused[0] != '\0' || r->error[0] != '\0';
}

/* A handler that knows nothing of "collect" must not complete tasks unseen. */
int stint_run_call(struct stint_run *r, const struct function *f)
{
    int status = f->fn(r, f->arg);
    if (r->is_answered)
        status = r->status;
    if (has_failed(r, status))
        return status; /* open members fail with the call */
    for (size_t i = 0; i < r->n_members; i++) {
        if (!r->members[i]->is_seen)
            refuse(r->members[i],
                   "the function did not take this task: see stint_run_at");
        stint_run_answer(r->members[i], 0);
    }
    return status;
}

void stint_run_clear(struct stint_run *r)
{
    const struct stint_run_ops *ops = r->ops;
    json_decref(r->task);
    free(r->args);
    free(r->vars);
    free(r->state);
    free(r->signal);
    free(r->next_state);
    free(r->held_limit);
    json_decref(r->spent);
    r->spent = NULL;
    r->state = r->signal = r->next_state = r->held_limit = NULL;
    r->n_saves = r->goes_on = r->has_bad_result = 0;
    free(r->result);
    r->error[0] = '\0';
    r->id = r->function = r->json = NULL;
    r->refused[0] = '\0';
    r->json_len = r->result_len = 0;
    r->retry = RETRY_AS_ASKED;
    r->retry_ms = 0;
    r->result = r->args = r->vars = NULL;
    r->task = NULL;
    r->is_answered = 0;
    r->members = NULL;
    r->n_members = 0;
    r->ops = ops;
}

void stint_run_judge(struct stint_run *r, int status, struct run_result *result)
{
    result->outcome = has_failed(r, status) ? RUN_FAILED : RUN_COMPLETED;
    /* A handler may return the -1 of stint_run_set_result: `refused` says
     * more. */
    if (r->refused[0] != '\0' && r->error[0] == '\0')
        snprintf(r->error, sizeof(r->error), "%s", r->refused);
    else if (status != 0 && r->error[0] == '\0')
        snprintf(r->error, sizeof(r->error), "returned %d", status);
    result->result = r->refused[0] != '\0' ? NULL : r->result;
    result->result_len = result->result != NULL ? r->result_len : 0;
    if (result->outcome == RUN_COMPLETED && r->goes_on)
        *result =
            (struct run_result){.outcome = RUN_CONTINUED, .again = r->again};
    result->spent = r->spent;
    if (result->outcome != RUN_FAILED)
        return;
    result->held_limit = r->held_limit;
    result->error = r->error;
    result->retry = r->has_bad_result && r->retry == RETRY_AS_ASKED
                        ? RETRY_NEVER
                        : r->retry;
    result->retry_ms = r->retry_ms;
}
