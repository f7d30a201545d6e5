/* SPDX-License-Identifier: MIT */
/* One task: its status, waiting for it, changing it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api.h"
#include "api_json.h"
#include "change/change_named.h"
#include "diagnose/why.h"
#include "task/changes.h"
#include "task/public_json.h"
#include "time/clock.h"

/* ---- Looking --------------------------------------------------------------- */

static int task_answer(stint *s, struct http_call *c, unsigned flags,
                       struct stint_err *err)
{
    struct stint_status *t = stint_task_status(
        s, call_query(c, "group_name"), call_segment(c, "id"), flags, err);
    if (!t)
        return -1;
    call_json(c, 200, api_status(t, flags));
    stint_status_free(t);
    return 0;
}

int api_task(stint *s, struct http_call *c, struct stint_err *err)
{
    int output, runs;
    if (!query_flag(c, "output", &output) || !query_flag(c, "runs", &runs))
        return 0;
    return task_answer(
        s, c, (output ? STINT_WITH_OUTPUT : 0u) | (runs ? STINT_WITH_RUNS : 0u),
        err);
}

static bool timeout_read(struct http_call *c, double *seconds)
{
    const char *text = call_query(c, "timeout");
    json_t *v = text ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;
    bool valid = input_timeout(c, !text || json_is_number(v) ? v : json_false(),
                               seconds);
    json_decref(v);
    return valid;
}

/* Returns 200 and the task, whether it has ended or the time is over; "status"
 * tells which. If the task was deleted meanwhile, its status is GONE and the
 * rest is as before. */
int api_task_wait(stint *s, struct http_call *c, struct stint_err *err)
{
    double timeout_s;
    int output, runs;
    if (!timeout_read(c, &timeout_s) || !query_flag(c, "output", &output) ||
        !query_flag(c, "runs", &runs))
        return 0;
    const char *id = call_segment(c, "id");
    const char *group = call_query(c, "group_name");
    unsigned flags =
        (output ? STINT_WITH_OUTPUT : 0u) | (runs ? STINT_WITH_RUNS : 0u);
    size_t other;
    struct stint_status *before = stint_task_status(s, group, id, flags, err);
    if (!before)
        return -1;
    int rc = stint_wait(s, before->group_name, &id, 1, timeout_s, NULL, NULL,
                        &other, err);
    if (!rc || err->code == STINT_TIMEOUT) {
        *err = (struct stint_err){0};
        rc = task_answer(s, c, flags, err);
    }
    if (rc && err->code == STINT_NOT_FOUND) {
        *err = (struct stint_err){0};
        before->status = "GONE";
        before->reason = "the task was deleted during the wait";
        before->worker = "";
        call_json(c, 200, api_status(before, flags));
        rc = 0;
    }
    stint_status_free(before);
    return rc;
}

int api_task_why(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_why why;
    const char *id = call_segment(c, "id");
    if (stint_private_why(s, call_query(c, "group_name"), id,
                          call_hides(c, "error") ? JSON_HIDDEN : NULL, &why,
                          err))
        return -1;
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(id));
    json_put(o, "status", json_of_text(why.status));
    json_put(o, "reason", json_of_text(why.reason));
    json_put(o, "ahead", json_of_known(why.ahead));
    json_put(o, "about_s",
             why.about_s < 0 ? json_null() : json_of_real(why.about_s));
    call_json(c, 200, o);
    return 0;
}

static int node_add(const struct stint_graph_node *node, void *arg)
{
    json_t *o = json_new_object(), *parents = json_new_array();
    for (size_t i = 0; i < node->n_parents; i++)
        json_add(parents, json_of_text(node->parents[i]));
    json_put(o, "id", json_of_text(node->id));
    json_put(o, "group_name", json_of_text(node->group_name));
    json_put(o, "function", json_of_text(node->function));
    json_put(o, "task_name", json_of_text(node->task_name));
    json_put(o, "status", json_of_text(node->status));
    json_put(o, "parents", parents);
    json_put(o, "first_cause", json_boolean(node->is_first_cause));
    json_add(arg, o);
    return 0;
}

int api_task_graph(stint *s, struct http_call *c, struct stint_err *err)
{
    int64_t limit;
    if (!query_limit(c, API_GRAPH_MAX, API_GRAPH_MAX, &limit))
        return 0;
    json_t *nodes = json_new_array();
    if (stint_graph(s, call_query(c, "group_name"), call_segment(c, "id"),
                    (size_t)limit, node_add, nodes, err)) {
        json_decref(nodes);
        if (err->code != STINT_TOO_BIG)
            return -1;
        call_problem(c, 409, "too-large", err->text, NULL);
        return 0;
    }
    json_t *o = json_new_object();
    json_put(o, "nodes", nodes);
    call_json(c, 200, o);
    return 0;
}

/* ---- Changing -------------------------------------------------------------- */

static json_t *changed(struct http_call *c, bool running)
{
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(call_segment(c, "id")));
    json_put(o, "running", json_boolean(running));
    return o;
}

/* Call it before a resume or a requeue, and pass its result to skipped_put. */
static int64_t skipped_since(stint *s, struct http_call *c)
{
    struct stint_status *t = stint_task_status(s, call_query(c, "group_name"),
                                               call_segment(c, "id"), 0, NULL);
    int64_t since_ms = change_skips_runs_since(t, clock_wall_ms());
    stint_status_free(t);
    return since_ms;
}

static json_t *skipped_put(json_t *o, int64_t since_ms)
{
    if (since_ms != 0)
        json_put(o, "skips_runs_since", json_of_time(since_ms));
    return o;
}

/* A change that needs nothing but the id. */
static int task_change(stint *s, struct http_call *c, change_fn change,
                       struct stint_err *err)
{
    int64_t since_ms = change == stint_resume_task ? skipped_since(s, c) : 0;
    int rc = change(s, call_query(c, "group_name"), call_segment(c, "id"), err);
    /* With 1, stint_stop_task has told the task's worker to end the run. */
    if (rc >= 0)
        call_json(c, 200, skipped_put(changed(c, rc == 1), since_ms));
    return rc < 0 ? -1 : 0;
}

/* begin generated: actions (schema/actions.toml) */
/* clang-format off */
int api_task_stop(stint *s, struct http_call *c, struct stint_err *err)
{
    return task_change(s, c, stint_stop_task, err);
}

int api_task_stop_run(stint *s, struct http_call *c, struct stint_err *err)
{
    return task_change(s, c, stint_stop_run, err);
}

int api_task_resume(stint *s, struct http_call *c, struct stint_err *err)
{
    return task_change(s, c, stint_resume_task, err);
}

int api_task_delete(stint *s, struct http_call *c, struct stint_err *err)
{
    return task_change(s, c, stint_delete_task, err);
}

int api_task_enable(stint *s, struct http_call *c, struct stint_err *err)
{
    return task_change(s, c, stint_enable_task, err);
}

int api_task_disable(stint *s, struct http_call *c, struct stint_err *err)
{
    return task_change(s, c, stint_disable_task, err);
}

int api_task_run_now(stint *s, struct http_call *c, struct stint_err *err)
{
    return task_change(s, c, stint_run_now, err);
}
/* clang-format on */
/* end generated: actions */

struct requeued {
    int64_t n_dependents;
    bool runs_once;
    char kept_failure[STINT_STEP_NAME_LEN + 1];
    char forgotten_failure[STINT_STEP_NAME_LEN + 1];
    char warning[160];
    struct stint_err why;
};

static void requeued_note(const struct stint_requeued *t, void *arg)
{
    struct requeued *r = arg;
    if (t->is_dependent)
        r->n_dependents += !t->why;
    else if (t->why)
        r->why = *t->why;
    else
        r->runs_once = t->runs_once;
    if (!t->is_dependent && t->kept_failure)
        snprintf(r->kept_failure, sizeof r->kept_failure, "%s",
                 t->kept_failure);
    if (!t->is_dependent && t->warning)
        snprintf(r->warning, sizeof r->warning, "%s", t->warning);
    if (t->forgotten_failure)
        snprintf(r->forgotten_failure, sizeof r->forgotten_failure, "%s",
                 t->forgotten_failure);
}

int api_task_requeue(stint *s, struct http_call *c, struct stint_err *err)
{
    int reset, dependents, dry_run;
    struct requeued r = {0};
    const char *step, *seen, *id = call_segment(c, "id");
    const char *group = call_query(c, "group_name");
    if (!member_text(c, call_body(c), "from_step", &step) ||
        !input_status(c, "status", json_object_get(call_body(c), "status"),
                      &seen) ||
        !member_flag(c, call_body(c), "reset", &reset) ||
        !query_flag(c, "dependents", &dependents) ||
        !query_flag(c, "dry_run", &dry_run))
        return 0;
    unsigned flags = (reset ? STINT_REQUEUE_RESET : 0u) |
                     (dependents ? STINT_REQUEUE_DEPENDENTS : 0u) |
                     (dry_run ? STINT_REQUEUE_DRY_RUN : 0u);
    int64_t since_ms = skipped_since(s, c);
    if (stint_private_requeue(s, group, &id, &seen, 1, step, flags,
                              requeued_note, &r, err))
        return -1;
    /* A task that was requeued earlier is refused with STATE. That is no error
     * if its dependents were requeued now. */
    if (r.why.code && !(r.why.code == STINT_STATE && r.n_dependents)) {
        *err = r.why;
        return -1;
    }
    json_t *o = skipped_put(changed(c, false), since_ms);
    json_put(o, "runs_once", json_boolean(r.runs_once));
    if (*r.warning)
        json_put(o, "warning", json_of_text(r.warning));
    if (*r.kept_failure)
        json_put(o, "kept_failure", json_of_text(r.kept_failure));
    if (*r.forgotten_failure)
        json_put(o, "forgotten_failure", json_of_text(r.forgotten_failure));
    if (dependents)
        json_put(o, "dependents", json_of_number(r.n_dependents));
    call_json(c, 200, o);
    return 0;
}

int api_task_priority(stint *s, struct http_call *c, struct stint_err *err)
{
    int64_t priority;
    if (!member_number(c, call_body(c), "priority", -100, 100, INT64_MIN,
                       &priority))
        return 0;
    if (priority == INT64_MIN) {
        input_refuse(c, "priority", "is required");
        return 0;
    }
    if (stint_set_priority(s, call_query(c, "group_name"),
                           call_segment(c, "id"), (int)priority, err))
        return -1;
    call_json(c, 200, changed(c, false));
    return 0;
}

int api_task_signal(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *key, *name, *step, *id = call_segment(c, "id");
    char awaited[STINT_STEP_NAME_LEN + 1];
    if (!member_text(c, call_body(c), "name", &name) ||
        !member_text(c, call_body(c), "step", &step) ||
        !member_text(c, call_body(c), "key", &key))
        return 0;
    const json_t *data = json_object_get(call_body(c), "data");
    char *text =
        json_dumps(data ? data : json_true(), JSON_COMPACT | JSON_ENCODE_ANY);
    if (!text) {
        *err = (struct stint_err){STINT_NOMEM, "out of memory"};
        return -1;
    }
    int what = stint_private_signal(s, call_query(c, "group_name"), id, name,
                                    step, text, key, awaited, err);
    free(text);
    if (what >= 0)
        call_json(c, 200, signal_json(id, what, awaited));
    return what < 0 ? -1 : 0;
}
