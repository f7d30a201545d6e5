/* SPDX-License-Identifier: MIT */
#include "public_json.h"

#include <string.h>

#include "keyring.h"
#include "task/task_kind.h"
#include "text/json_build.h"
#include "text/json_text.h"

/* ---- Values of users -------------------------------------------------------- */

/* Adds a field whose value is JSON text. */
static void value_put(const struct task_json *how, json_t *o, const char *name,
                      const char *json)
{
    bool is_deep = json && how->depth_max &&
                   json_text_is_deeper(json, strlen(json), how->depth_max);
    json_put(o, name,
             is_deep ? json_of_text("(nested too deeply to be shown)")
                     : json_of_value(json));
}

/* Only a large result has its size shown. */
static void size_put(json_t *o, int64_t result_bytes)
{
    if (result_bytes > 0)
        json_put(o, "result_bytes", json_of_number(result_bytes));
}

json_t *result_json(const struct stint_status *t, const struct task_json *how)
{
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(t->id));
    json_put(o, "status", json_of_text(t->status));
    if (t->locked)
        json_put(o, "locked", json_of_text(t->locked));
    else if (t->result_bytes == 0)
        value_put(how, o, "result", t->result);
    size_put(o, t->result_bytes);
    json_put(o, "error", json_of_text(t->error));
    return o;
}

/* ---- A signal ------------------------------------------------------------ */

const char *signal_word(int what)
{
    static const char *const words[] = {[STINT_SIGNAL_WOKEN] = "WOKEN",
                                        [STINT_SIGNAL_KEPT] = "KEPT",
                                        [STINT_SIGNAL_AGAIN] = "AGAIN"};
    return words[what];
}

json_t *signal_json(const char *id, int what, const char *awaited)
{
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(id));
    json_put(o, "signal", json_of_text(signal_word(what)));
    if (*awaited)
        json_put(o, "waits_for", json_of_text(awaited));
    return o;
}

/* ---- The steps of a workflow --------------------------------------------- */

json_t *step_json(const struct stint_step *t, const struct task_json *how)
{
    json_t *o = json_new_object(), *children = json_new_array();
    for (size_t i = 0; i < t->n_children; i++)
        json_add(children, json_of_text(t->children[i]));
    json_put(o, "name", json_of_text(t->name));
    json_put(o, "kind", json_of_text(t->kind));
    json_put(o, "status", json_of_text(t->status));
    json_put(o, "attempts", json_of_number(t->attempts));
    json_put(o, "start_time", json_of_time(t->start_time_ms));
    json_put(o, "stop_time", json_of_time(t->stop_time_ms));
    json_put(o, "duration",
             t->start_time_ms && t->stop_time_ms
                 ? json_of_seconds(t->stop_time_ms - t->start_time_ms)
                 : json_null());
    json_put(o, "until", json_of_time(t->until_ms));
    json_put(o, "timed_out", json_boolean(t->timed_out));
    value_put(how, o, "result", t->result);
    size_put(o, t->result_bytes);
    json_put(o, "error", json_of_text(t->error));
    json_put(o, "error_class", json_of_text(t->error_class));
    json_put(o, "locked", json_of_text(t->locked));
    json_put(o, "children", children);
    return o;
}

/* ---- A task ------------------------------------------------------------------ */

static void release_put(json_t *o, const char *name, const char *worker)
{
    json_put(o, name, json_of_text(stint_release_of(worker)));
}

static json_t *run_json(const struct stint_run_status *t,
                        const struct task_json *how)
{
    json_t *o = json_new_object();
    /* begin generated: run */
    json_put(o, "run_id", json_of_text(t->run_id));
    json_put(o, "status", json_of_text(t->status));
    json_put(o, "worker", json_of_text(t->worker));
    release_put(o, "release", t->worker);
    json_put(o, "start_time", json_of_time(t->start_time_ms));
    json_put(o, "stop_time", json_of_time(t->stop_time_ms));
    value_put(how, o, "result", t->result);
    json_put(o, "output", json_of_text(t->output));
    json_put(o, "error", json_of_text(t->error));
    value_put(how, o, "evidence", t->evidence);
    /* end generated: run */
    return o;
}

static void payload_put(const struct task_json *how, json_t *o,
                        const struct stint_status *t)
{
    const struct {
        const char *name, *json;
    } of[] = {{"args", t->args}, {"vars", t->vars}, {"context", t->context}};
    json_t *cut = json_new_array();
    for (size_t i = 0; i < sizeof of / sizeof *of; i++) {
        bool big = how->payload_max && of[i].json &&
                   strlen(of[i].json) > how->payload_max;
        value_put(how, o, of[i].name, big ? NULL : of[i].json);
        if (big)
            json_add(cut, json_of_text(of[i].name));
    }
    if (json_array_size(cut))
        json_put(o, "cut", json_incref(cut));
    json_decref(cut);
    if (t->locked)
        json_put(o, "locked", json_of_text(t->locked));
}

static void progress_put(json_t *o, const struct stint_status *t)
{
    if (t->percent < 0 && !t->progress)
        return;
    json_t *p = json_new_object();
    json_put(p, "percent",
             t->percent >= 0 ? json_of_real(t->percent) : json_null());
    json_put(p, "text", json_of_text(t->progress ? t->progress : ""));
    json_put(o, "progress", p);
}

/* Adds the options with which the task was queued. */
static void options_put(json_t *o, const struct stint_status *t)
{
    const char *name;
    json_t *v, *options = json_loads(t->options, JSON_ALLOW_NUL, NULL);
    json_object_foreach (options, name, v)
        json_put(o, name, json_incref(v));
    json_decref(options);
}

json_t *task_json(const struct stint_status *t, const struct task_json *how)
{
    json_t *o = json_new_object();
    /* begin generated: task */
    json_put(o, "id", json_of_text(t->id));
    json_put(o, "function", json_of_text(t->function));
    json_put(o, "task_name", json_of_text(t->task_name));
    json_put(o, "group_name", json_of_text(t->group_name));
    json_put(o, "status", json_of_text(t->status));
    json_put(o, "kind", json_of_text(t->kind));
    payload_put(how, o, t);
    json_put(o, "queued_time", json_of_time(t->queued_time_ms));
    json_put(o, "start_time", json_of_time(t->start_time_ms));
    json_put(o, "stop_time", json_of_time(t->stop_time_ms));
    json_put(o, "next_run_time", json_of_time(t->next_run_time_ms));
    json_put(o, "last_run_time", json_of_time(t->last_run_time_ms));
    json_put(o, "times_run", json_of_number(t->times_run));
    json_put(o, "times_failed", json_of_number(t->times_failed));
    json_put(o, "worker", json_of_text(t->worker));
    json_put(o, "reason", json_of_text(t->reason));
    /* end generated: task */
    options_put(o, t);
    progress_put(o, t);
    if (how->flags & STINT_WITH_OUTPUT) {
        value_put(how, o, "result", t->result);
        size_put(o, t->result_bytes);
        json_put(o, "output", json_of_text(t->output));
        json_put(o, "error_class", json_of_text(t->error_class));
        if (t->state)
            value_put(how, o, "state", t->state);
    }
    if (how->flags & (STINT_WITH_OUTPUT | TASK_JSON_ERROR))
        json_put(o, "error", json_of_text(t->error));
    if (how->flags & STINT_WITH_OUTPUT && t->unread_signals)
        value_put(how, o, "unread_signals", t->unread_signals);
    if (how->flags & STINT_WITH_RUNS) {
        json_t *runs = json_new_array();
        for (size_t i = 0; i < t->n_runs; i++)
            json_add(runs, run_json(&t->runs[i], how));
        json_put(o, "runs", runs);
    }
    return o;
}

json_t *errors_json(const struct stint_errors *errors)
{
    json_t *o = json_new_object();
    for (size_t i = 0; i < errors->n && i < STINT_ERRORS_MAX; i++)
        if (!json_object_get(o, errors->at[i].field))
            json_put(o, errors->at[i].field, json_of_text(errors->at[i].text));
    return o;
}

/* ---- The rest ------------------------------------------------------------------ */

json_t *worker_json(const struct stint_worker_status *w)
{
    json_t *o = json_new_object();
    json_put(o, "name", json_of_text(w->name));
    json_put(o, "host", json_of_text(w->host));
    json_put(o, "pid", json_of_number(w->pid));
    json_put(o, "groups", json_of_text(w->groups));
    json_put(o, "status", json_of_text(w->status));
    json_put(o, "concurrency", json_of_number(w->concurrency));
    json_put(o, "running", json_of_number(w->running));
    json_put(o, "version", json_of_text(w->version));
    release_put(o, "release", w->name);
    json_put(o, "started", json_of_time(w->started_ms));
    json_put(o, "heartbeat_age_ms", json_of_number(w->heartbeat_age_ms));
    json_put(o, "shown", json_of_text(w->shown));
    json_put(o, "functions", json_of_text(w->functions));
    json_put(o, "load", w->load < 0 ? json_null() : json_of_real(w->load));
    json_put(o, "skew_ms", json_of_number(w->skew_ms));
    json_put(o, "reconnects", json_of_number(w->reconnects));
    json_put(o, "leases_lost", json_of_number(w->leases_lost));
    json_put(o, "outbox", json_of_number(w->outbox));
    json_put(o, "calls", json_of_number(w->calls));
    json_put(o, "calls_us", json_of_number(w->calls_us));
    json_put(o, "reaped", json_of_number(w->reaped));
    json_put(o, "reaper_calls", json_of_number(w->reaper_calls));
    json_put(o, "rss_kb", json_of_number(w->rss_kb));
    json_t *runs = json_loads(w->runs ? w->runs : "[]", 0, NULL);
    json_put(o, "runs",
             json_is_array(runs) ? json_incref(runs) : json_new_array());
    json_decref(runs);
    json_t *troubles = json_new_array();
    for (int64_t i = 0; i < w->n_troubles; i++)
        json_add(troubles, json_of_text(w->troubles[i]));
    json_put(o, "troubles", troubles);
    json_put(o, "busy", json_of_number(w->busy));
    if (w->is_loading)
        json_put(o, "loading", json_true());
    json_t *left = json_new_array();
    for (int64_t i = 0; i < w->n_standings; i++)
        if (w->standings[i].stands_back)
            json_add(left, json_of_text(w->standings[i].function));
    if (json_array_size(left) > 0)
        json_put(o, "stands_back_from", json_incref(left));
    json_decref(left);
    return o;
}

static json_t *series_json(const int64_t *counts, size_t n)
{
    json_t *a = json_new_array();
    for (size_t i = 0; i < n; i++)
        json_add(a, json_of_number(counts[i]));
    return a;
}

json_t *failure_json(const struct stint_failure *f)
{
    json_t *o = json_new_object();
    json_put(o, "function", json_of_text(f->function));
    json_put(o, "error_digest", json_of_text(f->error_digest));
    json_put(o, "error", json_of_text(f->error));
    json_put(o, "locked", json_boolean(f->locked));
    json_put(o, "count", json_of_number(f->count));
    json_put(o, "runs", json_of_number(f->runs));
    json_put(o, "retrying", json_of_number(f->retrying));
    json_put(o, "failed_runs", json_of_number(f->failed_runs));
    json_put(o, "limit_key", json_of_text(f->limit_key));
    json_put(o, "limit_count", json_of_number(f->limit_count));
    json_put(o, "first_time", json_of_time(f->first_ms));
    json_put(o, "first_release", json_of_text(f->first_release));
    json_put(o, "last_time", json_of_time(f->last_ms));
    json_put(o, "group_name", json_of_text(f->group_name));
    json_put(o, "id", json_of_text(f->id));
    json_put(o, "hours", series_json(f->hours, STINT_FAILURE_HOURS));
    json_put(o, "days", series_json(f->days, STINT_FAILURE_DAYS));
    return o;
}

json_t *counts_json(const struct stint_counts *c)
{
    json_t *o = json_new_object();
    json_put(o, "group_name", json_of_text(c->group));
    json_put(o, "queued", json_of_number(c->queued));
    json_put(o, "assigned", json_of_number(c->assigned));
    json_put(o, "running", json_of_number(c->running));
    json_put(o, "completed", json_of_number(c->completed));
    json_put(o, "failed", json_of_number(c->failed));
    json_put(o, "timeout", json_of_number(c->timeout));
    json_put(o, "stopped", json_of_number(c->stopped));
    json_put(o, "expired", json_of_number(c->expired));
    json_put(o, "complete", json_boolean(c->is_complete));
    return o;
}

json_t *kinds_json(void)
{
    json_t *o = json_new_object();
    for (int i = 0; i < TASK_KINDS; i++)
        json_put(o, task_kinds[i], json_of_number(0));
    return o;
}

void kinds_json_add(const char *kind, int64_t tasks, void *o)
{
    json_t *n = json_object_get(o, kind);
    json_integer_set(n, json_integer_value(n) + tasks);
}

json_t *late_json(const struct stint_late *l)
{
    json_t *o = json_new_object();
    json_put(o, "group_name", json_of_text(l->group_name));
    json_put(o, "reason", json_of_text(l->reason));
    json_put(o, "name", json_of_text(*l->name ? l->name : NULL));
    json_put(o, "tasks", json_of_number(l->tasks));
    json_put(o, "wait_s", json_of_seconds(l->wait_ms));
    json_put(o, "age_s", json_of_seconds(l->age_ms));
    json_put(o, "complete", json_boolean(l->is_complete));
    return o;
}

json_t *release_json(const struct stint_release *r)
{
    json_t *o = json_new_object();
    json_put(o, "release", json_of_text(r->name));
    json_put(o, "first_seen", json_of_time(r->first_seen_ms));
    json_put(o, "workers", json_of_number(r->workers));
    if (r->load_error != NULL) {
        json_put(o, "load_error", json_of_text(r->load_error));
        json_put(o, "load_error_time", json_of_time(r->load_error_ms));
    }
    return o;
}

json_t *event_json(const struct stint_event *e)
{
    json_t *o = json_new_object();
    json_put(o, "cursor", json_of_text(e->cursor));
    json_put(o, "group_name", json_of_text(e->group_name));
    json_put(o, "at", json_of_time(e->at_ms));
    json_put(o, "verb", json_of_text(e->verb));
    json_put(o, "id", json_of_text(e->task_id));
    json_put(o, "function", json_of_text(e->function));
    json_put(o, "status", json_of_text(e->status));
    json_put(o, "worker", json_of_text(e->worker));
    json_put(o, "fence", json_of_number(e->fence));
    return o;
}

int breaker_json_add(const struct stint_breaker *b, void *functions)
{
    json_t *o = json_new_object();
    json_put(o, "function", json_of_text(b->function));
    json_put(o, "state", json_of_text(b->is_open ? "open" : "closing"));
    json_put(o, "since", json_of_time(b->since_ms));
    json_put(o, "next_trial",
             b->is_open ? json_of_time(b->next_ms) : json_null());
    json_put(o, "tasks_held", json_of_number(b->n_held));
    json_put(o, "digest", json_of_text(b->digest));
    json_put(o, "task_id", json_of_text(b->task_id));
    json_add(functions, o);
    return 0;
}

json_t *breakers_json(int64_t failures, double window_s, json_t *functions)
{
    json_t *o = json_new_object();
    json_put(o, "failures", json_of_number(failures));
    json_put(o, "window", json_of_seconds((int64_t)(window_s * 1000 + 0.5)));
    json_put(o, "functions", functions);
    return o;
}

const char *finding_word(const struct stint_finding *f)
{
    static const char *const words[] = {"ok", "warning", "fault", "unknown"};
    return words[f->state];
}

json_t *finding_json(const struct stint_finding *f)
{
    json_t *o = json_new_object();
    json_put(o, "name", json_of_text(f->name));
    json_put(o, "state", json_of_text(finding_word(f)));
    json_put(o, "text", json_of_text(f->text));
    json_put(o, "advice", json_of_text(f->advice));
    json_put(o, "code", json_of_text(f->trouble ? f->trouble->code : NULL));
    if (f->trouble && f->trouble->cause)
        json_put(o, "cause", json_of_text(f->trouble->cause));
    return o;
}

json_t *trouble_json(const struct stint_trouble *t)
{
    json_t *o = json_new_object();
    json_put(o, "code", json_of_text(t->code));
    json_put(o, "severity", json_of_text(t->severity));
    json_put(o, "shard", json_of_text(t->shard));
    json_put(o, "group_name", json_of_text(t->group_name));
    json_put(o, "subject", json_of_text(t->subject));
    json_put(o, "name", json_of_text(t->name));
    json_put(o, "text", json_of_text(t->text));
    json_put(o, "remedy", json_of_text(t->remedy));
    json_put(o, "error", json_of_text(t->error));
    if (t->cause)
        json_put(o, "cause", json_of_text(t->cause));
    return o;
}

json_t *batch_json(const struct stint_batch *b)
{
    json_t *o = json_new_object();
    json_put(o, "batch", json_of_text(b->name));
    json_put(o, "status", json_of_text(b->status));
    json_put(o, "total", json_of_number(b->total));
    json_put(o, "pending", json_of_number(b->pending));
    json_put(o, "completed", json_of_number(b->completed));
    json_put(o, "failed", json_of_number(b->failed));
    json_put(o, "timeout", json_of_number(b->timeout));
    json_put(o, "stopped", json_of_number(b->stopped));
    json_put(o, "expired", json_of_number(b->expired));
    json_put(o, "deleted", json_of_number(b->deleted));
    json_put(o, "rate", json_of_real(b->rate));
    json_put(o, "remaining_s",
             b->remaining_s < 0
                 ? json_null()
                 : json_of_seconds((int64_t)(b->remaining_s * 1000)));
    json_put(o, "created", json_of_time(b->created_ms));
    json_put(o, "ended", json_of_time(b->ended_ms));
    return o;
}

json_t *batch_deleted_json(const char *name)
{
    json_t *o = json_new_object();
    json_put(o, "batch", json_of_text(name));
    json_put(o, "status", json_of_text("deleted"));
    return o;
}

static json_t *setting_json(int64_t n)
{
    return n == STINT_LIMIT_NONE ? json_of_text("none") : json_of_known(n);
}

json_t *limit_json(const struct stint_limit *t)
{
    json_t *o = json_new_object();
    json_put(o, "limit", json_of_text(t->name));
    json_put(o, "running", setting_json(t->running));
    json_put(o, "rate", setting_json(t->rate));
    json_put(o, "per",
             t->per_s < 0 ? json_null()
                          : json_of_seconds((int64_t)(t->per_s * 1000 + 0.5)));
    json_put(o, "burst", setting_json(t->burst));
    json_put(o, "waiting", setting_json(t->waiting));
    json_put(o, "weight", setting_json(t->weight));
    json_put(o, "tasks_running", json_of_number(t->n_running));
    json_put(o, "tasks_ready", json_of_number(t->n_ready));
    json_put(o, "tasks_waiting", json_of_number(t->n_waiting));
    json_put(o, "tasks_started", json_of_number(t->n_started));
    if (t->is_paused)
        json_put(o, "paused", json_true());
    if (t->held_s > 0)
        json_put(o, "held", json_of_seconds((int64_t)(t->held_s * 1000 + 0.5)));
    return o;
}

void filter_json_hide(json_t *filter)
{
    static const char *const names[] = {"text", "error"};
    for (size_t i = 0; i < 2 && keyring_path() != NULL; i++)
        if (json_object_get(filter, names[i]) != NULL)
            json_object_set_new(filter, names[i], json_string("(hidden)"));
}

static json_t *schedule_runs_json(const struct stint_schedule *c)
{
    json_t *runs = json_new_array();
    for (size_t i = 0; i < c->n_runs; i++) {
        json_t *run = json_new_object();
        json_put(run, "status", json_of_text(c->runs[i].status));
        json_put(run, "duration", json_of_seconds(c->runs[i].duration_ms));
        json_put(run, "retried", json_boolean(c->runs[i].is_retried));
        json_add(runs, run);
    }
    return runs;
}

json_t *schedule_json(json_t *o, const struct stint_schedule *c)
{
    json_put(o, "trouble", json_of_text(c->trouble));
    json_put(o, "last_status",
             json_of_text(c->n_runs ? c->runs[0].status : NULL));
    json_put(o, "last_success_time", json_of_time(c->last_success_ms));
    json_put(o, "usual_duration",
             c->usual_ms < 0 ? json_null() : json_of_seconds(c->usual_ms));
    json_put(o, "recent_runs", schedule_runs_json(c));
    json_put(o, "owner", json_of_text(c->owner));
    json_put(o, "move", json_of_text(c->move));
    return o;
}

json_t *sync_change_json(const struct stint_sync_change *c)
{
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(c->id));
    json_put(o, "group_name", json_of_text(c->group_name));
    json_put(o, "change", json_of_text(c->change));
    json_put(o, "from_group", json_of_text(c->from_group));
    json_put(o, "after_run", json_boolean(c->is_after_run));
    json_put(o, "error", json_of_text(c->error));
    return o;
}
