/* SPDX-License-Identifier: MIT */
#include "task_encode.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "names/key_text.h"

static const void *member_of(const struct task_fields *f, const struct field *d)
{
    return (const char *)f + d->at;
}

static const char *text_of(const struct task_fields *f, const struct field *d)
{
    return *(const char *const *)member_of(f, d);
}

static json_t *tree_of(const struct task_fields *f, const struct field *d)
{
    return *(json_t *const *)member_of(f, d);
}

/* For a choice, it returns the index of the word. */
static int64_t number_of(const struct task_fields *f, const struct field *d)
{
    if (d->kind != FIELD_CHOICE)
        return *(const int64_t *)member_of(f, d);
    const char *word = text_of(f, d);
    int64_t i = 0;
    while (word != NULL && strcmp(d->choices[i], word) != 0)
        i++;
    return i;
}

/* ---- Rules -------------------------------------------------------------- */

void rules_add(struct rules *r, const char *key, const char *value)
{
    int n = snprintf(r->text + r->len, r->cap - r->len, "%s%s=%s",
                     r->len > 0 ? " " : "", key, value);
    check(n > 0 && (size_t)n < r->cap - r->len);
    r->len += (size_t)n;
}

void rules_add_count(struct rules *r, const char *key, int64_t value,
                     int64_t usual)
{
    char text[24];
    if (value == usual)
        return;
    snprintf(text, sizeof(text), "%" PRId64, value);
    rules_add(r, key, text);
}

/* This formats by hand, because printf would write the locale's decimal
 * point. */
static void factor_add(struct rules *r, const char *key, int64_t value)
{
    char text[32];
    int n = snprintf(text, sizeof(text), "%" PRId64 ".%05" PRId64,
                     value / FACTOR_UNIT, value % FACTOR_UNIT);
    while (text[n - 1] == '0')
        text[--n] = '\0';
    if (text[n - 1] == '.')
        text[--n] = '\0';
    rules_add(r, key, text);
}

/* An immediate task stands half a step above its priority. */
static void half_step_add(struct rules *r, const char *key, int64_t priority)
{
    char text[24];
    int64_t twice = 2 * priority + 1;
    snprintf(text, sizeof(text), "%s%" PRId64 ".5", twice < 0 ? "-" : "",
             (twice < 0 ? -twice : twice) / 2);
    rules_add(r, key, text);
}

/* Adds a rule for an option that is stored in the JSON, so that the script
 * knows of it. */
static void announce(struct rules *r, const struct task_fields *f,
                     const struct field *d)
{
    size_t i;
    json_t *one;
    const char *limit;
    char stored[KEY_STORED_CAP], cost[KEY_STORED_CAP + 24];
    if (d->kind == FIELD_COSTS) {
        json_object_foreach (tree_of(f, d), limit, one) {
            snprintf(cost, sizeof(cost), "%s:%d",
                     key_limit_encode(stored, limit),
                     (int)json_integer_value(one));
            rules_add(r, d->announce, cost);
        }
    } else if (d->kind == FIELD_LIMITS) {
        json_array_foreach (tree_of(f, d), i, one)
            rules_add(r, d->announce,
                      key_limit_encode(stored, json_string_value(one)));
    } else if (text_of(f, d) != NULL) {
        rules_add(r, d->announce, d->kind == FIELD_CRON ? "1" : text_of(f, d));
    }
}

static void rule_add(struct rules *r, const struct task_fields *f,
                     const struct field *d)
{
    if (d->kind == FIELD_UNIQUE) {
        if (f->unique != NULL)
            rules_add(r, d->rule, f->unique);
        return;
    }
    int64_t value = number_of(f, d), usual = number_of(&task_defaults, d);
    bool is_stored =
        d->is_as_given ? f->is_named[d - option_table] : value != usual;
    if (f->immediate && member_of(f, d) == &f->priority)
        half_step_add(r, d->rule, value);
    else if (is_stored && d->kind == FIELD_FACTOR)
        factor_add(r, d->rule, value);
    else if (is_stored)
        rules_add_count(r, d->rule, value, INT64_MIN);
}

void rules_add_options(struct rules *r, const struct task_fields *f)
{
    for (const struct field *const *d = task_rule_order; *d != NULL; d++)
        if ((*d)->announce != NULL)
            announce(r, f, *d);
        else
            rule_add(r, f, *d);
}

static bool is_empty(const struct task_fields *f, const struct field *d)
{
    return d->kind == FIELD_UNIQUE   ? f->unique == NULL
           : d->kind == FIELD_LIMITS ? json_array_size(tree_of(f, d)) == 0
                                     : number_of(f, d) == 0;
}

void rules_add_declined(struct rules *r, const struct task_fields *f)
{
    for (const struct field *d = option_table; d < option_table + FIELDS_N; d++)
        if (d->declined != NULL && f->is_named[d - option_table] &&
            is_empty(f, d))
            rules_add(r, d->declined, "1");
}

/* ---- Members of the JSON ------------------------------------------------ */

static bool is_usual(const struct task_fields *f, const struct field *d)
{
    switch (d->kind) {
    case FIELD_DURABILITY:
        return f->durability.level <= 1 && f->durability.replicas == 0;
    case FIELD_TIMEOUT: return tree_of(f, d) == NULL;
    case FIELD_SECONDS:
    case FIELD_COUNT:
    case FIELD_FLAG:
    case FIELD_CHOICE: return number_of(f, d) == number_of(&task_defaults, d);
    default: break;
    }
    if (d->kind == FIELD_COSTS)
        return json_object_size(tree_of(f, d)) == 0;
    if (d->form == FORM_LIST)
        return json_array_size(tree_of(f, d)) == 0;
    return text_of(f, d) == NULL || (member_of(f, d) == &f->task_name &&
                                     strcmp(f->task_name, f->function) == 0);
}

/* Returns a new reference, or NULL without memory. */
static json_t *value_make(const struct task_fields *f, const struct field *d)
{
    switch (d->kind) {
    case FIELD_DURABILITY:
        return f->durability.level > 1
                   ? json_integer(f->durability.level)
                   : json_sprintf("replicas=%d", f->durability.replicas);
    case FIELD_SECONDS: return json_real((double)number_of(f, d) / 1000);
    case FIELD_COUNT: return json_integer(number_of(f, d));
    case FIELD_FLAG: return json_true();
    default:
        return d->form == FORM_TEXT ? json_string(text_of(f, d))
                                    : json_incref(tree_of(f, d));
    }
}

int task_members_add(json_t *object, const struct task_fields *f)
{
    for (const struct field *const *d = task_json_order; *d != NULL; d++)
        if (!is_usual(f, *d) &&
            json_object_set_new(object, (*d)->name, value_make(f, *d)))
            return -1;
    return 0;
}
