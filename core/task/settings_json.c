/* SPDX-License-Identifier: MIT */
#include "settings_json.h"

#include <string.h>

#include "public_json.h"
#include "text/json_build.h"

enum { ENTRY_MAX = 2048, VALUE_MAX = 200 }; /* bytes of JSON */

/* ---- Reading ------------------------------------------------------------- */

static void members_remove(json_t *o, const char *const *names)
{
    for (; *names != NULL; names++)
        json_object_del(o, *names);
}

static json_t *task_read(stint *s, const char *group, const char *id)
{
    /* Runs change these, or they name the task. */
    static const char *const left_out[] = {
        "id",           "group_name",  "last_run_time", "times_run",
        "times_failed", "worker",      "reason",        "progress",
        "locked",       "traceparent", "context",       NULL};
    struct stint_err err = {0};
    struct stint_status *t = stint_task_status(s, group, id, 0, &err);
    if (t == NULL)
        return err.code == STINT_NOT_FOUND ? json_new_object() : NULL;
    json_t *o = task_json(t, &(struct task_json){0});
    stint_status_free(t);
    members_remove(o, left_out);
    return o;
}

static int limit_keep(const struct stint_limit *t, void *arg)
{
    static const char *const left_out[] = {"limit",         "tasks_running",
                                           "tasks_ready",   "tasks_waiting",
                                           "tasks_started", NULL};
    json_t *o = limit_json(t);
    members_remove(o, left_out);
    json_object_update(arg, o);
    json_decref(o);
    return 0;
}

static int part_keep(int part, int parts, const struct stint_stats *t,
                     void *arg)
{
    (void)part;
    json_put(arg, "parts", json_of_number(parts));
    json_put(arg, "paused", json_boolean(t->paused != 0));
    json_put(arg, "events", json_of_number(t->events < 0 ? 0 : t->events));
    return 1;
}

static int breaker_keep(const struct stint_breaker *b, void *arg)
{
    if (b->is_open)
        json_add(arg, json_of_text(b->function));
    return 0;
}

static int group_read(stint *s, const char *group, json_t *o)
{
    int64_t failures = 0;
    double window_s = 0;
    json_t *open = json_new_array();
    json_put(o, "open_breakers", open);
    if (stint_parts(s, group, part_keep, o, NULL) ||
        stint_breakers(s, group, &failures, &window_s, breaker_keep, open,
                       NULL))
        return -1;
    json_put(o, "breaker_failures", json_of_number(failures));
    json_put(o, "breaker_window",
             json_of_seconds((int64_t)(window_s * 1000 + 0.5)));
    return 0;
}

json_t *settings_read(stint *s, const char *kind, const char *group,
                      const char *name)
{
    if (name == NULL)
        return NULL;
    if (strcmp(kind, "tasks") == 0)
        return task_read(s, group, name);
    json_t *o = json_new_object();
    int rc = strcmp(kind, "groups") == 0 ? group_read(s, name, o)
             : strcmp(kind, "limits") == 0
                 ? stint_limits(s, group, name, limit_keep, o, NULL)
                 : -1;
    if (rc == 0)
        return o;
    json_decref(o);
    return NULL;
}

/* ---- Comparing ----------------------------------------------------------- */

/* A thing that is created or deleted shows only the settings that say
 * something. */
static bool says_nothing(const json_t *v)
{
    return v == NULL || json_is_null(v) || json_is_false(v) ||
           (json_is_number(v) && json_number_value(v) == 0) ||
           (json_is_array(v) && json_array_size(v) == 0) ||
           (json_is_object(v) && json_object_size(v) == 0);
}

static json_t *value_shown(json_t *v, bool is_hidden)
{
    if (v == NULL)
        return json_null();
    if (is_hidden)
        return json_of_text(JSON_HIDDEN);
    return json_dumpb(v, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY) > VALUE_MAX
               ? json_of_text("(too long)")
               : json_incref(v);
}

void settings_changes_put(json_t *entry, json_t *old, json_t *now,
                          bool (*hides)(const void *arg, const char *name),
                          const void *arg)
{
    const char *name;
    json_t *any;
    if (entry == NULL || old == NULL || now == NULL)
        return;
    json_t *changes = json_new_object(), *names = json_new_object();
    json_put(entry, "changes", changes);
    json_object_update(names, now);
    json_object_update(names, old);
    json_object_foreach (names, name, any) {
        json_t *a = json_object_get(old, name), *b = json_object_get(now, name);
        if (a && b ? json_equal(a, b) : says_nothing(any))
            continue;
        const char *own = strchr(name, '/') ? strchr(name, '/') + 1 : name;
        bool is_hidden = !strcmp(own, "args") || !strcmp(own, "vars") ||
                         (hides != NULL && hides(arg, own));
        json_t *change = json_new_object();
        json_put(change, "old", value_shown(a, is_hidden));
        json_put(change, "new", value_shown(b, is_hidden));
        json_put(changes, name, change);
        if (json_dumpb(entry, NULL, 0, JSON_COMPACT) > ENTRY_MAX)
            json_object_del(changes, name);
    }
    if (json_object_size(changes) == 0)
        json_object_del(entry, "changes");
    json_decref(names);
}
