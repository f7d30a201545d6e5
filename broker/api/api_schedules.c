/* SPDX-License-Identifier: MIT */
/* Shows how schedules are doing, and synchronizes those of an owner. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api.h"
#include "api_json.h"
#include "sync_schedules.h"
#include "task/option_table.h"
#include "task/public_json.h"

/* ---- Listing -------------------------------------------------------------- */

struct rows {
    json_t *array;
    size_t limit;
    bool has_more;
};

static int row_add(const struct stint_schedule *one, void *arg)
{
    struct rows *r = arg;
    r->has_more = json_array_size(r->array) == r->limit;
    if (!r->has_more)
        json_add(r->array,
                 schedule_json(api_status(one->task, API_IN_LIST), one));
    return r->has_more;
}

int api_schedules(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *group = call_query(c, "group_name");
    int only_trouble = 0, complete = 0;
    int64_t limit = 0;
    if (!query_flag(c, "trouble", &only_trouble) ||
        !query_limit(c, API_SCHEDULES_MAX, STINT_FEW_MAX, &limit))
        return 0;
    struct rows r = {json_new_array(), (size_t)limit, false};
    unsigned flags = (only_trouble ? STINT_ONLY_TROUBLE : 0) |
                     (limit <= STINT_FEW_MAX ? STINT_FEW_SCHEDULES : 0);
    json_t *missing = NULL;
    if (stint_schedules(s, group, flags, row_add, &r, &complete, err) &&
        api_spare(&missing, !group && json_array_size(r.array) > 0, err)) {
        json_decref(r.array);
        return -1;
    }
    call_cost(c, (int64_t)json_array_size(r.array));
    json_t *answer = json_new_object();
    json_put(answer, "schedules", r.array);
    json_put(answer, "more", json_boolean(r.has_more || !complete));
    if (missing)
        json_put(answer, "missing", missing);
    call_json(c, 200, answer);
    return 0;
}

/* ---- Synchronizing -------------------------------------------------------- */

/* Makes the i-th task. Returns NULL after it has answered with a problem, or has
 * set err. */
static stint_task *task_make(struct http_call *c, const json_t *o, size_t i,
                             struct stint_err *err)
{
    struct stint_errors errors = {0};
    char detail[sizeof err->text + 40];
    char *json = json_dumps(o, JSON_COMPACT | JSON_ENCODE_ANY);
    if (!json) {
        err->code = STINT_NOMEM;
        return NULL;
    }
    stint_task *task =
        stint_schedule_from_json(json, strlen(json), &errors, err);
    free(json);
    if (!task && err->code == STINT_INVALID) {
        snprintf(detail, sizeof detail, "schedule %zu: %s", i, err->text);
        call_problem(c, 400, "invalid", detail, errors_json(&errors));
        *err = (struct stint_err){0};
    }
    return task;
}

static void change_add(const struct stint_sync_change *change, void *changes)
{
    json_add(changes, sync_change_json(change));
}

/* Redis writes an entry of the audit log for each schedule that changes. */
static int tasks_sync(stint *s, struct http_call *c, stint_task *const *tasks,
                      size_t n, const struct stint_sync_options *o,
                      struct stint_err *err)
{
    char method[FIELDS_N * 32] = "PUT";
    for (size_t i = 0, len = strlen(method); i < FIELDS_N; i++)
        if (call_hides(c, option_table[i].name))
            len +=
                (size_t)snprintf(method + len, 32, " %s", option_table[i].name);
    const char *who[] = {method, call_user(c), call_address(c), NULL};
    json_t *changes = json_new_array();
    int rc = stint_private_sync_as(s, who, call_segment(c, "owner"), tasks, n,
                                   o, change_add, changes, err);
    if (rc < 0) {
        json_decref(changes);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "superseded", json_boolean(rc));
    json_put(answer, "changes", changes);
    call_json(c, 200, answer);
    return 0;
}

static bool options_read(struct http_call *c, struct stint_sync_options *o)
{
    const json_t *body = call_body(c);
    const json_t *list = json_object_get(body, "schedules");
    if (!member_text(c, body, "release", &o->release) ||
        !member_flag(c, body, "rollback", &o->rollback) ||
        !member_flag(c, body, "allow_empty", &o->allow_empty) ||
        !member_flag(c, body, "dry_run", &o->dry_run))
        return false;
    if (!o->release) /* the broker's own release says nothing about the caller */
        o->release = "";
    return (json_is_array(list) && json_array_size(list) <= STINT_SYNC_MAX) ||
           input_refuse(c, "schedules", "must be an array of at most %d",
                        STINT_SYNC_MAX);
}

int api_owner_sync(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_sync_options o = STINT_SYNC_OPTIONS_INIT;
    if (!options_read(c, &o))
        return 0;
    const json_t *list = json_object_get(call_body(c), "schedules");
    size_t n = 0, wanted = json_array_size(list);
    stint_task **tasks = calloc(wanted + 1, sizeof(stint_task *));
    if (!tasks) {
        err->code = STINT_NOMEM;
        return -1;
    }
    while (n < wanted &&
           (tasks[n] = task_make(c, json_array_get(list, n), n, err)))
        n++;
    int rc = n == wanted ? tasks_sync(s, c, tasks, n, &o, err)
             : err->code ? -1
                         : 0;
    while (n > 0)
        stint_task_free(tasks[--n]);
    free(tasks);
    return rc;
}

int api_owner_forget(stint *s, struct http_call *c, struct stint_err *err)
{
    if (stint_forget_owner(s, call_segment(c, "owner"), err))
        return -1;
    json_t *answer = json_new_object();
    json_put(answer, "owner", json_of_text(call_segment(c, "owner")));
    json_put(answer, "forgotten", json_boolean(true));
    call_json(c, 200, answer);
    return 0;
}
