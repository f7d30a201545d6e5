/* SPDX-License-Identifier: MIT */
/* The fault "broken": a worker fails one function at once. And the rule against
 * it: a worker that Redis has allowed to stand back need not take that function's
 * tasks, until a run succeeds. It takes only trials meanwhile, so it fails few.
 *
 * This follows the runs and the calls, and never reads the worker's own state. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

#define ROW 5

static struct sim_standing *standing_of(const struct sim_life *life,
                                        const char *name)
{
    const struct task_type *t =
        life->dead ? NULL
                   : config_find(&life->config, name, strcspn(name, "@"));
    if (t == NULL)
        return NULL;
    check(t - life->config.types < SIM_FUNCTIONS_MAX);
    return &life->sim->standings[life->slot][t - life->config.types];
}

/* ---- The fault ----------------------------------------------------------- */

void sim_standing_start(struct sim_life *life)
{
    memset(life->sim->standings[life->slot], 0, sizeof(*life->sim->standings));
}

/* The last worker is broken in each of its lives, for the first two thirds of the
 * seed. */
int sim_is_broken(const struct sim_life *life, const char *function)
{
    const struct sim *s = life->sim;
    return s->faults & FAULT_BROKEN && life->slot == s->n_workers - 1 &&
           strcmp(function, "alpha") == 0 &&
           3 * (s->now_ms - s->begin_ms) < 2 * (s->end_ms - s->begin_ms);
}

/* ---- The ledger ---------------------------------------------------------- */

void sim_standing_note_end(struct sim_life *life, const struct run *run,
                           enum run_outcome outcome)
{
    struct sim_standing *st = standing_of(life, run->function);
    /* The tasks of a call may fail although the call completes. */
    if (st != NULL && !run->is_cast && run->collection == NULL &&
        (outcome == RUN_COMPLETED || outcome == RUN_CONTINUED))
        memset(st->until_ms, 0, sizeof(st->until_ms));
}

void sim_standing_look(struct sim *s, const struct sim_call_view *c)
{
    if (strcmp(c->verb, "stand_back") != 0 || reply_n(c->reply) != 3)
        return;
    const struct sim_life *life = sim_worker_find(s, c->argv[0]);
    struct sim_standing *st = standing_of(life, c->argv[1]);
    int is_allowed = reply_i64(c->reply, 1) == 1;
    if (st == NULL)
        return;
    sim_trace(s, "%s: %s stand back from %s", c->argv[0],
              is_allowed ? "may" : "does not", c->argv[1]);
    st->until_ms[c->group] =
        is_allowed ? s->now_ms + strtoll(c->argv[3], NULL, 10) : 0;
    st->was_allowed |= is_allowed;
    int n_others = 0;
    for (const struct sim_life *o = s->lives; o != NULL; o = o->next)
        n_others +=
            o != life && (o->dead || standing_of(o, c->argv[1]) != NULL);
    if (is_allowed && n_others == 0)
        sim_fail(s, "%s may stand back from %s, which no other worker has",
                 c->argv[0], c->argv[1]);
}

int sim_stands_back(const struct sim_life *life, const char *function,
                    int group)
{
    const struct sim_standing *st = standing_of(life, function);
    return st != NULL && life->sim->now_ms < st->until_ms[group];
}

int sim_has_stood_back(const struct sim_life *life)
{
    for (int i = 0; i < SIM_FUNCTIONS_MAX; i++)
        if (life->sim->standings[life->slot][i].was_allowed)
            return 1;
    return 0;
}

/* ---- Few tasks suffer ---------------------------------------------------- */

/* The worker fails its row, what it holds and what it has asked for until Redis
 * answers, and its trials, whose pauses double. */
void sim_standing_count_victim(struct sim_life *life, int is_victim)
{
    struct sim *s = life->sim;
    struct sim_standing *st = standing_of(life, "alpha");
    if (!is_victim || st->n_victims == 0)
        st->victims_ms = s->now_ms;
    st->n_victims = is_victim ? st->n_victims + 1 : 0;
    int most =
        ROW + 3 * (life->config.concurrency + life->worker.slots.prefetch);
    for (int64_t ms = 1000; ms <= s->now_ms - st->victims_ms;
         ms = 2 * ms + 1000)
        most++;
    if (st->n_victims > most)
        sim_fail(s, "%s is broken, and has failed %d runs in %" PRId64 " ms",
                 life->worker.name, st->n_victims, s->now_ms - st->victims_ms);
}
