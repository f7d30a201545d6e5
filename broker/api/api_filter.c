/* SPDX-License-Identifier: MIT */
#include "api_filter.h"

#include <stdio.h>
#include <string.h>

#include "api.h"
#include "api_json.h"

/* The text fields of a filter and their places in the options. */
static const struct {
    const char *name;
    size_t at;
} texts[] = {
    /* begin generated: filter */
    {"status", offsetof(struct stint_search_options, status)},
    {"kind", offsetof(struct stint_search_options, kind)},
    {"group_name", offsetof(struct stint_search_options, group)},
    {"function", offsetof(struct stint_search_options, function)},
    {"id", offsetof(struct stint_search_options, id)},
    {"id_prefix", offsetof(struct stint_search_options, id_prefix)},
    {"task_name", offsetof(struct stint_search_options, task_name)},
    {"tag", offsetof(struct stint_search_options, tag)},
    {"batch", offsetof(struct stint_search_options, batch)},
    {"error", offsetof(struct stint_search_options, error)},
    {"text", offsetof(struct stint_search_options, text)},
    {"from", offsetof(struct stint_search_options, from)},
    {"until", offsetof(struct stint_search_options, until)},
    {"limit_key", offsetof(struct stint_search_options, limit_key)},
    {"waits_for", offsetof(struct stint_search_options, waits_for)},
    {"error_digest", offsetof(struct stint_search_options, error_digest)},
    /* end generated: filter */
};
#define TEXTS (sizeof texts / sizeof *texts)

static void text_set(struct stint_search_options *o, size_t i, const char *text)
{
    *(const char **)(void *)((char *)o + texts[i].at) = text;
}

json_t *api_filter_json(const struct stint_search_options *o)
{
    json_t *filter = json_new_object();
    for (size_t i = 0; i < TEXTS; i++) {
        const char *text =
            *(const char *const *)(const void *)((const char *)o + texts[i].at);
        if (text)
            json_put(filter, texts[i].name, json_of_text(text));
    }
    if (o->owing)
        json_put(filter, "owing", json_true());
    return filter;
}

static bool empty_refuse(struct http_call *c, const char *name)
{
    return input_refuse(c, name, "has no value, and would match every task");
}

static bool flag_read(struct http_call *c, const char *name, int *flag)
{
    return query_flag(c, name, flag) &&
           (*flag || !call_query(c, name) || empty_refuse(c, name));
}

bool api_filter_query(struct http_call *c, struct stint_search_options *o)
{
    for (size_t i = 0; i < TEXTS; i++) {
        const char *text = call_query(c, texts[i].name);
        if (text && !*text)
            return empty_refuse(c, texts[i].name);
        text_set(o, i, text);
    }
    return query_time(c, "from") && query_time(c, "until") &&
           flag_read(c, "scheduled", &o->scheduled) &&
           flag_read(c, "owing", &o->owing);
}

static bool filter_check(struct http_call *c, const json_t *filter)
{
    const char *name;
    json_t *v;
    if (!object_allows(c, filter, API_FILTER))
        return false;
    json_object_foreach ((json_t *)(uintptr_t)filter, name, v)
        if (json_is_null(v) || json_is_false(v) ||
            (json_is_string(v) && !json_string_length(v)))
            return empty_refuse(c, name);
    return true;
}

/* Joins a list of words with commas. Returns NULL for any other value. */
static json_t *words_join(const json_t *list)
{
    char text[200] = "";
    size_t i, len = 0;
    const json_t *word;
    json_array_foreach (list, i, word) {
        if (!json_string_length(word) ||
            json_string_length(word) + len + 2 > sizeof text)
            return NULL;
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s",
                                i ? "," : "", json_string_value(word));
    }
    return len ? json_string(text) : NULL;
}

/* Rewrites as text what the packages also take as a number or a list. */
static void filter_spell(json_t *filter)
{
    const char *name;
    json_t *v;
    json_object_foreach (filter, name, v) {
        bool is_time = !strcmp(name, "from") || !strcmp(name, "until");
        json_t *text = NULL;
        if (json_is_integer(v) && (is_time || !strcmp(name, "id")))
            text = json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(v));
        else if (json_is_real(v) && is_time)
            text = json_sprintf("%.3f", json_real_value(v));
        else if (!strcmp(name, "status") || !strcmp(name, "kind"))
            text = words_join(v);
        if (text && !(is_time && *json_string_value(text) == '-'))
            json_object_set(filter, name, text);
        json_decref(text);
    }
}

bool api_filter_body(struct http_call *c, const json_t *filter,
                     struct stint_search_options *o)
{
    if (!filter || json_is_null(filter))
        return true;
    if (!json_is_object(filter))
        return input_refuse(c, "filter", "must be an object");
    if (!filter_check(c, filter))
        return false;
    filter_spell((json_t *)(uintptr_t)filter);
    for (size_t i = 0; i < TEXTS; i++) {
        const char *text;
        if (!member_text(c, filter, texts[i].name, &text))
            return false;
        text_set(o, i, text);
    }
    return member_flag(c, filter, "scheduled", &o->scheduled) &&
           member_flag(c, filter, "owing", &o->owing);
}
