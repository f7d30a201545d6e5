/* SPDX-License-Identifier: MIT */
#include "entry_options.h"

#include <stdlib.h>
#include <string.h>

#include "cli.h"
#include "text/buf.h"
#include "time/sheet_time.h"

/* ---- Members ------------------------------------------------------------ */

void member_set(json_t *members, const char *name, json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    json_object_set_new(members, name, json_string(text));
    free(text);
    json_decref(value);
}

static const char *member_text(const json_t *members, const char *name)
{
    const char *text = json_string_value(json_object_get(members, name));
    return text && strcmp(text, "null") != 0 ? text : NULL;
}

static json_t *member_get(const json_t *members, const char *name)
{
    const char *text = member_text(members, name);
    return text ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;
}

static bool sign_take(const char **at, char sign)
{
    *at += strspn(*at, " \t\r\n");
    if (**at != sign)
        return false;
    *at += 1 + strspn(*at + 1, " \t\r\n");
    return true;
}

static json_t *value_take(const char **at, const char *end, size_t flags)
{
    json_error_t place;
    json_t *value =
        json_loadb(*at, (size_t)(end - *at),
                   flags | JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK |
                       JSON_DECODE_INT_AS_REAL,
                   &place);
    *at += value ? place.position : 0;
    return value;
}

static bool member_take(json_t *members, const char **at, const char *end)
{
    json_t *key = value_take(at, end, 0);
    const char *name = json_string_value(key);
    bool is_new = name && !json_object_get(members, name) && sign_take(at, ':');
    const char *from = *at;
    json_t *value = is_new ? value_take(at, end, JSON_ALLOW_NUL) : NULL;
    bool is_taken =
        value && !json_object_set_new(members, name,
                                      json_stringn(from, (size_t)(*at - from)));
    json_decref(key);
    json_decref(value);
    return is_taken;
}

/* Returns NULL if the text, which has a NUL behind it, is no JSON object. */
static json_t *members_read(const char *at, size_t len)
{
    const char *end = at + len;
    json_t *members = json_new_object();
    bool is_good = sign_take(&at, '{');
    while (is_good && !sign_take(&at, '}'))
        is_good = (!json_object_size(members) || sign_take(&at, ',')) &&
                  member_take(members, &at, end);
    if (is_good && at == end)
        return members;
    json_decref(members);
    return NULL;
}

static char *members_write(json_t *members)
{
    const char *name;
    json_t *value;
    struct buf b;
    buf_init(&b, SIZE_MAX / 4);
    int failed = buf_add_str(&b, "{");
    json_object_foreach (members, name, value) {
        json_t *key = json_string(name);
        char *quoted = json_dumps(key, JSON_ENCODE_ANY);
        failed |= !quoted || buf_printf(&b, "%s%s:%s", b.len > 1 ? "," : "",
                                        quoted, json_string_value(value)) < 0;
        free(quoted);
        json_decref(key);
    }
    failed |= buf_add_str(&b, "}");
    char *text = failed ? NULL : buf_take(&b);
    buf_close(&b);
    return text;
}

/* ---- A task ------------------------------------------------------------- */

static void fault_set(struct stint_errors *errors, const char *field,
                      const char *text)
{
    snprintf(errors->at[0].field, sizeof errors->at[0].field, "%s", field);
    snprintf(errors->at[0].text, sizeof errors->at[0].text, "%.*s",
             (int)sizeof errors->at[0].text - 1, text);
    errors->n = 1;
}

/* The task gets each of --vars that it does not have itself. */
static void vars_add(json_t *task, const json_t *options)
{
    const char *own = member_text(task, "vars");
    const char *given = member_text(options, "vars");
    if (!own || !given)
        return;
    json_t *vars = members_read(own, strlen(own));
    json_t *more = members_read(given, strlen(given));
    if (vars && more && !json_object_update_missing(vars, more)) {
        char *text = members_write(vars);
        json_object_set_new(task, "vars", json_string(text));
        free(text);
    }
    json_decref(vars);
    json_decref(more);
}

/* Writes a date with an offset in UTC, so that --dry-run shows how it is read.
 * Returns false if the value is anything else. */
static bool date_rewrite(const json_t *v, char out[static TIME_TEXT_LEN])
{
    const char *text = json_string_value(v);
    int64_t ms;
    int is_relative;
    return text && strchr(text, ':') &&
           !time_text_read(text, &ms, &is_relative) && time_text_write(ms, out);
}

/* A task without a cronline loses a timezone that was meant for its times, or for
 * all tasks of the file, because the library would refuse it. */
static void times_rewrite(json_t *task, bool has_own_zone,
                          struct stint_errors *errors)
{
    static const char *const names[] = {"start_time", "stop_time"};
    json_t *zone = member_get(task, "timezone");
    bool keeps_zone = has_own_zone;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char text[TIME_TEXT_LEN];
        struct stint_err err = {0};
        json_t *time = member_get(task, names[i]);
        enum sheet_time kind =
            json_is_string(time)
                ? sheet_time_read(json_string_value(time),
                                  json_string_value(zone), text, &err)
                : SHEET_TIME_OTHER;
        if (kind == SHEET_TIME_WRONG)
            fault_set(errors, names[i], err.text);
        else if (kind == SHEET_TIME_LOCAL || date_rewrite(time, text))
            member_set(task, names[i], json_string(text));
        keeps_zone &= kind != SHEET_TIME_LOCAL;
        json_decref(time);
    }
    if (!keeps_zone && !member_text(task, "cronline"))
        json_object_del(task, "timezone");
    json_decref(zone);
}

/* The library says best what is wrong with an entry. But if it accepts the entry,
 * the task must not be queued without its options. */
static void unread_check(const char *text, size_t len,
                         struct stint_errors *errors)
{
    stint_task *task = stint_task_from_json(text, len, NULL, NULL);
    if (task)
        fault_set(errors, "task", "cannot take options of the command line");
    stint_task_free(task);
}

char *entry_complete(const char *text, size_t len, json_t *options,
                     bool is_vars, struct stint_errors *errors)
{
    const char *name;
    json_t *value;
    if (!json_object_size(options) && !strstr(text, "_time\""))
        return NULL;
    json_t *task = members_read(text, len);
    if (!task) {
        if (json_object_size(options))
            unread_check(text, len, errors);
        return NULL;
    }
    if (is_vars) {
        json_object_clear(task);
        json_object_set_new(task, "vars", json_stringn(text, len));
    }
    bool has_own_zone = member_text(task, "timezone") != NULL;
    vars_add(task, options);
    json_object_foreach (options, name, value)
        if (!member_text(task, name))
            json_object_set(task, name, value);
    times_rewrite(task, has_own_zone, errors);
    char *whole = errors->n ? NULL : members_write(task);
    if (!whole && !errors->n)
        fault_set(errors, "task", "out of memory");
    json_decref(task);
    return whole;
}
