/* SPDX-License-Identifier: MIT */
/* A plain model of limits and their order, as docs/guides/limits.md has them. It knows
 * no lines, tags or timers: it compares each task with each other one. After every
 * call, the scripts must agree with it in both directions:
 * - A task that got its slots was allowed to.
 * - If no worker is asked to come, each due task has a reason to wait, and reasons
 *   form no circle.
 * - A step that is refused has a reason, and one that begins passes no task where
 *   order counts. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "err.h"
#include "sim.h"

/* What is set for a limit; 0: nothing. */
struct rule {
    int64_t running, rate, per_ms;
};

/* A group at one moment. */
struct model {
    struct sim *s;
    int64_t now_ms;
    struct rule rules[SIM_LIMITS];
    const struct sim_limit *limits;
    struct sim_task *tasks[SIM_TASKS_MAX]; /* that name limits */
    int n;
};

/* ---- The rules ------------------------------------------------------------ */

static int has(unsigned names, int limit)
{
    return names >> limit & 1;
}

static int is_waiting(const struct sim_place *p)
{
    return p->stage == STAGE_WAITING || p->stage == STAGE_PARKED;
}

static int has_slots(const struct sim_place *p)
{
    return p->stage == STAGE_READY || p->stage == STAGE_RUNNING;
}

static int count_slots(const struct model *m, int limit)
{
    int n = m->limits[limit].n_steps;
    for (int i = 0; i < m->n; i++)
        n += has_slots(&m->tasks[i]->place) &&
             has(m->tasks[i]->place.names, limit);
    return n;
}

static int has_free_slot(const struct model *m, int limit, int n_others)
{
    const struct sim_limit *l = &m->limits[limit];
    int64_t running = m->rules[limit].running;
    return running == 0 ||
           count_slots(m, limit) + l->n_doubled + n_others < running;
}

static int rate_allows(const struct model *m, int limit, int64_t cost,
                       int n_others)
{
    const struct rule *r = &m->rules[limit];
    const struct sim_limit *l = &m->limits[limit];
    if (r->rate == 0)
        return 1;
    /* In these cases the model does not know which starts count. */
    if (m->s->faults & FAULT_CLOCK || m->s->back_at_ms != 0 ||
        sim_limits_have_debt(m->s, l) ||
        m->s->now_ms - l->settled_ms < r->per_ms)
        return 0;
    return sim_limits_spent(m->s, l) + l->promised + MIN(cost, r->rate) +
               n_others * SIM_COST_MAX <=
           r->rate;
}

/* Returns 1 if the limit has room for the task, and for n_others tasks beside it.
 * No rate holds a workflow that wakes. */
static int has_room(const struct model *m, const struct sim_task *t, int limit,
                    int n_others)
{
    return m->limits[limit].held_ms <= m->now_ms &&
           has_free_slot(m, limit, n_others) &&
           (t->rec.keeps == 2 ||
            rate_allows(m, limit, sim_limits_cost(t, limit), n_others));
}

/* Must a come before b, where order counts? Those that keep their place come first,
 * the others by their time, and then as they came. */
static int comes_first(const struct sim_place *a, const struct sim_place *b)
{
    if (a->keeps || b->keeps)
        return !b->keeps;
    if (a->due_ms != b->due_ms)
        return a->due_ms < b->due_ms;
    return a->arrival != 0 && a->arrival < b->arrival;
}

static int share_strict_limit(const struct model *m, const struct sim_place *a,
                              const struct sim_place *b)
{
    for (int k = 0; k < SIM_LIMITS; k++)
        if (has(a->names & b->names, k) && m->rules[k].running == 1)
            return 1;
    return 0;
}

/* Order counts at running=1, and among tasks with just the same limits and priority,
 * unless the earlier one is parked, or one of them was left to other workers. */
static int are_ordered(const struct model *m, const struct sim_place *a,
                       const struct sim_place *b)
{
    return share_strict_limit(m, a, b) ||
           (a->names == b->names && a->priority == b->priority && !a->keeps &&
            !b->keeps && a->stage != STAGE_PARKED &&
            strcmp(a->pool, b->pool) == 0);
}

/* ---- What has passed ------------------------------------------------------ */

static void check_passed(const struct model *m, const struct sim_task *t)
{
    const struct sim_place *p = &t->place;
    if (p->due_ms > m->now_ms)
        sim_fail(m->s, "model: %s got its slots before it is due", t->id);
    if (sim_is_doomed(m->s, t, t->before.doomed_ms) &&
        t->rec.doomed_ms == t->before.doomed_ms)
        sim_fail(m->s, "model: %s got its slots, but is doomed", t->id);
    for (int k = 0; k < SIM_LIMITS; k++)
        if (has(p->names, k) && m->rules[k].running &&
            count_slots(m, k) > m->rules[k].running)
            sim_fail(m->s, "model: %s got a slot of %s, which was full", t->id,
                     sim_limit_names[k]);
    for (int i = 0; i < m->n; i++) {
        const struct sim_task *o = m->tasks[i];
        if (is_waiting(&o->place) && o->place.is_known &&
            are_ordered(m, &o->place, p) && comes_first(&o->place, p))
            sim_fail(m->s, "model: %s has passed %s: %s", t->id, o->id,
                     o->text);
    }
}

/* ---- What waits ----------------------------------------------------------- */

/* A reason that needs no other task that waits. */
static int has_own_reason(const struct model *m, const struct sim_task *t)
{
    const struct sim_place *p = &t->place;
    if (p->stage == STAGE_PARKED || p->due_ms > m->now_ms ||
        sim_may_be_doomed(m->s, t))
        return 1;
    for (int k = 0; k < SIM_LIMITS; k++)
        if (has(p->names, k) && !has_room(m, t, k, 0))
            return 1;
    return 0;
}

/* May t wait because `other` does? That one may come first, or have the room kept. */
static int may_wait_for(const struct model *m, const struct sim_task *t,
                        const struct sim_task *other)
{
    const struct sim_place *p = &t->place, *o = &other->place;
    if (t == other || !is_waiting(o))
        return 0;
    if (share_strict_limit(m, o, p) && !p->keeps && !comes_first(p, o))
        return 1;
    if (o->stage == STAGE_PARKED)
        return 0;
    if (o->names == p->names && o->priority == p->priority &&
        o->keeps == p->keeps && o->due_ms <= p->due_ms)
        return 1;
    if (o->due_ms > m->now_ms || o->priority < p->priority)
        return 0;
    for (int k = 0; k < SIM_LIMITS; k++)
        if (has(p->names & o->names, k) &&
            ((m->rules[k].rate && !has_room(m, other, k, 0) &&
              t->rec.keeps != 2) ||
             (m->rules[k].running != 1 &&
              (__builtin_popcount(o->names) > 1 || o->pool[0] != '\0') &&
              !has_room(m, t, k, 1))))
            return 1;
    return 0;
}

/* Notes which tasks may start. There must be none if the lines are at rest. */
static void check_waiting(const struct model *m, int is_at_rest)
{
    int has_reason[SIM_TASKS_MAX], is_new = 1;
    for (int i = 0; i < m->n; i++)
        has_reason[i] =
            is_waiting(&m->tasks[i]->place) && has_own_reason(m, m->tasks[i]);
    while (is_new) {
        is_new = 0;
        for (int i = 0; i < m->n; i++)
            for (int o = 0; o < m->n && !has_reason[i]; o++)
                if (has_reason[o] && is_waiting(&m->tasks[i]->place) &&
                    may_wait_for(m, m->tasks[i], m->tasks[o]))
                    has_reason[i] = is_new = 1;
    }
    for (int i = 0; i < m->n; i++) {
        struct sim_task *t = m->tasks[i];
        int is_free = is_waiting(&t->place) && !has_reason[i];
        t->place.may_start = is_free || has_slots(&t->place);
        int64_t until_ms = sim_limits_value(t->text, " wanttill=");
        if (is_at_rest && t->slots.waits && t->place.stage == STAGE_WAITING &&
            until_ms != 0 && until_ms <= m->now_ms)
            sim_fail(m->s, "model: another branch of %s is due: %s", t->id,
                     t->text);
        if (is_free && is_at_rest)
            sim_fail(m->s, "model: %s waits for no reason: %s", t->id, t->text);
    }
}

/* ---- Steps ---------------------------------------------------------------- */

/* Returns a task that waits for the limit and was due before that time, or NULL. */
static const struct sim_task *find_waiting(const struct model *m, int limit,
                                           int64_t before_ms)
{
    for (int i = 0; i < m->n; i++) {
        const struct sim_place *p = &m->tasks[i]->place;
        if (is_waiting(p) && has(p->names, limit) &&
            (p->keeps || p->due_ms < before_ms))
            return m->tasks[i];
    }
    return NULL;
}

/* Judges the answer that a step of the task has got in this call. */
static void check_asked(const struct model *m, const struct sim_task *t)
{
    const struct flow_ask *ask = &t->slots.ask;
    int has_reason = 0;
    for (int k = 0; k < SIM_LIMITS; k++) {
        if (!has(ask->wish.names, k))
            continue;
        int needs_slot = !has(t->slots.own, k);
        const struct sim_task *earlier = find_waiting(m, k, m->now_ms);
        if (ask->is_granted && !ask->was_promised && needs_slot &&
            m->rules[k].running == 1 && earlier != NULL)
            sim_fail(m->s, "model: a step of %s has passed %s: %s", t->id,
                     earlier->id, earlier->text);
        has_reason |=
            m->limits[k].held_ms > m->now_ms ||
            (needs_slot && !has_free_slot(m, k, -ask->was_promised)) ||
            !rate_allows(m, k, flow_wish_cost(&ask->wish, k), 0) ||
            (!ask->was_promised && find_waiting(m, k, INT64_MAX));
    }
    if (!ask->is_granted && !has_reason)
        sim_fail(m->s, "model: a step of %s is refused for no reason: %s",
                 t->id, t->text);
}

/* ---- From the records to the model ---------------------------------------- */

static enum sim_stage stage_of(const struct sim_task *t)
{
    if (strcmp(t->rec.status, "RUNNING") == 0)
        return STAGE_RUNNING;
    if (strstr(t->text, " slot=") != NULL)
        return STAGE_READY;
    if (t->rec.disabled || t->rec.waits > 0)
        return STAGE_AWAY;
    return t->rec.parked ? STAGE_PARKED : STAGE_WAITING;
}

/* Was its run cut short, or has it failed and is tried again? */
static int is_retry(const struct sim_task *t)
{
    return t->rec.times_run == t->before.times_run && !t->is_missed &&
           !t->was_stopping_run && t->rec.times_past == t->before.times_past;
}

/* Follows one task. Returns 1 if it has got its slots in this call. */
static int follow(const struct model *m, struct sim_task *t, unsigned names)
{
    struct sim *s = m->s;
    struct sim_place was = t->place, *p = &t->place;
    int is_made = t->made == s->n_calls, is_changed = t->changed == s->n_calls;
    p->names = names;
    p->stage = stage_of(t);
    p->due_ms = t->rec.next_ms;
    p->priority = 2 * t->rec.priority + t->rec.immediate;
    /* One call may let a task pass, and then send an earlier one back because its
     * limit has become stricter, or because it was parked. With running=1, that one
     * had the only slot, or was ahead in the order. */
    int is_back = (was.stage == STAGE_READY || was.stage == STAGE_PARKED) &&
                  p->stage == STAGE_WAITING && !share_strict_limit(m, p, p);
    /* A workflow that no longer waits for a step's limits moves to its own line. */
    int has_moved =
        t->slots.wait_ended == s->n_calls && !t->slots.promise.names;
    p->is_known =
        (was.stage != STAGE_AWAY || is_made) && !is_back && !has_moved;
    int has_passed =
        has_slots(p) && is_changed && (is_made || !has_slots(&was));
    int has_run = !is_made && was.stage == STAGE_RUNNING && is_changed;
    const char *pool = strstr(t->text, " for=");
    if (pool != NULL)
        check(sscanf(pool, " for=%23s", p->pool) == 1);
    else if (!has_passed || is_made)
        p->pool[0] = '\0';
    if (!has_passed)
        p->keeps = strstr(t->text, " keeps=") != NULL;
    else if (is_made || has_moved)
        p->keeps = has_moved;
    if (is_made && p->stage != STAGE_AWAY)
        p->arrival = ++s->n_arrivals;
    else if (is_changed && !(has_passed && was.stage == STAGE_WAITING &&
                             was.due_ms == p->due_ms))
        p->arrival = 0;
    /* A workflow gives up its place while it waits for children. */
    int has_failed = has_run && is_retry(t) && !t->rec.is_ending &&
                     !t->slots.waits && t->slots.own != 0 &&
                     strstr(t->text, " listens=") == NULL &&
                     t->rec.times_failed > t->before.times_failed &&
                     t->rec.next_ms >= t->begin_ms && t->moved_ms == 0;
    if (is_waiting(p) && !p->keeps && has_failed &&
        !(s->features & FEATURE_DECLARE))
        sim_fail(s, "model: %s has lost its place: %s", t->id, t->text);
    return has_passed;
}

/* Tasks of one call come in the order of its arguments. */
static void number_arrivals(const struct model *m,
                            const struct sim_call_view *c)
{
    for (int i = 1; strcmp(c->verb, "queue_task") == 0 && i < c->argc; i += 6) {
        struct sim_task *t = sim_task_find(m->s, c->argv[i]);
        if (t != NULL && t->made == m->s->n_calls && t->place.arrival != 0)
            t->place.arrival = ++m->s->n_arrivals;
    }
}

/* Returns 1 if no line waits for a worker to look at it. */
static int is_at_rest(const struct model *m, const char *key)
{
    redisReply *due =
        sim_redis_ask(m->s, "ZCOUNT %s:timers -inf %" PRId64, key, m->now_ms);
    redisReply *ready = sim_redis_ask(m->s, "ZCARD %s:ready", key);
    int is_none = due->type == REDIS_REPLY_INTEGER && due->integer == 0 &&
                  ready->type == REDIS_REPLY_INTEGER && ready->integer == 0;
    sim_redis_free(m->s, due);
    sim_redis_free(m->s, ready);
    return is_none && m->s->back_ms == 0; /* or it goes by the old clock */
}

static void model_open(struct model *m, struct sim *s, int group)
{
    *m = (struct model){
        .s = s, .now_ms = sim_redis_ms(s), .limits = s->limits[group]};
    for (int k = 0; k < SIM_LIMITS; k++)
        m->rules[k] =
            (struct rule){sim_limits_value(m->limits[k].set, "running="),
                          sim_limits_value(m->limits[k].set, "rate="),
                          sim_limits_value(m->limits[k].set, "per=")};
    for (int i = 0; i < s->n_tasks; i++)
        if (sim_limits_claimed(&s->tasks[i], group) != 0)
            m->tasks[m->n++] = &s->tasks[i];
}

void sim_model_look(struct sim *s, const struct sim_call_view *c)
{
    struct model m;
    int has_passed[SIM_TASKS_MAX], n_waiting = 0;
    model_open(&m, s, c->group);
    for (int i = 0; i < s->n_tasks; i++)
        if (s->tasks[i].group == c->group &&
            sim_limits_claimed(&s->tasks[i], c->group) == 0)
            s->tasks[i].place = (struct sim_place){0};
    for (int i = 0; i < m.n; i++) {
        struct sim_task *t = m.tasks[i];
        has_passed[i] = follow(&m, t, sim_limits_claimed(t, c->group));
        n_waiting += t->place.stage == STAGE_WAITING;
    }
    number_arrivals(&m, c);
    for (int i = 0; i < m.n; i++)
        if (has_passed[i])
            check_passed(&m, m.tasks[i]);
    for (int i = 0; i < s->n_tasks; i++)
        if (s->tasks[i].slots.ask.call == s->n_calls)
            check_asked(&m, &s->tasks[i]);
    check_waiting(&m, n_waiting > 0 && is_at_rest(&m, c->key));
}
