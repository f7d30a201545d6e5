/* SPDX-License-Identifier: MIT */
/* Idle fleets (--idle): many equal workers, and single tasks. Whatever has made a
 * task due, it costs fewer calls than there are workers. It starts on time, even
 * if a worker that has an alarm for it dies, or if all of these are full. */
#include <inttypes.h>
#include <string.h>

#include "busy.h"

#define VAIN_MAX    8 /* assigns for one change, which bring nothing */
#define LATE_MS_MAX 250
#define SETTLED_MS  300 /* in which a second worker has got its alarm */

void busy_idle_draw(struct sim *s)
{
    struct busy *b = s->busy;
    b->is_idle = 1;
    b->has_breakers = 0;
    b->parts = 1;
    s->n_workers = SIM_WORKERS_MAX;
    for (int i = 0; i < s->n_workers; i++) {
        struct busy_worker *w = &b->workers[i];
        w->slots = 1 + (int)(s->seed % 3);
        w->weights[0] = w->weights[1] = 1;
        for (int f = 0; f < NOBODY; f++) {
            w->knows[f] = 1;
            w->rooms[f] = w->slots;
        }
    }
}

/* Returns 1 if the worker runs nothing, and has an alarm within a second. */
static int awaits_alarm(const struct sim *s, const struct sim_life *life)
{
    if (life == NULL || life->worker.held.n > 0)
        return 0;
    for (int i = 0; i < life->worker.groups.n; i++) {
        const struct worker_group *g = &life->worker.groups.at[i];
        if (g->alarm.redis_ms != 0 && g->alarm.mono_ms < s->now_ms + 1000)
            return 1;
    }
    return 0;
}

/* A worker without slots does what a full one does. */
static void fill(struct sim_client *c)
{
    struct sim *s = c->sim;
    struct sim_life *full[SIM_WORKERS_MAX];
    int n = 0;
    for (int i = 0; i < s->n_workers && n < s->n_workers / 2; i++)
        if (awaits_alarm(s, s->workers[i])) {
            full[n] = s->workers[i];
            full[n++]->config.concurrency = 0;
            s->busy->workers[i].begin_ms = s->now_ms + 1500; /* excuses it */
        }
    sim_client_sleep(c, 1500, 1500);
    while (n-- > 0)
        if (!full[n]->dead) {
            full[n]->config.concurrency = s->busy->workers[0].slots;
            worker_wake(&full[n]->worker);
        }
}

static void kill_one(struct sim *s)
{
    for (int i = 0; i < s->n_workers; i++)
        if (awaits_alarm(s, s->workers[i])) {
            sim_worker_crash(s->workers[i]);
            s->busy->workers[i].begin_ms = s->now_ms + 2000; /* returns then */
            return;
        }
}

void busy_idle_disturb(struct sim_client *c)
{
    struct sim *s = c->sim;
    while (!s->is_leaving) {
        int n = 0;
        for (int i = 0; i < s->n_workers; i++)
            n += awaits_alarm(s, s->workers[i]);
        sim_client_sleep(c, SETTLED_MS, SETTLED_MS);
        if (n == 0 || s->is_leaving)
            continue;
        if (dice_chance(&c->dice, 500))
            fill(c);
        else
            kill_one(s);
        /* The fleet notices a death before the next one. */
        sim_client_sleep(c, 5 * s->heartbeat_ms, 6 * s->heartbeat_ms);
    }
}

/* Each look of the reaper may wake a worker of each group. */
void busy_idle_check_vain(struct sim *s)
{
    int64_t quiet_ms = s->now_ms - s->busy->changed_ms;
    if (++s->busy->n_vain > VAIN_MAX + 2 * quiet_ms / s->heartbeat_ms &&
        s->busy->n_excused-- == 0)
        sim_fail(
            s, "--idle: the fleet has asked %d times in vain in %" PRId64 " ms",
            s->busy->n_vain, quiet_ms);
}

/* These tasks wait for nothing but a time, unless their group is paused. */
void busy_idle_check_start(struct sim *s, const struct busy_task *t)
{
    int is_timed = strcmp(t->cause, t->n_runs == 0 ? "time" : "retry") == 0;
    int64_t late_ms = sim_redis_ms(s) - t->rec.next_ms;
    if (is_timed && t->limit == UNLIMITED && late_ms > LATE_MS_MAX &&
        s->now_ms - late_ms > s->busy->paused_ms)
        sim_fail(s, "--idle: %s (%s) starts %" PRId64 " ms late", t->id,
                 t->cause, late_ms);
}
