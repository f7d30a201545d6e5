/* SPDX-License-Identifier: MIT */
/* Calls for many tasks. To sim_executor.c a call is one run; the ledger also has
 * the run of each task, which is answered during the call or ends with it. */
#include <string.h>

#include "run/collection.h"
#include "sim.h"

void sim_collect_configure(struct sim_life *life)
{
    uint64_t *dice = sim_dice(life->sim, FEATURE_COLLECT_AT);
    for (int i = 0; dice != NULL && i < life->config.n_types; i++) {
        struct task_type *t = &life->config.types[i];
        if (dice_chance(dice, 600))
            t->collect.tasks = (int)dice_between(dice, 1, 6);
        if (dice_chance(dice, 700))
            t->collect.wait_ms = dice_between(dice, 0, 1500);
    }
}

static void member_on_answer(struct sim *s, void *arg)
{
    struct sim_run *r = arg;
    if (r->end_ms != 0 || sim_worker_defers(r->life, member_on_answer, r) ||
        r->member->state != MEMBER_OPEN)
        return;
    int is_well = dice_chance(sim_dice(s, FEATURE_COLLECT_AT), 700);
    r->outcome = is_well ? RUN_COMPLETED : RUN_FAILED;
    r->is_answered = 1;
    member_answer(r->member, &(struct run_result){.outcome = r->outcome});
}

/* A worker with programs takes nothing beyond its slots, but broadcasts. */
static void slots_check(struct sim *s, const struct sim_life *life)
{
    int n = 0;
    for (const struct sim_run *r = s->runs; r != NULL; r = r->next)
        n += r->life == life && r->run != NULL && !strchr(r->task->id, '@');
    if (n >= life->config.concurrency &&
        life->config.executors[EXECUTOR_PROGRAM] != NULL)
        sim_fail(s, "%s begins a call without a slot", life->worker.name);
}

struct sim_run *sim_collect_begin(struct sim_executor *e, struct collection *c)
{
    struct sim *s = e->life->sim;
    uint64_t *dice = sim_dice(s, FEATURE_COLLECT_AT);
    const struct held *first = (struct held *)c->members[0].run;
    struct sim_run *call = NULL;
    sim_trace(s, "%s: calls for %d tasks", e->life->worker.name, c->n);
    if (!first->is_cast)
        slots_check(s, e->life);
    for (int i = 0; i < c->n; i++) {
        const struct held *h = (struct held *)c->members[i].run;
        struct sim_run *r = sim_run_begin(e, c->members[i].run);
        if (call == NULL) {
            call = sim_run_note(s, r->task, e->life);
            call->ticket[0] = '\0';
        }
        if (i >= h->type->collect.tasks ||
            r->task->named != call->task->named ||
            strcmp(r->task->function, call->task->function) != 0 ||
            (c->n > 1 && (h->is_cast || h->record.lost > 0 || h->record.apart)))
            sim_fail(s, "%s does not belong in this call", r->task->id);
        r->call = call;
        r->member = &c->members[i];
        if (dice_chance(dice, 600))
            sim_push(s, s->now_ms + dice_between(dice, 0, 40), member_on_answer,
                     r);
    }
    return call;
}

void sim_collect_note_end(struct sim *s, const struct sim_run *call)
{
    for (struct sim_run *r = s->runs; r != NULL; r = r->next) {
        if (r->call != call)
            continue;
        r->end_ms = call->end_ms;
        if (r->is_answered)
            continue;
        int is_open = r->member->state == MEMBER_OPEN;
        r->outcome = is_open ? call->outcome : r->member->end.outcome;
        r->signal = is_open ? call->signal : 0;
        r->is_parted = is_open && r->member->collection->n > 1 &&
                       (r->outcome == RUN_FAILED || r->outcome == RUN_TIMEOUT);
        if (!is_open && r->outcome == RUN_TIMEOUT &&
            s->now_ms < r->start_ms + r->member->run->timeout_ms)
            sim_fail(s, "%s timed out too early", r->task->id);
    }
}
