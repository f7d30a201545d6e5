/* SPDX-License-Identifier: MIT */
#include "archive_line.h"

#include <errno.h>
#include <string.h>

#include "err.h"
#include "fleet/parameters.h"
#include "task/seal.h"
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

/* Applies --no-values, and returns the line. */
static json_t *line_finish(const struct archive_line *l, json_t *o,
                           struct stint_err *err)
{
    if (l->no_values) {
        values_drop(o);
        json_put(o, "omitted", json_of_text("all values, by --no-values"));
    }
    const char *locked = locked_find(o);
    if (locked != NULL)
        err_set(err, STINT_STATE, "%s", locked);
    return o;
}

json_t *archive_line_of_task(struct archive_line *l,
                             const struct stint_status *t, int64_t end_ms,
                             const char *caller, struct stint_err *err)
{
    json_t *o = task_json(t, &shown);
    json_put(o, "end_time", json_of_time(end_ms));
    json_put(o, "round", json_false());
    workflow_put(o, caller);
    json_put(o, "steps", l->steps != NULL ? l->steps : json_new_array());
    l->steps = NULL;
    return line_finish(l, o, err);
}

static void member_copy(json_t *to, const json_t *from, const char *name)
{
    json_t *v = json_object_get(from, name);
    json_put(to, name, v != NULL ? json_incref(v) : json_null());
}

static void time_copy(json_t *to, const json_t *from, const char *name)
{
    json_put(to, name,
             json_of_time(json_integer_value(json_object_get(from, name))));
}

/* Returns NULL if the text is no JSON. */
static json_t *part_parse(const char *text, size_t len)
{
    json_t *o = json_read(text, len, JSON_ALLOW_NUL, NULL);
    check(o != NULL || errno != ENOMEM);
    return o;
}

/* lua/features/retention/archive_rounds.lua describes the entry. */
json_t *archive_line_of_round(struct archive_line *l, const char *group,
                              const struct archive_end *end,
                              struct stint_err *err)
{
    char why[KEYRING_WHY];
    size_t len = strcspn(end->name, "\n");
    const char *rest = end->name + len;
    json_t *head = part_parse(end->name, len);
    json_t *outcome = part_parse(rest, strlen(rest)), *o = json_new_object();
    member_copy(o, head, "id");
    member_copy(o, head, "function");
    json_put(o, "group_name", json_of_text(group));
    member_copy(o, head, "status");
    json_put(o, "round", json_true());
    member_copy(o, head, "run_id");
    member_copy(o, head, "tags");
    time_copy(o, head, "start_time");
    time_copy(o, head, "last_run_time");
    json_put(o, "end_time", json_of_time(end->ms));
    if (seal_open(NULL, "", outcome, why))
        json_put(o, "locked", json_of_text(why));
    member_copy(o, outcome, "result");
    member_copy(o, outcome, "error");
    member_copy(o, outcome, "error_class");
    if (json_is_true(json_object_get(head, "omitted")))
        json_put(o, "omitted",
                 json_of_text("the result or the error is too long for a "
                              "round"));
    workflow_put(o, "");
    json_decref(head);
    json_decref(outcome);
    return line_finish(l, o, err);
}

char *archive_line_write(struct archive_line *l, json_t *line,
                         struct stint_err *err)
{
    char *text = NULL;
    l->err = err;
    hide_json(&l->hide, line, parameters_get, l);
    if (err->code == STINT_OK &&
        (text = json_write(line, JSON_COMPACT)) == NULL)
        err_set(err, STINT_NOMEM, "out of memory");
    return text;
}
