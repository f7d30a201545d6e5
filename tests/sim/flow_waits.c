/* SPDX-License-Identifier: MIT */
/* A model of when a workflow goes on. Several of its steps may wait at once:
 * - It is due when its first sleep or wait for a signal ends, whatever its
 *   children do. A signal wakes it if a step waits for one.
 * - If one call waits and nothing else, it goes on when all of its children have
 *   ended, and no sooner. Otherwise the end of any child makes it due.
 * - A child's end may move it to the front of its queue.
 * - Nothing wakes it before a new start_time.
 * - The retry of a step is one more wait, also if the run is reported as failed.
 * - While a step waits for its limits, each other wait still ends on time.
 * - Only a pause waits for children. Any other retry or a lost run does not. */
#include <string.h>
#include <sys/param.h>

#include "sim.h"

#define NO_DEADLINE_MS 315576000000 /* as in features/workflows/workflows.lua */

static struct flow_step *step_at(struct sim_task *t)
{
    struct flow_journal *j = &t->steps.journal;
    return j->waits.at != 0 ? &j->steps[j->waits.at - 1] : NULL;
}

static int is_kind(const struct flow_step *step, const char *kind)
{
    return strcmp(step->kind, kind) == 0;
}

/* ---- During the run ------------------------------------------------------ */

/* A workflow stands at its first wait for a signal, or else at the sleep that ends
 * first. */
static int comes_first(const struct flow_step *a, const struct flow_step *b)
{
    if (is_kind(b, "signal") || is_kind(a, "call"))
        return 0;
    return is_kind(a, "signal") || is_kind(b, "call") ||
           a->until_ms < b->until_ms;
}

void flow_waits_note(struct sim_task *t, const struct flow_step *step,
                     int64_t now_ms)
{
    struct flow_waits *w = &t->steps.journal.waits;
    const struct flow_step *other = step_at(t);
    int64_t due_ms = step->until_ms ? step->until_ms : now_ms + NO_DEADLINE_MS;
    w->has_branches |= other != NULL && other != step;
    if (other == NULL || comes_first(step, other))
        w->at = (int)(step - t->steps.journal.steps) + 1;
    if (!is_kind(step, "call") && (w->due_ms == 0 || due_ms < w->due_ms))
        w->due_ms = due_ms;
}

int flow_waits_for_retry(const struct flow_step *step, int64_t now_ms)
{
    return step->until_ms > now_ms && !step->is_hurried && step->n_tries > 0;
}

void flow_waits_note_retry(struct sim_task *t, const struct flow_step *step,
                           int64_t now_ms)
{
    struct flow_waits *w = &t->steps.journal.waits;
    int64_t due_ms =
        flow_waits_for_retry(step, now_ms) ? step->until_ms : now_ms;
    if (w->retry_at_ms == 0 || due_ms < w->retry_at_ms)
        w->retry_at_ms = due_ms;
}

void flow_waits_join(struct sim_task *t, struct sim_task *child)
{
    struct flow_waits *w = &t->steps.journal.waits;
    int is_known = child == NULL;
    w->is_misplaced |= child == NULL;
    for (int i = 0; i < w->n_joined; i++)
        is_known |= w->joined[i] == child;
    if (!is_known)
        w->joined[w->n_joined++] = child;
}

/* ---- The pause ----------------------------------------------------------- */

/* Returns a bit for each joined child that has ended or is gone now. */
static unsigned ended_now(const struct flow_waits *w)
{
    unsigned ended = 0;
    for (int i = 0; i < w->n_joined; i++)
        if (!w->joined[i]->exists || w->joined[i]->ended != NULL)
            ended |= 1u << i;
    return ended;
}

/* May the workflow go on, now that these children have ended? */
static int are_enough(const struct flow_waits *w, unsigned ended)
{
    return w->has_branches ? ended != 0 : ended == (1u << w->n_joined) - 1;
}

void flow_waits_put_off(struct sim_task *t)
{
    struct flow_waits *w = &t->steps.journal.waits;
    w->is_wakable = 0;
    w->is_put_off = 1;
}

/* Returns 1 if the workflow is due, perhaps with a place before the others. */
static int is_woken(const struct sim *s, const struct sim_task *t)
{
    return t->steps.journal.waits.has_branches && t->rec.status[0] == 'Q' &&
           strstr(t->text, " listens=") != NULL &&
           t->rec.next_ms <= sim_redis_ms(s) &&
           t->rec.next_ms >=
               MIN(sim_limits_value(t->text, " begin=") - 1, sim_redis_ms(s));
}

static int64_t pause_due(const struct sim *s, struct sim_task *t)
{
    struct flow_waits *w = &t->steps.journal.waits;
    const struct flow_step *step = step_at(t);
    int64_t now_ms = sim_redis_ms(s);
    w->has_paused = 1;
    if (w->retry_at_ms != 0 && (w->due_ms == 0 || w->retry_at_ms < w->due_ms))
        w->due_ms = w->retry_at_ms;
    if (w->refused && w->due_ms == 0)
        w->due_ms = now_ms + NO_DEADLINE_MS;
    w->has_branches |= w->retry_at_ms != 0 || w->refused;
    if (step != NULL && is_kind(step, "signal")) {
        w->is_wakable = step->status == FLOW_OPEN && t->steps.named.n == 0;
        if (!w->is_wakable)
            return now_ms;
    }
    /* The news of a child's end may have come, or still be under way. */
    int may_have_news =
        w->ended || w->is_misplaced || (w->n_joined > 0 && s->back_at_ms != 0);
    for (int i = 0; i < w->n_joined; i++) { /* in the same report */
        const struct sim_task *child = w->joined[i];
        if ((child->judged != NULL || child->changed == s->n_calls) &&
            (w->due_ms <= now_ms || w->ended) && is_woken(s, t))
            return t->rec.next_ms;
        may_have_news |= child->judged != NULL;
    }
    if (w->due_ms <= now_ms || (may_have_news && t->rec.next_ms == now_ms))
        return now_ms;
    if (may_have_news && s->back_ms > 0 && t->rec.next_ms < w->due_ms)
        return t->rec.next_ms; /* It came before the clock went back. */
    int is_endless = step != NULL && step->until_ms == 0 &&
                     w->due_ms > now_ms + NO_DEADLINE_MS / 2;
    return is_endless ? now_ms + NO_DEADLINE_MS : w->due_ms;
}

/* Returns the place of a workflow in the line of its step's limits. Its other waits
 * end at due_ms. */
static int64_t line_due(struct sim *s, const struct sim_task *t, int64_t due_ms)
{
    const struct flow_waits *w = &t->steps.journal.waits;
    int64_t now_ms = sim_redis_ms(s);
    int64_t until_ms = sim_limits_value(t->text, " wanttill=");
    if (*t->rec.status != 'Q' || t->rec.is_ending)
        return due_ms;
    if (!flow_limits_are_awaited(t) && w->n_joined == 0 && t->moved_ms == 0 &&
        !t->was_stopping && t->redo_ms == 0)
        sim_fail(s, "%s does not wait for its step's limits: %s", t->id,
                 t->text);
    if (flow_limits_are_awaited(t) && due_ms < now_ms + NO_DEADLINE_MS / 2 &&
        (until_ms == 0 || until_ms > due_ms))
        sim_fail(s, "the limits of a step hold up another branch of %s: %s",
                 t->id, t->text);
    return MIN(sim_limits_value(t->text, " wantsince="), now_ms);
}

int64_t flow_waits_paused(struct sim *s, struct sim_task *t)
{
    const struct flow_waits *w = &t->steps.journal.waits;
    int64_t due_ms = pause_due(s, t);
    if (w->refused && due_ms > sim_redis_ms(s))
        due_ms = line_due(s, t, due_ms);
    if (t->moved_ms == 0 || t->begin_ms <= sim_redis_ms(s))
        return due_ms;
    if (w->is_wakable || (w->n_joined > 0 && t->rec.next_ms == t->moved_ms))
        due_ms = t->moved_ms;
    flow_waits_put_off(t);
    return due_ms;
}

int flow_waits_signalled(struct sim_task *t, int64_t now_ms)
{
    struct flow_waits *w = &t->steps.journal.waits;
    int64_t until_ms = w->is_wakable ? step_at(t)->until_ms : -1;
    if (w->has_branches && t->rec.status[0] == 'R' && step_at(t) != NULL &&
        is_kind(step_at(t), "signal") && now_ms < w->due_ms)
        w->due_ms = now_ms;
    if (until_ms != 0 && until_ms < now_ms)
        return 0;
    w->is_wakable = 0;
    return 1;
}

int flow_waits_is_cut_short(const struct sim *s, const struct sim_task *t)
{
    return is_woken(s, t) && t->before.next_ms > t->rec.next_ms;
}

/* ---- After each call ----------------------------------------------------- */

/* Makes all retries due, if the call has moved a workflow that waits for one. */
static int retries_hurry(const struct sim_call_view *c, struct sim_task *t)
{
    struct flow_journal *j = &t->steps.journal;
    if (j->waits.retry_at_ms == 0 || strstr(t->text, " retryat=") != NULL)
        return 0;
    j->waits.retry_at_ms = 0;
    if (strcmp(c->verb, "report") == 0)
        return 0;
    for (int i = 0; i < j->n; i++)
        j->steps[i].is_hurried = 1;
    return 1;
}

/* run-now ends the wait at which the workflow stands. Its end follows a clock that
 * has gone back. */
static void wait_move(const struct sim_call_view *c, struct sim_task *t,
                      int64_t now_ms)
{
    struct flow_step *step = step_at(t);
    if (retries_hurry(c, t) && strcmp(c->verb, "run_now") == 0)
        return;
    if (step == NULL || !t->before.awaits || step->status != FLOW_OPEN ||
        is_kind(step, "call"))
        return;
    if (strcmp(c->verb, "run_now") == 0 && t->before.next_ms > now_ms &&
        (step->until_ms == 0 || step->until_ms > now_ms))
        step->until_ms = now_ms;
    if (strcmp(c->verb, "rewind") == 0 && step->until_ms != 0)
        step->until_ms -= t->before.next_ms - t->rec.next_ms;
    if (strcmp(c->verb, "requeue_task") == 0 && step->until_ms != 0 &&
        t->before.stop_ms > now_ms)
        step->until_ms -= t->before.stop_ms - now_ms;
}

void flow_waits_changed(struct sim *s, const struct sim_call_view *c,
                        struct sim_task *t)
{
    if (sim_is_held(&t->rec) && !sim_is_held(&t->before))
        t->steps.journal.waits = (struct flow_waits){0};
    wait_move(c, t, sim_redis_ms(s));
    if (t->before.awaits == AWAITS_SIGNAL && t->rec.awaits == AWAITS_TIME &&
        (t->rec.next_ms > sim_redis_ms(s) || flow_limits_are_awaited(t)) &&
        !t->steps.journal.waits.is_put_off)
        sim_fail(s, "%s has its signal, but is not due: %s", t->id, t->text);
}

void flow_waits_look(struct sim *s, struct sim_task *t)
{
    struct flow_waits *w = &t->steps.journal.waits;
    w->ended |= ended_now(w);
    w->is_woken |= t->ended != NULL || (w->is_put_off && !t->rec.joins);
    if (!t->exists || t->rec.status[0] != 'Q' || t->rec.is_ending ||
        strstr(t->text, " clears=") != NULL)
        return;
    if (t->rec.joins && (!w->has_paused || w->due_ms != 0))
        sim_fail(s, "the children of %s hold up its %s: %s", t->id,
                 w->has_paused ? "sleep or wait" : "next run", t->text);
    if (!w->has_paused || w->n_joined == 0 || w->is_woken || s->back_at_ms != 0)
        return;
    w->is_woken = !t->rec.joins && !flow_limits_are_awaited(t) &&
                  (w->due_ms == 0 || t->rec.next_ms <= sim_redis_ms(s));
    if (w->is_woken && w->due_ms == 0 && !w->is_misplaced &&
        !are_enough(w, w->ended))
        sim_fail(s, "%s goes on, but its children have not ended: %s", t->id,
                 t->text);
    if (!w->is_woken && are_enough(w, ended_now(w)) && flow_is_all_told(s))
        sim_fail(s, "%s has the children that it waits for, but is not due: %s",
                 t->id, t->text);
}
