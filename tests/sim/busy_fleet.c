/* SPDX-License-Identifier: MIT */
/* The workers of a busy fleet, and their executor. Each function has processes
 * of its own, which may be fewer than the slots, or none. The first worker can
 * run every task. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "busy.h"
#include "err.h"

#define LASTS_MS 15000

struct busy_run {
    struct busy_run *next;
    struct sim_life *life;
    struct busy_task *task;
    struct run *run; /* NULL once it has ended */
    int is_broken;   /* It fails by the fault of that name. */
};

/* ---- Runs ---------------------------------------------------------------- */

static void run_end(struct sim *s, struct busy_run *r,
                    const struct run_result *result)
{
    struct run *run = r->run;
    if (run == NULL || r->life->dead)
        return;
    r->run = NULL;
    s->busy->workers[r->life->slot].n_live[r->task->function] -=
        !r->task->is_broadcast;
    if (result->outcome != RUN_STOPPED)
        r->task->due_ms = r->task->place_ms = 0;
    sim_standing_note_end(r->life, run, result->outcome);
    held_on_done(run, result, &r->life->worker);
}

/* Single tasks correct their cost at the rate, or hold their customer's limit. */
static void limit_tell(struct busy_task *t, struct run_result *result)
{
    t->holds = result->outcome == RUN_FAILED && busy_is_customer(t->limit);
    if (t->holds) {
        result->retry = RETRY_AFTER;
        result->retry_ms = BUSY_HOLD_MS;
        result->held_limit = "customer";
    } else if (busy_is_rated(t->limit) && strcmp(t->cause, "backlog") != 0) {
        t->extra_cost = t->id[4] % 3 - 1;
        result->spent = json_pack("{s:i}", "api", 1 + t->extra_cost);
    }
}

static void run_on_time(struct sim *s, void *arg)
{
    struct busy_run *r = arg;
    const struct busy_task *t = r->task;
    enum busy_course course = t->n_runs == 1 ? t->course : COMPLETES;
    struct run_result result = {.outcome = RUN_COMPLETED};
    if (r->is_broken)
        result = (struct run_result){.outcome = RUN_FAILED, .error = "broken"};
    else if (course == FAILS || t->function == BILLING ||
             (t->function == MAIL && s->busy->fixed_ms == 0))
        result = (struct run_result){.outcome = RUN_FAILED, .error = "down"};
    else if (course == PAUSES)
        result = (struct run_result){
            .outcome = RUN_CONTINUED,
            .again = {.after_ms = 3600000, .for_signal = 1}};
    if (r->run != NULL && !r->life->dead)
        limit_tell(r->task, &result);
    run_end(s, r, &result);
    json_decref(result.spent);
}

static void run_on_kill(struct sim *s, void *arg)
{
    run_end(s, arg, &(struct run_result){.outcome = RUN_STOPPED});
}

static int64_t run_length(struct sim *s, const struct busy_task *t)
{
    uint64_t kind = sim_random(s, 100);
    if (t->course == LASTS && t->n_runs == 1)
        return LASTS_MS;
    return kind < 70   ? sim_between(s, 20, 300)
           : kind < 97 ? sim_between(s, 300, 1200)
                       : sim_between(s, 3000, 8000);
}

/* In half of the seeds, the broken worker has to go on in one of its groups. */
int busy_forbids_standing(const struct sim *s, int named)
{
    return s->faults & FAULT_BROKEN &&
           (int)(s->seed % (2 * SIM_NAMED)) == named;
}

/* Redis counts a dead worker until its lease ends, and a "no" holds for a second. */
static int may_stand_back(const struct sim_life *life)
{
    const struct sim *s = life->sim;
    int64_t settled_ms = s->now_ms - 2 * s->heartbeat_ms - 1200;
    return busy_is_served(s) && s->busy->workers[0].begin_ms < settled_ms &&
           s->busy->workers[life->slot].begin_ms < settled_ms;
}

static void executor_start(struct executor *base, struct run *run)
{
    struct sim_life *life = ((struct sim_executor *)base)->life;
    struct sim *s = life->sim;
    struct busy_task *t = busy_find(s, run->id);
    struct busy_run *r = malloc(sizeof(*r));
    check(r != NULL);
    /* Other tasks may wait for the single ones, or follow their course. */
    int is_broken =
        strcmp(t->cause, "backlog") == 0 && sim_is_broken(life, run->function);
    *r = (struct busy_run){s->busy->runs, life, t, run, is_broken};
    if (t->function == ALPHA &&
        !(is_broken && busy_forbids_standing(s, t->named)))
        sim_standing_count_victim(life, is_broken && may_stand_back(life));
    s->busy->runs = run->slot = r;
    sim_trace(s, "%s: runs %s of %s in %s (%s)", life->worker.name, t->id,
              run->function, sim_groups[t->part], t->cause);
    if (!t->is_broadcast) { /* A broadcast takes no slot. */
        busy_check_start(s, life->slot, t);
        s->busy->workers[life->slot].n_live[t->function]++;
    }
    t->n_runs++;
    t->extra_cost = t->holds = 0;
    s->n_runs++;
    sim_push(s, s->now_ms + (is_broken ? 1 : run_length(s, t)), run_on_time, r);
}

static void executor_stop(struct executor *base, struct run *run, int at_once)
{
    struct sim *s = ((struct sim_executor *)base)->life->sim;
    (void)at_once;
    sim_push(s, s->now_ms, run_on_kill, run->slot);
}

static void executor_room(struct executor *base, struct room_query *q)
{
    const struct sim_life *life = ((struct sim_executor *)base)->life;
    const struct busy *b = life->sim->busy;
    const struct busy_worker *w = &b->workers[life->slot];
    int f = 0;
    while (strcmp(b->functions[f], q->function) != 0)
        f++;
    q->is_down = w->rooms[f] == 0;
    q->n_taken = w->n_live[f];
    q->n = w->rooms[f] - w->n_live[f];
}

static int64_t executor_tick(struct executor *base, int64_t now_mono_ms)
{
    (void)base, (void)now_mono_ms;
    return INT64_MAX;
}

static const struct executor_ops busy_ops = {.name = "busy",
                                             .start = executor_start,
                                             .stop = executor_stop,
                                             .room = executor_room,
                                             .tick = executor_tick};

/* ---- Workers ------------------------------------------------------------- */

static void worker_draw(struct sim *s, struct busy_worker *w, int is_first)
{
    int has_few = sim_chance(s, 300), lacks = !is_first && sim_chance(s, 500);
    w->slots = (int)sim_between(s, 1, 4);
    w->prefetch = sim_chance(s, 350) ? (int)sim_between(s, 1, 4) : 0;
    for (int i = 0; i < SIM_NAMED; i++)
        w->weights[i] = sim_chance(s, 300) ? 3 : 1;
    if (!is_first && sim_chance(s, 200))
        w->weights[sim_random(s, SIM_NAMED)] = 0;
    for (int f = 0; f < NOBODY; f++) {
        w->knows[f] = !lacks || f == MAIL || sim_chance(s, 400);
        w->rooms[f] = has_few && sim_chance(s, 600)
                          ? (int)sim_between(s, is_first, 2)
                          : w->slots;
        w->is_tight |= w->knows[f] && w->rooms[f] < w->slots;
    }
}

void busy_fleet_draw(struct sim *s)
{
    s->n_workers = (int)sim_between(s, s->faults & FAULT_BROKEN ? 2 : 1, 3);
    /* The ledger expects no breaker for the function that the fault fails. */
    s->busy->has_breakers &= !(s->faults & FAULT_BROKEN);
    s->busy->is_reversed = sim_chance(s, 500);
    for (int i = 0; i < s->n_workers; i++)
        worker_draw(s, &s->busy->workers[i], i == 0);
}

static int no_function(stint_run *run, void *arg)
{
    (void)run, (void)arg;
    abort(); /* The executor is simulated. */
}

void busy_configure(struct sim_life *life)
{
    struct busy *b = life->sim->busy;
    struct busy_worker *w = &b->workers[life->slot];
    struct config *c = &life->config;
    struct stint_err err = {0};
    config_init(c);
    for (int f = 0; f < BUSY_FUNCTIONS; f++) {
        if (!w->knows[f])
            continue;
        check(config_add_function(c, b->functions[f], no_function, NULL, NULL,
                                  &err) == 0);
    }
    for (int i = 0; i < c->n_types; i++) {
        c->types[i].runs_on = EXECUTOR_PROGRAM;
        c->types[i].pool = &w->pools[i];
    }
    for (int i = 0; i < SIM_NAMED; i++) {
        int named = b->is_reversed ? SIM_NAMED - 1 - i : i;
        for (int n = 0; n < w->weights[named]; n++)
            check(config_add_group(c, sim_groups[named], &err) == 0);
    }
    c->concurrency = w->slots;
    c->casts = 1;
}

void busy_fill(struct sim_life *life)
{
    struct busy_worker *w = &life->sim->busy->workers[life->slot];
    life->worker.slots.prefetch = w->prefetch;
    life->worker.times.shutdown_ms = 200;
    life->programs.base.ops = &busy_ops;
    w->begin_ms = life->sim->now_ms;
    w->n_vain = life->sim->busy->n_vain = 0;
    if (life->sim->busy->n_tasks > 0)
        life->sim->busy->n_excused += BUSY_CALLS_OF_START;
    w->shared_ms = 0;
    memset(w->n_live, 0, sizeof(w->n_live));
    for (int i = 0; i < life->sim->busy->n_tasks; i++)
        life->sim->busy->tasks[i].n_passed[life->slot] = 0;
}

int busy_could_run(const struct sim *s, int slot, const struct busy_task *t)
{
    const struct busy_worker *w = &s->busy->workers[slot];
    const struct sim_life *life = s->workers[slot];
    if (life == NULL || life->worker.stop.n_asked > 0 ||
        s->now_ms < w->begin_ms + 2 * s->heartbeat_ms)
        return 0;
    if (t->rec.status[0] == 'A' ? strcmp(t->rec.worker, life->worker.name) != 0
                                : t->rec.lost && life->worker.held.suspects)
        return 0;
    return w->weights[t->named] > 0 && w->knows[t->function] &&
           w->n_live[t->function] < w->rooms[t->function] &&
           !sim_stands_back(life, s->busy->functions[t->function], t->part);
}

int busy_is_served(const struct sim *s)
{
    return s->workers[0] != NULL && s->workers[0]->worker.stop.n_asked == 0 &&
           s->now_ms > s->busy->workers[0].begin_ms + 2 * s->heartbeat_ms;
}

int busy_has_free_slot(const struct busy_worker *w)
{
    int n = 0;
    for (int f = 0; f < BUSY_FUNCTIONS; f++)
        n += w->n_live[f];
    return n < w->slots;
}

void busy_fleet_end(struct sim *s)
{
    while (s->busy->runs != NULL) {
        struct busy_run *r = s->busy->runs;
        s->busy->runs = r->next;
        free(r);
    }
}
