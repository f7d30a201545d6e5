/* SPDX-License-Identifier: MIT */
/* The history of one task: its events as far back as the group's stream goes,
 * and its runs before that. */
#include <stdlib.h>
#include <string.h>

#include <stint/stint.h>

#include "api.h"
#include "api_json.h"

enum {
    EVENTS_MAX = 1000, /* Only the newest events are shown. */
    /* An event and a record that one script has written are at most this far
     * apart. */
    APART_MS = 1000,
    /* The most calls, each of which reads a bounded number of events. */
    LOOKS_MAX = 200,
};

struct moment {
    int64_t at_ms;
    size_t order; /* breaks ties between equal times */
    int64_t fence;
    bool is_noted; /* It was matched to a failure without a run. */
    json_t *o;
};

struct timeline {
    size_t n, first; /* `at` becomes a ring once it is full. */
    bool has_begun;  /* The event that queued the task is among them. */
    struct moment at[EVENTS_MAX];
};

static json_t *moment_json(int64_t at_ms, const char *verb, const char *status,
                           const char *worker, int64_t fence)
{
    json_t *o = json_new_object();
    json_put(o, "at", json_of_time(at_ms));
    json_put(o, "verb", json_of_text(verb));
    json_put(o, "status", json_of_text(status));
    json_put(o, "worker", json_of_text(worker));
    json_put(o, "fence", json_of_number(fence));
    json_put(o, "text", json_of_text(""));
    return o;
}

static int event_note(const struct stint_event *e, void *arg)
{
    struct timeline *t = arg;
    size_t at = t->n;
    if (t->n < EVENTS_MAX)
        t->n++;
    else {
        at = t->first;
        t->first = (t->first + 1) % EVENTS_MAX;
        json_decref(t->at[at].o);
        t->has_begun = false;
    }
    t->at[at] = (struct moment){
        .at_ms = e->at_ms,
        .fence = e->fence,
        .o = moment_json(e->at_ms, e->verb, e->status, e->worker, e->fence)};
    if (!strcmp(e->verb, "queue_task")) /* The task with this id begins here. */
        t->has_begun = true;
    return 0;
}

/* Reads the events of the task. LOOKS_MAX calls read over 100,000 entries. In a
 * longer stream the newest are missed. */
static int events_note(stint *s, const struct stint_status *task,
                       struct timeline *t, struct stint_err *err)
{
    struct stint_events_options o = STINT_EVENTS_OPTIONS_INIT;
    char cursor[STINT_CURSOR_LEN + 1] = "", before[STINT_CURSOR_LEN + 1];
    o.group = task->group_name;
    o.task_id = task->id;
    o.limit = EVENTS_MAX;
    for (int i = 0; i < LOOKS_MAX; i++) {
        size_t n = t->n, first = t->first;
        memcpy(before, cursor, sizeof before);
        o.after = before[0] ? before : NULL;
        if (stint_events(s, &o, event_note, t, cursor, err))
            return -1;
        if (t->n == n && t->first == first && !strcmp(before, cursor))
            break;
    }
    return 0;
}

/* ---- Runs ------------------------------------------------------------------ */

static int64_t run_fence(const struct stint_run_status *r)
{
    const char *at = strrchr(r->run_id, '@');
    return at ? strtoll(at + 1, NULL, 10) : 0;
}

static bool is_end_of_run(const json_t *o)
{
    static const char *const verbs[] = {"report", "recover", "release"};
    const char *verb = json_string_value(json_object_get(o, "verb"));
    for (size_t i = 0; verb && i < sizeof verbs / sizeof *verbs; i++)
        if (!strcmp(verbs[i], verb))
            return true;
    return false;
}

/* Adds the run's error to its events. Returns false if the run has no events.
 * Later events, such as a requeue, have the same fence, but do not tell how the
 * run ended. */
static bool run_is_noted(struct timeline *t, const struct stint_run_status *r)
{
    bool found = false;
    for (size_t i = 0; i < t->n; i++) {
        if (t->at[i].fence != run_fence(r) || t->at[i].fence == 0)
            continue;
        const char *status =
            json_string_value(json_object_get(t->at[i].o, "status"));
        found |=
            is_end_of_run(t->at[i].o) || (status && !strcmp(status, "RUNNING"));
        if (r->error && is_end_of_run(t->at[i].o))
            json_put(t->at[i].o, "text", json_of_text(r->error));
    }
    return found;
}

static void moment_add(struct timeline *t, int64_t at_ms, json_t *o)
{
    if (t->n == EVENTS_MAX || at_ms == 0) {
        json_decref(o);
        return;
    }
    t->at[t->n].at_ms = at_ms;
    t->at[t->n].fence = 0;
    t->at[t->n].is_noted = true;
    t->at[t->n++].o = o;
}

/* A failure without a run has no fence, so its event is found by its time. */
static void failure_note(struct timeline *t, const struct stint_run_status *r)
{
    json_t *text = json_of_text(r->error ? r->error : "");
    for (struct moment *m = t->at; m < t->at + t->n; m++) {
        const char *status = json_string_value(json_object_get(m->o, "status"));
        if (!m->is_noted && status && !strcmp(status, r->status) &&
            !is_end_of_run(m->o) &&
            llabs(m->at_ms - r->stop_time_ms) < APART_MS) {
            m->is_noted = true;
            json_put(m->o, "text", text);
            return;
        }
    }
    const char *verb = strcmp(r->status, "EXPIRED") ? "settle" : "expire";
    json_t *end = moment_json(r->stop_time_ms, verb, r->status, "", 0);
    json_put(end, "text", text);
    moment_add(t, r->stop_time_ms, end);
}

static void runs_note(const struct stint_status *task, struct timeline *t)
{
    for (size_t i = task->n_runs; i-- > 0;) {
        const struct stint_run_status *r = &task->runs[i];
        if (!r->start_time_ms && !r->worker[0]) {
            failure_note(t, r);
            continue;
        }
        if (run_is_noted(t, r))
            continue;
        moment_add(t, r->start_time_ms,
                   moment_json(r->start_time_ms, "start", "RUNNING", r->worker,
                               run_fence(r)));
        json_t *end = moment_json(r->stop_time_ms, "report", r->status,
                                  r->worker, run_fence(r));
        json_put(end, "text", json_of_text(r->error ? r->error : ""));
        moment_add(t, r->stop_time_ms, end);
    }
}

/* ---- The answer ------------------------------------------------------------ */

static int moment_compare(const void *a, const void *b)
{
    const struct moment *x = a, *y = b;
    if (x->at_ms != y->at_ms)
        return x->at_ms < y->at_ms ? -1 : 1;
    return x->order < y->order ? -1 : x->order > y->order;
}

static json_t *timeline_json(struct timeline *t)
{
    json_t *o = json_new_object(), *events = json_new_array();
    for (size_t i = 0; i < t->n; i++)
        t->at[i].order = (i + t->n - t->first) % t->n;
    qsort(t->at, t->n, sizeof *t->at, moment_compare);
    for (size_t i = 0; i < t->n; i++)
        json_add(events, t->at[i].o);
    t->n = 0;
    json_put(o, "events", events);
    json_put(o, "complete", json_boolean(t->has_begun));
    return o;
}

int api_task_timeline(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_status *task =
        stint_task_status(s, call_query(c, "group_name"), call_segment(c, "id"),
                          STINT_WITH_OUTPUT | STINT_WITH_RUNS, err);
    if (!task)
        return -1;
    struct timeline *t = calloc(1, sizeof *t);
    int rc = t ? events_note(s, task, t, err) : -1;
    if (!t)
        *err = (struct stint_err){STINT_NOMEM, "out of memory"};
    if (!rc) {
        runs_note(task, t);
        call_json(c, 200, timeline_json(t));
    }
    for (size_t i = 0; t && i < t->n; i++)
        json_decref(t->at[i].o);
    free(t);
    stint_status_free(task);
    return rc;
}
