/* SPDX-License-Identifier: MIT */
/* One run in a process that stays: writes the frames about it, reads those that
 * answer, and makes its result. Its output is in the capture of its process,
 * unless it is concurrent. */
#include <event2/event.h>
#include <inttypes.h>
#include <jansson.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>

#include "err.h"
#include "names/key_text.h"
#include "pools.h"
#include "run/again.h"
#include "run/collection.h"
#include "run/ending.h"
#include "run/process/reap.h"
#include "run/result.h"
#include "task/journal.h"
#include "task/run_frame.h"
#include "task/step_value.h"
#include "text/utf8.h"

#define STDERR_SHOWN 2000 /* reported with a failed run */

struct pool_run *pool_run_new(struct pool *pool, struct run *run,
                              int64_t now_ms)
{
    struct pools *ps = pool->pools;
    struct pool_run *e = ps->spare;
    if (e != NULL)
        ps->spare = e->next;
    else
        e = malloc(sizeof(*e));
    check(e != NULL); /* two kilobytes, once for each slot */
    /* Zero only the head, because the rest is large. */
    memset(e, 0, offsetof(struct pool_run, output));
    e->pool = pool;
    e->run = run;
    e->came_ms = now_ms;
    e->line = (struct echo_line){0};
    capture_init(&e->output, run->may_clear);
    e->progress = (struct run_progress){0};
    e->error[0] = '\0';
    memset(e->name, 0, sizeof(e->name)); /* entry_find reads beyond its end */
    snprintf(e->name, sizeof(e->name), "%s@%" PRIu64 "%s", run->id, run->fence,
             run->collection != NULL ? "+" : "");
    run->slot = e;
    return e;
}

/* ---- Queues -------------------------------------------------------------- */

static void queue_note(const struct pool_run *e, int is_waiting)
{
    e->pool->n_waiting += is_waiting ? 1 : -1;
    if (e->run->is_alone)
        e->pool->n_waiting_alone += is_waiting ? 1 : -1;
    if (e->run->collection != NULL)
        e->run->collection->is_waiting = is_waiting;
}

void queue_insert(struct pool_run *e, struct pool_run *prev)
{
    struct pool_run **link = prev != NULL ? &prev->next : &e->pool->first;
    queue_note(e, 1);
    e->prev = prev;
    e->next = *link;
    *link = e;
    *(e->next != NULL ? &e->next->prev : &e->pool->last) = e;
}

void queue_remove(struct pool_run *e)
{
    queue_note(e, 0);
    *(e->prev != NULL ? &e->prev->next : &e->pool->first) = e->next;
    *(e->next != NULL ? &e->next->prev : &e->pool->last) = e->prev;
    e->prev = e->next = NULL;
}

void pool_run_end_soon(struct pool_run *e)
{
    struct pools *ps = e->pool->pools;
    e->entry = NULL;
    e->next = ps->over;
    ps->over = e;
    event_active(ps->timer, 0, 0);
}

/* ---- Frames to its process ----------------------------------------------- */

/* Writes a frame "run" up to its task. */
static int head_write(struct buf *frame, const char *name,
                      const struct run *run, int64_t later_ms)
{
    return run_frame_begin(frame, name, run->timeout_ms,
                           run->deadline_wall_ms + later_ms);
}

/* Writes the task of a collection, and its "runs". It leaves out the runs that
 * were stopped while the collection waited for its process. */
static int members_write(struct buf *frame, const struct collection *c)
{
    const char *comma = "";
    if (buf_printf(frame,
                   "{\"id\":\"%s\",\"function\":\"%s\",\"args\":[],\"vars\":{}}"
                   ",\"runs\":[",
                   c->run.id, c->run.function) < 0)
        return -1;
    for (const struct member *m = c->members; m < c->members + c->n; m++) {
        if (m->state != MEMBER_OPEN)
            continue;
        if (buf_add_str(frame, comma) < 0 ||
            head_write(frame, m->name, m->run, c->run.late_ms) < 0 ||
            buf_add(frame, m->run->json, m->run->json_len) < 0 ||
            buf_add_str(frame, "}") < 0)
            return -1;
        comma = ",";
    }
    return buf_add_str(frame, "]");
}

/* The task is JSON text already, and is copied. */
static int run_write(const struct pool_run *e, struct buf *frame)
{
    const struct run *run = e->run;
    if (frame_begin(frame) < 0 || head_write(frame, e->name, run, 0) < 0)
        return -1;
    int rc = run->collection != NULL ? members_write(frame, run->collection)
                                     : buf_add(frame, run->json, run->json_len);
    struct run_frame f = {.is_collection = run->collection != NULL,
                          .is_concurrent = e->is_concurrent,
                          .must_leave = run->must_leave,
                          .has_sessions = e->entry->hello.has_sessions};
    return rc < 0 || run_frame_end(frame, f) < 0 ? -1 : frame_end(frame);
}

static void cancel_send(struct pool_run *e, const char *name,
                        const struct run *run, enum run_outcome why)
{
    const char *reason = why == RUN_TIMEOUT ? "timeout"
                         : run->is_recalled ? "shutdown"
                                            : "stopped";
    entry_send(e->entry, json_pack("{s:s, s:s, s:s}", "type", "cancel", "run",
                                   name, "reason", reason));
}

static void member_on_cancel(struct member *m)
{
    struct pool_run *e = m->collection->run.slot;
    if (e->entry != NULL)
        cancel_send(e, m->name, m->run, m->end.outcome);
}

int pool_run_begin(struct pool_run *e, int64_t now_ms)
{
    struct entry *entry = e->entry;
    struct buf *frame = &e->pool->pools->frame;
    const char *lack = abilities_lack(&entry->hello, e->run->function,
                                      e->run->collection != NULL);
    if (lack != NULL) {
        snprintf(e->error, sizeof(e->error), "%s", lack);
        e->is_unrun = 1;
        return -1;
    }
    if (e->run->collection != NULL)
        e->run->collection->on_cancel = member_on_cancel;
    e->run->late_ms += now_ms - e->came_ms; /* The timeout counts from now. */
    e->run->deadline_wall_ms += now_ms - e->came_ms;
    e->came_ms = now_ms;
    e->run->takes_large = entry->hello.takes_large;
    size_t most = entry->resident.frames.most;
    if (run_write(e, frame) < 0 || frame->len - FRAME_HEAD > most) {
        frame_forget(frame);
        snprintf(e->error, sizeof(e->error),
                 "the task, with the results of "
                 "its parents, is over %zu bytes",
                 most);
        return -1;
    }
    if (e->waits != NULL)
        pool_run_say_wait(e, NULL, "");
    if (e->had_company) {
        resident_send_soon(&entry->resident, frame);
    } else {
        resident_listen(&entry->resident, e->run->may_clear);
        entry->resident.also = e->is_concurrent ? &e->output : NULL;
        resident_send(&entry->resident, frame);
    }
    frame_forget(frame);
    return 0;
}

void pool_run_cancel(struct pool_run *e, enum run_outcome why)
{
    const struct collection *c = e->run->collection;
    e->ending = why;
    cancel_send(e, e->name, c != NULL ? c->members[0].run : e->run, why);
}

/* ---- Frames about it ----------------------------------------------------- */

void pool_run_on_spend(struct pool_run *e, const struct json_t *frame,
                       const char *json)
{
    (void)json;
    const json_t *cost = json_object_get(frame, "cost");
    if (json_is_number(cost) && !e->is_given_up)
        (void)result_spend(&e->spent,
                           json_string_value(json_object_get(frame, "limit")),
                           json_number_value(cost));
}

void pool_run_on_progress(struct pool_run *e, const struct json_t *frame,
                          const char *json)
{
    (void)json;
    const struct executor_options *o = &e->pool->pools->o;
    const json_t *percent = json_object_get(frame, "percent");
    const char *text = json_string_value(json_object_get(frame, "text"));
    double p = json_number_value(percent);
    p = !json_is_number(percent) || !(p >= 0) ? -1 : p > 100 ? 100 : p;
    run_progress_set(&e->progress, p, text != NULL ? text : "");
    o->on_progress(e->run, o->arg);
}

void pool_run_say_wait(struct pool_run *e, const char *word, const char *text)
{
    const struct executor_options *o = &e->pool->pools->o;
    if (e->waits == NULL)
        e->own_progress = e->progress;
    e->waits = word;
    run_progress_set(&e->progress, -1, text);
    e->progress.is_told = word != NULL;
    o->on_progress(e->run, o->arg);
}

static void output_echo(struct pool_run *e, const struct run *run,
                        const json_t *text)
{
    if (json_is_string(text) && run->is_echoed)
        echo_add(e->pool->pools->o.echo, &e->line, json_string_value(text),
                 json_string_length(text));
}

/* Passes a traceback to the log, or else to the worker's standard output. */
static void traceback_pass(struct pool_run *e, const struct run *run,
                           const json_t *text, struct run_result *result)
{
    if (e->pool->pools->o.log_records)
        result->traceback = json_string_value(text);
    else
        output_echo(e, run, text);
}

static void output_add(struct pool_run *e, const json_t *text)
{
    if (json_is_string(text))
        capture_add(e->is_concurrent ? &e->output
                                     : resident_capture(&e->entry->resident),
                    PIPE_OUT, json_string_value(text),
                    json_string_length(text));
}

void pool_run_on_output(struct pool_run *e, const struct json_t *frame,
                        const char *json)
{
    (void)json;
    output_echo(e, e->run, json_object_get(frame, "text"));
    output_add(e, json_object_get(frame, "text"));
}

void pool_run_on_member(struct pool_run *e, struct member *m, const char *type,
                        const struct json_t *frame, const char *json)
{
    char error[ERROR_BYTES_MAX + 1];
    int is_failed = strcmp(type, "failed") == 0;
    const json_t *text =
        json_object_get(frame, is_failed ? "traceback" : "text");
    if (!is_failed)
        output_echo(e, m->run, text);
    if (json_is_string(text))
        member_log(m, json_string_value(text), json_string_length(text));
    if (e->ending != RUN_COMPLETED || !(is_failed || strcmp(type, "done") == 0))
        return;
    struct run_result r = is_failed ? result_of_failed(frame, error)
                                    : result_of_done(json, error);
    if (is_failed)
        traceback_pass(e, m->run, text, &r);
    member_answer(m, &r);
}

/* Passes on a state together with the name of the step that has saved it. */
static void step_state_save(struct pool_run *e, const char *state, size_t len,
                            const char *json)
{
    const struct executor_options *o = &e->pool->pools->o;
    size_t step_len;
    const char *step = frame_value(json, "step", &step_len);
    char *text =
        step != NULL ? step_value_of_step(state, len, step, step_len) : NULL;
    if (text != NULL)
        o->on_save(e->run, text, strlen(text), o->arg);
    else
        o->on_save(e->run, state, len, o->arg);
    free(text);
}

void pool_run_on_save(struct pool_run *e, const struct json_t *frame,
                      const char *json)
{
    const json_t *step = json_object_get(frame, "step");
    const struct executor_options *o = &e->pool->pools->o;
    struct stint_err why = {0};
    size_t len;
    const char *state = frame_value(json, "state", &len);
    if (state == NULL)
        resident_break(&e->entry->resident, "a save without a state");
    else if (step_value_check(STEP_STATE, state, len, &why) < 0)
        resident_break(&e->entry->resident, why.text);
    else if (json_is_string(step) &&
             journal_name_is_valid(json_string_value(step),
                                   json_string_length(step)))
        step_state_save(e, state, len, json);
    else
        o->on_save(e->run, state, len, o->arg);
}

void pool_run_on_store(struct pool_run *e, const struct json_t *frame,
                       const char *json)
{
    const char *name = json_string_value(json_object_get(frame, "name"));
    size_t len;
    const char *value = frame_value(json, "value", &len);
    if (value == nullptr || name == nullptr || strchr(name, '/') != nullptr ||
        !key_limit_is_valid(name, strlen(name))) {
        resident_break(&e->entry->resident, "a store without a name or value");
        return;
    }
    if (e->is_given_up || e->store_fault != nullptr)
        return;
    if (e->stores == nullptr)
        check((e->stores = json_object()) != nullptr);
    const char *why = len > SESSION_BYTES_MAX ? "is larger than 1 MiB"
                                              : result_fault(value, len);
    if (why == nullptr)
        check(json_object_set_new(e->stores, name,
                                  json_stringn_nocheck(value, len)) == 0);
    if (json_object_size(e->stores) > TASK_LIMITS_MAX)
        why = "is one too many: a task has at most 4 limits";
    if (why != nullptr)
        check((e->store_fault = json_sprintf("the value of the session %s %s",
                                             name, why)) != nullptr);
}

/* Fails a run whose end would lose what it has stored. */
static void stores_judge(struct pool_run *e, struct run_result *result)
{
    if (result->outcome == RUN_COMPLETED && e->store_fault == nullptr) {
        result->stores = e->stores;
    } else if (result->outcome == RUN_COMPLETED ||
               result->outcome == RUN_CONTINUED) {
        snprintf(e->error, sizeof(e->error), "%s",
                 e->store_fault != nullptr
                     ? json_string_value(e->store_fault)
                     : "the run has stored a session but does not complete, so "
                       "the value would be lost");
        *result =
            (struct run_result){.outcome = RUN_FAILED, .retry = RETRY_NEVER};
    }
}

void pool_run_on_emit(struct pool_run *e, const struct json_t *frame,
                      const char *json)
{
    const struct executor_options *o = &e->pool->pools->o;
    const json_t *step = json_object_get(frame, "step");
    struct stint_err why = {0};
    struct run_value value = {.step = json_string_value(step),
                              .is_new =
                                  json_is_true(json_object_get(frame, "new"))};
    value.json = frame_value(json, "value", &value.len);
    value.n_earlier = (int64_t)MAX(
        MIN(json_number_value(json_object_get(frame, "earlier")), INT32_MAX),
        0);
    if (value.json == NULL)
        resident_break(&e->entry->resident, "an emit without a value");
    else if (value.step != NULL &&
             !journal_name_is_valid(value.step, json_string_length(step)))
        resident_break(&e->entry->resident, "an emit with an invalid step");
    else if (step_value_check(STEP_EMITTED, value.json, value.len, &why) < 0)
        resident_break(&e->entry->resident, why.text);
    else
        o->on_emit(e->run, &value, o->arg);
}

void pools_saved(struct executor *executor, struct run *run, int64_t n)
{
    struct pool_run *e = run->slot;
    (void)executor;
    entry_send(e->entry, json_pack("{s:s, s:s, s:I}", "type", "saved", "run",
                                   e->name, "n", (json_int_t)n));
}

/* Returns NULL if the run has no output. */
static struct capture *output_get(struct pool_run *e)
{
    if (e->is_concurrent)
        return &e->output;
    return e->entry != NULL && e->entry->resident.has_capture
               ? &e->entry->resident.capture
               : NULL;
}

int pools_news(struct executor *executor, struct run *run,
               struct run_news *news)
{
    struct pool_run *e = run->slot;
    (void)executor;
    if (e == NULL)
        return 0;
    news->waits = e->waits;
    return run_progress_news(&e->progress, output_get(e), news);
}

/* ---- Its end ------------------------------------------------------------- */

static void pool_run_free(struct pool_run *e)
{
    struct pools *ps = e->pool->pools;
    e->next = ps->spare;
    ps->spare = e;
}

/* Calls on_done. */
static void pool_run_deliver(struct pool_run *e, struct run_result *result)
{
    struct pools *ps = e->pool->pools;
    struct resident *r = e->entry != NULL ? &e->entry->resident : NULL;
    struct run *run = e->run;
    struct buf output;
    result->is_unrun |= e->is_unrun;
    if (e->ending != RUN_COMPLETED) { /* whatever the process answered */
        result->outcome = e->ending;
        result->is_unrun = 0;
        ending_describe(run, e->ending, e->error);
    }
    if (e->stores != nullptr)
        stores_judge(e, result);
    buf_init(&output, OUTPUT_BYTES_MAX);
    if (r != NULL && r->also == &e->output)
        r->also = NULL;
    echo_end(ps->o.echo, &e->line);
    struct capture *capture = output_get(e);
    if (capture != NULL) {
        capture_end(capture);
        capture_output(capture, &output);
    }
    capture_close(&e->output);
    if ((result->outcome == RUN_FAILED || result->outcome == RUN_TIMEOUT) &&
        result->retry != RETRY_NEVER)
        result->disturbance =
            e->disturbance == NULL && result->outcome == RUN_TIMEOUT
                ? e->delay
                : e->disturbance;
    if (result->outcome == RUN_FAILED && e->spared_for != NULL)
        result->disturbance = e->spared_for; /* whatever retry_on says */
    result->progress = e->waits != NULL ? &e->own_progress : &e->progress;
    result->output = output.len > 0 ? output.data : NULL;
    result->output_len = output.len;
    result->error = e->error[0] != '\0' ? e->error : NULL;
    result->spent = e->spent;
    run->slot = NULL;
    ps->o.on_done(run, result, ps->o.arg);
    json_decref(e->spent);
    json_decref(e->stores);
    json_decref(e->store_fault);
    e->spent = e->stores = e->store_fault = NULL;
    buf_close(&output);
    if (r != NULL && !e->is_concurrent)
        resident_ignore(r);
    if (!e->is_given_up)
        pool_run_free(e);
}

void pool_run_write_off(struct pool_run *e)
{
    pool_run_deliver(e, &(struct run_result){0});
}

void pool_run_give_up(struct pool_run *e)
{
    struct run_result result = {.overstays = 1};
    e->is_given_up = 1;
    pool_run_deliver(e, &result);
}

void pool_run_return(struct pool_run *e)
{
    const struct executor_options *o = &e->pool->pools->o;
    o->on_return(e->run, o->arg);
    pool_run_free(e);
}

void pool_run_on_done(struct pool_run *e, const struct json_t *frame,
                      const char *json)
{
    (void)frame;
    struct run_result result = result_of_done(json, e->error);
    if (!e->had_company)
        resident_drain(&e->entry->resident);
    pool_run_deliver(e, &result);
}

void pool_run_on_again(struct pool_run *e, const struct json_t *frame,
                       const char *json)
{
    struct run_result result = {.outcome = RUN_CONTINUED};
    struct stint_err why = {0};
    if (again_of_frame(&result.again, frame, json, &why) < 0) {
        snprintf(e->error, sizeof(e->error), "%s", why.text);
        result.outcome = RUN_FAILED;
    }
    resident_drain(&e->entry->resident);
    pool_run_deliver(e, &result);
}

void pool_run_on_failed(struct pool_run *e, const struct json_t *frame,
                        const char *json)
{
    (void)json;
    struct resident *r = &e->entry->resident;
    struct run_result result = result_of_failed(frame, e->error);
    struct buf tail;
    if (json_is_true(json_object_get(frame, "before_cancel")) &&
        (e->ending == RUN_TIMEOUT || e->run->is_recalled))
        e->ending = RUN_COMPLETED;
    resident_drain(r);
    traceback_pass(e, e->run, json_object_get(frame, "traceback"), &result);
    output_add(e, json_object_get(frame, "traceback"));
    buf_init(&tail, STDERR_SHOWN);
    if (r->has_capture)
        capture_stderr(&r->capture, STDERR_SHOWN, &tail);
    result.stderr_tail = tail.len > 0 ? tail.data : NULL;
    pool_run_deliver(e, &result);
    buf_close(&tail);
}

void loss_describe(struct resident *r, const char *prefix,
                   char error[ERROR_BYTES_MAX + 1])
{
    struct run_result result = {0};
    char judged[ERROR_BYTES_MAX + 1];
    const char *text = r->fault[0] != '\0' ? r->fault
                       : r->status == -1   ? REAP_UNKNOWN
                       : r->status == 0    ? "exit status 0, without an answer"
                                           : judged;
    if (text == judged)
        capture_judge(resident_capture(r), r->status, &result, judged);
    size_t len = utf8_cut(text, strlen(text), ERROR_BYTES_MAX - strlen(prefix));
    snprintf(error, ERROR_BYTES_MAX + 1, "%s%.*s", prefix, (int)len, text);
}

void pool_run_lose(struct pool_run *e)
{
    struct resident *r = &e->entry->resident;
    struct run_result result = {.outcome = RUN_FAILED};
    loss_describe(r,
                  r->fault[0] != '\0' ? "the child broke the protocol: " : "",
                  e->error);
    if (r->status != -1) {
        capture_add_evidence(resident_capture(r), r->status, &result);
        result.max_rss_kb = r->usage.ru_maxrss;
    }
    pool_run_deliver(e, &result);
}

void pool_run_give_back(struct pool_run *e, const char *why)
{
    queue_remove(e);
    snprintf(e->error, sizeof(e->error), "%s", why);
    e->is_unrun = 1;
    pool_run_end_soon(e);
}

void pools_deliver(struct pools *ps)
{
    struct pool_run *next = ps->over;
    ps->over = NULL;
    for (struct pool_run *e = next; e != NULL; e = next) {
        next = e->next;
        pool_run_deliver(e, &(struct run_result){.outcome = RUN_FAILED});
    }
}
