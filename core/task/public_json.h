/* SPDX-License-Identifier: MIT */
/* JSON of what libstint returns, for the command line and HTTP. Adding a member
 * here adds it to both. All functions return new references, and never NULL (see
 * text/json_build.h). */
#ifndef STINT_CORE_PUBLIC_JSON_H
#define STINT_CORE_PUBLIC_JSON_H

#include <jansson.h>
#include <stddef.h>
#include <stint/stint.h>

/* A flag beside STINT_WITH_OUTPUT and STINT_WITH_RUNS, for lists. It shows the
 * error of the last run, but not its output. */
enum { TASK_JSON_ERROR = 1 << 16 };

#define JSON_HIDDEN "(hidden)" /* in the place of a value */

/* How much of a task is shown. With 0, there is no limit. */
struct task_json {
    unsigned flags;
    /* Args and vars of more bytes are left out, and "cut" names them. */
    size_t payload_max;
    int depth_max; /* Values with more levels are not shown. */
};
json_t *task_json(const struct stint_status *t, const struct task_json *how);
/* Returns how a task has ended. It has no member `result` if that is large or
 * locked, so that nobody takes it for null. */
json_t *result_json(const struct stint_status *t, const struct task_json *how);
json_t *step_json(const struct stint_step *t, const struct task_json *how);

/* Returns a sentence for each wrong field. Of several for one field, it takes
 * the first. */
json_t *errors_json(const struct stint_errors *errors);
json_t *worker_json(const struct stint_worker_status *w);
/* This stint_breaker_fn adds to a JSON array, which breakers_json then
 * takes. */
int breaker_json_add(const struct stint_breaker *b, void *functions);
json_t *breakers_json(int64_t failures, double window_s, json_t *functions);
json_t *event_json(const struct stint_event *e);
json_t *batch_json(const struct stint_batch *b);
json_t *batch_deleted_json(const char *name);
json_t *failure_json(const struct stint_failure *f);
json_t *counts_json(const struct stint_counts *c);
/* Adds what is known of the runs of a schedule to `o`, the JSON of its task, and
 * returns `o`. */
json_t *schedule_json(json_t *o, const struct stint_schedule *c);
json_t *sync_change_json(const struct stint_sync_change *c);
json_t *late_json(const struct stint_late *l);
/* Returns an object with a count of 0 for each kind of QUEUED task. The
 * stint_kind_fn adds to such an object. */
json_t *kinds_json(void);
void kinds_json_add(const char *kind, int64_t tasks, void *o);
json_t *release_json(const struct stint_release *r);
json_t *limit_json(const struct stint_limit *t);
/* These return a finding of stint_doctor, and the word for its state. */
json_t *finding_json(const struct stint_finding *f);
json_t *trouble_json(const struct stint_trouble *t);
const char *finding_word(const struct stint_finding *f);
/* Returns the result of stint_signal_named: "id", "signal" (WOKEN, KEPT or
 * AGAIN), and "waits_for" unless `awaited` is empty. */
json_t *signal_json(const char *id, int what, const char *awaited);
const char *signal_word(int what);

/* With encryption, hides the members of a filter that quote what tasks carry,
 * for the audit log. */
void filter_json_hide(json_t *filter);

#endif
