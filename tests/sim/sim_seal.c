/* SPDX-License-Identifier: MIT */
/* Encryption: runs get their arguments, and Redis never sees them. A worker
 * without the key gets no task that needs it. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

#define SECRET "s3cr-t"

/* Tasks that may replace each other are alike. */
static int is_sealed(const struct sim *s, const struct sim_task *t)
{
    return s->features & FEATURE_SEAL &&
           (t == NULL || s->features & FEATURE_UNIQUE || t->id[2] % 3 != 0);
}

const char *sim_seal_client(const struct sim *s, const struct sim_task *t)
{
    check(setenv("STINT_KEY_FILE", is_sealed(s, t) ? SIM_KEYS : "", 1) == 0);
    return is_sealed(s, t) ? "[\"" SECRET "\"]" : NULL;
}

/* Without the key, a plain task could not read the results of its parents. */
void sim_seal_worker(struct sim_life *life)
{
    uint64_t *dice = sim_dice(life->sim, FEATURE_SEAL_AT);
    char why[KEYRING_WHY];
    if (dice != NULL &&
        (life->slot == 0 || life->sim->features & FEATURE_PARENTS ||
         dice_chance(dice, 400)))
        check(keyring_load(&life->worker.keys, SIM_KEYS, why) == 0);
}

int sim_seal_may_run(const struct sim_life *life, const struct sim_task *t)
{
    return (t->rec.seal == 0 || life->worker.keys.n > 0) &&
           config_find(&life->config, t->function, strlen(t->function));
}

void sim_seal_start(struct sim *s, const struct sim_run *r,
                    const struct run *run)
{
    if (is_sealed(s, r->task) && strstr(run->json, SECRET) == NULL)
        sim_fail(s, "%s runs without its arguments", r->task->id);
}

void sim_seal_call(struct sim *s, const struct sim_call_view *c)
{
    for (int i = 0; i < c->argc && s->features & FEATURE_SEAL; i++)
        if (strstr(c->argv[i], SECRET) != NULL)
            sim_fail(s, "%s shows Redis a secret", c->verb);
}
