/* SPDX-License-Identifier: MIT */
#include "task_state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "names/task_name.h"
#include "text/json_text.h"
#include "text/time_text.h"

const char *task_text_split(const char *text, size_t len, size_t *name_len)
{
    const char *blank = memchr(text, ' ', len);
    if (blank == NULL || !task_name_is_valid(text, (size_t)(blank - text)))
        return NULL;
    *name_len = (size_t)(blank - text);
    return blank + 1;
}

json_t *task_text_load(const char *text, size_t len)
{
    size_t name_len;
    const char *json = task_text_split(text, len, &name_len);
    errno = 0;
    if (json == NULL)
        return NULL;
    json_t *rest = json_read(json, len - name_len - 1, 0, NULL);
    if (rest == NULL)
        return NULL;
    json_t *o = json_object();
    if (json_object_set_new(o, "function", json_stringn(text, name_len)) ||
        json_object_update(o, rest)) {
        json_decref(o);
        o = NULL;
    }
    json_decref(rest);
    return o;
}

/* ---- The state record ---------------------------------------------------- */

/* Takes the next word. Returns -1 if there is none, or if it is too long. */
static int word_take(const char **at, const char *end, char *word, size_t cap)
{
    const char *start = *at;
    while (*at < end && **at != ' ')
        ++*at;
    size_t len = (size_t)(*at - start);
    if (len == 0 || len >= cap)
        return -1;
    memcpy(word, start, len);
    word[len] = '\0';
    if (*at < end)
        ++*at;
    return 0;
}

static int i64_take(const char **at, const char *end, int64_t *n)
{
    char word[24], *stop;
    if (word_take(at, end, word, sizeof(word)))
        return -1;
    errno = 0;
    *n = strtoll(word, &stop, 10);
    return *stop != '\0' || errno != 0 ? -1 : 0;
}

/* Reads a priority such as "5" or "-3". An immediate task has half a step more:
 * "5.5" or "-0.5". This parses by hand, because strtod would expect the
 * locale's decimal point. */
static void level_read(struct task_state *st, const char *value)
{
    long n = strtol(value, NULL, 10);
    st->immediate = strchr(value, '.') != NULL;
    st->priority = (int)n - (st->immediate && value[0] == '-');
}

/* A field of the record, and its member of struct task_state. */
struct state_field {
    const char *key;
    size_t len;
    enum { STATE_NUMBER, STATE_FLAG, STATE_TEXT } kind;
    size_t at;
};
#define STATE_FIELD(key, kind, member)                                         \
    {key, sizeof(key) - 1, STATE_##kind, offsetof(struct task_state, member)}

static const struct state_field state_fields[] = {
    /* begin generated: fields */
    STATE_FIELD("begin", NUMBER, begin_ms),
    STATE_FIELD("expire", NUMBER, expire_ms),
    STATE_FIELD("queued", NUMBER, queued_ms),
    STATE_FIELD("repeats", NUMBER, repeats),
    STATE_FIELD("period", NUMBER, period_ms),
    STATE_FIELD("drift", FLAG, prevent_drift),
    STATE_FIELD("retry", NUMBER, retry_failed),
    STATE_FIELD("disabled", FLAG, disabled),
    STATE_FIELD("missed", NUMBER, missed),
    STATE_FIELD("planned", NUMBER, planned_ms),
    STATE_FIELD("edited", NUMBER, edited),
    STATE_FIELD("doomed", NUMBER, doomed_ms),
    STATE_FIELD("lenient", NUMBER, lenient),
    STATE_FIELD("apart", FLAG, apart),
    STATE_FIELD("unshared", FLAG, unshared),
    STATE_FIELD("turn", NUMBER, turn),
    STATE_FIELD("discard", FLAG, discard),
    STATE_FIELD("cron", FLAG, cron),
    STATE_FIELD("anyway", FLAG, anyway),
    STATE_FIELD("cast", FLAG, cast),
    STATE_FIELD("seal", NUMBER, seal),
    STATE_FIELD("run", NUMBER, times_run),
    STATE_FIELD("failed", NUMBER, times_failed),
    STATE_FIELD("lost", NUMBER, lost),
    STATE_FIELD("away", NUMBER, away),
    STATE_FIELD("released", FLAG, was_cut_off),
    STATE_FIELD("parked", NUMBER, parked),
    STATE_FIELD("parents", NUMBER, parents),
    STATE_FIELD("wait", NUMBER, waits),
    STATE_FIELD("kids", FLAG, has_children),
    STATE_FIELD("stopping", FLAG, stopping),
    STATE_FIELD("live", FLAG, live),
    STATE_FIELD("shown", FLAG, keeps_progress),
    STATE_FIELD("parts", NUMBER, parts),
    STATE_FIELD("open", NUMBER, open),
    STATE_FIELD("saved", FLAG, saved),
    STATE_FIELD("sent", NUMBER, sent),
    STATE_FIELD("heard", NUMBER, heard),
    STATE_FIELD("woken", FLAG, woken),
    STATE_FIELD("awaits", NUMBER, awaits),
    STATE_FIELD("steps", NUMBER, steps),
    STATE_FIELD("gen", NUMBER, generation),
    STATE_FIELD("unsched", FLAG, unscheduled),
    STATE_FIELD("stepkey", NUMBER, step_key),
    STATE_FIELD("waking", FLAG, is_waking),
    STATE_FIELD("joins", FLAG, joins),
    STATE_FIELD("ending", TEXT, is_ending),
    STATE_FIELD("undos", NUMBER, undos),
    STATE_FIELD("kept", NUMBER, named_kept),
    STATE_FIELD("again", NUMBER, again),
    STATE_FIELD("born", NUMBER, born_us),
    STATE_FIELD("onward", FLAG, onward),
    STATE_FIELD("past", NUMBER, times_past),
    STATE_FIELD("late", FLAG, late),
    STATE_FIELD("latestop", NUMBER, late_stop_ms),
    STATE_FIELD("slot", NUMBER, slot_ms),
    STATE_FIELD("keeps", NUMBER, keeps),
    STATE_FIELD("batch", TEXT, is_member),
    STATE_FIELD("zoned", FLAG, zoned),
    STATE_FIELD("good", NUMBER, succeeded_ms),
    STATE_FIELD("continued", NUMBER, continued_ms),
    STATE_FIELD("dropped", NUMBER, dropped_ms),
    /* end generated: fields */
};

static void state_rule(struct task_state *st, const char *key, size_t len,
                       const char *value)
{
    if (len == 5 && memcmp(key, "level", len) == 0)
        level_read(st, value);
    st->names_retries |= len == 5 && memcmp(key, "retry", len) == 0;
    if (len == 6 && memcmp(key, "limits", len) == 0)
        for (const char *p = value; *p != '\0'; p++)
            st->n_limits += p == value || *p == '+';
    for (size_t i = 0; i < sizeof(state_fields) / sizeof(*state_fields); i++) {
        const struct state_field *d = &state_fields[i];
        if (d->len != len || memcmp(d->key, key, len) != 0)
            continue;
        void *at = (char *)st + d->at;
        if (d->kind == STATE_NUMBER)
            *(int64_t *)at = strtoll(value, NULL, 10);
        else
            *(int *)at = d->kind == STATE_TEXT || strcmp(value, "0") != 0;
        return;
    }
}

int task_state_decode(struct task_state *st, const char *text, size_t len)
{
    char token[24], fence[24], word[STINT_ID_LEN + 32];
    *st = (struct task_state){.status = "QUEUED",
                              .ticket = "0 -",
                              .worker = "-",
                              .period_ms = 60000,
                              .repeats = 1};
    if (text == NULL || len == 0)
        return 0;
    const char *at = text, *end = text + len;
    if (word_take(&at, end, st->status, sizeof(st->status)) ||
        word_take(&at, end, fence, sizeof(fence)) ||
        word_take(&at, end, token, sizeof(token)) ||
        word_take(&at, end, st->worker, sizeof(st->worker)) ||
        i64_take(&at, end, &st->next_ms) || i64_take(&at, end, &st->start_ms) ||
        i64_take(&at, end, &st->stop_ms))
        return -1;
    if (strspn(fence, "0123456789") != strlen(fence))
        return -1;
    st->fence = strtoull(fence, NULL, 10);
    int n = snprintf(st->ticket, sizeof(st->ticket), "%s %s", fence, token);
    if (n < 0 || (size_t)n >= sizeof(st->ticket))
        return -1;
    while (at < end) {
        if (word_take(&at, end, word, sizeof(word)))
            return -1;
        const char *is = strchr(word, '=');
        if (is != NULL)
            state_rule(st, word, (size_t)(is - word), is + 1);
    }
    return 0;
}

int64_t task_usual_timeout_ms(const struct task_state *st)
{
    return st->function_timeout_ms > 0 ? st->function_timeout_ms : 60000;
}

int64_t task_attempt(const struct task_state *st)
{
    /* Unsigned, because a damaged record may hold any numbers. */
    return (int64_t)((uint64_t)st->times_failed - (uint64_t)st->times_past + 1);
}

int task_attempt_is_last(const struct task_state *st)
{
    return st->retry_failed != -1 && task_attempt(st) > st->retry_failed;
}

/* ---- For a run ---------------------------------------------------------- */

static int set_default(json_t *o, const char *key, json_t *v)
{
    if (json_object_get(o, key) == NULL)
        return json_object_set_new(o, key, v);
    json_decref(v);
    return 0;
}

int64_t task_scheduled_ms(const struct task_state *st)
{
    if (st->planned_ms != 0)
        return st->planned_ms;
    return st->cron || st->repeats != 1 ? st->next_ms : 0;
}

int task_run_is_dropped(const struct task_state *st)
{
    return st->dropped_ms != 0 && st->dropped_ms == st->next_ms;
}

static int scheduled_time_add(json_t *o, const struct task_state *st)
{
    char text[TIME_TEXT_LEN];
    int64_t ms = task_scheduled_ms(st);
    return ms != 0 &&
           json_object_set_new(o, "scheduled_time",
                               json_string(time_text_write(ms, text)));
}

int64_t task_run_queued_ms(const char *id, const struct task_state *st)
{
    if (task_id_time(id) != 0)
        return 0;
    return st->queued_ms != 0  ? st->queued_ms
           : st->begin_ms != 0 ? st->begin_ms
                               : st->next_ms;
}

/* Adds what a workflow needs for the keys of its steps, and for its replay. */
static int workflow_add(json_t *o, const char *id, const struct task_state *st)
{
    char text[TIME_TEXT_LEN];
    int64_t ms = task_run_queued_ms(id, st);
    if (ms != 0 && json_object_set_new(o, "queued_time",
                                       json_string(time_text_write(ms, text))))
        return -1;
    return (st->steps != 0 || st->generation != 0 || st->unscheduled) &&
           json_object_set_new(o, "workflow",
                               json_pack("{s:I, s:I, s:o*, s:o*}", "generation",
                                         (json_int_t)st->generation, "steps",
                                         (json_int_t)st->steps, "unscheduled",
                                         st->unscheduled ? json_true() : NULL,
                                         "undoing",
                                         st->is_ending ? json_true() : NULL));
}

static json_t *timeout_make(const struct task_state *st)
{
    int64_t ms = task_usual_timeout_ms(st);
    return ms % 1000 == 0 ? json_integer(ms / 1000)
                          : json_real((double)ms / 1000);
}

static int run_json_fill(json_t *o, const char *id, const char *group,
                         const struct task_state *st)
{
    char start[TIME_TEXT_LEN], run_id[STINT_ID_LEN + 32];
    time_text_write(st->begin_ms != 0 ? st->begin_ms : st->next_ms, start);
    snprintf(run_id, sizeof(run_id), "%s@%" PRIu64, id, st->fence);
    return set_default(o, "args", json_array()) ||
           set_default(o, "vars", json_object()) ||
           set_default(o, "task_name",
                       json_incref(json_object_get(o, "function"))) ||
           set_default(o, "timeout", timeout_make(st)) ||
           json_object_set_new(o, "id", json_string(id)) ||
           json_object_set_new(o, "group_name", json_string(group)) ||
           json_object_set_new(o, "fence",
                               json_integer((json_int_t)st->fence)) ||
           json_object_set_new(o, "attempt", json_integer(task_attempt(st))) ||
           json_object_set_new(o, "is_last_attempt",
                               json_boolean(task_attempt_is_last(st))) ||
           (st->names_retries &&
            json_object_set_new(o, "retry_failed",
                                json_integer(st->retry_failed))) ||
           (st->priority != 0 &&
            json_object_set_new(o, "priority", json_integer(st->priority))) ||
           json_object_set_new(o, "run_id", json_string(run_id)) ||
           json_object_set_new(o, "times_run", json_integer(st->times_run)) ||
           json_object_set_new(o, "times_failed",
                               json_integer(st->times_failed)) ||
           json_object_set_new(o, "start_time", json_string(start)) ||
           scheduled_time_add(o, st) || workflow_add(o, id, st);
}

json_t *task_run_json(const char *id, const char *group, const char *task,
                      size_t task_len, const struct task_state *st)
{
    json_t *o = task_text_load(task, task_len);
    if (!json_is_string(json_object_get(o, "function")) ||
        run_json_fill(o, id, group, st)) {
        json_decref(o);
        return NULL;
    }
    return o;
}
