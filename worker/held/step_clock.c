/* SPDX-License-Identifier: MIT */
/* The timeout of a workflow's run. Each step gets the whole timeout, and so
 * does each stretch of code between steps. Waiting for Redis does not count.
 *
 * A timeout ends the whole run, so the time is up only when all steps under way
 * are late. Otherwise a healthy step would be cut short, and would run again.
 * A late step may also have waited for an earlier one, as for its thread. So
 * the run gets one more timeout when such an earlier step ends.
 *
 * Meanwhile the log and Redis are told which step is late. Redis is also told
 * of a step that is only slow, because it stores no step that is under way.
 *
 * Once the time is up, the clock does not change any more. So it still has the
 * late steps when the run has ended, and held/step_end.c can fail them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"

/* The timeout of a step that is a call. A call queues and reads its children
 * with a client of its own, which gives up sooner than this when Redis is
 * away. */
#define CALL_MS 300000

/* A step is slow after one to two times this. So one look finds all the steps
 * that have become slow within that time. */
#define SLOW_MS 1000

static int is_up(const struct step_clock *clock, int64_t now_ms)
{
    return clock->due_ms != 0 && now_ms >= clock->due_ms;
}

/* Returns when the first step becomes late beside a healthy one. */
static int64_t late_due_ms(const struct step_clock *clock)
{
    return clock->n_open > 1 && !clock->is_late && clock->saving_ms == 0
               ? clock->first->due_ms
               : INT64_MAX;
}

/* Returns when the first step has to be shown, as late or as slow. */
static int64_t show_due_ms(const struct step_clock *clock)
{
    if (clock->first == NULL || clock->shown != NULL)
        return late_due_ms(clock);
    return sooner(late_due_ms(clock),
                  (clock->first->began_ms / SLOW_MS + 2) * SLOW_MS);
}

static int64_t open_due_ms(const struct step_clock *clock)
{
    int64_t spared_ms = clock->freed_ms + clock->last->timeout_ms;
    return clock->last->due_ms > spared_ms ? clock->last->due_ms : spared_ms;
}

/* Tells the executor when the run times out. */
static void due_update(struct held *h)
{
    struct worker *w = h->step.caller->worker;
    struct step_clock *clock = &h->step.caller->clock;
    struct executor *e = h->config->executors[h->type->runs_on];
    clock->due_ms = clock->saving_ms != 0         ? INT64_MAX
                    : clock->last != NULL         ? open_due_ms(clock)
                    : h->step.caller->n_calls > 0 ? INT64_MAX
                                                  : clock->stretch_due_ms;
    if (e->ops->set_due != NULL)
        e->ops->set_due(e, &h->run, clock->due_ms);
    if (show_due_ms(clock) < w->steps.show_mono_ms) {
        w->steps.show_mono_ms = show_due_ms(clock);
        worker_wake(w);
    }
}

/* ---- The steps under way ------------------------------------------------- */

static void open_add(struct step_clock *clock, const struct step_ask *ask,
                     int64_t timeout_ms, int64_t now_ms)
{
    struct open_step *step = malloc(sizeof(*step)), *before = clock->last;
    check(step != NULL);
    step->is_call = ask->op == STEP_OP_BEGIN_CALL;
    step->began_ms = now_ms;
    step->timeout_ms = timeout_ms;
    step->due_ms = now_ms + timeout_ms + (step->is_call ? CALL_MS : 0);
    strcpy(step->name, ask->name);
    strcpy(step->detail, ask->detail);
    while (before != NULL && before->due_ms > step->due_ms)
        before = before->prev;
    step->prev = before;
    step->next = before != NULL ? before->next : clock->first;
    *(before != NULL ? &before->next : &clock->first) = step;
    *(step->next != NULL ? &step->next->prev : &clock->last) = step;
    clock->n_open++;
}

static void open_remove(struct step_clock *clock, const char *name,
                        int64_t now_ms)
{
    struct open_step *step = clock->first;
    while (step != NULL && strcmp(step->name, name) != 0)
        step = step->next;
    if (step == NULL)
        return;
    if (step != clock->last && step->began_ms <= clock->last->began_ms)
        clock->freed_ms = now_ms;
    if (step == clock->shown) {
        clock->shown = NULL;
        clock->is_late = 0;
        clock->has_news = 1;
    }
    *(step->prev != NULL ? &step->prev->next : &clock->first) = step->next;
    *(step->next != NULL ? &step->next->prev : &clock->last) = step->prev;
    clock->n_open--;
    free(step);
}

void step_clock_close(struct step_clock *clock)
{
    for (struct open_step *step = clock->first, *next; step; step = next) {
        next = step->next;
        free(step);
    }
    *clock = (struct step_clock){0};
}

/* ---- What moves the clock ------------------------------------------------ */

void step_clock_hear(const struct worker *w, struct held *h,
                     const struct step_ask *ask)
{
    struct step_clock *clock = &h->step.caller->clock;
    int64_t now_ms = w->clock.mono_ms();
    if (is_up(clock, now_ms))
        return;
    enum step_op op = ask != NULL ? ask->op : STEP_OP_LOAD;
    if (op == STEP_OP_BEGIN && clock->n_open == 0)
        clock->began_ms = now_ms;
    if ((op == STEP_OP_BEGIN || op == STEP_OP_BEGIN_CALL) &&
        clock->n_open < JOURNAL_STEPS_MAX)
        open_add(clock, ask,
                 ask->timeout_ms > 0 ? ask->timeout_ms : h->run.timeout_ms,
                 now_ms);
    if (op == STEP_OP_COMPLETE || op == STEP_OP_FAIL || op == STEP_OP_JOIN ||
        op == STEP_OP_ABANDON)
        open_remove(clock, ask->name, now_ms);
    clock->stretch_due_ms = now_ms + h->run.timeout_ms;
    due_update(h);
}

void step_clock_set_saving(const struct worker *w, struct held *h,
                           int is_saving)
{
    if (h->step.caller == NULL)
        return;
    struct step_clock *clock = &h->step.caller->clock;
    int64_t now_ms = w->clock.mono_ms();
    if (is_up(clock, now_ms) || is_saving == (clock->saving_ms != 0))
        return;
    if (!is_saving) {
        int64_t waited_ms = now_ms - clock->saving_ms;
        for (struct open_step *step = clock->first; step; step = step->next)
            step->due_ms += waited_ms;
        clock->stretch_due_ms += waited_ms;
        clock->freed_ms += waited_ms;
    }
    clock->saving_ms = is_saving ? now_ms : 0;
    due_update(h);
}

/* ---- Steps that are slow, or late beside others -------------------------- */

static void first_show(struct worker *w, struct held *h, int64_t now_ms)
{
    struct step_clock *clock = &h->step.caller->clock;
    clock->shown = clock->first;
    clock->is_late = late_due_ms(clock) <= now_ms;
    clock->has_news = 1;
    if (clock->is_late)
        log_warn(w->log, log_event("late_step"), log_text("id", h->run.id),
                 log_text("function", h->run.function),
                 log_text("step", clock->first->name),
                 log_s("timeout_s", clock->first->timeout_ms),
                 log_text("text", "it is over its timeout, and is cancelled "
                                  "when the steps beside it have ended"));
    held_on_progress(&h->run, w);
}

int64_t step_clock_tick(struct worker *w, int64_t now_ms)
{
    int64_t *next_ms = &w->steps.show_mono_ms;
    if (now_ms < *next_ms)
        return *next_ms;
    *next_ms = INT64_MAX;
    for (struct held *h = w->held.in[HELD_RUNNING].first; h; h = h->next) {
        if (h->step.caller == NULL || is_up(&h->step.caller->clock, now_ms))
            continue;
        if (show_due_ms(&h->step.caller->clock) <= now_ms)
            first_show(w, h, now_ms);
        *next_ms = sooner(*next_ms, show_due_ms(&h->step.caller->clock));
    }
    return *next_ms;
}

int step_clock_news(struct held *h, char *words, size_t cap)
{
    if (h->step.caller == NULL)
        return 0;
    struct step_clock *clock = &h->step.caller->clock;
    int has_news = clock->has_news;
    clock->has_news = 0;
    if (clock->shown != NULL)
        snprintf(words, cap, "%s %s", clock->is_late ? "late" : "slow",
                 clock->shown->name);
    return has_news;
}
