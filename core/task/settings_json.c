/* SPDX-License-Identifier: MIT */
#include "settings_json.h"

#include <stdio.h>
#include <string.h>

#include "changes.h"
#include "public_json.h"
#include "text/json_build.h"

/* ---- Reading ------------------------------------------------------------- */

static void members_remove(json_t *o, const char *const *names)
{
    for (; *names != NULL; names++)
        json_object_del(o, *names);
}

static json_t *task_read(stint *s, const char *group, const char *id)
{
    /* These are no settings: runs change them, or they name the task. */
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
    static const char *const left_out[] = {
        "limit",         "tasks_running", "tasks_ready", "tasks_waiting",
        "tasks_started", "held",          NULL};
    json_t *o = limit_json(t);
    members_remove(o, left_out);
    if (t->held_until_ms > 0) /* Unlike `held`, this does not count down. */
        json_put(o, "held_until", json_of_time(t->held_until_ms));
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
    json_put(arg, "archive", json_boolean(t->has_archive));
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
    int64_t failures = 0, retention = 0;
    double window_s = 0;
    json_t *open = json_new_array();
    json_put(o, "open_breakers", open);
    if (stint_parts(s, group, part_keep, o, NULL) ||
        stint_retention(s, group, &retention, NULL) ||
        stint_breakers(s, group, &failures, &window_s, breaker_keep, open,
                       NULL))
        return -1;
    json_put(o, "retention", json_of_number(retention));
    json_put(o, "breaker_failures", json_of_number(failures));
    json_put(o, "breaker_window",
             json_of_seconds((int64_t)(window_s * 1000 + 0.5)));
    return 0;
}

static int memory_read(stint *s, json_t *o)
{
    struct stint_memory m = STINT_MEMORY_INIT;
    if (stint_memory(s, &m, NULL, NULL, NULL))
        return -1;
    json_put(o, "share", json_of_number(m.share));
    json_put(o, "budget_bytes", json_of_number(m.budget_bytes));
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
    int rc = strcmp(kind, "groups") == 0   ? group_read(s, name, o)
             : strcmp(kind, "memory") == 0 ? memory_read(s, o)
             : strcmp(kind, "limits") == 0
                 ? stint_limits(s, group, name, limit_keep, o, NULL)
                 : -1;
    if (rc == 0)
        return o;
    json_decref(o);
    return NULL;
}

/* Adds the settings `own` of one task to `all`, and frees them. */
static void settings_merge(json_t *all, const char *id, json_t *own)
{
    const char *name;
    json_t *value;
    json_object_foreach (own, name, value) {
        char key[STINT_NAME_LEN + STINT_ID_LEN + 64];
        snprintf(key, sizeof(key), "%s/%s", id, name);
        json_put(all, key, json_incref(value));
    }
    json_decref(own);
}

json_t *settings_read_many(stint *s, const char *group, const char *const *ids,
                           size_t n)
{
    json_t *all = json_new_object();
    for (size_t i = 0; i < n && i < SETTINGS_MANY_MAX; i++) {
        json_t *own = task_read(s, group, ids[i]);
        if (own == NULL) {
            json_decref(all);
            return NULL;
        }
        settings_merge(all, ids[i], own);
    }
    return all;
}

/* ---- A change of all tasks that fit a filter ----------------------------- */

/* Adds `old` to the distinct old values of a setting. It takes both values. */
static void bulk_add(json_t *noted, const char *name, json_t *old, json_t *now)
{
    if (json_object_get(noted, name) == NULL)
        json_put(noted, name, json_pack("{s:[], s:O}", "old", "new", now));
    json_t *change = json_object_get(noted, name);
    json_t *values = json_object_get(change, "old");
    size_t i = 0, n = json_array_size(values);
    while (i < n && !json_equal(json_array_get(values, i), old))
        i++;
    if (i == SETTINGS_MANY_MAX)
        json_put(change, "old", json_of_text("(too long)"));
    else if (i == n && json_is_array(values))
        json_add(values, json_incref(old));
    json_decref(old);
    json_decref(now);
}

void settings_bulk_note(json_t *noted, const struct stint_act_options *o,
                        const struct stint_status *t)
{
    const struct change *change = change_find(o->action);
    enum change_id id = change->id;
    if (id == CHANGE_PRIORITY)
        bulk_add(noted, "priority", json_of_number(t->priority),
                 json_of_number(o->priority));
    else if (id == CHANGE_ENABLE || id == CHANGE_DISABLE)
        bulk_add(noted, "disabled", json_boolean(t->disabled),
                 json_boolean(id == CHANGE_DISABLE));
    else if (id == CHANGE_RUN_NOW)
        bulk_add(noted, "next_run_time", json_of_time(t->next_run_time_ms),
                 json_of_text("now"));
    else
        bulk_add(noted, "status", json_of_text(t->status),
                 json_of_text(change->word));
}
