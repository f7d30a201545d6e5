/* SPDX-License-Identifier: MIT */
/* Makes a task, as the script queue_task takes it, from what a user writes.
 * Options become a JSON object first, so that one table checks both
 * (task_fields.c). */
#include "task.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "keyed_digest.h"
#include "names/key_text.h"
#include "redis/part.h"
#include "seal.h"
#include "sized.h"
#include "task_encode.h"
#include "text/buf.h"
#include "text/json_flat.h"
#include "text/json_text.h"
#include "time/cron.h"
#include "unique_key.h"

/* ---- Rules -------------------------------------------------------------- */

/* `key` is the task's unique key, and `former` the one that stored tasks have.
 * Each may be "". `seal` is the id of the key that encrypts the task, or 0.
 * Returns -1 without memory. */
static int task_write_rules(struct stint_task *t, const struct task_fields *f,
                            const char *key, const char *former, int64_t seal)
{
    char text[RULES_CAP];
    *text = '\0';
    struct rules r = {text, 0, sizeof(text)};
    struct task_fields all = *f;
    all.unique = *key != '\0' ? key : NULL;
    all.seal = seal;
    rules_add_options(&r, &all);
    rules_add_declined(&r, f);
    if (*former != '\0' && strcmp(former, key) != 0)
        rules_add(&r, "former", former);
    t->rules = strdup(text);
    return t->rules != NULL ? 0 : -1;
}

/* Makes room for two more timestamps in the rules of a task. */
static int rules_extend(struct rules *r, struct stint_task *t,
                        struct stint_err *err)
{
    r->len = strlen(t->rules);
    r->cap = r->len + 2 * (sizeof(" declare=") + sizeof(t->start));
    r->text = realloc(t->rules, r->cap);
    if (r->text == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return -1;
    }
    t->rules = r->text;
    return 0;
}

/* ---- Making ------------------------------------------------------------- */

static void time_write(char text[static 24], const struct task_time *t)
{
    snprintf(text, 24, t->relative ? "%+" PRId64 : "%" PRId64, t->ms);
}

static json_t *task_arguments(const struct task_fields *f)
{
    json_t *rest = json_object();
    int bad = rest == NULL;
    if (!bad && json_array_size(f->args) > 0)
        bad |= json_object_set(rest, "args", f->args);
    if (!bad && json_object_size(f->vars) > 0)
        bad |= json_object_set(rest, "vars", f->vars);
    if (!bad && json_object_size(f->context) > 0)
        bad |= json_object_set(rest, "context", f->context);
    if (bad)
        json_decref(rest);
    return bad ? NULL : rest;
}

/* Takes the arguments, and returns them encrypted, or NULL without memory.
 * Arguments that are too big stay as they are, and are refused later. */
static json_t *task_seal(const struct stint_task *t, const struct keyring *keys,
                         json_t *arguments)
{
    char *json = arguments != NULL ? json_write(arguments, JSON_COMPACT) : NULL;
    json_t *o = NULL;
    if (json != NULL && strlen(json) > ARGS_BYTES_MAX)
        o = json_incref(arguments);
    else if (json != NULL)
        o = seal_make(keys, t->function, t->id, json);
    free(json);
    json_decref(arguments);
    return o;
}

/* Takes the arguments, and adds the options. Returns NULL without memory. */
static json_t *task_rest(const struct task_fields *f, json_t *rest)
{
    if (rest != NULL && task_members_add(rest, f)) {
        json_decref(rest);
        return NULL;
    }
    return rest;
}

/* Copies the parents and the cronline. Returns -1 without memory. */
static int task_copy_texts(struct stint_task *t, const struct task_fields *f)
{
    size_t i;
    json_t *one;
    struct buf b;
    buf_init(&b, DEPENDS_MAX * (STINT_ID_LEN + STINT_NAME_LEN + 2));
    json_array_foreach (f->depends_on, i, one)
        if (buf_printf(&b, "%s%s", i > 0 ? " " : "", json_string_value(one)) <
            0) {
            buf_close(&b);
            return -1;
        }
    t->depends = b.len > 0 ? buf_take(&b) : NULL;
    if (f->cronline != NULL && (t->cronline = strdup(f->cronline)) == NULL)
        return -1;
    if (f->timezone != NULL && (t->timezone = strdup(f->timezone)) == NULL)
        return -1;
    return 0;
}

static int task_write_text(struct stint_task *t, const struct task_fields *f,
                           const struct keyring *keys)
{
    json_t *rest = task_arguments(f);
    rest = task_rest(f, keys->n > 0 ? task_seal(t, keys, rest) : rest);
    int has_rest = json_object_size(rest) > 0;
    char *json = has_rest ? json_write(rest, JSON_COMPACT) : NULL;
    int has_failed = rest == NULL || (has_rest && json == NULL);
    json_decref(rest);
    if (has_failed)
        return -1;
    const char *flat = f->flat_args;
    const char *parts[] = {f->function, flat != NULL ? " {\"args\":" : " {",
                           flat != NULL ? flat : "",
                           flat != NULL && has_rest ? "," : "",
                           has_rest ? json + 1 : "}"};
    const size_t n = sizeof(parts) / sizeof(*parts);
    for (size_t i = 0; i < n; i++)
        t->text_len += strlen(parts[i]);
    char *at = t->text = malloc(t->text_len + 1);
    for (size_t i = 0; i < n && at != NULL; i++)
        at = stpcpy(at, parts[i]);
    free(json);
    return t->text != NULL ? 0 : -1;
}

/* Writes the stored form of the unique key, or "" if the task has none. Returns
 * -1 without memory. */
static int task_find_key(char key[static KEY_STORED_CAP],
                         char former[static 41], const struct task_fields *f,
                         const struct keyring *keys)
{
    *key = *former = '\0';
    if (f->unique != NULL && *f->unique != '\0')
        key_unique_encode(key, f->unique);
    else if (f->unique != NULL || f->unique_for_ms > 0)
        return unique_keys_make(key, former, f->function, f->args, f->vars) ||
                       keyed_digest(keys, key) || keyed_digest(keys, former)
                   ? -1
                   : 0;
    return 0;
}

/* Returns why the task cannot be declared, or NULL. A declaration replaces a
 * single task, so nothing may tie that task to others. */
static const char *task_obstacle(const struct task_fields *f, const char *key)
{
    if (f->id == NULL)
        return "id: is required to declare a task";
    if (json_array_size(f->depends_on) > 0)
        return "depends_on: a declared task has no parents";
    if (f->batch != NULL || f->after_batch != NULL)
        return "batch: a declared task has none, and waits for none";
    return *key != '\0' ? "unique: a declared task is unique by its id" : NULL;
}

static void task_note_named(struct stint_task *t, const struct task_fields *f)
{
    static const char *const names[] = {"cronline", "period", "repeats",
                                        "retry_delay", "on_failure"};
    char *at = t->named;
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (f->is_named[task_field_find(names[i]) - option_table])
            at = stpcpy(stpcpy(at, names[i]), ",");
}

/* Makes an id that lies where the task belongs in a group with parts: with the
 * key of its limits, or else with its unique key. */
static void task_make_id(struct stint_task *t, const struct task_fields *f,
                         const char *unique_key)
{
    char customer[KEY_STORED_CAP];
    const char *limit = json_string_value(json_array_get(f->limits, 0));
    const char *slash = limit != NULL ? strchr(limit, '/') : NULL;
    do { /* With a "u", the id would not count as one that tells its time. */
        task_id_make(t->id);
        if (slash != NULL)
            part_id_join(t->id, key_customer_encode(customer, slash + 1));
        else if (*unique_key != '\0')
            part_id_join(t->id, unique_key);
    } while (slash != NULL && strchr(t->id, 'u') != NULL);
}

static int task_fill(struct stint_task *t, const struct task_fields *f,
                     const struct keyring *keys, struct stint_err *err)
{
    char key[KEY_STORED_CAP], former[41];
    if (task_copy_texts(t, f) || task_find_key(key, former, f, keys))
        return err_set(err, STINT_NOMEM, "out of memory");
    t->durability = f->durability;
    t->obstacle = task_obstacle(f, key);
    if (t->obstacle == NULL)
        task_note_named(t, f);
    t->has_made_id = f->id == NULL;
    if (f->id != NULL)
        snprintf(t->id, sizeof(t->id), "%s", f->id);
    else
        task_make_id(t, f, key);
    snprintf(t->group, sizeof(t->group), "%s",
             f->group_name != NULL ? f->group_name : "main");
    snprintf(t->function, sizeof(t->function), "%s", f->function);
    snprintf(t->start, sizeof(t->start), "+0");
    if (f->start_time.given)
        time_write(t->start, &f->start_time);
    if (f->stop_time.given)
        time_write(t->stop, &f->stop_time);
    return task_write_text(t, f, keys) ||
                   task_write_rules(t, f, key, former, keys->at[0].id)
               ? err_set(err, STINT_NOMEM, "out of memory")
               : 0;
}

int task_keys_load(struct keyring *keys, struct stint_err *err)
{
    char why[KEYRING_WHY];
    if (keyring_load(keys, keyring_path(), why) == 0)
        return 0;
    return err_set(err, errno == ENOMEM ? STINT_NOMEM : STINT_SYSTEM, "%s",
                   why);
}

/* Sums up the wrong fields in err. */
static void errors_sum_up(const struct stint_errors *errors,
                          struct stint_err *err)
{
    if (errors->n == 1)
        err_set(err, STINT_INVALID, "%s: %s", errors->at[0].field,
                errors->at[0].text);
    else
        err_set(err, STINT_INVALID, "%zu options are wrong; %s: %s", errors->n,
                errors->at[0].field, errors->at[0].text);
}

struct stint_task *task_from_object(json_t *object, const char *flat_args,
                                    struct stint_errors *errors,
                                    struct stint_err *err)
{
    struct task_fields f;
    int rc = task_fields_read(&f, object, errors);
    f.flat_args = flat_args;
    if (rc == 0 && errors->n > 0) {
        errors_sum_up(errors, err);
        return NULL;
    }
    struct stint_task *t = rc == 0 ? calloc(1, sizeof(*t)) : NULL;
    if (t == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    struct keyring keys;
    rc = task_keys_load(&keys, err) || task_fill(t, &f, &keys, err);
    int is_sealed = keys.n > 0;
    keyring_close(&keys);
    if (rc) {
        stint_task_free(t);
        return NULL;
    }
    if (t->text_len - strlen(t->function) - 1 > ARGS_BYTES_MAX) {
        errors_add(errors, "args", "too big: with vars more than %d bytes%s",
                   ARGS_BYTES_MAX, is_sealed ? ", plain or encrypted" : "");
        errors_sum_up(errors, err);
        stint_task_free(t);
        return NULL;
    }
    return t;
}

void task_nulls_drop(json_t *object)
{
    for (size_t i = 0; i < FIELDS_N; i++)
        if (option_table[i].kind != FIELD_FUNCTION &&
            json_is_null(json_object_get(object, option_table[i].name)))
            json_object_del(object, option_table[i].name);
}

stint_task *stint_task_from_json(const char *json, size_t len,
                                 struct stint_errors *errors,
                                 struct stint_err *err)
{
    ERR_OWN(err);
    if (json == NULL) {
        err_null(err, "json");
        return NULL;
    }
    struct stint_errors own;
    json_error_t why;
    errors = errors != NULL ? errors : &own;
    errors->n = 0;
    if (json_is_larger(json, len, PAYLOAD_BYTES_MAX)) {
        errors_add(errors, "args", "too big: with vars more than %d bytes",
                   ARGS_BYTES_MAX);
        errors_sum_up(errors, err);
        return NULL;
    }
    json_t *object =
        json_read(json, len, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &why);
    if (object == NULL && errno == ENOMEM) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    if (!json_is_object(object)) {
        char text[JSON_FAULT_LEN] = "must be a JSON object";
        if (object == NULL)
            json_fault_write(text, &why);
        errors_add(errors, "task", "%s", text);
        json_decref(object);
        errors_sum_up(errors, err);
        return NULL;
    }
    task_nulls_drop(object);
    struct stint_task *t = task_from_object(object, NULL, errors, err);
    json_decref(object);
    return t;
}

/* Takes the arguments out of the options if they can be copied without parsing.
 * A unique key and encryption need them parsed. */
static const char *flat_args_take(struct stint_task_options *o)
{
    const char *args = o->args;
    if (args == NULL || o->unique != NULL || o->unique_for_s > 0 ||
        keyring_path() != NULL || !json_is_flat(args))
        return NULL;
    o->args = NULL;
    return args;
}

stint_task *stint_task_new(const struct stint_task_options *o,
                           struct stint_errors *errors, struct stint_err *err)
{
    ERR_OWN(err);
    struct stint_task_options full = STINT_TASK_OPTIONS_INIT;
    struct stint_errors own;
    errors = errors != NULL ? errors : &own;
    errors->n = 0;
    if (o == NULL) {
        err_null(err, "o");
        return NULL;
    }
    if (sized_read(&full, o, "stint_task_options", err))
        return NULL;
    const char *flat_args = flat_args_take(&full);
    json_t *object = task_fields_from_options(&full, errors);
    if (object == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    struct stint_task *t = task_from_object(object, flat_args, errors, err);
    json_decref(object);
    return t;
}

void stint_task_free(stint_task *t)
{
    if (t == NULL)
        return;
    free(t->rules);
    free(t->depends);
    free(t->cronline);
    free(t->timezone);
    free(t->text);
    free(t);
}

const char *stint_task_id(const stint_task *t)
{
    return t == NULL ? NULL : t->duplicate != NULL ? t->holder : t->id;
}

int stint_id_for(char out[STINT_ID_LEN + 1], const char *id, const char *key,
                 struct stint_err *err)
{
    ERR_OWN(err);
    char customer[KEY_STORED_CAP], joined[STINT_ID_LEN + 1];
    if (out == NULL || id == NULL || key == NULL)
        return err_null(err, "out, id, key");
    if (!task_id_is_valid(id, strlen(id)) ||
        snprintf(joined, sizeof(joined), "%s-0000", id) > STINT_ID_LEN)
        return err_set(err, STINT_INVALID,
                       "id: must be 1 to %d of A-Za-z0-9_.:-",
                       STINT_ID_LEN - 5);
    if (!key_is_valid(key, strlen(key)))
        return err_set(err, STINT_INVALID, "key: must be 1 to %d bytes of text",
                       KEY_BYTES_MAX);
    part_id_join(joined, key_customer_encode(customer, key));
    memcpy(out, joined, strlen(joined) + 1);
    return 0;
}

const char *stint_task_duplicate(const stint_task *t)
{
    return t != NULL ? t->duplicate : NULL;
}

const char *stint_task_group(const stint_task *t)
{
    return t != NULL ? t->group : NULL;
}

/* ---- Declarations ------------------------------------------------------- */

int stint_task_declare(stint_task *t, struct stint_err *err)
{
    ERR_OWN(err);
    if (t == NULL)
        return err_null(err, "t");
    if (t->obstacle != NULL)
        return err_set(err, STINT_INVALID, "%s", t->obstacle);
    if (t->is_declared)
        return 0;
    struct rules r;
    if (rules_extend(&r, t, err))
        return -1;
    rules_add(&r, "declare", t->start);
    t->is_declared = 1;
    return 0;
}

int task_note_key(struct stint_task *t, const char key[static 41],
                  struct stint_err *err)
{
    struct rules r;
    if (rules_extend(&r, t, err))
        return -1;
    rules_add(&r, "unique", key);
    return 0;
}

const char *stint_task_declared(const stint_task *t)
{
    if (t == NULL || !t->is_declared)
        return NULL;
    return t->declared != NULL ? t->declared : "created";
}

int stint_task_is_stopped(const stint_task *t)
{
    return t != NULL && t->is_stopped;
}

/* ---- Cronlines ---------------------------------------------------------- */

/* Sets *next_ms to -1 if the cronline never matches again. */
static int cron_after(const char *cronline, const char *timezone,
                      int64_t after_ms, int64_t *next_ms, struct stint_err *err)
{
    struct cron cron;
    if (cron_parse(&cron, cronline, err))
        return -1;
    struct zone *z = zone_open(timezone != NULL ? timezone : "UTC", err);
    if (z == NULL)
        return -1;
    *next_ms = cron_next_ms(&cron, z, after_ms);
    zone_close(z);
    return 0;
}

/* Returns 1 if the rules have `begin`. A unique key may contain that text, but
 * never with a blank before it. */
static int rules_have_begin(const char *rules)
{
    return strncmp(rules, "begin=", 6) == 0 || strstr(rules, " begin=") != NULL;
}

int task_cron_start(struct stint_task *t, int64_t now_ms, struct stint_err *err)
{
    if (t->cronline == NULL || rules_have_begin(t->rules))
        return 0;
    int64_t start = strtoll(t->start, NULL, 10);
    if (t->start[0] == '+' || t->start[0] == '-')
        start += now_ms;
    int64_t first;
    if (cron_after(t->cronline, t->timezone, start - 1, &first, err) < 0)
        return -1;
    if (first < 0)
        return err_set(err, STINT_INVALID, "cronline: it never matches");
    int64_t next = -1;
    struct rules r;
    if ((t->is_declared &&
         cron_after(t->cronline, t->timezone, now_ms - 1, &next, err)) ||
        rules_extend(&r, t, err))
        return -1;
    rules_add_count(&r, "match", next, -1);
    rules_add_count(&r, "begin", start, -1);
    snprintf(t->start, sizeof(t->start), "%" PRId64, first);
    return 0;
}

int task_cron_next_ms(const char *task, size_t len, int64_t after_ms,
                      int64_t *next_ms, struct stint_err *err)
{
    json_t *o = task_text_load(task, len);
    if (o == NULL) /* The text was parsed before, so memory is short. */
        return err_set(err, STINT_NOMEM, "out of memory");
    const char *line = json_string_value(json_object_get(o, "cronline"));
    const char *zone = json_string_value(json_object_get(o, "timezone"));
    int rc = 0;
    *next_ms = -1;
    if (line != NULL)
        rc = cron_after(line, zone, after_ms, next_ms, err);
    json_decref(o);
    return rc;
}

int task_parent_next(const char **at, char ref[static TASK_REF_CAP])
{
    if (*at == NULL || **at == '\0')
        return 0;
    size_t len = strcspn(*at, " ");
    snprintf(ref, TASK_REF_CAP, "%.*s", (int)len, *at);
    *at += len + ((*at)[len] == ' ');
    return 1;
}
