/* SPDX-License-Identifier: MIT */
/* Checks the query and the body of requests. Unknown parameters return 400.
 * Otherwise a misspelt filter would match every task. */
#include "api.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api_json.h"
#include "text/time_text.h"
#include "text/word_distance.h"

/* The most names that one answer refuses. */
enum { WRONG_MAX = 32 };

static bool words_have(const char *words, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = words; len && *at;) {
        size_t n = strcspn(at, " ");
        if (n == len && !memcmp(at, word, n))
            return true;
        at += n + (at[n] == ' ');
    }
    return false;
}

static bool errors_answer(struct http_call *c, json_t *errors)
{
    char detail[STINT_ERROR_LEN + 64];
    void *first = json_object_iter(errors);
    if (!first) {
        json_decref(errors);
        return true;
    }
    snprintf(detail, sizeof detail, "%.60s: %s", json_object_iter_key(first),
             json_string_value(json_object_iter_value(first)));
    call_problem(c, 400, "invalid", detail, errors);
    return false;
}

static void words_offer(struct word_nearest *near, const char *words)
{
    for (const char *at = words; *at; at += strspn(at, " ")) {
        word_offer(near, at, strcspn(at, " "));
        at += strcspn(at, " ");
    }
}

/* The names that one source of a request takes, with blanks between them. */
struct source {
    const char *names;
    const char *unknown, *belongs; /* what the error says of a wrong name */
};

static void name_look(json_t *errors, const char *name, struct source own,
                      struct source other)
{
    char text[STINT_ERROR_LEN];
    struct word_nearest near = {.word = name};
    if (words_have(own.names, name) || json_object_size(errors) >= WRONG_MAX)
        return;
    words_offer(&near, own.names);
    words_offer(&near, other.names);
    snprintf(text, sizeof text, "%s%s%s", own.unknown, word_hint(&near),
             near.best);
    json_object_set_new(
        errors, name,
        json_of_text(words_have(other.names, name) ? other.belongs : text));
}

static struct source in_query(const char *names)
{
    return (struct source){names, "is not a parameter of this route",
                           "belongs in the query"};
}

static struct source in_body(const char *names)
{
    return (struct source){names ? names : "", "is not a field of this request",
                           "belongs in the body"};
}

static void members_look(json_t *errors, const json_t *o, const char *names,
                         const char *query)
{
    const char *name;
    json_t *v;
    json_object_foreach ((json_t *)(uintptr_t)o, name, v)
        name_look(errors, name, in_body(names), in_query(query));
}

/* Checks the `key` of an action or a signal, and turns an integer into a string. */
static bool key_check(struct http_call *c)
{
    const json_t *given = json_object_get(call_body(c), "key");
    const char *key;
    if (json_is_integer(given))
        json_put(
            call_body(c), "key",
            json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(given)));
    return member_text(c, call_body(c), "key", &key) &&
           (!key || *key || input_refuse(c, "key", "must not be empty"));
}

bool request_allows(struct http_call *c, const char *query, const char *body)
{
    json_t *errors = json_new_object();
    const char *name;
    for (size_t i = 0; (name = call_query_name(c, i)); i++)
        name_look(errors, name, in_query(query), in_body(body));
    if (body)
        members_look(errors, call_body(c), body, query);
    return errors_answer(c, errors) && (!body || key_check(c));
}

bool object_allows(struct http_call *c, const json_t *o, const char *names)
{
    json_t *errors = json_new_object();
    members_look(errors, o, names, "");
    return errors_answer(c, errors);
}

bool input_refuse(struct http_call *c, const char *name, const char *format,
                  ...)
{
    char text[STINT_ERROR_LEN], detail[STINT_ERROR_LEN + 64];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    snprintf(detail, sizeof detail, "%.60s: %s", name, text);
    json_t *errors = json_new_object();
    json_put(errors, name, json_of_text(text));
    call_problem(c, 400, "invalid", detail, errors);
    return false;
}

bool input_time(struct http_call *c, const char *name, const char *text,
                bool has_zone)
{
    struct stint_err err = {0};
    int64_t ms;
    return !text || (has_zone && !time_text_read_local(text, &ms)) ||
           time_text_is_seconds(text) || !stint_time_check(text, &err) ||
           input_refuse(c, name, "%s", err.text);
}

bool query_time(struct http_call *c, const char *name)
{
    return input_time(c, name, call_query(c, name),
                      call_query(c, "timezone") != NULL);
}

/* ---- The query ------------------------------------------------------------ */

bool query_number(struct http_call *c, const char *name, int64_t least,
                  int64_t most, int64_t otherwise, int64_t *n)
{
    struct stint_err why = {0};
    if (!call_query_count(c, name, least, most, otherwise, n, &why))
        return true;
    return input_refuse(c, name,
                        "must be a whole number from %" PRId64 " to %" PRId64,
                        least, most);
}

bool query_limit(struct http_call *c, int64_t most, int64_t otherwise,
                 int64_t *n)
{
    if (!query_number(c, "limit", 0, most, otherwise, n))
        return false;
    *n = *n ? *n : most;
    return true;
}

bool query_flag(struct http_call *c, const char *name, int *on)
{
    const char *text = call_query(c, name);
    *on = text && (!strcmp(text, "1") || !strcmp(text, "true"));
    if (!text || *on || !strcmp(text, "0") || !strcmp(text, "false"))
        return true;
    return input_refuse(c, name, "must be 1 or 0");
}

/* ---- Members of an object ------------------------------------------------- */

bool member_text(struct http_call *c, const json_t *o, const char *name,
                 const char **text)
{
    const json_t *v = json_object_get(o, name);
    *text = json_string_value(v);
    if (!v || json_is_null(v))
        return true;
    if (*text && strlen(*text) == json_string_length(v))
        return true;
    return input_refuse(c, name, "must be a string");
}

bool input_status(struct http_call *c, const char *name, const json_t *v,
                  const char **status)
{
    static const char *const all[] = {"QUEUED",    "ASSIGNED", "RUNNING",
                                      "COMPLETED", "FAILED",   "TIMEOUT",
                                      "STOPPED",   "EXPIRED"};
    *status = NULL;
    for (size_t i = 0; json_is_string(v) && i < sizeof all / sizeof *all; i++)
        if (!strcmp(all[i], json_string_value(v)))
            *status = all[i];
    return *status || !v || json_is_null(v) ||
           input_refuse(c, name, "must be a status, such as FAILED");
}

bool member_number(struct http_call *c, const json_t *o, const char *name,
                   int64_t least, int64_t most, int64_t otherwise, int64_t *n)
{
    const json_t *v = json_object_get(o, name);
    *n = json_is_integer(v) ? json_integer_value(v) : otherwise;
    if (!v || json_is_null(v) ||
        (json_is_integer(v) && *n >= least && *n <= most))
        return true;
    return input_refuse(c, name,
                        "must be a whole number from %" PRId64 " to %" PRId64,
                        least, most);
}

bool member_flag(struct http_call *c, const json_t *o, const char *name,
                 int *on)
{
    const json_t *v = json_object_get(o, name);
    *on = json_is_true(v);
    if (!v || json_is_null(v) || json_is_boolean(v))
        return true;
    return input_refuse(c, name, "must be true or false");
}

bool member_ids(struct http_call *c, const json_t *o, const char ***ids,
                size_t *n)
{
    json_t *given = json_object_get(o, "ids");
    *n = json_array_size(given);
    bool valid = *n > 0 && *n <= API_IDS_MAX;
    for (size_t i = 0; valid && i < *n; i++) {
        const json_t *id = json_array_get(given, i);
        if (json_is_integer(id))
            json_array_set_new(
                given, i,
                json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(id)));
        id = json_array_get(given, i);
        valid = json_is_string(id) &&
                strlen(json_string_value(id)) == json_string_length(id);
    }
    *ids = valid ? calloc(*n, sizeof **ids) : NULL;
    for (size_t i = 0; *ids && i < *n; i++)
        (*ids)[i] = json_string_value(json_array_get(given, i));
    return valid || input_refuse(c, "ids", "must be 1 to %d of ID or GROUP/ID",
                                 API_IDS_MAX);
}

bool input_timeout(struct http_call *c, const json_t *given, double *seconds)
{
    *seconds = !given || json_is_null(given) ? 30
               : json_is_number(given)       ? json_number_value(given)
                                             : -1;
    return (*seconds >= 0 && *seconds <= API_WAIT_MAX) ||
           input_refuse(c, "timeout", "must be 0 to %d seconds", API_WAIT_MAX);
}
