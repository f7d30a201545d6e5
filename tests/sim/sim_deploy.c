/* SPDX-License-Identifier: MIT */
/* With --deployments, the code of each worker declares one of a few sets of
 * schedules, so that starts and reloads are deployments and rollbacks. The rule
 * is that of lua/features/schedules/declarers.lua: of the sets that live
 * workers declare, the newest is in force. The sets have no schedules, because
 * the model knows no task that is removed: tests/script/test_moves.c draws
 * those. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"

#define OWNER "deployed"

/* The model cannot go back with Redis. */
static int deploy_is_drawn(const struct sim *s)
{
    return s->has_deployments &&
           !(s->faults & (FAULT_ROLLBACK | FAULT_FAILOVER));
}

/* ---- What workers do ---------------------------------------------------- */

static void act_sync(struct sim_client *c)
{
    struct sim_life *life = c->life;
    struct stint_err err = {0};
    while (!life->dead) {
        char digest[12];
        snprintf(digest, sizeof(digest), "%d", life->deploy.code);
        const char *words[] = {"begin", OWNER, digest,           "",
                               "empty", "",    life->worker.name};
        struct args a;
        args_init(&a);
        for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
            args_add_str(&a, words[i]);
        struct redisReply *r =
            client_call(&c->s, SCRIPT_FLEET_OWNER, NULL, &a, &err);
        args_close(&a);
        client_reply_free(r);
        if (!sim_client_again(c, &err))
            return;
    }
}

void sim_deploy_declare(struct sim_life *life)
{
    struct sim *s = life->sim;
    sim_client_new(s, s->now_ms + dice_between(&life->deploy.dice, 0, 1500),
                   act_sync, life->deploy.dice)
        ->life = life;
}

/* The worker loads its code: at its start, and at a reload. */
static void deploy_on_load(struct sim *s, void *arg)
{
    struct sim_life *life = arg;
    uint64_t *dice = &life->deploy.dice;
    if (life->dead || (life->deploy.code != 0 && s->ends_quietly))
        return;
    life->deploy.code = (int)dice_between(dice, 1, SIM_SETS);
    sim_deploy_declare(life);
    if (dice_chance(dice, 400))
        sim_push(s, s->now_ms + dice_between(dice, 0, 4 * s->heartbeat_ms),
                 deploy_on_load, life);
}

void sim_deploy_start(struct sim_life *life, int incarnation)
{
    struct sim *s = life->sim;
    if (!deploy_is_drawn(s))
        return;
    life->deploy.dice = s->seed * 0x9e3779b97f4a7c15u +
                        (uint64_t)(incarnation * SIM_WORKERS_MOST + life->slot);
    sim_push(s, s->now_ms, deploy_on_load, life);
}

/* ---- The model ---------------------------------------------------------- */

/* Returns a live worker but `but` that has brought or kept the set in force. */
static const struct sim_life *deploy_holder(const struct sim *s,
                                            const struct sim_life *but)
{
    const struct sim_life *l = s->lives;
    while (l != NULL && (l == but || !l->deploy.holds ||
                         l->deploy.lease_ms < sim_redis_ms(s)))
        l = l->next;
    return l;
}

static void deploy_declared(struct sim *s, struct sim_life *life, int set,
                            int is_applied)
{
    struct sim_deployed *d = &s->deployed;
    if (d->rank[set] == 0)
        d->rank[set] = ++d->n_seen;
    int is_older = d->rank[set] < d->rank[d->in_force];
    const struct sim_life *holder = deploy_holder(s, life);
    if (!is_older && !is_applied)
        sim_fail(s, "the set %d is not older than %d, and is ignored", set,
                 d->in_force);
    if (is_older && is_applied && holder != NULL)
        sim_fail(s, "the set %d undoes %d, although %s is alive", set,
                 d->in_force, holder->worker.name);
    if (is_applied && set != d->in_force) {
        sim_trace(s, "the set %d is in force%s", set, is_older ? " again" : "");
        d->in_force = set;
        for (struct sim_life *l = s->lives; l != NULL; l = l->next)
            l->deploy.holds = 0;
    }
    life->deploy.declared = set;
    life->deploy.holds = is_applied;
}

void sim_deploy_check(struct sim *s, const struct sim_call_view *c)
{
    struct sim_life *life;
    size_t len;
    if (strcmp(c->verb, "fleet_owner") == 0 && c->argc == 7 &&
        strcmp(c->argv[1], OWNER) == 0)
        deploy_declared(s, sim_worker_find(s, c->argv[6]),
                        (int)strtol(c->argv[2], NULL, 10),
                        strcmp(reply_str(c->reply, 1, &len), "OK") == 0);
    if (strcmp(c->verb, "fleet_heartbeat") != 0 ||
        (life = sim_worker_find(s, c->argv[0])) == NULL)
        return;
    int64_t for_ms = strtoll(c->argv[2], NULL, 10);
    if (for_ms == 0)
        life->deploy.holds = 0;
    if (for_ms == 0 || *c->argv[1] != '\0')
        life->deploy.lease_ms = for_ms == 0 ? 0 : sim_redis_ms(s) + for_ms;
}

int sim_deploy_is_settled(const struct sim *s)
{
    const struct sim_deployed *d = &s->deployed;
    int newest = 0;
    for (int i = 0; i < s->n_workers; i++) {
        int set = s->workers[i] != NULL ? s->workers[i]->deploy.declared : 0;
        newest = d->rank[set] > d->rank[newest] ? set : newest;
    }
    /* A clock that has gone back by an hour keeps the dead alive that long. */
    return newest == d->in_force || s->back_ms >= 3600000;
}
