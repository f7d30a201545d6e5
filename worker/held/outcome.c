/* SPDX-License-Identifier: MIT */
/* Writes what the verb report says of a run: its status, and a payload with the
 * result, output and error. The status is "WORD[ NEXT_MS][ !ADVICE][ ~LATE_MS][
 * #DIGEST]": how the run ended, when a cronline has the task run next, what the
 * run says about its retry, how long it had waited for its process, and which
 * error it had. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "held/standing.h"
#include "names/key_text.h"
#include "task/keyed_digest.h"
#include "text/error_digest.h"
#include "text/json_plain.h"
#include "text/json_text.h"

/* The pause after the time of a next run could not be computed. */
#define DATE_AGAIN_MS 1000
/* A shorter wait for a process is not reported. So the statuses of a chunk are
 * mostly equal, and are sent once. */
#define LATE_MS 20

static const char *outcome_word(enum run_outcome outcome)
{
    static const char *const words[] = {[RUN_COMPLETED] = "COMPLETED",
                                        [RUN_FAILED] = "FAILED",
                                        [RUN_TIMEOUT] = "TIMEOUT",
                                        [RUN_STOPPED] = "STOPPED",
                                        [RUN_CONTINUED] = "CONTINUED"};
    return words[outcome];
}

/* ---- The date of the next run -------------------------------------------- */

/* Sets *next_ms to the next match of the task's cronline, or to -1 if there is
 * none. The match is after the one that this run was for, and not before
 * start_time. It is also after now, unless all missed runs are made up for.
 * Errors: those of task_cron_next_ms. */
static int next_find(struct worker *w, const struct held *h, int64_t *next_ms,
                     struct stint_err *err)
{
    *next_ms = -1;
    if (!h->record.cron)
        return 0;
    int64_t after_ms = worker_redis_ms(w);
    /* A match that has passed since a run was dropped still has to run. */
    if (after_ms < h->record.next_ms || task_run_is_dropped(&h->record))
        after_ms = h->record.next_ms;
    if (h->record.missed == MISSED_ALL)
        after_ms =
            h->record.planned_ms ? h->record.planned_ms : h->record.next_ms;
    if (after_ms < h->record.begin_ms)
        after_ms = h->record.begin_ms - 1;
    return task_cron_next_ms(h->queued, strlen(h->queued), after_ms, next_ms,
                             err);
}

/* Puts the time of the next run into the status, behind the word. If that time
 * cannot be computed now, for lack of memory or of the time zone, the task is
 * undated and its report waits. Without the time, the task would run when
 * nobody has asked for it. */
static void status_add_date(struct worker *w, struct held *h,
                            struct stint_err *err)
{
    int64_t next_ms;
    char rest[STATUS_LEN];
    h->is_undated = next_find(w, h, &next_ms, err) < 0;
    w->held.n_undated += h->is_undated;
    if (next_ms < 0)
        return;
    size_t at = strcspn(h->status, " ");
    memcpy(rest, h->status + at, strlen(h->status + at) + 1);
    snprintf(h->status + at, sizeof(h->status) - at, " %" PRId64 "%s", next_ms,
             rest);
}

static void held_date(struct worker *w, struct held *h, int anyway)
{
    struct stint_err err = {0};
    w->held.n_undated--;
    status_add_date(w, h, &err);
    if (!h->is_undated) {
        log_info(w->log, log_event("next_run_time"), log_text("id", h->run.id));
    } else if (anyway) {
        log_error(w->log, log_event("next_run_time"), log_text("id", h->run.id),
                  log_text("error", err.text),
                  log_text("text", "it is reported without"));
        h->is_undated = 0;
        w->held.n_undated--;
    }
}

int64_t held_tick_undated(struct worker *w, int64_t now_ms, int anyway)
{
    struct held_tasks *tasks = &w->held;
    if (tasks->n_undated == 0)
        return INT64_MAX;
    if (now_ms < tasks->undated_mono_ms && !anyway)
        return tasks->undated_mono_ms;
    for (struct held *h = tasks->in[HELD_DONE].first; h; h = h->next)
        if (h->is_undated)
            held_date(w, h, anyway);
    tasks->undated_mono_ms = now_ms + DATE_AGAIN_MS;
    return tasks->n_undated > 0 ? tasks->undated_mono_ms : now_ms;
}

/* ---- The status ---------------------------------------------------------- */

/* Returns the word that tells the verb report how a run is continued. */
static const char *again_word(const struct held *h, const struct run_again *a)
{
    return a->is_pause      ? "flow"
           : a->has_left    ? h->run.must_leave ? "left" : "next"
           : a->starts_over ? "over"
           : a->for_signal  ? "signal"
                            : "";
}

/* Returns 1 if the run's result is stored in pieces. */
static int has_large_result(const struct held *h, const struct run_result *r)
{
    return r->result_len > RESULT_BYTES_MAX && r->outcome == RUN_COMPLETED &&
           !h->record.discard;
}

static void status_write(struct held *h, const struct run_result *r)
{
    const char *word = outcome_word(r->outcome);
    size_t len = strlen(word), cap = sizeof(h->status);
    memcpy(h->status, word, len + 1);
    if ((r->outcome == RUN_FAILED && r->retry == RETRY_NEVER) ||
        (r->outcome == RUN_TIMEOUT && r->is_step_timeout))
        len += (size_t)snprintf(h->status + len, cap - len, " !%s",
                                r->gives_up ? "final" : "never");
    else if (r->outcome == RUN_FAILED && r->retry == RETRY_AFTER)
        len += (size_t)snprintf(h->status + len, cap - len, " !%" PRId64,
                                r->retry_ms);
    else if (h->is_missed)
        len += (size_t)snprintf(h->status + len, cap - len, " !%s",
                                r->retry == RETRY_NEVER ? "skipped" : "missed");
    else if (has_large_result(h, r))
        len += (size_t)snprintf(h->status + len, cap - len, " !large");
    else if (r->outcome == RUN_CONTINUED && r->again.lacks_patch)
        len += (size_t)snprintf(h->status + len, cap - len, " !patch%" PRId64,
                                r->again.patch_index);
    else if (r->outcome == RUN_CONTINUED)
        len += (size_t)snprintf(h->status + len, cap - len, " !%s%" PRId64,
                                again_word(h, &r->again), r->again.after_ms);
    if (h->run.late_ms >= LATE_MS)
        snprintf(h->status + len, cap - len, " ~%" PRId64, h->run.late_ms);
}

/* With encryption, the digest is keyed. Otherwise readers of Redis could guess
 * the error. */
static void status_add_digest(const struct worker *w, struct held *h,
                              const struct run_result *r)
{
    char digest[41];
    size_t len = strlen(h->status);
    error_digest(r->error, digest);
    check(keyed_digest(&w->keys, digest) == 0);
    snprintf(h->status + len, sizeof(h->status) - len, " #%.*s",
             ERROR_DIGEST_LEN, digest);
}

/* Writes what the run has cost, and the limit that it holds. */
static void limit_words_write(struct held *h, const struct run_result *r)
{
    char stored[KEY_STORED_CAP];
    struct buf words;
    const char *limit, *held = r->held_limit;
    json_t *cost;
    buf_init(&words, (size_t)(TASK_LIMITS_MAX + 1) * (KEY_STORED_CAP + 16));
    json_object_foreach (r->spent, limit, cost)
        check(buf_printf(&words, " $%s=%d", key_limit_encode(stored, limit),
                         (int)json_integer_value(cost)) == 0);
    if (held != NULL && r->outcome == RUN_FAILED && r->retry == RETRY_AFTER &&
        key_limit_is_valid(held, strlen(held)))
        check(buf_printf(&words, " &%s", key_limit_encode(stored, held)) == 0);
    free(h->limit_words);
    h->limit_words = words.len > 0 ? buf_take(&words) : NULL;
}

static void held_set_status(struct worker *w, struct held *h,
                            const struct run_result *r)
{
    struct stint_err err = {0};
    status_write(h, r);
    limit_words_write(h, r);
    if (r->spent != NULL)
        held_check_spent(w, h, r->spent);
    if (r->outcome == RUN_FAILED || r->outcome == RUN_TIMEOUT)
        status_add_digest(w, h, r);
    status_add_date(w, h, &err);
    if (h->is_undated)
        log_error(w->log, log_event("next_run_time"), log_text("id", h->run.id),
                  log_text("error", err.text),
                  log_text("text", "its report waits"));
}

/* ---- The payload --------------------------------------------------------- */

static void payload_add_exit(json_t *o, const struct run_result *r)
{
    if (r->has_exit == 1)
        json_object_set_new(o, "exit_status", json_integer(r->exit_status));
    if (r->has_exit == 2)
        json_object_set_new(o, "signal", json_integer(r->signal));
    if (r->has_exit && r->max_rss_kb > 0)
        json_object_set_new(o, "max_rss_kb", json_integer(r->max_rss_kb));
    if (r->has_exit && r->stderr_tail != NULL)
        json_object_set_new(o, "stderr", json_string(r->stderr_tail));
}

/* Returns the error of the run. If results of its parents were missing, that
 * may be why it failed, so that error comes first. */
static json_t *payload_error(const struct held *h, const struct run_result *r)
{
    const char *missing = json_string_value(h->run.parents);
    if (missing == NULL || r->outcome != RUN_FAILED ||
        strstr(r->error, missing) != NULL)
        return json_string(r->error);
    return json_sprintf("%s: %s", missing, r->error);
}

/* Returns the payload of a run that has only a plain result, and otherwise
 * NULL. */
static char *payload_copy(const struct run_result *r)
{
    static const char head[] = "{\"result\":";
    if (r->outcome != RUN_COMPLETED || r->result == NULL || r->output_len > 0 ||
        r->result_len > RESULT_BYTES_MAX || r->error != NULL ||
        !json_is_plain(r->result, r->result_len))
        return NULL;
    char *text = malloc(sizeof(head) + r->result_len + 1);
    check(text != NULL);
    char *value = memcpy(stpcpy(text, head), r->result, r->result_len);
    memcpy(value + r->result_len, "}", 2);
    return text;
}

static char *payload_write(const struct held *h, const struct run_result *r)
{
    json_t *o = json_object();
    if (r->result != NULL && r->result_len <= RESULT_BYTES_MAX)
        json_object_set_new(
            o, "result",
            json_loadb(r->result, r->result_len, JSON_DECODE_ANY, NULL));
    if (r->output_len > 0)
        json_object_set_new(o, "output",
                            json_stringn(r->output, r->output_len));
    /* It comes before the error, which scripts look for from the end. */
    if (r->outcome == RUN_FAILED && r->cause != NULL)
        json_object_set_new(o, "cause", json_string(r->cause));
    if (r->error != NULL)
        json_object_set_new(o, "error", payload_error(h, r));
    if (r->outcome == RUN_FAILED && r->error_class != NULL)
        json_object_set_new(o, "error_class", json_string(r->error_class));
    if (r->outcome != RUN_COMPLETED)
        payload_add_exit(o, r);
    char *text = json_write(o, JSON_COMPACT);
    json_decref(o);
    return text;
}

static void held_set_payload(const struct worker *w, struct held *h,
                             const struct run_result *r)
{
    char *text = payload_copy(r);
    h->payload = held_seal(w, h, text != NULL ? text : payload_write(h, r));
    check(h->payload != NULL);
    h->payload_len = strlen(h->payload);
}

void held_set_outcome(struct worker *w, struct held *h,
                      const struct run_result *result)
{
    held_set_status(w, h, result);
    if (result->stores != nullptr || h->stores != nullptr)
        held_set_stores(w, h, result);
    if (has_large_result(h, result))
        held_keep_result(w, h, result);
    else if (result->result != NULL || result->output_len > 0 ||
             result->error != NULL || result->has_exit != 0)
        held_set_payload(w, h, result);
    if (result->outcome == RUN_CONTINUED)
        held_add_state(w, h, &result->again);
}

/* ---- The log ------------------------------------------------------------- */

/* An error may quote what is encrypted, and that of a process quotes its stderr.
 * These are logged only if the user asked for such output, or for a log of
 * runs. */
int held_may_show_error(const struct worker *w, const struct held *h,
                        const struct run_result *r)
{
    return w->log_runs == 1 || h->run.is_echoed ||
           (!h->run.is_secret && (w->log_runs || !r->has_exit));
}

enum stint_log_level held_failure_level(const struct worker *w)
{
    return w->is_attached || w->log_records ? STINT_LOG_WARN : STINT_LOG_INFO;
}

void held_note_end(struct worker *w, const struct held *h,
                   const struct run_result *r)
{
    int is_well = r->outcome == RUN_COMPLETED || r->outcome == RUN_CONTINUED;
    w->record.n_failed += !is_well && !h->is_missed;
    standing_note_end(w, h, r);
    if (is_well && !w->log_runs)
        return;
    /* The estimate of Redis's clock may have gone back during a short run. */
    int64_t run_ms =
        worker_redis_ms(w) - (h->run.deadline_wall_ms - h->run.timeout_ms);
    int may_show = held_may_show_error(w, h, r);
    log_at(w->log, is_well ? STINT_LOG_DEBUG : held_failure_level(w),
           log_event("report"), log_text("id", h->run.id),
           log_text("function", h->run.function),
           log_text("group", h->group->shown),
           log_text("status", outcome_word(r->outcome)),
           log_text("step", step_end_culprit(h, r)),
           log_s("run_s", run_ms > 0 ? run_ms : 0),
           log_n("attempt", h->run.attempt),
           log_n_if(r->has_exit == 1, "exit_status", r->exit_status),
           log_n_if(r->has_exit == 2, "signal", r->signal),
           log_text("error", may_show ? r->error : NULL),
           log_long("traceback", may_show ? r->traceback : NULL));
}
