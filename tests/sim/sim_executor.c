/* SPDX-License-Identifier: MIT */
/* Runs that only take time, and the ledger of them: who ran what under which
 * fence, from when to when, and how Redis took the fence away. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

#define FLOW_RUN_MS_MAX 20000

/* ---- The ledger --------------------------------------------------------- */

/* By ticket: parts of broadcasts have the same ids and fences again. */
struct sim_run *sim_run_find(struct sim *s, const char *id, const char *ticket)
{
    struct sim_run *r = s->runs;
    while (r != NULL &&
           (strcmp(r->ticket, ticket) != 0 || strcmp(r->task->id, id) != 0))
        r = r->next;
    return r;
}

/* What assign gave out. */
struct sim_run *sim_run_note(struct sim *s, struct sim_task *t,
                             struct sim_life *life)
{
    struct sim_run *r = calloc(1, sizeof(*r));
    check(r != NULL);
    r->task = t;
    r->fence = t->rec.fence;
    r->has_cronline = t->cronline != NULL;
    r->missed = t->rec.missed;
    memcpy(r->ticket, t->rec.ticket, sizeof(r->ticket));
    r->life = life;
    r->given_ms = s->now_ms;
    const struct task_type *type =
        life->dead
            ? NULL
            : config_find(&life->config, t->function, strlen(t->function));
    r->needs_inputs = type != NULL && type->collect.tasks > 0 &&
                      type->runs_on == EXECUTOR_PROGRAM && t->rec.parents > 0;
    r->next = s->runs;
    s->runs = r;
    return r;
}

void sim_run_end(struct sim *s)
{
    while (s->runs != NULL) {
        struct sim_run *r = s->runs;
        s->runs = r->next;
        free(r);
    }
}

/* ---- Running ------------------------------------------------------------ */

static const char *const outcome_words[] = {[RUN_COMPLETED] = "COMPLETED",
                                            [RUN_FAILED] = "FAILED",
                                            [RUN_TIMEOUT] = "TIMEOUT",
                                            [RUN_STOPPED] = "STOPPED",
                                            [RUN_CONTINUED] = "CONTINUED"};

static void run_note_end(struct sim *s, struct sim_run *r,
                         enum run_outcome outcome, const char *why)
{
    r->end_ms = s->now_ms;
    r->outcome = outcome;
    if (r->run->collection != NULL)
        sim_collect_note_end(s, r);
    sim_trace(s, "%s: run of %s %" PRIu64 " ends: %s%s", r->life->worker.name,
              r->task->id, r->fence, outcome_words[outcome], why);
}

/* The worker hears of it: later, if it is stopped. */
static void run_deliver(struct sim *s, void *arg)
{
    struct sim_run *r = arg;
    struct run *run = r->run;
    if (run == NULL || sim_worker_defers(r->life, run_deliver, r))
        return;
    struct run_result result = {.outcome = r->outcome, .again = r->again};
    const char *locked = sim_seal_locked(run->parents);
    char text[60];
    if (r->outcome == RUN_COMPLETED && sim_chance(s, 500)) {
        result.result = text;
        result.result_len =
            (size_t)snprintf(text, sizeof(text), "{\"of\":\"%s\"}", r->ticket);
        r->has_result = !r->task->options.discard_results;
    } else if (r->outcome != RUN_COMPLETED && r->outcome != RUN_CONTINUED) {
        r->is_parted |=
            r->outcome == RUN_FAILED && (locked != NULL || r->flow.is_locked);
        result.error = locked != NULL ? locked
                       : r->is_broken ? "this worker is broken"
                                      : "as the seed wants";
        result.has_exit = r->signal != 0 ? 2 : 0;
        result.signal = r->signal;
        if (r->is_final && r->outcome == RUN_FAILED && r->signal == 0)
            result.retry = RETRY_NEVER;
        result.gives_up = result.retry == RETRY_NEVER && r->flow.gives_up;
    }
    if (run->collection !=
        NULL) /* a worker that was stopped has cancelled more */
        sim_collect_note_end(s, r);
    r->run = NULL;
    r->executor->n_live--;
    sim_standing_note_end(r->life, run, r->outcome);
    held_on_done(run, &result, &r->life->worker);
}

/* A process goes on while its worker is stopped; a thread does not. */
void sim_run_finish(struct sim *s, void *arg)
{
    struct sim_run *r = arg;
    if (r->end_ms != 0 || r->run == NULL ||
        (r->is_thread && sim_worker_defers(r->life, sim_run_finish, r)))
        return;
    run_note_end(s, r, r->outcome, "");
    run_deliver(s, r);
}

/* A worker that leaves waits for its threads, but not for ever. */
static int64_t run_length(struct sim *s, int is_thread)
{
    uint64_t kind = sim_random(s, 10);
    if (kind < 5)
        return sim_between(s, 0, 30);
    if (kind < 9)
        return sim_between(s, 20, s->heartbeat_ms);
    return is_thread ? sim_between(s, 1000, 4000)
                     : sim_between(s, s->heartbeat_ms, 4 * s->heartbeat_ms);
}

/* So long it waits for its process, as pools.c tells of it. */
static int64_t run_wait(struct sim *s, struct run *run)
{
    uint64_t *dice = sim_dice(s, FEATURE_SLOW_AT);
    if (dice == NULL || !dice_chance(dice, 300))
        return 0;
    run->late_ms = (int64_t)dice_random(dice, 500);
    run->deadline_wall_ms += run->late_ms;
    return run->late_ms;
}

struct sim_run *sim_run_begin(struct sim_executor *e, struct run *run)
{
    struct sim_life *life = e->life;
    struct sim *s = life->sim;
    const struct held *held = (struct held *)run; /* its first member */
    struct sim_run *r = sim_run_find(s, run->id, held->record.ticket);
    sim_trace(s, "%s: runs %s %" PRIu64, life->worker.name, run->id,
              run->fence);
    if (r == NULL)
        sim_fail(s, "%s runs %s, which nobody gave it", life->worker.name,
                 run->id);
    sim_check_run_start(s, r, life);
    sim_seal_start(s, r, run);
    if (!e->is_thread) /* C functions see no results */
        sim_inputs_check(s, r, run->parents);
    r->start_ms = s->now_ms;
    return r;
}

static void executor_start(struct executor *base, struct run *run)
{
    struct sim_executor *e = (struct sim_executor *)base;
    struct sim *s = e->life->sim;
    struct sim_run *r = run->collection != NULL
                            ? sim_collect_begin(e, run->collection)
                            : sim_run_begin(e, run);
    r->run = run;
    r->executor = e;
    r->is_thread = e->is_thread;
    int64_t length = run_length(s, e->is_thread);
    uint64_t dice = sim_random(s, 100);
    r->outcome = dice < 75   ? RUN_COMPLETED
                 : dice < 96 ? RUN_FAILED
                             : RUN_TIMEOUT;
    if (run->collection == NULL)
        sim_breaker_start(s, r);
    r->is_broken = sim_is_broken(e->life, run->function);
    if (r->is_broken) {
        r->outcome = RUN_FAILED;
        length %= 3;
    }
    if (length >= run->timeout_ms && !e->is_thread) {
        length = run->timeout_ms;
        r->outcome = RUN_TIMEOUT;
    }
    if (r->outcome == RUN_FAILED && !e->is_thread && sim_chance(s, 300))
        r->signal = SIGTERM; /* perhaps its worker is about to get it, too */
    if (!e->is_thread)
        length += run_wait(s, run);
    int is_flow =
        run->collection == NULL && !e->is_thread && flow_is_drawn(s, r->task);
    /* A workflow ends its run itself, unless a failure or its timeout comes first. */
    if (is_flow && r->outcome == RUN_COMPLETED) {
        length = run->timeout_ms < FLOW_RUN_MS_MAX ? run->timeout_ms
                                                   : FLOW_RUN_MS_MAX;
        r->outcome = RUN_TIMEOUT;
    }
    if (run->collection == NULL)
        sim_steps_start(s, r, length);
    if (is_flow)
        flow_run_start(s, r);
    run->slot = r;
    e->n_live++;
    s->n_runs++;
    sim_push(s, s->now_ms + length, sim_run_finish, r);
}

void sim_executor_strike(struct sim_life *life)
{
    struct sim *s = life->sim;
    for (struct sim_run *r = s->runs; r != NULL; r = r->next)
        if (r->life == life && r->run != NULL && r->end_ms == 0 &&
            !r->is_thread && sim_chance(s, 500)) {
            r->outcome = RUN_FAILED;
            r->signal = SIGTERM;
            sim_push(s, s->now_ms + sim_between(s, 0, 20), sim_run_finish, r);
        }
}

static void run_on_kill(struct sim *s, void *arg)
{
    struct sim_run *r = arg;
    if (r->end_ms != 0 || r->run == NULL)
        return;
    run_note_end(s, r, RUN_STOPPED, ", killed");
    run_deliver(s, r);
}

/* A thread cannot be killed: its function returns when it does. */
static void executor_stop(struct executor *base, struct run *run, int at_once)
{
    struct sim_executor *e = (struct sim_executor *)base;
    struct sim *s = e->life->sim;
    struct sim_run *r = run->slot;
    if (!e->is_thread)
        sim_push(s, s->now_ms + sim_between(s, 0, at_once ? 2 : 500),
                 run_on_kill, r);
}

/* Now and then there is something new: something else each time. */
static int executor_news(struct executor *base, struct run *run,
                         struct run_news *news)
{
    struct sim_executor *e = (struct sim_executor *)base;
    struct sim *s = e->life->sim;
    uint64_t *dice = sim_dice(s, FEATURE_OUTPUT_AT);
    const struct sim_run *r = run->slot;
    if (dice == NULL || !dice_chance(dice, 700))
        return 0;
    return buf_printf(news->output, "so far %s %" PRId64, r->ticket,
                      s->now_ms) >= 0;
}

static int64_t executor_tick(struct executor *base, int64_t now_mono_ms)
{
    (void)base, (void)now_mono_ms;
    return INT64_MAX; /* ends are events of the seed */
}

static void executor_close(struct executor *base)
{
    struct sim_executor *e = (struct sim_executor *)base;
    check(e->n_live == 0);
}

static const struct executor_ops sim_executor_ops = {.name = "sim",
                                                     .start = executor_start,
                                                     .stop = executor_stop,
                                                     .tick = executor_tick,
                                                     .close = executor_close,
                                                     .news = executor_news,
                                                     .stepped =
                                                         flow_run_stepped};

void sim_executor_init(struct sim_executor *e, struct sim_life *life,
                       int is_thread)
{
    *e = (struct sim_executor){
        .base.ops = &sim_executor_ops, .life = life, .is_thread = is_thread};
}

void sim_executor_kill(struct sim_life *life)
{
    struct sim *s = life->sim;
    for (struct sim_run *r = s->runs; r != NULL; r = r->next) {
        if (r->life != life || r->run == NULL)
            continue;
        if (r->end_ms == 0)
            run_note_end(s, r, RUN_STOPPED, ", with its worker");
        r->executor->n_live--;
        r->run = NULL;
    }
}
