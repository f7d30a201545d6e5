/* SPDX-License-Identifier: MIT */
/* A worker that fails a function at once is the fastest one, and would take most
 * of its tasks. So after a *row* of failures with one error it *stands back*: it
 * leaves the function to the other workers, and takes only *trials*, at a falling
 * pace. Each part of a group forbids that if most of its workers have had the same
 * row (lua/features/fleet/standing.lua), and the worker goes on in such a part.
 *
 * This file follows the runs and the answers. decide/standing.c says when to ask
 * and how much room is left, and calls/stand_back.c asks.
 *
 * The rule that must not break: this only decides which tasks the worker takes.
 * It changes no report, so no task runs more often because of it. */
#include "held/standing.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "task/standing_words.h"
#include "text/name_map.h"

#define PAUSE_MIN_MS   1000
#define PROBLEM_TRIALS 3    /* so many must fail before people are told */
#define REFUSAL_MS     1000 /* how long a "no" of Redis holds */
/* After so long without a run, no task has been waiting for the worker. */
#define IDLE_MS 60000

/* Returns the function of a run that counts, and otherwise NULL. */
static struct task_type *type_of(const struct worker *w, const struct held *h)
{
    return h->config != w->config || h->is_cast || w->config->standings.is_off
               ? NULL
               : &w->config->types[h->type - w->config->types];
}

bool standing_is_back(const struct task_type *t, const struct worker_group *g)
{
    return t->standing.stage == STANDING_BACK &&
           !group_refuses(g, &t->standing);
}

static void trial_put_off(const struct worker *w, struct standing *s)
{
    s->may_try = false;
    s->trial_mono_ms = w->clock.mono_ms() + s->pause_ms;
}

/* Makes it a problem that the worker stands back, or ends that problem. */
static void problem_set(struct worker *w, struct task_type *t, bool is_problem)
{
    struct standing *s = &t->standing;
    char key[TROUBLE_KEY_CAP];
    if (s->is_problem == is_problem)
        return;
    s->is_problem = is_problem;
    s->is_unready |= !s->has_succeeded;
    w->fleet.due_mono_ms = 0; /* Publish it at once. */
    /* A name may be too long for a key. */
    snprintf(key, sizeof(key), "stand_back/%016" PRIx64, name_hash(t->name));
    if (is_problem)
        trouble_set(w, key,
                    TROUBLE_STANDS_BACK "%s: its trials keep failing, while "
                                        "other workers complete their runs",
                    t->name);
    else
        trouble_clear(w, key);
}

void standing_end(struct worker *w, struct task_type *t, const char *why)
{
    struct standing *s = &t->standing;
    problem_set(w, t, false);
    if (s->stage == STANDING_BACK)
        log_info(w->log, log_event("stand_back"), log_text("function", t->name),
                 log_text("cause", why), log_text("text", "it is over"));
    w->config->standings.n_back -= s->stage == STANDING_BACK;
    s->stage = STANDING_IN;
    s->tried_mono_ms = 0;
    s->may_try = s->must_ask = false;
}

/* ---- Runs ---------------------------------------------------------------- */

static void row_forget(struct standing *s)
{
    s->row = 0;
    s->pause_ms = s->stalled_mono_ms = 0;
}

void standing_note_begin(struct worker *w, const struct held *h)
{
    struct task_type *t = w->config->standings.has_rows ? type_of(w, h) : NULL;
    if (t == NULL)
        return;
    struct standing *s = &t->standing;
    /* Nothing has completed only because there was nothing to run. */
    if (s->stalled_mono_ms != 0 &&
        w->clock.mono_ms() > s->stalled_mono_ms + IDLE_MS)
        row_forget(s);
    if (!s->may_try || !standing_is_back(t, h->group))
        return;
    if (s->tried_mono_ms == 0)
        s->tried_mono_ms = h->run_mono_ms;
    trial_put_off(w, s);
}

static void success_note(struct worker *w, struct task_type *t)
{
    struct standing *s = &t->standing;
    if (s->stage == STANDING_BACK)
        s->ask_mono_ms = 0;
    standing_end(w, t, "a run has succeeded");
    row_forget(s);
    if (s->is_unready)
        w->fleet.due_mono_ms = 0;
    s->is_unready = false;
    s->has_succeeded = true;
}

static void failure_note(struct worker *w, struct standing *s,
                         const struct held *h, const char *digest)
{
    int64_t now_ms = w->clock.mono_ms();
    /* This is no trial. It must not put off those in the other parts. */
    if (s->stage == STANDING_BACK && group_refuses(h->group, s))
        return;
    if (strncmp(s->digest, digest, ERROR_DIGEST_LEN) != 0) {
        snprintf(s->digest, sizeof(s->digest), "%s", digest);
        s->row = 0;
        s->was_refused = s->must_ask = false;
        s->ask_mono_ms = 0;
    }
    s->row = MIN(s->row + 1, STANDING_ROW);
    s->key = h->record.seal;
    if (s->stalled_mono_ms != 0)
        s->stalled_mono_ms = now_ms;
    if (s->tried_mono_ms != 0 && h->run_mono_ms >= s->tried_mono_ms) {
        s->has_failed_trial = true;
        snprintf(s->trial_id, sizeof(s->trial_id), "%s", h->run.id);
        s->trial_group = h->group->shown;
        s->pause_ms = MIN(2 * s->pause_ms, STANDING_LONG_MS);
        s->ask_mono_ms = 0;
        trial_put_off(w, s);
    } else if (s->stage == STANDING_IN && s->row == STANDING_ROW) {
        s->must_ask = w->config->standings.has_rows = true;
        /* A worker that expects another "no" does not wait for it. */
        if (!s->was_refused)
            s->stage = STANDING_ASKING;
    }
}

void standing_note_end(struct worker *w, const struct held *h,
                       const struct run_result *r)
{
    struct task_type *t = type_of(w, h);
    if (t == NULL || r->outcome == RUN_STOPPED)
        return;
    if (r->outcome == RUN_FAILED || r->outcome == RUN_TIMEOUT)
        failure_note(w, &t->standing, h, strchr(h->status, '#') + 1);
    else if (t->standing.row > 0 || !t->standing.has_succeeded)
        success_note(w, t);
}

/* ---- Answers ------------------------------------------------------------- */

static void standing_begin(struct worker *w, struct task_type *t)
{
    struct standing *s = &t->standing;
    log_warn(w->log, log_event("stand_back"), log_text("function", t->name),
             log_text("text", "it keeps failing here with one error, so this "
                              "worker leaves it to the others"));
    s->stage = STANDING_BACK;
    w->config->standings.n_back++;
    s->was_refused = false;
    s->pause_ms = MAX(s->pause_ms, PAUSE_MIN_MS);
    s->has_failed_trial = false;
    s->n_counted_trials = 0;
    s->completed_before = s->completed_at_trial = s->completed;
    s->completed_mono_ms = w->clock.mono_ms();
    trial_put_off(w, s);
}

/* A failed trial says something about this worker only if others have completed
 * the function since the trial before. */
static void trials_judge(struct worker *w, struct task_type *t)
{
    struct standing *s = &t->standing;
    if (s->has_failed_trial) {
        s->n_counted_trials += s->completed > s->completed_at_trial;
        s->completed_at_trial = s->completed;
        s->has_failed_trial = false;
    }
    if (s->n_counted_trials >= PROBLEM_TRIALS &&
        s->completed >= s->completed_before + STANDING_ROW)
        problem_set(w, t, true);
}

void standing_hear_part(struct worker_group *g, struct task_type *t,
                        bool is_allowed)
{
    struct standing *s = &t->standing;
    size_t at = (size_t)(g - g->worker->groups.at);
    s->answers.n_yes += is_allowed;
    s->is_listed |= is_allowed;
    if (group_refuses(g, s) != is_allowed)
        return; /* It has said the same before. */
    s->refusing[at / 8] ^= (uint8_t)(1 << at % 8);
    s->n_refusing += is_allowed ? -1 : 1;
    if (s->stage == STANDING_BACK) { /* We name other functions to it now. */
        g->offer.has_functions = 0;
        g->is_hungry = 1;
    }
}

void standing_hear(struct worker *w, struct task_type *t)
{
    struct standing *s = &t->standing;
    const struct standing_answers *a = &s->answers;
    int64_t now_ms = w->clock.mono_ms();
    bool was_stalled = s->stalled_mono_ms != 0;
    if (a->n_lost == 0 && a->completed != s->completed) {
        s->completed = a->completed;
        s->completed_mono_ms = now_ms;
        s->stalled_mono_ms = 0;
    }
    if (s->stage == STANDING_IN && s->row < STANDING_ROW)
        return; /* The row has ended meanwhile. */
    /* A part that does not answer keeps the worker where it is. */
    bool is_allowed = a->n_lost > 0 ? s->stage == STANDING_BACK : a->n_yes > 0;
    if (!is_allowed || s->stalled_mono_ms != 0) {
        standing_end(w, t, "too few other workers are sound, or it is off");
        s->was_refused = true;
        s->ask_mono_ms =
            was_stalled && s->stalled_mono_ms == 0 ? 0 : now_ms + REFUSAL_MS;
        return;
    }
    if (s->stage != STANDING_BACK)
        standing_begin(w, t);
    trials_judge(w, t);
    s->ask_mono_ms = now_ms + w->times.heartbeat_ms;
}
