/* SPDX-License-Identifier: MIT */
/* Changes all tasks that a filter matches. Each call does one bounded step.
 * These handlers also change several tasks by their ids. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "api.h"
#include "api_filter.h"
#include "api_json.h"
#include "change/change_named.h"
#include "task/changes.h"
#include "task/public_json.h"
#include "task/settings_json.h"

enum {
    STEP_TASKS = 200, /* how many a step changes */
    STEP_LOOK = 2000, /* how many such a step looks at */
    DRY_LOOK = 10000, /* how many a dry run's step looks at */
    NAMED = 3         /* how many tasks an answer names for one effect */
};

/* A step, and the reason of its last failure. */
struct step {
    json_t *noted;     /* old values for the audit log, or NULL */
    json_t *kinds;     /* the counts of a purge, or NULL */
    json_t *functions; /* the rows for by_function, or NULL */
    json_t *effects;   /* the effects by name, or NULL */
    struct stint_search_options filter;
    struct stint_act_options o;
    char why[STINT_ERROR_LEN + STINT_ID_LEN];
};

static void step_init(struct step *st)
{
    *st = (struct step){.filter = STINT_SEARCH_OPTIONS_INIT,
                        .o = STINT_ACT_OPTIONS_INIT};
}

static void task_hear(const char *group, const char *id,
                      const struct stint_err *why, void *arg)
{
    struct step *st = arg;
    (void)group;
    if (why)
        snprintf(st->why, sizeof st->why, "%s: %s", id,
                 why->text[0] ? why->text : stint_code_text(why->code));
}

static void function_count(json_t *rows, const char *function)
{
    size_t i;
    json_t *row;
    json_array_foreach (rows, i, row) {
        json_t *n = json_object_get(row, "tasks");
        if (!strcmp(json_string_value(json_object_get(row, "function")),
                    function)) {
            json_integer_set(n, json_integer_value(n) + 1);
            return;
        }
    }
    json_add(rows, json_pack("{s:s, s:i}", "function", function, "tasks", 1));
}

static void task_note(const struct stint_status *t, void *arg)
{
    const struct step *st = arg;
    if (st->noted)
        settings_bulk_note(st->noted, &st->o, t);
    if (st->functions)
        function_count(st->functions, t->function);
}

static void effect_count(const char *name, int64_t n, const char *group,
                         const char *id, void *arg)
{
    const struct step *st = arg;
    if (!json_object_get(st->effects, name))
        json_put(st->effects, name,
                 json_pack("{s:i, s:[]}", "tasks", 0, "first"));
    json_t *row = json_object_get(st->effects, name);
    json_t *tasks = json_object_get(row, "tasks");
    json_t *first = json_object_get(row, "first");
    json_integer_set(tasks, json_integer_value(tasks) + n);
    if (*id && json_array_size(first) < NAMED)
        json_add(first, json_sprintf("%s/%s", group, id));
}

static void kind_count(const char *kind, int64_t tasks, void *arg)
{
    const struct step *st = arg;
    kinds_json_add(kind, tasks, st->kinds);
}

static void count_put(json_t *o, const char *name, uint64_t n)
{
    if (n)
        json_put(o, name, json_of_number((int64_t)n));
}

static void step_answer(struct http_call *c, const struct step *st,
                        const struct stint_acted *acted, const char *cursor)
{
    json_t *o = json_new_object();
    json_put(o, "matched", json_of_number((int64_t)acted->matched));
    json_put(o, "done", json_of_number((int64_t)acted->done));
    json_put(o, "failed", json_of_number((int64_t)acted->failed));
    json_put(o, "reason", json_of_text(acted->failed ? st->why : NULL));
    json_put(o, "scanned", json_of_number((int64_t)acted->scanned));
    count_put(o, "needed", acted->needed);
    count_put(o, "skipped", acted->skipped);
    count_put(o, "kept_failures", acted->kept_failures);
    count_put(o, "lone_children", acted->lone_children);
    count_put(o, "others_ended", acted->others_ended);
    json_put(o, "cursor", json_of_text(cursor));
    if (st->kinds)
        json_put(o, "kinds", json_incref(st->kinds));
    if (st->functions)
        json_put(o, "functions", json_incref(st->functions));
    if (st->effects)
        json_put(o, "effects", json_incref(st->effects));
    api_time_warning_put(o, json_object_get(call_body(c), "filter"));
    call_json(c, 200, o);
}

static int step_run(stint *s, struct http_call *c, struct step *st,
                    struct stint_err *err)
{
    struct stint_acted acted = STINT_ACTED_INIT;
    char *cursor = NULL;
    int by_function, effects;
    if (!member_flag(c, call_body(c), "by_function", &by_function) ||
        !member_flag(c, call_body(c), "effects", &effects))
        return 0;
    st->effects = effects ? json_new_object() : NULL;
    st->functions = by_function ? json_new_array() : NULL;
    st->filter.scan = st->o.dry_run ? DRY_LOOK : STEP_LOOK;
    st->o.filter = &st->filter;
    st->o.limit = st->o.dry_run ? 0 : STEP_TASKS;
    st->o.on_task = task_hear;
    st->noted = call_bulk_changes(c);
    st->o.on_found = st->noted || by_function ? task_note : NULL;
    st->o.arg = st;
    int rc = effects ? stint_private_foresee(s, &st->o, effect_count, &acted,
                                             &cursor, err)
                     : stint_act(s, &st->o, &acted, &cursor, err);
    if (!rc)
        step_answer(c, st, &acted, cursor);
    json_decref(st->functions);
    json_decref(st->effects);
    free(cursor);
    return rc;
}

/* Reads the members that actions and purges have in common. */
static bool step_read(struct http_call *c, struct step *st)
{
    return member_flag(c, call_body(c), "dry_run", &st->o.dry_run) &&
           member_text(c, call_body(c), "cursor", &st->o.cursor);
}

/* ---- Tasks by their ids ---------------------------------------------------- */

struct named {
    struct step step;
    struct stint_acted sum;
    struct stint_err lost; /* why Redis did not answer, if it did not */
};

static void named_hear(const struct stint_requeued *t, void *arg)
{
    struct named *n = arg;
    n->sum.matched++;
    n->sum.done += !t->why;
    n->sum.failed += !!t->why;
    n->sum.kept_failures += !!t->kept_failure;
    task_hear(t->group_name, t->id, t->why, &n->step);
}

/* Reads the member "statuses" into `seen`, which has room for n. */
static bool statuses_read(struct http_call *c, const char **seen, size_t n)
{
    const json_t *given = json_object_get(call_body(c), "statuses");
    if (given && json_array_size(given) != n)
        return input_refuse(c, "statuses", "must have a status for each id");
    for (size_t i = 0; i < n; i++)
        if (!input_status(c, "statuses", json_array_get(given, i), &seen[i]))
            return false;
    return true;
}

static int changed_hear(const char *id, int is_stopping,
                        const struct stint_err *why, void *arg)
{
    (void)is_stopping;
    named_hear(&(struct stint_requeued){.id = id, .why = why}, arg);
    /* Stop if Redis is away, because each further task would wait for it as
     * long as this one. */
    bool is_lost =
        why && (why->code == STINT_UNREACHABLE || why->code == STINT_UNKNOWN);
    if (is_lost)
        ((struct named *)arg)->lost = *why;
    return is_lost;
}

/* Applies the action of `o` to the tasks in the member "ids" of the body. */
static int named_run(stint *s, struct http_call *c,
                     const struct stint_act_options *o, struct stint_err *err)
{
    struct named named = {.sum = STINT_ACTED_INIT};
    const char **ids;
    size_t n;
    if (!member_ids(c, call_body(c), &ids, &n))
        return 0;
    const char **seen = calloc(n, sizeof *seen);
    bool has_memory = ids && seen;
    if (!has_memory || !statuses_read(c, seen, n)) {
        free(ids);
        free(seen);
        err->code = has_memory ? STINT_OK : STINT_NOMEM;
        return has_memory ? 0 : -1;
    }
    unsigned flags = (o->reset ? STINT_REQUEUE_RESET : 0u) |
                     (o->dependents ? STINT_REQUEUE_DEPENDENTS : 0u);
    int rc = strcmp(o->action, "requeue")
                 ? stint_private_change_tasks(s, o, NULL, ids, n, changed_hear,
                                              &named, err)
                 : stint_private_requeue(s, NULL, ids, seen, n, NULL, flags,
                                         named_hear, &named, err);
    free(ids);
    free(seen);
    if (named.lost.code) {
        *err = named.lost;
        return -1;
    }
    if (!rc)
        step_answer(c, &named.step, &named.sum, NULL);
    return rc;
}

/* Says what the action would do to the tasks in the member "ids" of the body. */
static int named_foresee(stint *s, struct http_call *c, struct step *st,
                         struct stint_err *err)
{
    struct stint_acted acted = STINT_ACTED_INIT;
    const char **ids;
    size_t n;
    if (!member_ids(c, call_body(c), &ids, &n))
        return 0;
    if (!ids) {
        err->code = STINT_NOMEM;
        return -1;
    }
    st->effects = json_new_object();
    st->o.on_task = task_hear;
    st->o.arg = st;
    strcpy(st->why, "a task is gone");
    int rc = stint_private_foresee_tasks(s, &st->o, ids, n, effect_count,
                                         &acted, err);
    if (!rc)
        step_answer(c, st, &acted, NULL);
    json_decref(st->effects);
    free(ids);
    return rc;
}

int api_requeue(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_act_options o = {.action = "requeue"};
    int dependents;
    if (!member_flag(c, call_body(c), "reset", &o.reset) ||
        !member_flag(c, call_body(c), "dependents", &dependents))
        return 0;
    o.dependents = dependents;
    return named_run(s, c, &o, err);
}

/* ---- Actions --------------------------------------------------------------- */

static bool action_read(struct http_call *c, struct step *st)
{
    if (!member_text(c, call_body(c), "action", &st->o.action))
        return false;
    return change_find(st->o.action) ||
           input_refuse(c, "action", "must be " CHANGE_NAMES);
}

static bool priority_read(struct http_call *c, struct step *st)
{
    const json_t *given = json_object_get(call_body(c), "priority");
    bool wanted = !strcmp(st->o.action, "priority");
    int64_t n;
    if (wanted && !json_is_integer(given))
        return input_refuse(c, "priority",
                            "must be a whole number from -100 to 100");
    if (!wanted && given && !json_is_null(given))
        return input_refuse(c, "priority",
                            "applies only to the action priority");
    if (!member_number(c, call_body(c), "priority", -100, 100, 0, &n))
        return false;
    st->o.priority = (int)n;
    return true;
}

int api_actions(stint *s, struct http_call *c, struct stint_err *err)
{
    const json_t *filter = json_object_get(call_body(c), "filter");
    bool has_ids = json_object_get(call_body(c), "ids") != NULL;
    bool has_effects = json_is_true(json_object_get(call_body(c), "effects"));
    struct step st;
    int dependents, now;
    step_init(&st);
    if ((has_ids &&
         !object_allows(
             c, call_body(c),
             has_effects ? "action ids dry_run effects reset dependents"
                         : "action ids priority reset dependents now key")) ||
        !member_flag(c, call_body(c), "now", &now) ||
        !member_flag(c, call_body(c), "dependents", &dependents) ||
        !action_read(c, &st) || !priority_read(c, &st) ||
        !member_flag(c, call_body(c), "reset", &st.o.reset) ||
        !api_filter_body(c, filter, &st.filter) || !step_read(c, &st))
        return 0;
    st.o.dependents = dependents;
    st.o.now = now;
    if (has_ids)
        return has_effects ? named_foresee(s, c, &st, err)
                           : named_run(s, c, &st.o, err);
    if (!json_is_object(filter)) {
        input_refuse(c, "filter", "is required");
        return 0;
    }
    return step_run(s, c, &st, err);
}

/* ---- Purging --------------------------------------------------------------- */

/* A member without a value is refused, because it would match every task. */
static bool narrowing_read(struct http_call *c, const char *name,
                           const char **text)
{
    if (!member_text(c, call_body(c), name, text))
        return false;
    return !json_object_get(call_body(c), name) || (*text && **text) ||
           input_refuse(c, name, "has no value, and would match every task");
}

int api_group_purge(stint *s, struct http_call *c, struct stint_err *err)
{
    static const char *const states[] = {"QUEUED",  "COMPLETED", "FAILED",
                                         "TIMEOUT", "STOPPED",   "EXPIRED"};
    struct step st;
    bool known = false;
    step_init(&st);
    if (!narrowing_read(c, "kind", &st.filter.kind) ||
        !narrowing_read(c, "function", &st.filter.function) ||
        !member_text(c, call_body(c), "status", &st.filter.status) ||
        !step_read(c, &st))
        return 0;
    if (!json_object_get(call_body(c), "status"))
        st.filter.status = "QUEUED";
    for (size_t i = 0; i < sizeof states / sizeof *states; i++)
        known |= st.filter.status && !strcasecmp(states[i], st.filter.status);
    if (!known) {
        input_refuse(c, "status", "must be QUEUED or an end state");
        return 0;
    }
    st.o.action = "delete";
    st.o.purge = 1;
    st.filter.group = call_segment(c, "group");
    st.kinds = kinds_json();
    st.o.on_kind = kind_count;
    int rc = step_run(s, c, &st, err);
    json_decref(st.kinds);
    return rc;
}
