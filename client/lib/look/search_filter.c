/* SPDX-License-Identifier: MIT */
/* Every comparison takes time in proportion to the text, whatever is looked for. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE /* memmem */
#endif
#include "search_filter.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/procedure.h"
#include "text/error_digest.h"
#include "text/json_text.h"
#include "text/time_text.h"

int search_request_add(json_t *request, const char *name, const char *value)
{
    return value != NULL && (procedure_add(request, name) ||
                             procedure_add(request, value))
               ? -1
               : 0;
}

int search_filter_add(json_t *request, const struct stint_search_options *o,
                      struct stint_err *err)
{
    const struct {
        const char *name, *value;
    } fields[] = {
        /* begin generated: filter */
        /* clang-format off */
        {"status", o->status},
        {"kind", o->kind},
        {"group", o->group},
        {"function", o->function},
        {"id", o->id},
        {"id_prefix", o->id_prefix},
        {"task_name", o->task_name},
        {"tag", o->tag},
        {"batch", o->batch},
        {"error", o->error},
        {"text", o->text},
        {"from", o->from},
        {"until", o->until},
        {"limit_key", o->limit_key},
        {"waits_for", o->waits_for},
        {"error_digest", o->error_digest},
        /* clang-format on */
        /* end generated: filter */
    };
    int rc =
        search_request_add(request, "scheduled", o->scheduled ? "1" : NULL) ||
        search_request_add(request, "owing", o->owing ? "1" : NULL) ||
        search_request_add(request, "workflows", o->workflows ? "1" : NULL);
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        const char *name = fields[i].name, *value = fields[i].value;
        char time[24];
        int64_t ms;
        int is_relative;
        if (value != NULL && *value != '\0' &&
            (strcmp(name, "from") == 0 || strcmp(name, "until") == 0)) {
            if (time_text_read(value, &ms, &is_relative))
                return err_set(err, STINT_INVALID,
                               "%s: must be a time: now, +45s, -2h, RFC 3339 "
                               "with a zone, or seconds since the epoch",
                               name);
            if (value[strspn(value, "0123456789.")] == '\0' &&
                time_is_early(ms))
                return err_set(err, STINT_INVALID,
                               "%s: is before 1990, because a number means "
                               "seconds since 1970: write -300s or -5m",
                               name);
            snprintf(time, sizeof(time), is_relative ? "%+" PRId64 : "%" PRId64,
                     ms);
            value = time;
        }
        rc = rc || search_request_add(request, name, value);
    }
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

/* ---- Testing ------------------------------------------------------------------ */

/* The capitals beyond A to Z whose case is ignored: see lua/base/letters.lua. */
static const struct {
    int first, last, step, to_small;
} capitals[] = {
    {0xC0, 0xD6, 1, 32},     {0xD8, 0xDE, 1, 32},   {0x100, 0x12E, 2, 1},
    {0x132, 0x136, 2, 1},    {0x139, 0x147, 2, 1},  {0x14A, 0x176, 2, 1},
    {0x178, 0x178, 1, -121}, {0x179, 0x17D, 2, 1},  {0x218, 0x21A, 2, 1},
    {0x386, 0x386, 1, 38},   {0x388, 0x38A, 1, 37}, {0x38C, 0x38C, 1, 64},
    {0x38E, 0x38F, 1, 63},   {0x391, 0x3A1, 1, 32}, {0x3A3, 0x3AB, 1, 32},
    {0x3C2, 0x3C2, 1, 1},    {0x400, 0x40F, 1, 80}, {0x410, 0x42F, 1, 32},
    {0x490, 0x490, 1, 1}};

static int small_of(int code)
{
    for (size_t i = 0; i < sizeof(capitals) / sizeof(*capitals); i++)
        if (code >= capitals[i].first && code <= capitals[i].last &&
            (code - capitals[i].first) % capitals[i].step == 0)
            return code + capitals[i].to_small;
    return code;
}

/* Writes the text in lower case, which has as many bytes. */
static void lower(char *to, const char *text, size_t len)
{
    const unsigned char *at = (const unsigned char *)text;
    for (size_t i = 0; i < len; i++) {
        if (at[i] >> 5 == 6 && i + 1 < len && at[i + 1] >> 6 == 2) {
            int code = small_of((at[i] & 31) << 6 | (at[i + 1] & 63));
            to[i++] = (char)(0xC0 | code >> 6);
            to[i] = (char)(0x80 | (code & 63));
        } else {
            to[i] = (char)(at[i] >= 'A' && at[i] <= 'Z' ? at[i] + 32 : at[i]);
        }
    }
}

/* Returns 1 if those bytes contain `text`, which is in lower case, and -1
 * without memory. */
static int bytes_have(const char *bytes, size_t len, const char *text)
{
    char small[1024];
    size_t n = strlen(text);
    if (n > len)
        return 0;
    char *low = len <= sizeof(small) ? small : malloc(len);
    if (low == NULL)
        return -1;
    lower(low, bytes, len);
    int has = memmem(low, len, text, n) != NULL;
    if (low != small)
        free(low);
    return has;
}

static int string_has(const char *s, const char *text)
{
    return s != NULL ? bytes_have(s, strlen(s), text) : 0;
}

static int tree_has(const json_t *v, const char *text, int depth);

static int leaf_has(const json_t *v, const char *text)
{
    if (json_is_string(v))
        return bytes_have(json_string_value(v), json_string_length(v), text);
    char *s = json_write(v, JSON_ENCODE_ANY);
    int has = s != NULL ? string_has(s, text) : -1;
    free(s);
    return has;
}

static int object_has(const json_t *v, const char *text, int depth)
{
    const char *key;
    json_t *child;
    int has = 0;
    json_object_foreach ((json_t *)v, key, child) {
        has = string_has(key, text);
        if (has == 0)
            has = tree_has(child, text, depth - 1);
        if (has != 0)
            break;
    }
    return has;
}

/* Returns 1 if a string, a name or a number in the value contains the text. */
static int tree_has(const json_t *v, const char *text, int depth)
{
    size_t i;
    json_t *child;
    int has = 0;
    if (depth == 0)
        return 0;
    if (json_is_object(v))
        return object_has(v, text, depth);
    if (!json_is_array(v))
        return leaf_has(v, text);
    json_array_foreach (v, i, child) {
        has = tree_has(child, text, depth - 1);
        if (has != 0)
            break;
    }
    return has;
}

static int json_has(const char *json, const char *text)
{
    json_t *v = json_read(json, strlen(json), JSON_DECODE_ANY, NULL);
    if (v == NULL)
        return errno == ENOMEM ? -1 : 0;
    /* null stands for arguments that cannot be decrypted. */
    int has = json_is_null(v) ? 0 : tree_has(v, text, JSON_DEPTH_MAX + 1);
    json_decref(v);
    return has;
}

static int key_fits(const char *text, const struct stint_status *t)
{
    if (strstr(t->options, "\"unique\":\"") == NULL)
        return 0;
    json_t *options = json_read(t->options, strlen(t->options), 0, NULL);
    if (options == NULL)
        return errno == ENOMEM ? -1 : 0;
    int has =
        string_has(json_string_value(json_object_get(options, "unique")), text);
    json_decref(options);
    return has;
}

static int text_fits(const char *text, const struct stint_status *t)
{
    const char *const places[] = {t->id, t->function, t->task_name, t->error};
    for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
        int has = string_has(places[i], text);
        if (has != 0)
            return has;
    }
    int has = json_has(t->args, text);
    has = has != 0 ? has : json_has(t->vars, text);
    return has != 0 ? has : key_fits(text, t);
}

/* Returns `to`, with the text in lower case. Redis refuses a longer text. */
static const char *lower_copy(char to[static SEARCH_TEXT_MAX + 1],
                              const char *text)
{
    size_t len = strnlen(text, SEARCH_TEXT_MAX);
    lower(to, text, len);
    to[len] = '\0';
    return to;
}

int search_texts_fit(const struct stint_search_options *o,
                     const struct stint_status *t)
{
    char text[SEARCH_TEXT_MAX + 1];
    int fits = 1;
    if (o->error_digest != NULL) {
        error_digest(t->error, text);
        fits = strcmp(text, o->error_digest) == 0;
    }
    if (fits == 1 && o->error != NULL)
        fits = string_has(t->error, lower_copy(text, o->error));
    if (fits == 1 && o->text != NULL)
        fits = text_fits(lower_copy(text, o->text), t);
    return fits;
}

int search_is_locked(const struct stint_search_options *o,
                     const struct stint_status *t)
{
    return t->locked != NULL && (o->text != NULL || o->error != NULL);
}
