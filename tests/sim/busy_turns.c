/* SPDX-License-Identifier: MIT */
/* Bounded waiting, counted in starts. Two heartbeats after a task may start, a
 * worker that could run it starts at most turn_bound() others before it, apart
 * from those that stand before it in its own queue. A worker's groups get their
 * shares, its slots do not stay idle, and it makes few useless calls. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "busy.h"
#include "err.h"

#define WIDE_MAX 8 /* as in worker/decide/rooms.c */

static int is_overdue(const struct sim *s, int64_t since_ms)
{
    return since_ms != 0 && s->now_ms > since_ms + 2 * s->heartbeat_ms;
}

/* ---- Turns --------------------------------------------------------------- */

/* One assign may take as many tasks as the worker holds. Each part of the
 * task's group has one turn, and between two turns the other group has its
 * share. */
static int turn_bound(const struct busy *b, const struct busy_worker *w,
                      const struct busy_task *t)
{
    int held = w->slots + w->prefetch, own = w->weights[t->named];
    int turns = (w->weights[0] + w->weights[1] + own - 1) / own;
    if (t->rec.status[0] == 'A')
        return held;
    return (turns * (t->named == 0 ? b->parts : 1) + 1) * held +
           (w->is_tight ? WIDE_MAX * w->slots : 0);
}

/* Returns how many starts of this kind may come before a task in a line. A round
 * has a turn for each line, also for that of a limit's retries and for those of its
 * two functions, and more by weight.
 * Tasks without limits get as many starts as all lines together. */
static int round_of(enum busy_limit limit)
{
    int turns = limit == GOLD ? BUSY_WEIGHT : 1;
    return 4 * (limit == UNLIMITED ? BUSY_LIMITS + BUSY_WEIGHT : turns);
}

static int goes_before(const struct busy_task *started, struct busy_task *t)
{
    if (t->rec.status[0] != 'Q' || started->part != t->part)
        return 0;
    if (started->rec.lost > 0 || started->priority != t->priority)
        return busy_may_precede(started, t);
    if (busy_is_in_line(t) && t->rec.parked && started->limit == UNLIMITED &&
        started->place_ms <= t->rec.next_ms) { /* It waits in a queue. */
        memset(t->n_before, 0, sizeof(t->n_before));
        return 1;
    }
    if (busy_is_in_line(t) && started->limit == t->limit) {
        memset(t->n_before, 0, sizeof(t->n_before)); /* Another round begins. */
        return 1;
    }
    if (busy_is_in_line(t))
        return (started->limit != UNLIMITED && started->was_parked) ||
               t->n_before[started->limit]++ < round_of(started->limit);
    if (started->limit != UNLIMITED && !started->was_parked)
        return t->n_before[started->limit]++ <
               BUSY_RUNNING; /* Lines get half. */
    if (!busy_may_precede(started, t))
        return 0;
    memset(t->n_before, 0, sizeof(t->n_before));
    return 1;
}

static void turn_count(struct sim *s, int slot, const struct busy_task *started,
                       struct busy_task *t)
{
    int bound = turn_bound(s->busy, &s->busy->workers[slot], t);
    if (++t->n_passed[slot] > bound)
        sim_fail(s,
                 "turns: %s of %s (%s) is %s, and %s has started %d others in "
                 "its turn, the last one %s",
                 t->id, sim_groups[t->part], t->cause,
                 t->rec.status[0] == 'A' ? "ASSIGNED" : "QUEUED",
                 s->workers[slot]->worker.name, t->n_passed[slot], started->id);
}

/* ---- Shares -------------------------------------------------------------- */

/* Returns 1 if each group has more tasks for the worker than the whole fleet can
 * take at once. */
static int has_backlogs(const struct sim *s, int slot)
{
    const struct busy *b = s->busy;
    int n[SIM_NAMED] = {0}, held = 0;
    for (int i = 0; i < s->n_workers; i++)
        held += b->workers[i].slots + b->workers[i].prefetch;
    for (int i = 0; i < b->n_tasks; i++) {
        const struct busy_task *t = &b->tasks[i];
        n[t->named] += t->ready_ms != 0 && t->limit == UNLIMITED &&
                       t->rec.status[0] == 'Q' && busy_could_run(s, slot, t);
    }
    return n[0] > held && n[1] > held;
}

static void share_count(struct sim *s, int slot, const struct busy_task *t)
{
    struct busy_worker *w = &s->busy->workers[slot];
    if (w->is_tight || !has_backlogs(s, slot))
        w->shared_ms = 0;
    else if (w->shared_ms == 0)
        w->shared_ms = s->now_ms;
    if (!is_overdue(s, w->shared_ms)) {
        w->n_shared[0] = w->n_shared[1] = 0;
        return;
    }
    w->n_shared[t->named]++;
    int skew = w->n_shared[0] * w->weights[1] - w->n_shared[1] * w->weights[0];
    if (abs(skew) >
        (w->slots + w->prefetch + 1) * (w->weights[0] + w->weights[1]))
        sim_fail(s, "shares: %s has the shares %d:%d, but has started %d:%d",
                 s->workers[slot]->worker.name, w->weights[0], w->weights[1],
                 w->n_shared[0], w->n_shared[1]);
}

void busy_check_start(struct sim *s, int slot, const struct busy_task *started)
{
    busy_note_ready(s);
    if (s->busy->is_idle)
        busy_idle_check_start(s, started);
    share_count(s, slot, started);
    for (int i = 0; i < s->busy->n_tasks; i++) {
        struct busy_task *t = &s->busy->tasks[i];
        /* Each worker alternates by itself between lines and queues. */
        if (t->ready_ms == 0 ||
            (started->limit == UNLIMITED && busy_is_in_line(t) &&
             !t->rec.parked && !busy_could_run(s, slot, t)))
            continue;
        if (goes_before(started, t))
            memset(t->n_passed, 0, sizeof(t->n_passed));
        else if (is_overdue(s, t->ready_ms) && busy_could_run(s, slot, t))
            turn_count(s, slot, started, t);
    }
}

/* ---- Idle slots ---------------------------------------------------------- */

static void idle_count(struct sim *s, int slot, struct busy_task *t)
{
    int is_idle = t->ready_ms != 0 && busy_could_run(s, slot, t) &&
                  busy_has_free_slot(&s->busy->workers[slot]);
    t->n_idle[slot] = is_idle ? t->n_idle[slot] + 1 : 0;
    if ((t->n_idle[slot] - 1) * (int64_t)BUSY_LOOK_MS > 2 * s->heartbeat_ms)
        sim_fail(s, "idle: %s of %s (%s) waits beside a free slot of %s", t->id,
                 sim_groups[t->part], t->cause, s->workers[slot]->worker.name);
}

void busy_check_idle(struct sim *s)
{
    busy_note_ready(s);
    for (int i = 0; i < s->busy->n_tasks; i++)
        for (int slot = 0; slot < s->n_workers; slot++)
            idle_count(s, slot, &s->busy->tasks[i]);
}

/* ---- Calls --------------------------------------------------------------- */

/* While no task changes, a worker asks each part a few times, and then about
 * once for each heartbeat. */
static void vain_count(struct sim *s, const char *name)
{
    const struct sim_life *life = sim_worker_find(s, name);
    struct busy_worker *w = &s->busy->workers[life->slot];
    int64_t quiet_ms = s->now_ms - s->busy->changed_ms;
    if (s->busy->is_idle && s->now_ms > w->begin_ms + s->heartbeat_ms)
        busy_idle_check_vain(s);
    if (++w->n_vain >
        (s->busy->parts + 1) * (8 + 3 * quiet_ms / s->heartbeat_ms))
        sim_fail(s, "calls: %s has asked %d times in vain in %" PRId64 " ms",
                 name, w->n_vain, quiet_ms);
}

int busy_check_call(struct sim *s, const struct sim_call_view *c,
                    const struct sim_look *look)
{
    if (strcmp(c->verb, "assign") == 0)
        sim_trace(s, "%s: assign %s: %s, prefetch %s, %d functions", c->who,
                  c->key, c->argv[2], c->argv[3], c->argc - 4);
    else
        sim_trace(s, "%s: %s %s", c->who, c->verb, c->key);
    if (c->group < 0 || c->reply->type == REDIS_REPLY_ERROR)
        return 0;
    if (strcmp(c->verb, "why") == 0)
        busy_check_why(s, c);
    if (s->server->m->script.n_writes > 0 && busy_follow(s, c, look)) {
        s->busy->changed_ms = s->now_ms;
        s->busy->n_vain = 0;
        for (int i = 0; i < s->n_workers; i++)
            s->busy->workers[i].n_vain = 0;
        return 1;
    }
    if (strcmp(c->verb, "assign") == 0)
        vain_count(s, c->argv[0]);
    return 0;
}
