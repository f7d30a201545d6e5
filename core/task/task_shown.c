/* SPDX-License-Identifier: MIT */
/* Writes the options of a task from what Redis keeps of it. It uses the table
 * by which they were read, in the other direction. */
#define _GNU_SOURCE /* memmem */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "names/key_text.h"
#include "option_table.h"
#include "task.h"
#include "text/buf.h"
#include "text/json_text.h"

static size_t digits_len(const char *text, size_t len)
{
    size_t n = 0;
    while (n < len && text[n] >= '0' && text[n] <= '9')
        n++;
    return n;
}

/* Returns the length of the JSON number with which the text begins. Returns 0
 * if there is none, or if something other than a blank follows it. */
static size_t number_len(const char *text, size_t len)
{
    size_t sign = len > 0 && text[0] == '-';
    size_t n = digits_len(text + sign, len - sign), at = sign + n;
    if (n == 0 || (n > 1 && text[sign] == '0'))
        return 0;
    if (at < len && text[at] == '.') {
        n = digits_len(text + at + 1, len - at - 1);
        at = n > 0 ? at + 1 + n : 0;
    }
    return at == len || text[at] == ' ' ? at : 0;
}

/* Returns the number behind " KEY=" in the record, and sets *n to its length.
 * If that is 0, the default applies. */
static const char *rule_find(const char *record, size_t len, const char *key,
                             size_t *n)
{
    char word[32];
    int skip = snprintf(word, sizeof(word), " %s=", key);
    const char *at = len > 0 ? memmem(record, len, word, (size_t)skip) : NULL;
    at = at != NULL ? at + skip : NULL;
    *n = at != NULL ? number_len(at, len - (size_t)(at - record)) : 0;
    return at;
}

static int kept_add(struct buf *to, const json_t *v)
{
    char *text = json_write(v, JSON_COMPACT | JSON_ENCODE_ANY);
    int rc = text != NULL ? buf_add_str(to, text) : -1;
    free(text);
    return rc;
}

/* Adds the unique key, which may be any text. */
static int key_add(struct buf *to, const char *record, size_t len)
{
    const char *at = len > 0 ? memmem(record, len, " unique=", 8) : NULL;
    if (at == NULL)
        return buf_add_str(to, "false");
    char text[KEY_STORED_CAP];
    json_t *key =
        json_stringn(text, key_unique_decode(text, at + 8, record + len));
    int rc = key != NULL ? kept_add(to, key) : -1;
    json_decref(key);
    return rc;
}

/* This formats by hand, because printf would write the locale's decimal
 * point. */
static int seconds_add(struct buf *to, int64_t ms)
{
    char text[32];
    int n = snprintf(text, sizeof(text), "%" PRId64 ".%03" PRId64, ms / 1000,
                     ms % 1000);
    while (text[n - 1] == '0')
        n--;
    if (text[n - 1] == '.')
        n--;
    return buf_add(to, text, (size_t)n);
}

/* Adds the word of a choice. An index that is out of range stands for the last
 * word. */
static int choice_add(struct buf *to, const struct field *d, long index)
{
    long i = 0;
    while (i != index && d->choices[i + 1] != NULL)
        i++;
    return buf_printf(to, "\"%s\"", d->choices[i]) < 0 ? -1 : 0;
}

/* Adds a rule's value in the form that its option has. */
static int rule_add(struct buf *to, const struct field *d, const char *value,
                    size_t len)
{
    long n = strtol(value, NULL, 10);
    switch (d->kind) {
    case FIELD_SECONDS: return seconds_add(to, strtoll(value, NULL, 10));
    case FIELD_FLAG: return buf_add_str(to, n != 0 ? "true" : "false");
    case FIELD_CHOICE: return choice_add(to, d, n);
    default: return buf_add(to, value, len);
    }
}

static int option_add(struct buf *to, const struct field *d, const json_t *task,
                      const struct task_state *st, const char *record,
                      size_t len)
{
    size_t n = 0;
    const json_t *kept = d->rule ? NULL : json_object_get(task, d->name);
    const char *value = d->rule ? rule_find(record, len, d->rule, &n) : NULL;
    if (buf_printf(to, "%s\"%s\":", to->len > 1 ? "," : "", d->name) < 0)
        return -1;
    if (kept != NULL)
        return kept_add(to, kept);
    if (d->kind == FIELD_UNIQUE)
        return key_add(to, record, len);
    if (n == 0)
        return buf_add_str(to, d->usual != NULL ? d->usual : "null");
    /* The rule `level` holds both priority and immediate. */
    if (strcmp(d->rule, "level") != 0)
        return rule_add(to, d, value, n);
    return d->kind == FIELD_FLAG
               ? buf_add_str(to, st->immediate ? "true" : "false")
               : buf_printf(to, "%d", st->priority);
}

bool task_option_is_unset(const struct field *d, const char *record, size_t len)
{
    size_t n;
    return d->is_as_given && rule_find(record, len, d->rule, &n) == NULL;
}

char *task_options_write(const json_t *task, const struct task_state *st,
                         const char *record, size_t len)
{
    struct buf b;
    const struct field *d;
    buf_init(&b, 2 * PAYLOAD_BYTES_MAX);
    int rc = buf_add_str(&b, "{");
    for (size_t i = 0; rc == 0 && (d = task_field_at(i)) != NULL; i++)
        if (d->is_shown)
            rc = option_add(&b, d, task, st, record, len);
    if (rc == 0 && buf_add_str(&b, "}") == 0)
        return buf_take(&b);
    buf_close(&b);
    return NULL;
}

static bool has_string(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *one = json_string_value(json_array_get(array, i));
        if (one != NULL && strcmp(one, text) == 0)
            return true;
    }
    return false;
}

/* Returns the member of `task`, which it first sets to `empty` if it is missing.
 * Takes `empty`. Returns NULL without memory. */
static json_t *member_ensure(json_t *task, const char *name, json_t *empty)
{
    if (json_object_get(task, name) != NULL)
        json_decref(empty);
    else if (json_object_set_new(task, name, empty))
        return NULL;
    return json_object_get(task, name);
}

/* Adds the cost at a limit, unless the task names one for the limit's NAME. */
static int cost_add(json_t *task, const char *limit, long cost)
{
    char name[STINT_NAME_LEN + 1];
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(limit, "/"), limit);
    json_t *costs = member_ensure(task, "costs", json_object());
    if (costs == NULL)
        return -1;
    if (!json_is_object(costs) || json_object_get(costs, name) != NULL)
        return 0;
    return json_object_set_new(costs, limit, json_integer(cost));
}

int task_inherited_add(json_t *task, const char *record, size_t len)
{
    size_t n, n_added = 0;
    const char *at = rule_find(record, len, "limits", &n);
    if (task == NULL || at == NULL)
        return 0;
    const char *cost = rule_find(record, len, "costs", &n);
    json_t *limits = member_ensure(task, "limits", json_array());
    char limit[KEY_STORED_CAP];
    if (limits == NULL)
        return -1;
    while (json_is_array(limits) && key_line_next(limit, &at, record + len)) {
        char *after = NULL;
        long its = cost != NULL ? strtol(cost, &after, 10) : 1;
        cost = after != NULL && *after == ',' ? after + 1 : NULL;
        if (!has_string(limits, limit) &&
            json_array_insert_new(limits, n_added++, json_string(limit)))
            return -1;
        if (its != 1 && cost_add(task, limit, its))
            return -1;
    }
    return 0;
}
