/* SPDX-License-Identifier: MIT */
/* Writes the task for a run as text, without parsing it into a tree. The result
 * must equal that of task_run_json, which fuzz_record checks. */
#define _GNU_SOURCE /* mempcpy */
#include "task_run_text.h"

#include <stdlib.h>
#include <string.h>

#include "task_state.h"
#include "text/json_plain.h"
#include "text/time_text.h"

#define ADDED_BYTES 680 /* what keys, numbers and times add */

/* Returns 1 if the text can stand between quotes as it is. */
static int needs_no_escape(const char *text)
{
    while (*text >= ' ' && *text <= '~' && *text != '"' && *text != '\\')
        text++;
    return *text == '\0';
}

static int has_key_of_run(const struct json_members *queued)
{
    static const char *const keys[] = {
        "function",     "id",          "group_name", "fence",
        "attempt",      "run_id",      "times_run",  "times_failed",
        "start_time",   "queued_time", "workflow",   "is_last_attempt",
        "retry_failed", "priority"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++)
        if (json_member_find(queued, keys[i]) != NULL)
            return 1;
    return 0;
}

/* Like stpcpy, these return the end of what they have written. */
static char *number_add(char *to, const char *before, int64_t n)
{
    char digits[20], *first = digits + sizeof(digits);
    uint64_t left = n < 0 ? -(uint64_t)n : (uint64_t)n;
    do
        *--first = (char)('0' + left % 10);
    while ((left /= 10) > 0);
    to = stpcpy(stpcpy(to, before), n < 0 ? "-" : "");
    return mempcpy(to, first, (size_t)(digits + sizeof(digits) - first));
}

static char *defaults_add(char *to, const struct json_members *queued,
                          const char *name, size_t name_len, int64_t timeout_ms)
{
    if (json_member_find(queued, "args") == NULL)
        to = stpcpy(to, ",\"args\":[]");
    if (json_member_find(queued, "vars") == NULL)
        to = stpcpy(to, ",\"vars\":{}");
    if (json_member_find(queued, "task_name") == NULL)
        to = stpcpy(mempcpy(stpcpy(to, ",\"task_name\":\""), name, name_len),
                    "\"");
    if (json_member_find(queued, "timeout") == NULL)
        to = number_add(to, ",\"timeout\":", timeout_ms / 1000);
    return to;
}

static char *workflow_add(char *to, const char *id, const struct task_state *st)
{
    char text[TIME_TEXT_LEN];
    int64_t ms = task_run_queued_ms(id, st);
    if (ms != 0)
        to = stpcpy(stpcpy(stpcpy(to, ",\"queued_time\":\""),
                           time_text_write(ms, text)),
                    "\"");
    if (st->steps == 0 && st->generation == 0)
        return to;
    to = number_add(to, ",\"workflow\":{\"generation\":", st->generation);
    return stpcpy(number_add(to, ",\"steps\":", st->steps), "}");
}

static char *run_add(char *to, const char *id, const char *group,
                     const struct task_state *st)
{
    char start[TIME_TEXT_LEN];
    time_text_write(st->begin_ms != 0 ? st->begin_ms : st->next_ms, start);
    to = stpcpy(stpcpy(to, ",\"id\":\""), id);
    to = stpcpy(stpcpy(to, "\",\"group_name\":\""), group);
    to = number_add(to, "\",\"fence\":", (int64_t)st->fence);
    to = number_add(to, ",\"attempt\":", task_attempt(st));
    to = stpcpy(stpcpy(to, ",\"is_last_attempt\":"),
                task_attempt_is_last(st) ? "true" : "false");
    if (st->names_retries)
        to = number_add(to, ",\"retry_failed\":", st->retry_failed);
    if (st->priority != 0)
        to = number_add(to, ",\"priority\":", st->priority);
    to = stpcpy(stpcpy(to, ",\"run_id\":\""), id);
    to = number_add(to, "@", (int64_t)st->fence);
    to = number_add(to, "\",\"times_run\":", st->times_run);
    to = number_add(to, ",\"times_failed\":", st->times_failed);
    to = stpcpy(stpcpy(stpcpy(to, ",\"start_time\":\""), start), "\"");
    return stpcpy(workflow_add(to, id, st), "}");
}

char *task_run_text(const char *id, const char *group, const char *task,
                    size_t task_len, const struct task_state *st)
{
    struct json_members queued;
    size_t name_len;
    const char *json = task_text_split(task, task_len, &name_len);
    if (json == NULL || st->fence > INT64_MAX || !needs_no_escape(id) ||
        !needs_no_escape(group))
        return NULL;
    /* Only task_run_json adds these. */
    int64_t timeout_ms = task_usual_timeout_ms(st);
    if (task_scheduled_ms(st) != 0 || st->unscheduled || st->is_ending ||
        timeout_ms % 1000 != 0)
        return NULL;
    size_t len = task_len - name_len - 1;
    if (!json_plain_object(json, len, &queued) || has_key_of_run(&queued))
        return NULL;
    char *text = malloc(task_len + name_len + 2 * strlen(id) + strlen(group) +
                        ADDED_BYTES);
    if (text == NULL)
        return NULL;
    char *to = mempcpy(stpcpy(text, "{\"function\":\""), task, name_len);
    to = mempcpy(stpcpy(to, queued.n > 0 ? "\"," : "\""), json + 1, len - 2);
    run_add(defaults_add(to, &queued, task, name_len, timeout_ms), id, group,
            st);
    return text;
}
