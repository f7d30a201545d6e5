/* SPDX-License-Identifier: MIT */
/* Workflows, counted by function and state, and some of them with the step at
 * which they stand. Redis keeps no index of workflows, so this searches. */
#include <stdlib.h>
#include <string.h>

#include "api.h"
#include "api_json.h"
#include "time/clock.h"

enum {
    SCAN_MAX = 50000, /* tasks that each search looks at */
    FOUND_MAX = 5000, /* workflows that each search counts */
    LISTED_MAX = 25,  /* workflows of each state that are listed */
    FUNCTIONS_MAX = 500,
    STEPS_MS_MAX = 1000 /* After this time, no more journals are read. */
};

/* In the order of the list. */
enum state { FAILED, RETRYING, RUNNING, WAITING, STOPPED, COMPLETED, STATES };
static const char *const state_names[STATES] = {
    "failed", "retrying", "running", "waiting", "stopped", "completed"};

/* Each has its own bounds, so that completed workflows hide no others. */
static const char *const searches[] = {"FAILED,TIMEOUT,STOPPED,EXPIRED",
                                       "QUEUED,ASSIGNED,RUNNING", "COMPLETED"};

struct found {
    /* Only workflows of this function and state are listed. NULL means all. */
    const char *function, *state;
    json_t *counts; /* a row for each function, by its name */
    json_t *listed[STATES];
    json_t *missing;
    int64_t scanned;
    bool is_cut;
};

static enum state state_of(const struct stint_status *t)
{
    static const struct {
        const char *status;
        enum state state;
    } rows[] = {{"FAILED", FAILED},      {"TIMEOUT", FAILED},
                {"ASSIGNED", RUNNING},   {"RUNNING", RUNNING},
                {"STOPPED", STOPPED},    {"EXPIRED", STOPPED},
                {"COMPLETED", COMPLETED}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (!strcmp(rows[i].status, t->status))
            return rows[i].state;
    return t->kind && !strcmp(t->kind, "retrying") ? RETRYING : WAITING;
}

static void workflow_count(struct found *f, const char *function,
                           enum state state)
{
    json_t *row = json_object_get(f->counts, function);
    if (!row && json_object_size(f->counts) == FUNCTIONS_MAX) {
        f->is_cut = true;
        return;
    }
    if (!row) {
        row = json_new_object();
        json_put(row, "function", json_of_text(function));
        for (int i = 0; i < STATES; i++)
            json_put(row, state_names[i], json_of_number(0));
        json_put(f->counts, function, row);
    }
    json_t *n = json_object_get(row, state_names[state]);
    json_integer_set(n, json_integer_value(n) + 1);
}

static int workflow_add(const struct stint_status *t, void *arg)
{
    struct found *f = arg;
    enum state state = state_of(t);
    workflow_count(f, t->function, state);
    if ((f->function && strcmp(f->function, t->function)) ||
        (f->state && strcmp(f->state, state_names[state])) ||
        json_array_size(f->listed[state]) == LISTED_MAX)
        return 0;
    json_t *o = json_new_object();
    json_put(o, "state", json_of_text(state_names[state]));
    json_put(o, "task", api_status(t, API_IN_LIST));
    json_put(o, "step", json_null());
    json_put(o, "steps", json_null());
    json_add(f->listed[state], o);
    return 0;
}

static int workflows_find(stint *s, const char *group, struct found *f,
                          struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    o.group = group;
    o.workflows = 1;
    o.scan = SCAN_MAX;
    o.limit = FOUND_MAX;
    for (size_t i = 0; i < sizeof searches / sizeof *searches; i++) {
        char *cursor = NULL;
        uint64_t scanned = 0;
        o.status = searches[i];
        int rc = stint_search(s, &o, workflow_add, f, &cursor, &scanned, err);
        f->scanned += (int64_t)scanned;
        f->is_cut |= cursor != NULL || rc != 0;
        free(cursor);
        if (rc && api_spare(&f->missing, !group && f->scanned > 0, err))
            return -1;
    }
    return 0;
}

/* ---- The step at which a workflow stands ----------------------------------- */

struct standing {
    bool has_failed; /* the workflow */
    json_t *step;    /* owned */
    bool holds_up;   /* that step */
    int64_t n_steps;
};

/* Keeps the last step that holds the workflow up, or else its last step. A
 * failed step holds up only a failed workflow, since others have caught it. */
static int step_see(const struct stint_step *step, void *arg)
{
    struct standing *at = arg;
    bool holds_up = !strcmp(step->status, "FAILED")
                        ? at->has_failed
                        : strcmp(step->status, "COMPLETED") != 0;
    at->n_steps++;
    if (at->holds_up && !holds_up)
        return 0;
    struct stint_step brief = *step;
    brief.result = NULL;
    brief.n_children = 0;
    json_decref(at->step);
    at->step = api_step(&brief);
    at->holds_up = holds_up;
    return 0;
}

/* A workflow whose journal cannot be read is listed without its step. */
static void step_put(stint *s, json_t *workflow, enum state state)
{
    const json_t *task = json_object_get(workflow, "task");
    struct standing at = {.has_failed = state == FAILED};
    if (!stint_task_steps(
            s, json_string_value(json_object_get(task, "group_name")),
            json_string_value(json_object_get(task, "id")), step_see, &at,
            NULL) &&
        at.step) {
        json_put(workflow, "step", json_incref(at.step));
        json_put(workflow, "steps", json_of_number(at.n_steps));
    }
    json_decref(at.step);
}

/* ---- The answer ------------------------------------------------------------ */

static json_t *answer_make(stint *s, struct found *f)
{
    json_t *answer = json_new_object(), *one;
    json_t *functions = json_new_array(), *workflows = json_new_array();
    int64_t end_ms = clock_mono_ms() + STEPS_MS_MAX;
    const char *name;
    size_t i;
    json_object_foreach (f->counts, name, one)
        json_add(functions, json_incref(one));
    for (enum state state = 0; state < STATES; state++) {
        json_array_foreach (f->listed[state], i, one) {
            if (clock_mono_ms() < end_ms)
                step_put(s, one, state);
            json_add(workflows, json_incref(one));
        }
    }
    json_put(answer, "functions", functions);
    json_put(answer, "workflows", workflows);
    json_put(answer, "complete", json_boolean(!f->is_cut));
    json_put(answer, "scanned", json_of_number(f->scanned));
    if (f->missing)
        json_put(answer, "missing", json_incref(f->missing));
    return answer;
}

/* In a query "" means no filter, because forms send empty fields. */
static const char *query_text(const struct http_call *c, const char *name)
{
    const char *text = call_query(c, name);
    return text && *text ? text : NULL;
}

int api_workflows(stint *s, struct http_call *c, struct stint_err *err)
{
    struct found f = {query_text(c, "function"), query_text(c, "state"),
                      .is_cut = false};
    bool is_known = !f.state;
    for (int i = 0; i < STATES && !is_known; i++)
        is_known = !strcmp(f.state, state_names[i]);
    if (!is_known) {
        input_refuse(c, "state",
                     "must be failed, retrying, running, waiting, stopped or "
                     "completed");
        return 0;
    }
    f.counts = json_new_object();
    for (int i = 0; i < STATES; i++)
        f.listed[i] = json_new_array();
    int rc = workflows_find(s, query_text(c, "group_name"), &f, err);
    if (!rc) {
        json_t *answer = answer_make(s, &f);
        if (!f.missing)
            call_cost(c, f.scanned);
        call_json(c, 200, answer);
    }
    for (int i = 0; i < STATES; i++)
        json_decref(f.listed[i]);
    json_decref(f.counts);
    json_decref(f.missing);
    return rc;
}
