/* SPDX-License-Identifier: MIT */
/* Queues a copy of a task. The broker makes the copy, because some values may
 * be hidden from the client. It also puts those values back into an edit. */
#include <string.h>
#include <time.h>

#include "api.h"
#include "api_json.h"
#include "task/keyed_digest.h"
#include "task/option_table.h"
#include "task/public_json.h"
#include "task/unique_key.h"

static bool is_hidden(const json_t *v)
{
    return json_is_string(v) && !strcmp(json_string_value(v), JSON_HIDDEN);
}

/* Returns `given` with the values of `old` wherever `given` has JSON_HIDDEN.
 * The arguments and the result are borrowed. It sets *lost if `old` has no
 * value in such a place, or if that may be another value than the client means.
 * `shown` is what the client has seen of `old`, if `hides`. */
static json_t *hidden_restore(json_t *given, json_t *old, const json_t *shown,
                              bool hides, bool *lost)
{
    const char *key;
    json_t *v;
    size_t i;
    if (is_hidden(given)) {
        *lost |= !old || (hides && !is_hidden(shown));
        return old ? old : given;
    }
    json_object_foreach (given, key, v)
        json_put(given, key,
                 json_incref(hidden_restore(v, json_object_get(old, key),
                                            json_object_get(shown, key), hides,
                                            lost)));
    /* In an array that has got shorter, the items may have moved. */
    bool is_shorter = hides && json_array_size(given) < json_array_size(old);
    json_array_foreach (given, i, v)
        json_array_set(
            given, i,
            hidden_restore(v, json_array_get(old, i),
                           is_shorter ? NULL : json_array_get(shown, i), hides,
                           lost));
    return given;
}

/* Returns true if the task's unique key was made from its function and
 * arguments. A copy with other arguments then needs another key. */
static bool key_is_default(const json_t *o, const char *function)
{
    char made[41], former[41], why[KEYRING_WHY];
    struct keyring keys;
    const char *key = json_string_value(json_object_get(o, "unique"));
    if (!key || keyring_load(&keys, keyring_path(), why))
        return false;
    bool is_made =
        !unique_keys_make(made, former, function, json_object_get(o, "args"),
                          json_object_get(o, "vars")) &&
        !keyed_digest(&keys, made) && !keyed_digest(&keys, former);
    keyring_close(&keys);
    return is_made && (!strcmp(key, made) || !strcmp(key, former));
}

/* Returns the options that would queue the same task now, or NULL without
 * memory. */
static json_t *original_read(const struct stint_status *t)
{
    json_t *o = json_loads(t->options, 0, NULL);
    if (!o ||
        json_object_set_new(o, "args",
                            json_loads(t->args, JSON_ALLOW_NUL, NULL)) ||
        json_object_set_new(o, "vars",
                            json_loads(t->vars, JSON_ALLOW_NUL, NULL))) {
        json_decref(o);
        return NULL;
    }
    json_put(o, "function", json_of_text(t->function));
    json_put(o, "group_name", json_of_text(t->group_name));
    if (strcmp(t->task_name, t->function))
        json_put(o, "task_name", json_of_text(t->task_name));
    if (t->stop_time_ms / 1000 > time(NULL))
        json_put(o, "stop_time", json_of_time(t->stop_time_ms));
    if (key_is_default(o, t->function))
        json_put(o, "unique", json_true());
    for (size_t i = 0; i < FIELDS_N; i++)
        if (!option_table[i].is_copied)
            json_object_del(o, option_table[i].name);
    return o;
}

/* Drops what is null, and options that have no meaning without another one. */
static void unset_drop(json_t *o)
{
    const char *key;
    json_t *v;
    void *next;
    json_object_foreach_safe (o, next, key, v) {
        if (json_is_null(v))
            json_object_del(o, key);
    }
    const json_t *unique = json_object_get(o, "unique");
    if ((!unique || json_is_false(unique)) &&
        json_number_value(json_object_get(o, "unique_for")) <= 0)
        json_object_del(o, "on_duplicate");
    for (size_t i = 0; i < FIELDS_N; i++)
        if (!task_field_has_needs(&option_table[i], o))
            json_object_del(o, option_table[i].name);
    if (json_object_get(o, "cronline"))
        return;
    json_object_del(o, "missed");
    const json_t *repeats = json_object_get(o, "repeats");
    if (!repeats || json_integer_value(repeats) == 1)
        json_object_del(o, "on_failure");
}

/* Returns true if the body changes only harmless options. Any other change
 * could reveal hidden values: another function, worker or argument may print
 * them, and a unique key may be their digest. */
static bool only_timing_changes(const json_t *body)
{
    size_t n = 0;
    for (size_t i = 0; i < FIELDS_N; i++)
        n += option_table[i].is_harmless &&
             json_object_get(body, option_table[i].name) != NULL;
    return n == json_object_size(body);
}

/* Returns the original as the client sees it. Sets *hides if that differs in
 * the arguments. */
static json_t *shown_read(struct http_call *c, const struct stint_status *t,
                          const json_t *all, bool *hides)
{
    json_t *shown = api_status(t, 0);
    call_hide(c, shown);
    *hides = !json_equal(json_object_get(shown, "args"),
                         json_object_get(all, "args")) ||
             !json_equal(json_object_get(shown, "vars"),
                         json_object_get(all, "vars"));
    return shown;
}

static void lost_refuse(struct http_call *c)
{
    input_refuse(c, "task",
                 "has " JSON_HIDDEN " in another place than the original. "
                 "Pass the real value there");
}

static int copy_queue(stint *s, struct http_call *c,
                      const struct stint_status *t, struct stint_err *err)
{
    bool hides, lost = false;
    json_t *o = original_read(t), *given = json_deep_copy(call_body(c));
    json_t *shown = shown_read(c, t, o, &hides);
    int rc =
        json_object_update(o, hidden_restore(given, o, shown, hides, &lost));
    if (rc) {
        err->code = STINT_NOMEM;
    } else if (hides && call_role(c) != ROLE_ADMIN &&
               !only_timing_changes(call_body(c))) {
        call_problem(c, 403, "forbidden",
                     "the task has hidden values: only the role admin may "
                     "change more than times, priority and retries",
                     NULL);
    } else if (lost) {
        lost_refuse(c);
    } else {
        unset_drop(o);
        rc = api_queue_object(s, c, o, false, err);
    }
    json_decref(shown);
    json_decref(given);
    json_decref(o);
    return rc;
}

int api_edit_restore(stint *s, struct http_call *c, json_t *changes,
                     struct stint_err *err)
{
    if (!json_object_get(changes, "args") && !json_object_get(changes, "vars"))
        return 1;
    struct stint_status *t = stint_task_status(s, call_query(c, "group_name"),
                                               call_segment(c, "id"), 0, err);
    if (!t)
        return -1;
    bool hides, lost = false;
    json_t *o = original_read(t), *shown = shown_read(c, t, o, &hides);
    if (hides)
        (void)hidden_restore(changes, o, shown, hides, &lost);
    if (lost)
        lost_refuse(c);
    json_decref(shown);
    json_decref(o);
    stint_status_free(t);
    return !lost;
}

int api_task_copy(stint *s, struct http_call *c, struct stint_err *err)
{
    int rc = 0;
    struct stint_status *t = stint_task_status(s, call_query(c, "group_name"),
                                               call_segment(c, "id"), 0, err);
    if (!t)
        return -1;
    if (t->locked)
        call_problem(c, 409, "state", t->locked, NULL);
    else
        rc = copy_queue(s, c, t, err);
    stint_status_free(t);
    return rc;
}
