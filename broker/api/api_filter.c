/* SPDX-License-Identifier: MIT */
#include "api_filter.h"

#include <string.h>

#include "api.h"
#include "api_json.h"

/* The text fields of a filter and their places in the options. */
static const struct {
    const char *name;
    size_t at;
} texts[] = {
#define TEXT(name, member) {name, offsetof(struct stint_search_options, member)}
    TEXT("status", status),       TEXT("group_name", group),
    TEXT("function", function),   TEXT("id", id),
    TEXT("task_name", task_name), TEXT("tag", tag),
    TEXT("error", error),         TEXT("text", text),
    TEXT("from", from),           TEXT("until", until),
    TEXT("batch", batch),         TEXT("error_digest", error_digest),
    TEXT("limit_key", limit_key), TEXT("waits_for", waits_for),
    TEXT("kind", kind),
#undef TEXT
};
#define TEXTS (sizeof texts / sizeof *texts)

/* In a query "" means no filter, because forms send empty fields. */
static void text_set(struct stint_search_options *o, size_t i, const char *text)
{
    *(const char **)(void *)((char *)o + texts[i].at) =
        text && *text ? text : NULL;
}

bool api_filter_query(struct http_call *c, struct stint_search_options *o)
{
    for (size_t i = 0; i < TEXTS; i++)
        text_set(o, i, call_query(c, texts[i].name));
    return query_time(c, "from") && query_time(c, "until") &&
           query_flag(c, "scheduled", &o->scheduled);
}

static bool filter_check(struct http_call *c, const json_t *filter,
                         bool destroys)
{
    const char *name;
    json_t *v;
    json_object_foreach ((json_t *)(uintptr_t)filter, name, v) {
        bool known = !strcmp(name, "scheduled");
        for (size_t i = 0; i < TEXTS; i++)
            known |= !strcmp(name, texts[i].name);
        if (!known)
            return input_refuse(c, name, "is not a field of a filter");
        if (destroys && (json_is_null(v) || json_is_false(v) ||
                         (json_is_string(v) && !json_string_length(v))))
            return input_refuse(c, name,
                                "has no value, and would match every task");
    }
    return true;
}

bool api_filter_body(struct http_call *c, const json_t *filter, bool destroys,
                     struct stint_search_options *o)
{
    if (!filter || json_is_null(filter))
        return true;
    if (!json_is_object(filter))
        return input_refuse(c, "filter", "must be an object");
    if (!filter_check(c, filter, destroys))
        return false;
    for (size_t i = 0; i < TEXTS; i++) {
        const char *text;
        if (!member_text(c, filter, texts[i].name, &text))
            return false;
        text_set(o, i, text);
    }
    return member_flag(c, filter, "scheduled", &o->scheduled);
}
