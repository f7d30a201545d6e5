/* SPDX-License-Identifier: MIT */
/* A model of workflows that end late. A workflow is *ending* from the call that would
 * have ended it, until its children have ended and its undos have run.
 * - It begins to end only where any other task would end, and keeps that status.
 * - It does not end with an undo that it owes, unless a bug or an undo has failed.
 * - Meanwhile it stores only the steps of its undos, newest first.
 * flow_children.c checks that its children end before it does. */
#include <stdio.h>
#include <string.h>

#include "sim.h"

static int ends_with(const char *name, const char *end)
{
    const char *at = strstr(name, end);
    return at != NULL && strcmp(at, end) == 0;
}

static int has_status(const struct task_state *st, const char *status)
{
    return strcmp(st->status, status) == 0;
}

int flow_is_ending(const struct task_state *st)
{
    return st->is_ending && strchr("QAR", *st->status) != NULL;
}

int flow_has_undos(const struct sim *s, const struct sim_task *t)
{
    const struct sim_kind *k = s->kinds[t - s->tasks];
    /* Each worker draws anew whether a function collects, and a call cannot undo. */
    if (s->has_step_limits && s->features & FEATURE_COLLECT)
        return 0;
    /* The model of schedules and of replaced tasks does not know undos. */
    return (t - s->tasks + s->seed) % 3 != 0 && t->repeats == 1 &&
           t->cronline == NULL && !sim_declares(s) && !t->options.broadcast &&
           k[0].options.unique == NULL && k[1].options.unique == NULL;
}

/* Returns the newest undo that has not completed, or NULL. */
static const struct flow_step *owed_last(struct sim_task *t)
{
    const struct flow_journal *j = &t->steps.journal;
    for (int i = j->n - 1; i >= 0; i--) {
        char name[FLOW_NAME_CAP];
        if (!ends_with(j->steps[i].name, FLOW_OWED))
            continue;
        snprintf(name, sizeof(name), "%c" FLOW_UNDO, *j->steps[i].name);
        const struct flow_step *undo = flow_step_find(t, name);
        if (undo == NULL || undo->status != FLOW_COMPLETED)
            return &j->steps[i];
    }
    return NULL;
}

void flow_undo_stored(struct sim *s, struct sim_task *t, const char *name)
{
    const struct flow_step *step = flow_step_find(t, name);
    if (t->rec.is_ending != ends_with(name, FLOW_UNDO))
        sim_fail(s, "%s stores the step %s: %s", t->id, name, t->text);
    if (!t->rec.is_ending || (step != NULL && step->status != FLOW_OPEN))
        return;
    const struct flow_step *owed = owed_last(t);
    if (owed == NULL || *owed->name != *name)
        sim_fail(s, "%s runs %s out of its turn", t->id, name);
}

void flow_undo_disguise(struct sim_task *t, const char *text)
{
    if (t->before.is_ending || !flow_is_ending(&t->rec))
        return;
    sscanf(strstr(text, " ending="), " ending=%11s", t->flow.ending);
    if (strchr("QAR", *t->before.status) != NULL)
        snprintf(t->rec.status, sizeof(t->rec.status), "%s", t->flow.ending);
}

/* The tries of undos are left to the tests of the verbs. */
static void counters_adopt(struct sim_task *t)
{
    t->n_run = t->rec.times_run;
    t->n_failed = t->rec.times_failed;
    t->n_past = t->rec.times_past;
    t->n_lost = sim_times_lost(t);
    t->n_calm = sim_limits_value(t->text, " calm=");
    t->n_calm = t->n_calm > 0 ? t->n_calm : 0;
}

/* Was the workflow stopped, has it expired, or has it given up? */
static int must_undo(const struct sim_task *t)
{
    return has_status(&t->rec, "STOPPED") || has_status(&t->rec, "EXPIRED") ||
           (sim_is_held(&t->before) && flow_has_given_up(t));
}

int flow_has_given_up(const struct sim_task *t)
{
    return t->reported != NULL && t->reported->flow.gives_up && t->is_final &&
           t->reported->fence == t->rec.fence;
}

static void end_check(struct sim *s, struct sim_task *t)
{
    const struct flow_step *owed = owed_last(t);
    int has_failed =
        t->before.is_ending && sim_is_held(&t->before) && t->rec.is_ending &&
        (has_status(&t->rec, "FAILED") || has_status(&t->rec, "TIMEOUT"));
    if (has_failed)
        return;
    if (owed != NULL && (t->before.is_ending || must_undo(t)))
        sim_fail(s, "%s has ended without %s: %s", t->id, owed->name, t->text);
    if (t->before.is_ending && !has_status(&t->rec, t->flow.ending))
        sim_fail(s, "%s should have ended as %s: %s", t->id, t->flow.ending,
                 t->text);
}

void flow_undo_changed(struct sim *s, struct sim_task *t)
{
    const char *ending = strstr(t->text, " ending=");
    if (ending != NULL && strncmp(t->text, "QUEUED", strlen("QUEUED")) == 0)
        snprintf(t->rec.status, sizeof(t->rec.status), "QUEUED");
    if (t->is_to_stop && (t->repeats != 1 || t->cronline != NULL) &&
        strstr(t->text, " ending=STOPPED") != NULL) /* It does not go on. */
        strcpy(t->flow.ending, "STOPPED");
    if (t->rec.is_ending && !t->before.is_ending)
        t->steps.journal.waits = (struct flow_waits){0};
    if (t->rec.is_ending || t->before.is_ending)
        counters_adopt(t);
    if (s->back_at_ms != 0)
        return;
    if (strchr("QAR", *t->rec.status) != NULL) {
        if (flow_is_ending(&t->before) && !t->rec.is_ending)
            sim_fail(s, "%s was ending, but goes on: %s", t->id, t->text);
    } else if (strchr("QAR", *t->before.status) != NULL) {
        end_check(s, t);
    }
}
