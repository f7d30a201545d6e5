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

/* Refuses at most so many names at once. */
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

static bool errors_answer(struct http_call *c, const char *detail,
                          json_t *errors)
{
    if (!json_object_size(errors)) {
        json_decref(errors);
        return true;
    }
    call_problem(c, 400, "invalid", detail, errors);
    return false;
}

/* `words` are the names that would be right, with blanks between them. */
static void wrong_add(json_t *errors, const char *name, const char *text,
                      const char *words)
{
    char whole[STINT_ERROR_LEN];
    struct word_nearest near = {.word = name};
    if (json_object_size(errors) >= WRONG_MAX || json_object_get(errors, name))
        return;
    for (const char *at = words; *at; at += strspn(at, " ")) {
        word_offer(&near, at, strcspn(at, " "));
        at += strcspn(at, " ");
    }
    snprintf(whole, sizeof whole, "%s%s%s", text,
             *near.best ? "; the nearest is " : "", near.best);
    json_object_set_new(errors, name, json_of_text(whole));
}

static void query_look(struct http_call *c, const char *names, json_t *errors)
{
    const char *name;
    for (size_t i = 0; (name = call_query_name(c, i)); i++)
        if (!words_have(names, name))
            wrong_add(errors, name, "is not a parameter of this route", names);
}

bool query_allows(struct http_call *c, const char *names)
{
    json_t *errors = json_new_object();
    query_look(c, names, errors);
    return errors_answer(c, "unknown parameters", errors);
}

bool body_allows(struct http_call *c, const char *query, const char *body)
{
    json_t *errors = json_new_object(), *v;
    const char *name;
    query_look(c, query, errors);
    json_object_foreach (call_body(c), name, v) {
        if (!words_have(body, name))
            wrong_add(errors, name, "is not a field of this request", body);
    }
    return errors_answer(c, "unknown fields", errors);
}

bool object_allows(struct http_call *c, const json_t *o, const char *names)
{
    json_t *errors = json_new_object(), *v;
    const char *name;
    json_object_foreach ((json_t *)(uintptr_t)o, name, v) {
        if (!words_have(names, name))
            wrong_add(errors, name, "is not a field of this object", names);
    }
    return errors_answer(c, "unknown fields", errors);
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
    return input_refuse(c, name, "must be text");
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
