/* SPDX-License-Identifier: MIT */
/* No task starves: what is due starts within a bound, whatever else is queued,
 * if there is a worker all the while that knows its function and has room. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

#define LOOK_MS 500

/* A marker may be lost, and the reaper, too; the next one mends both. */
static int64_t starve_bound_ms(const struct sim *s)
{
    return 6 * s->heartbeat_ms + 5000;
}

static int is_due(const struct sim *s, const struct sim_task *t)
{
    int64_t now_ms = sim_redis_ms(s);
    return t->exists && t->ended == NULL && !t->options.broadcast &&
           strcmp(t->rec.status, "QUEUED") == 0 && !t->rec.disabled &&
           t->rec.waits == 0 && t->rec.next_ms <= now_ms &&
           (strstr(t->text, " limits=") == NULL || t->place.may_start) &&
           !sim_breaker_holds(s, t) && !sim_is_too_late(t, now_ms) &&
           s->paused_ms[t->group] == 0;
}

/* A task that was lost with its worker goes to one that has no other such. */
static int has_room(const struct sim *s, const struct sim_life *life,
                    const struct sim_task *t)
{
    const struct worker *w = &life->worker;
    return life->free_ms != 0 && s->now_ms > life->excuse_ms &&
           life->paused_until_ms <= s->now_ms && w->redis.is_connected &&
           w->stop.n_asked == 0 && !w->is_disabled && !life->rests[t->group] &&
           life->lease_ms[t->group] >= sim_redis_ms(s) &&
           (t->rec.lost == 0 || w->held.suspects == 0) &&
           sim_seal_may_run(life, t) &&
           !sim_stands_back(life, t->function, t->group);
}

static const struct sim_life *starve_find(const struct sim *s,
                                          const struct sim_task *t)
{
    for (int i = 0; i < s->n_workers; i++)
        if (s->workers[i] != NULL && has_room(s, s->workers[i], t))
            return s->workers[i];
    return NULL;
}

static void starve_look(struct sim *s, void *arg)
{
    for (int i = 0; i < s->n_tasks; i++) {
        struct sim_task *t = &s->tasks[i];
        const struct sim_life *life =
            s->now_ms > s->excuse_ms && is_due(s, t) ? starve_find(s, t) : NULL;
        if (life == NULL || t->starves_ms == 0)
            t->starves_ms = life != NULL ? s->now_ms : 0;
        else if (s->now_ms - t->starves_ms > starve_bound_ms(s))
            sim_fail(s,
                     "%s could have started %" PRId64 " ms ago, and %s has "
                     "room: %s",
                     t->id, s->now_ms - t->starves_ms, life->worker.name,
                     t->text);
    }
    if (!s->is_leaving)
        sim_push(s, s->now_ms + LOOK_MS, starve_look, arg);
}

void sim_starve_begin(struct sim *s)
{
    sim_push(s, s->now_ms + LOOK_MS, starve_look, NULL);
}
