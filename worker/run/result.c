/* SPDX-License-Identifier: MIT */
#include "result.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "bounds.h"
#include "frame.h"
#include "names/key_text.h"
#include "text/json_plain.h"
#include "text/json_scan.h"
#include "text/json_text.h"
#include "text/last_line.h"
#include "text/utf8.h"

#define RETRY_S_MAX 315360000 /* ten years */

const char *result_fault(const char *s, size_t len)
{
    static_assert(LARGE_BYTES_MAX == 67108864, "the text below names it");
    json_error_t why;
    json_t *value;
    const char *fault;

    if (len > LARGE_BYTES_MAX)
        return "is larger than 67108864 bytes: keep it in your own storage, "
               "and return a reference to it";
    if (len > RESULT_BYTES_MAX)
        return json_scan(s, len, &fault) ? fault : "is not JSON";
    if (json_is_plain(s, len))
        return NULL;
    /* jansson would skip a NUL after a number. */
    if (memchr(s, '\0', len) != NULL)
        return "is not JSON";
    value = json_loadb(s, len, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &why);
    if (!value)
        return json_fault(&why);
    json_decref(value);
    return NULL;
}

struct run_result result_of_done(const char *json,
                                 char error[static ERROR_BYTES_MAX + 1])
{
    struct run_result result = {.outcome = RUN_COMPLETED};
    const char *why = NULL;
    result.result = frame_value(json, "result", &result.result_len);
    if (result.result != NULL)
        why = result_fault(result.result, result.result_len);
    if (why == NULL)
        return result;
    snprintf(error, ERROR_BYTES_MAX + 1, "the result %s", why);
    return (struct run_result){
        .outcome = RUN_FAILED, .error = error, .retry = RETRY_NEVER};
}

static void retry_read(const json_t *advice, struct run_result *result)
{
    const char *word = json_string_value(advice);
    double s = json_number_value(advice);
    if (word != NULL && strcmp(word, "never") == 0) {
        result->retry = RETRY_NEVER;
    } else if ((word != NULL && strcmp(word, "now") == 0) ||
               (json_is_number(advice) && s >= 0)) {
        result->retry = RETRY_AFTER;
        result->retry_ms =
            (int64_t)(1000 * (s < RETRY_S_MAX ? s : RETRY_S_MAX));
    }
}

struct run_result result_of_failed(const struct json_t *frame,
                                   char error[static ERROR_BYTES_MAX + 1])
{
    struct run_result result = {.outcome = RUN_FAILED, .error = error};
    const char *text = json_string_value(json_object_get(frame, "error"));
    if (text == NULL || text[0] == '\0')
        text = "it failed, and does not say why";
    size_t len = utf8_cut(text, strlen(text), ERROR_BYTES_MAX);
    memcpy(error, text, len);
    error[len] = '\0';
    last_line_keep(error, ERROR_BYTES_MAX, text);
    const json_t *class = json_object_get(frame, "error_class");
    if (json_string_length(class) <= ERROR_BYTES_MAX)
        result.error_class = json_string_value(class);
    const json_t *cause = json_object_get(frame, "cause");
    if (json_string_length(cause) <= CAUSE_BYTES_MAX)
        result.cause = json_string_value(cause);
    retry_read(json_object_get(frame, "retry"), &result);
    result.held_limit = json_string_value(json_object_get(frame, "limit"));
    result.is_step_timeout = json_is_true(json_object_get(frame, "timeout"));
    result.gives_up = json_is_true(json_object_get(frame, "gives_up"));
    result.is_unrun = json_is_true(json_object_get(frame, "unrun"));
    if (json_is_true(json_object_get(frame, "skipped"))) {
        result.outcome = RUN_STOPPED;
        result.retry = RETRY_NEVER;
    }
    double number = json_number_value(json_object_get(frame, "signal"));
    result.signal = number > 0 && number < NSIG ? (int)number : 0;
    return result;
}

int result_spend(struct json_t **spent, const char *limit, double cost)
{
    if (limit == NULL || !key_limit_is_valid(limit, strlen(limit)) ||
        !(cost >= 0))
        return -1;
    const json_t *before = json_object_get(*spent, limit);
    if (before == NULL && json_object_size(*spent) == TASK_LIMITS_MAX)
        return -1;
    if (*spent == NULL)
        *spent = json_object();
    cost += json_number_value(before);
    return json_object_set_new(
        *spent, limit,
        json_integer(cost < COST_MAX ? (json_int_t)cost : COST_MAX));
}

const char *result_unrun_public(const char *error,
                                char text[static RESULT_UNRUN_CAP])
{
    char key[20];
    int len = 0;
    const char *at = error ? strstr(error, "encrypted with key ") : NULL;
    if (at == NULL ||
        sscanf(at, "encrypted with key %19[0-9], which STINT_KEY_FILE lacks%n",
               key, &len) != 1 ||
        len == 0)
        return NULL;
    snprintf(text, RESULT_UNRUN_CAP,
             "a run needs key %s, which STINT_KEY_FILE lacks", key);
    return text;
}
