/* SPDX-License-Identifier: MIT */
/* Queues a copy of a task. The broker makes it, as clients may not see all. */
#include <string.h>
#include <time.h>

#include "api.h"
#include "api_json.h"
#include "public_json.h"

/* Returns `given` with the values of `old` where it says JSON_HIDDEN. Both are
 * borrowed, as is the result. */
static json_t *hidden_restore(json_t *given, json_t *old)
{
    const char *key, *text = json_string_value(given);
    json_t *v;
    size_t i;
    if (!old)
        return given;
    if (text && !strcmp(text, JSON_HIDDEN))
        return old;
    json_object_foreach (given, key, v)
        json_put(given, key,
                 json_incref(hidden_restore(v, json_object_get(old, key))));
    json_array_foreach (given, i, v)
        json_array_set(given, i, hidden_restore(v, json_array_get(old, i)));
    return given;
}

/* The task as it would be queued now. NULL: out of memory. */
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
    json_object_del(o, "batch");
    json_object_del(o, "after_batch");
    json_object_del(o, "traceparent");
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
    if (!json_object_get(o, "depends_on") && !json_object_get(o, "after_batch"))
        json_object_del(o, "on_dependency");
    if (json_object_get(o, "cronline"))
        return;
    json_object_del(o, "timezone");
    json_object_del(o, "missed");
    const json_t *repeats = json_object_get(o, "repeats");
    if (!repeats || json_integer_value(repeats) == 1)
        json_object_del(o, "on_failure");
}

static int copy_queue(stint *s, struct http_call *c,
                      const struct stint_status *t, struct stint_err *err)
{
    json_t *o = original_read(t), *given = json_deep_copy(call_body(c));
    int rc = json_object_update(o, hidden_restore(given, o));
    if (rc) {
        err->code = STINT_NOMEM;
    } else {
        unset_drop(o);
        rc = api_queue_object(s, c, o, false, err);
    }
    json_decref(given);
    json_decref(o);
    return rc;
}

int api_task_copy(stint *s, struct http_call *c, struct stint_err *err)
{
    int rc = 0;
    if (!query_allows(c, "group_name"))
        return 0;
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
