/* SPDX-License-Identifier: MIT */
#include "archive_line.h"

#include <string.h>

#include "err.h"
#include "fleet/parameters.h"
#include "text/json_text.h"

static const struct task_json shown = {.flags =
                                           STINT_WITH_OUTPUT | STINT_WITH_RUNS};

void archive_line_step(struct archive_line *l, const struct stint_step *step)
{
    if (l->steps == NULL)
        l->steps = json_new_array();
    json_add(l->steps, step_json(step, &shown));
}

void archive_line_skip(struct archive_line *l)
{
    json_decref(l->steps);
    l->steps = NULL;
}

void archive_line_reset(struct archive_line *l)
{
    archive_line_skip(l);
    json_decref(l->parameters);
    l->parameters = NULL;
}

/* A hide_parameters_fn. */
static const char *parameters_get(const char *group, const char *function,
                                  void *arg)
{
    struct archive_line *l = arg;
    char key[400], names[PARAMETER_HISTORY_CAP];
    snprintf(key, sizeof key, "%s %s", group, function);
    if (l->parameters == NULL)
        l->parameters = json_new_object();
    if (json_object_get(l->parameters, key) == NULL) {
        if (stint_private_parameters(l->s, group, function, names, l->err))
            return "";
        json_put(l->parameters, key, json_of_text(names));
    }
    return json_string_value(json_object_get(l->parameters, key));
}

/* Takes a task, a run or a step. */
static void values_drop(json_t *o)
{
    static const char *const values[] = {
        "args",        "vars",   "context",  "result", "output",   "error",
        "error_class", "reason", "evidence", "state",  "progress", "locked"};
    json_t *one;
    size_t i;
    for (i = 0; i < sizeof values / sizeof *values; i++)
        if (json_object_get(o, values[i]) != NULL)
            json_put(o, values[i], json_null());
    json_array_foreach (json_object_get(o, "runs"), i, one)
        values_drop(one);
    json_array_foreach (json_object_get(o, "steps"), i, one)
        values_drop(one);
}

/* Returns why a value of the task cannot be decrypted, or NULL. */
static const char *locked_find(const json_t *task)
{
    const json_t *steps = json_object_get(task, "steps");
    const char *why = json_string_value(json_object_get(task, "locked"));
    for (size_t i = 0; why == NULL && i < json_array_size(steps); i++)
        why = json_string_value(
            json_object_get(json_array_get(steps, i), "locked"));
    return why;
}

/* `caller` is GROUP[~PART]/ID@LIFE[.CALL], or "". */
static void workflow_put(json_t *o, const char *caller)
{
    const char *slash = strchr(caller, '/'), *at = strrchr(caller, '@');
    bool is_called = slash != NULL && at != NULL && at > slash;
    json_put(o, "workflow_group",
             is_called ? json_stringn(caller, strcspn(caller, "~/"))
                       : json_null());
    json_put(o, "workflow_id",
             is_called ? json_stringn(slash + 1, (size_t)(at - slash - 1))
                       : json_null());
}

char *archive_line_make(struct archive_line *l, const struct stint_status *t,
                        int64_t end_ms, const char *caller,
                        struct stint_err *err)
{
    json_t *o = task_json(t, &shown);
    char *line = NULL;
    json_put(o, "end_time", json_of_time(end_ms));
    workflow_put(o, caller);
    json_put(o, "steps", l->steps != NULL ? l->steps : json_new_array());
    l->steps = NULL;
    l->err = err;
    if (l->no_values)
        values_drop(o);
    const char *locked = locked_find(o);
    if (locked != NULL)
        err_set(err, STINT_STATE, "%s", locked);
    else
        hide_json(&l->hide, o, parameters_get, l);
    if (err->code == STINT_OK && (line = json_write(o, JSON_COMPACT)) == NULL)
        err_set(err, STINT_NOMEM, "out of memory");
    json_decref(o);
    return line;
}
