/* SPDX-License-Identifier: MIT */
/* Checks the options of a task by option_table.c, with a reader for each kind
 * of value. It goes on after a fault, so that users learn of all faults at once. */
#include "task_fields.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "names/key_text.h"
#include "names/task_name.h"
#include "text/json_text.h"
#include "text/time_text.h"
#include "text/word_distance.h"
#include "time/cron.h"
#include "time/sheet_time.h"
#include "time/zone.h"

#define TIME_RANGE "must be a time in the years 1970 to 9999"
#define TIME_DIGITS                                                            \
    "as a number it means seconds since the epoch; "                           \
    "write a date as 2026-12-25T00:00:00Z"

/* ---- Readers: 0, or -1 for a wrong value -------------------------------- */

static int text_is_label(const char *s, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)s[i] < 0x20 || s[i] == 0x7f)
            return 0;
    return len >= 1 && len <= STINT_NAME_LEN;
}

/* Returns 1 for a W3C Trace Context of version 00. It must be in lower case,
 * and neither of its ids may be all zeros. */
static int text_is_trace(const char *s, size_t len)
{
    static const char shape[] =
        "00-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx";
    if (len != sizeof(shape) - 1)
        return 0;
    for (size_t i = 0; i < len; i++)
        if (shape[i] == 'x' ? strchr("0123456789abcdef", s[i]) == NULL
                            : s[i] != shape[i])
            return 0;
    return strspn(s + 3, "0") < 32 && strspn(s + 36, "0") < 16;
}

/* Returns 1 for PART/ID@LIFE[.CALL]. A part is a group, or GROUP~NUMBER. */
static int text_is_caller(const char *s, size_t len)
{
    static const char digits[] = "0123456789";
    size_t group = strcspn(s, "~/");
    const char *id = s + group;
    if (*id == '~') {
        size_t n = strspn(id + 1, digits);
        if (n < 1 || n > 3)
            return 0;
        id += 1 + n;
    }
    if (*id++ != '/')
        return 0;
    size_t id_len = strcspn(id, "@");
    if (id[id_len] != '@')
        return 0;
    const char *life = id + id_len + 1;
    size_t life_len = strspn(life, digits);
    const char *end = life + life_len;
    size_t call_len = *end == '.' ? strspn(end + 1, digits) : 0;
    if (call_len >= 1 && call_len <= 7)
        end += 1 + call_len;
    return task_group_is_valid(s, group) && task_id_is_valid(id, id_len) &&
           life_len >= 1 && life_len <= 16 && end == s + len;
}

static int text_read(const json_t *v, enum field_kind kind, const char **out)
{
    if (!json_is_string(v))
        return -1;
    const char *s = json_string_value(v);
    size_t len = json_string_length(v);
    int ok = kind == FIELD_FUNCTION ? task_name_is_valid(s, len)
             : kind == FIELD_ID     ? task_id_is_valid(s, len)
             : kind == FIELD_GROUP  ? task_group_is_valid(s, len)
             : kind == FIELD_BATCH  ? task_batch_is_valid(s, len)
             : kind == FIELD_CALLER ? text_is_caller(s, len)
             : kind == FIELD_TRACE  ? text_is_trace(s, len)
                                    : text_is_label(s, len);
    if (!ok)
        return -1;
    *out = s;
    return 0;
}

static int seconds_read(const json_t *v, const struct field *d, int64_t *ms)
{
    double s = json_number_value(v);
    if (!json_is_number(v) || !(s >= d->min) || !(s <= d->max))
        return -1;
    *ms = (int64_t)(s * 1000 + 0.5);
    return 0;
}

/* Keeps the number as it was written. */
static int timeout_read(json_t *v, const struct field *d, json_t **out)
{
    int64_t ms;
    if (seconds_read(v, d, &ms) || !(json_number_value(v) > 0))
        return -1;
    *out = v;
    return 0;
}

static int count_read(const json_t *v, const struct field *d, int64_t *n)
{
    double value = json_number_value(v);
    if (!json_is_number(v) || !(value >= d->min) || !(value <= d->max) ||
        (double)(int64_t)value < value || (double)(int64_t)value > value)
        return -1;
    *n = (int64_t)value;
    return 0;
}

static int factor_read(const json_t *v, const struct field *d, int64_t *n)
{
    double value = json_number_value(v);
    if (!json_is_number(v) || !(value >= d->min) || !(value <= d->max))
        return -1;
    *n = (int64_t)(value * FACTOR_UNIT + 0.5);
    return 0;
}

static int time_parse(const json_t *v, struct task_time *t)
{
    t->given = 1;
    if (json_is_number(v)) {
        double s = json_number_value(v);
        if (!(s >= 0) || !(s < 253402300800.0))
            return -1;
        t->ms = (int64_t)(s * 1000 + 0.5);
        return 0;
    }
    if (!json_is_string(v) ||
        strlen(json_string_value(v)) != json_string_length(v))
        return -1;
    return time_text_read(json_string_value(v), &t->ms, &t->relative);
}

/* Reads a time. It refuses a number that spells a date, such as 20261225, which
 * is hardly meant as a day in 1970. It also refuses a number before 1990, but
 * for 0. */
static int time_read(const json_t *v, struct task_time *t)
{
    const char *text = json_string_value(v);
    if (time_parse(v, t))
        return -1;
    if (text != NULL && text[strspn(text, "0123456789.")] != '\0')
        return 0;
    return time_is_early(t->ms) || time_spells_date(t->ms) ? -1 : 0;
}

static int flag_read(const json_t *v, int64_t *flag)
{
    *flag = json_is_true(v);
    return json_is_boolean(v) ? 0 : -1;
}

static int tree_read(json_t *v, enum field_kind kind, json_t **out)
{
    *out = v;
    return kind == FIELD_ARRAY ? -!json_is_array(v) : -!json_is_object(v);
}

static int ids_read(json_t *v, json_t **out)
{
    size_t i;
    json_t *one;
    if (!json_is_array(v) || json_array_size(v) > DEPENDS_MAX)
        return -1;
    json_array_foreach (v, i, one) {
        const char *s = json_string_value(one);
        if (s == NULL || !task_ref_is_valid(s, json_string_length(one)))
            return -1;
    }
    *out = v;
    return 0;
}

static int tags_read(json_t *v, json_t **out)
{
    size_t i;
    json_t *one;
    if (!json_is_array(v) || json_array_size(v) > TAGS_MAX)
        return -1;
    json_array_foreach (v, i, one) {
        const char *s = json_string_value(one);
        if (s == NULL || json_string_length(one) > TAG_LEN_MAX ||
            !task_name_is_valid(s, json_string_length(one)))
            return -1;
    }
    *out = v;
    return 0;
}

static int limits_read(json_t *v, json_t **out)
{
    size_t i;
    json_t *one;
    if (!json_is_array(v) || json_array_size(v) > TASK_LIMITS_MAX)
        return -1;
    json_array_foreach (v, i, one)
        if (!json_is_string(one) ||
            !key_limit_is_valid(json_string_value(one),
                                json_string_length(one)))
            return -1;
    *out = v;
    return 0;
}

static int costs_read(json_t *v, json_t **out)
{
    const char *limit;
    json_t *cost;
    if (!json_is_object(v) || json_object_size(v) > TASK_LIMITS_MAX)
        return -1;
    json_object_foreach (v, limit, cost)
        if (!key_limit_is_valid(limit, strlen(limit)) ||
            !json_is_integer(cost) || json_integer_value(cost) < 0 ||
            json_integer_value(cost) > COST_MAX)
            return -1;
    *out = v;
    return 0;
}

static int word_read(const json_t *v, enum field_kind kind, const char **out,
                     struct stint_err *why)
{
    if (!json_is_string(v) ||
        strlen(json_string_value(v)) != json_string_length(v))
        return -1;
    const char *s = json_string_value(v);
    struct cron cron;
    if (kind == FIELD_CRON && cron_parse(&cron, s, why))
        return -1;
    if (kind == FIELD_ZONE) {
        struct zone *z = zone_open(s, why);
        if (z == NULL)
            return -1;
        zone_close(z);
    }
    *out = s;
    return 0;
}

static int choice_read(const json_t *v, const struct field *d, const char **out)
{
    for (const char *const *word = d->choices; *word != NULL; word++)
        if (json_string_length(v) == strlen(*word) &&
            strcmp(json_string_value(v), *word) == 0) {
            *out = *word;
            return 0;
        }
    return -1;
}

static int unique_read(const json_t *v, const char **out)
{
    const char *s = json_string_value(v);
    if (json_is_boolean(v)) {
        *out = json_is_true(v) ? "" : NULL;
        return 0;
    }
    if (s == NULL || !key_is_valid(s, json_string_length(v)))
        return -1;
    *out = s;
    return 0;
}

static int durability_read(const json_t *v, struct durability *d)
{
    char level[2] = "";
    if (json_is_integer(v) && json_integer_value(v) >= 1 &&
        json_integer_value(v) <= 3)
        level[0] = (char)('0' + json_integer_value(v));
    return durability_parse(d,
                            json_is_string(v) ? json_string_value(v) : level);
}

/* Reads one option. A parser may put its own error into `why`. */
static int field_read(struct task_fields *f, const struct field *d, json_t *v,
                      struct stint_err *why)
{
    void *at = (char *)f + d->at;
    switch (d->kind) {
    case FIELD_FUNCTION:
    case FIELD_ID:
    case FIELD_LABEL:
    case FIELD_BATCH:
    case FIELD_CALLER:
    case FIELD_TRACE:
    case FIELD_GROUP: return text_read(v, d->kind, at);
    case FIELD_ARRAY:
    case FIELD_OBJECT: return tree_read(v, d->kind, at);
    case FIELD_TIME: return time_read(v, at);
    case FIELD_TIMEOUT: return timeout_read(v, d, at);
    case FIELD_SECONDS: return seconds_read(v, d, at);
    case FIELD_COUNT: return count_read(v, d, at);
    case FIELD_FACTOR: return factor_read(v, d, at);
    case FIELD_FLAG: return flag_read(v, at);
    case FIELD_IDS: return ids_read(v, at);
    case FIELD_TAGS: return tags_read(v, at);
    case FIELD_LIMITS: return limits_read(v, at);
    case FIELD_COSTS: return costs_read(v, at);
    case FIELD_CRON:
    case FIELD_ZONE: return word_read(v, d->kind, at, why);
    case FIELD_CHOICE: return choice_read(v, d, at);
    case FIELD_DURABILITY: return durability_read(v, at);
    case FIELD_UNIQUE: return unique_read(v, at);
    }
    return -1;
}

/* ---- The object --------------------------------------------------------- */

/* Returns 1 if the value is of the right kind, but out of range. */
static int field_is_over(const struct field *d, const json_t *v)
{
    double n = json_number_value(v);
    switch (d->kind) {
    case FIELD_TIME:
        return json_is_string(v) ? time_text_is_out(json_string_value(v))
                                 : n < 0 || n >= 253402300800.0;
    case FIELD_SECONDS:
    case FIELD_TIMEOUT:
    case FIELD_COUNT:
    case FIELD_FACTOR: return n > d->max;
    default: return 0;
    }
}

/* Adds the error for an option. It names the bound, or is the sentence of the
 * table or the parser's error. */
static void field_refuse(const struct field *d, const json_t *v,
                         const struct stint_err *why,
                         struct stint_errors *errors)
{
    struct task_time parsed;
    if (field_is_over(d, v) && d->kind == FIELD_TIME)
        errors_add(errors, d->name, "%s", TIME_RANGE);
    else if (d->kind == FIELD_TIME && time_parse(v, &parsed) == 0)
        errors_add(errors, d->name, "%s",
                   time_spells_date(parsed.ms) ? TIME_DIGITS : TIME_EARLY);
    else if (field_is_over(d, v))
        errors_add(errors, d->name, "must be at most %.0f", d->max);
    else if (d->kind == FIELD_CRON ? why->code != STINT_OK
                                   : why->code == STINT_SYSTEM)
        errors_add(errors, d->name, "%.110s", why->text);
    else
        errors_add(errors, d->name, "%s", d->text);
}

/* Refuses options that are right by themselves, but not together. */
static void fields_compare(const struct task_fields *f, const json_t *object,
                           struct stint_errors *errors)
{
    /* begin generated: conflicts (schema/conflicts.toml) */
    /* clang-format off */
    if (!(strcmp(f->missed ? f->missed : "one", "one") == 0) &&
        (json_object_get(object, "cronline") == NULL || f->broadcast))
        errors_add(errors, "missed", "needs a cronline, and no broadcast");
    if (f->batch && f->after_batch && strcmp(f->batch, f->after_batch) == 0)
        errors_add(errors, "after_batch", "must not be the batch of the task");
    if (strcmp(f->on_failure ? f->on_failure : "end", "next") == 0 &&
        json_object_get(object, "cronline") == NULL &&
        f->repeats == 1 &&
        (json_object_get(object, "period") == NULL || !(json_object_get(object, "repeats") == NULL)))
        errors_add(errors, "on_failure", "next has no meaning for a task that does not repeat: see retry_failed");
    if (f->on_duplicate &&
        !(f->unique) &&
        !(f->unique_for_ms))
        errors_add(errors, "on_duplicate", "has no meaning without unique or unique_for");
    if (f->max_crashes == 0)
        errors_add(errors, "max_crashes", "must be a whole number >= 1 (-1: without end)");
    if (f->broadcast &&
        json_array_size(f->limits) > 0)
        errors_add(errors, "limits", "have no meaning for a broadcast");
    if (f->broadcast &&
        f->id && strlen(f->id) > 120)
        errors_add(errors, "id", "must be up to 120 characters with broadcast");
    /* clang-format on */
    /* end generated: conflicts */
}

static int field_take(struct task_fields *f, const json_t *object,
                      const char *key, json_t *v, struct stint_errors *errors)
{
    const struct field *d = task_field_find(key);
    struct stint_err why = {0};
    if (d == NULL) {
        struct word_nearest near = {.word = key};
        for (size_t i = 0; i < FIELDS_N; i++)
            word_offer(&near, option_table[i].name, sizeof near.best);
        errors_add(errors, key, "unknown option%s%s", word_hint(&near),
                   near.best);
    } else if (field_read(f, d, v, &why)) {
        if (why.code == STINT_NOMEM)
            return -1;
        field_refuse(d, v, &why, errors);
    } else if ((d->kind == FIELD_ARRAY || d->kind == FIELD_OBJECT) &&
               json_is_deeper(v, JSON_DEPTH_MAX)) {
        errors_add(errors, d->name, "must not be nested deeper than %d",
                   JSON_DEPTH_MAX);
    } else if (!task_field_has_needs(d, object)) {
        errors_add(errors, d->name, "%s", d->needs_text);
    } else {
        f->is_named[d - option_table] = true;
    }
    return 0;
}

/* Rewrites the times without an offset as they are meant in the task's
 * timezone. A task without a cronline then loses that zone. Returns -1 without
 * memory. */
static int times_localize(json_t *object)
{
    static const char *const names[] = {"start_time", "stop_time"};
    const char *zone = json_string_value(json_object_get(object, "timezone"));
    int has_served = 0;
    for (size_t i = 0; zone != NULL && i < 2; i++) {
        char text[TIME_TEXT_LEN];
        struct stint_err why = {0};
        const json_t *v = json_object_get(object, names[i]);
        const char *given = json_string_value(v);
        if (given != NULL && strlen(given) == json_string_length(v) &&
            sheet_time_read(given, zone, text, &why) == SHEET_TIME_LOCAL) {
            if (json_object_set_new(object, names[i], json_string(text)))
                return -1;
            has_served = 1;
        }
        if (why.code == STINT_NOMEM)
            return -1;
    }
    if (has_served && json_object_get(object, "cronline") == NULL)
        json_object_del(object, "timezone");
    return 0;
}

static json_t *id_text(const json_t *v)
{
    return json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(v));
}

static int member_spell(json_t *object, const char *name)
{
    const json_t *v = json_object_get(object, name);
    return json_is_integer(v) && json_object_set_new(object, name, id_text(v));
}

/* Rewrites ids and a unique key that are integers as text. Returns -1 without
 * memory. */
static int ids_spell(json_t *object)
{
    size_t i;
    json_t *v, *parents = json_object_get(object, "depends_on");
    if (member_spell(object, "id") || member_spell(object, "unique"))
        return -1;
    json_array_foreach (parents, i, v)
        if (json_is_integer(v) && json_array_set_new(parents, i, id_text(v)))
            return -1;
    return 0;
}

/* Returns -1 without memory. */
static int context_check(const json_t *context, struct stint_errors *errors)
{
    if (!json_is_object(context))
        return 0;
    char *text = json_write(context, JSON_COMPACT);
    if (text == NULL)
        return -1;
    if (strlen(text) > CONTEXT_BYTES_MAX)
        errors_add(errors, "context", "too big: more than %d bytes",
                   CONTEXT_BYTES_MAX);
    free(text);
    return 0;
}

int task_fields_read(struct task_fields *f, json_t *object,
                     struct stint_errors *errors)
{
    const char *key;
    json_t *v;
    *f = task_defaults;
    if (ids_spell(object) || times_localize(object))
        return -1;
    if (json_object_get(object, "function") == NULL)
        errors_add(errors, "function", "is required");
    json_object_foreach (object, key, v) {
        if (field_take(f, object, key, v, errors))
            return -1;
    }
    fields_compare(f, object, errors);
    if (f->cronline != NULL)
        task_cronline_defaults_set(f, object);
    return context_check(f->context, errors);
}

/* ---- From options ------------------------------------------------------- */

/* A value that JSON cannot hold (NaN, or bytes that are not UTF-8) becomes
 * null, and is refused with the other faults. Only errno tells that case from a
 * lack of memory. */
static int put(json_t *object, const char *name, json_t *v)
{
    if (v == NULL && errno == ENOMEM)
        return -1;
    return json_object_set_new(object, name, v != NULL ? v : json_null());
}

static int put_text(json_t *object, const char *name, const char *s)
{
    return s == NULL ? 0 : put(object, name, json_string(s));
}

static int put_flag(json_t *object, const char *name, int on, int usual)
{
    return on == usual ? 0 : put(object, name, json_boolean(on));
}

static int put_count(json_t *object, const char *name, int64_t n, int64_t usual)
{
    return n == usual ? 0 : put(object, name, json_integer(n));
}

static int put_number(json_t *object, const char *name, double d, double usual)
{
    if (d >= usual && d <= usual)
        return 0;
    if (d > -1e15 && d < 1e15 && !((double)(int64_t)d < d) &&
        !((double)(int64_t)d > d))
        return put(object, name, json_integer((json_int_t)d));
    return put(object, name, json_real(d));
}

static int put_tree(json_t *object, const char *name, const char *text,
                    struct stint_errors *errors)
{
    json_error_t why;
    if (text == NULL)
        return 0;
    if (json_is_larger(text, strlen(text), PAYLOAD_BYTES_MAX)) {
        errors_add(errors, name, "too big: more than %d bytes", ARGS_BYTES_MAX);
        return 0;
    }
    json_t *v = json_read(text, strlen(text),
                          JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &why);
    if (v == NULL && errno == ENOMEM)
        return -1;
    if (v == NULL) {
        char fault[JSON_FAULT_LEN];
        json_fault_write(fault, &why);
        errors_add(errors, name, "%s", fault);
        return 0;
    }
    return put(object, name, v);
}

/* A member that still has its value from STINT_TASK_OPTIONS_INIT counts as not
 * given. */
static int put_member(json_t *object, const struct field *d,
                      const struct stint_task_options *o,
                      struct stint_errors *errors)
{
    static const struct stint_task_options unset = STINT_TASK_OPTIONS_INIT;
    const void *at = (const char *)o + d->public_at;
    const void *usual = (const char *)&unset + d->public_at;
    const char *const *text = at;
    switch (d->form) {
    case FORM_TEXT: return put_text(object, d->name, *text);
    case FORM_JSON:
    case FORM_LIST: return put_tree(object, d->name, *text, errors);
    case FORM_NUMBER:
        return put_number(object, d->name, *(const double *)at,
                          *(const double *)usual);
    case FORM_COUNT:
        return d->public_size == sizeof(int)
                   ? put_count(object, d->name, *(const int *)at,
                               *(const int *)usual)
                   : put_count(object, d->name, *(const int64_t *)at,
                               *(const int64_t *)usual);
    case FORM_FLAG:
        return put_flag(object, d->name, *(const int *)at, *(const int *)usual);
    case FORM_KEY:
        return *text != NULL && **text == '\0'
                   ? put(object, d->name, json_true())
                   : put_text(object, d->name, *text);
    }
    return -1;
}

json_t *task_fields_from_options(const struct stint_task_options *o,
                                 struct stint_errors *errors)
{
    errno = 0; /* put reads it. */
    json_t *object = json_object();
    for (size_t i = 0; object != NULL && i < FIELDS_N; i++)
        if (put_member(object, &option_table[i], o, errors)) {
            json_decref(object);
            return NULL;
        }
    return object;
}
