/* SPDX-License-Identifier: MIT */
/* Turns a stored task back into its options, merges the changes, and makes a
 * task of them, so that an edit is checked like a new task. */
#include "task_edit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "option_table.h"
#include "seal.h"
#include "text/json_text.h"
#include "text/time_text.h"
#include "text/word_distance.h"

static int is_editable(const char *name)
{
    const struct field *d = task_field_find(name);
    return d != NULL && d->is_editable;
}

static int has(const json_t *o, const char *name)
{
    return json_object_get(o, name) != NULL;
}

static int no_memory(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory");
}

static void name_refuse(struct stint_errors *errors, const char *name)
{
    struct word_nearest near = {.word = name};
    for (size_t i = 0; i < FIELDS_N && task_field_find(name) == NULL; i++)
        if (is_editable(option_table[i].name))
            word_offer(&near, option_table[i].name, sizeof near.best);
    errors_add(errors, name, "is no option that can be edited%s%s",
               word_hint(&near), near.best);
}

json_t *task_edit_read(const char *json, struct stint_errors *errors,
                       struct stint_err *err)
{
    const char *name;
    json_error_t why;
    if (json_is_larger(json, strlen(json), PAYLOAD_BYTES_MAX)) {
        errors_add(errors, "args", "too big: with vars more than %d bytes",
                   ARGS_BYTES_MAX);
        err_set(err, STINT_INVALID, "args: %s", errors->at[0].text);
        return NULL;
    }
    json_t *v, *o = json_read(json, strlen(json), JSON_REJECT_DUPLICATES, &why);
    if (o == NULL && errno == ENOMEM) {
        no_memory(err);
        return NULL;
    }
    if (!json_is_object(o))
        errors_add(errors, "changes", "must be a JSON object");
    json_object_foreach (o, name, v)
        if (!is_editable(name))
            name_refuse(errors, name);
    if (errors->n == 0)
        return o;
    err_set(err, STINT_INVALID, "%s: %s", errors->at[0].field,
            errors->at[0].text);
    json_decref(o);
    return NULL;
}

/* Moves the arguments, whether plain or encrypted. If `to` is NULL, it drops
 * them. */
static int arguments_move(json_t *from, json_t *to)
{
    static const char *const names[] = {"sealed", "args", "vars", "context"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        json_t *v = json_object_get(from, names[i]);
        if (v != NULL && to != NULL && json_object_set(to, names[i], v))
            return -1;
        json_object_del(from, names[i]);
    }
    return 0;
}

/* Gives the task the arguments in `kept` if `keeps`, and its module unless that
 * is NULL. For that, it copies all other members of the task into `kept`. */
static int members_restore(stint_task *t, json_t *kept, int keeps,
                           json_t *module)
{
    json_t *made = task_text_load(t->text, t->text_len);
    json_object_del(made, "function");
    int bad = (keeps && arguments_move(made, NULL)) ||
              json_object_update(kept, made) ||
              (module != NULL && json_object_set(kept, "module", module));
    char *json = bad ? NULL : json_write(kept, JSON_COMPACT);
    size_t cap = json != NULL ? strlen(t->function) + strlen(json) + 2 : 0;
    free(t->text);
    t->text = json != NULL ? malloc(cap) : NULL;
    if (t->text != NULL)
        t->text_len =
            (size_t)snprintf(t->text, cap, "%s %s", t->function, json);
    free(json);
    json_decref(made);
    return t->text != NULL ? 0 : -1;
}

static int arguments_open(json_t *o, struct stint_errors *errors,
                          struct stint_err *err)
{
    char why[KEYRING_WHY];
    const char *function = json_string_value(json_object_get(o, "function"));
    if (seal_open(NULL, function, o, why) == 0)
        return 0;
    if (errno == ENOMEM)
        return no_memory(err);
    errors_add(errors, "args", "%s", why);
    return err_set(err, STINT_INVALID, "args: %s", why);
}

/* Sets the editable options of `from`, and removes those that are null. */
static int options_merge(json_t *o, json_t *from)
{
    const char *name;
    json_t *v;
    json_object_foreach (from, name, v)
        if (json_is_null(v))
            json_object_del(o, name);
        else if (is_editable(name) && json_object_set(o, name, v))
            return -1;
    return 0;
}

static int time_set(json_t *o, const char *name, int64_t ms)
{
    char text[TIME_TEXT_LEN];
    time_text_write(ms, text);
    return json_object_set_new(o, name, json_string(text));
}

static int options_add_rules(json_t *o, const struct task_state *st,
                             const char *record)
{
    json_error_t why;
    char *text = task_options_write(o, st, record, strlen(record));
    json_t *all = text != NULL ? json_read(text, strlen(text), 0, &why) : NULL;
    for (size_t i = 0; i < FIELDS_N; i++)
        if (task_option_is_unset(&option_table[i], record, strlen(record)))
            json_object_del(all, option_table[i].name);
    int bad = all == NULL || options_merge(o, all) ||
              json_object_set_new(o, "broadcast", json_boolean(st->cast)) ||
              time_set(o, "start_time", st->begin_ms) ||
              (st->expire_ms != 0 && time_set(o, "stop_time", st->expire_ms));
    free(text);
    json_decref(all);
    return -bad;
}

/* Removes the defaults that change when a task gains or loses a cronline. A
 * task that loses it and gets no new period must run once, and not every
 * minute. */
static void options_drop_implied(json_t *o, const struct task_state *st,
                                 const json_t *changes)
{
    const json_t *line = json_object_get(changes, "cronline");
    const json_t *repeats = json_object_get(changes, "repeats");
    int loses = st->cron && json_is_null(line);
    int gains = !st->cron && json_is_string(line);
    int is_once = json_is_null(repeats) || json_integer_value(repeats) == 1;
    if (loses) {
        json_object_del(o, "timezone");
        json_object_del(o, "missed");
    }
    if ((loses && !has(changes, "period")) || (gains && st->repeats == 1))
        json_object_del(o, "repeats");
    if (!has(o, "repeats") || (is_once && (loses || !st->cron)))
        json_object_del(o, "on_failure");
}

/* Turns `o`, the stored task, into the options of the changed task. */
static int options_edit(json_t *o, const char *record, json_t *changes,
                        struct stint_err *err)
{
    struct task_state st;
    if (task_state_decode(&st, record, strlen(record)))
        return err_set(err, STINT_STATE, "its record cannot be read");
    if (options_add_rules(o, &st, record))
        return no_memory(err);
    options_drop_implied(o, &st, changes);
    return options_merge(o, changes) ? no_memory(err) : 0;
}

stint_task *task_edit(const char *id, const char *record, const char *text,
                      json_t *changes, struct stint_errors *errors,
                      struct stint_err *err)
{
    int keeps = !has(changes, "args") && !has(changes, "vars");
    stint_task *t = NULL;
    json_t *kept = json_object(), *o = task_text_load(text, strlen(text));
    json_t *module = json_incref(json_object_get(o, "module")); /* no option */
    json_object_del(o, "module");
    if (o == NULL && errno != ENOMEM)
        err_set(err, STINT_STATE, "what was queued cannot be read");
    else if (kept == NULL || json_object_set_new(o, "id", json_string(id)) ||
             (keeps && arguments_move(o, kept)))
        no_memory(err);
    else if (arguments_open(o, errors, err) == 0 &&
             options_edit(o, record, changes, err) == 0)
        t = task_from_object(o, NULL, errors, err);
    if (t != NULL && (keeps || module != NULL) &&
        members_restore(t, kept, keeps, module)) {
        no_memory(err);
        stint_task_free(t);
        t = NULL;
    }
    json_decref(module);
    json_decref(kept);
    json_decref(o);
    return t;
}
