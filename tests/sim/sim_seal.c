/* SPDX-License-Identifier: MIT */
/* Encryption: runs get their arguments, and Redis never sees them. Clients
 * change between two keys, and a worker may lack one or both. No task fails for
 * that: sim_words.c accepts no failure of a run that was not. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"

#define SECRET "s3cr-t"

/* Tasks that may replace each other are alike. */
static int is_sealed(const struct sim *s, const struct sim_task *t)
{
    return s->features & FEATURE_SEAL &&
           (t == NULL || s->features & FEATURE_UNIQUE || t->id[2] % 3 != 0);
}

const char *sim_seal_client(const struct sim *s, const struct sim_task *t)
{
    const char *file = s->is_rotated ? SIM_ROTATED_KEYS : SIM_KEYS;
    check((is_sealed(s, t) ? setenv("STINT_KEY_FILE", file, 1)
                           : unsetenv("STINT_KEY_FILE")) == 0);
    return is_sealed(s, t) ? "[\"" SECRET "\"]" : NULL;
}

void act_rotate(struct sim_client *c)
{
    c->sim->is_rotated = !c->sim->is_rotated;
    sim_seal_client(c->sim, NULL);
}

/* The first worker has both keys. */
void sim_seal_worker(struct sim_life *life)
{
    uint64_t *dice = sim_dice(life->sim, FEATURE_SEAL_AT);
    char why[KEYRING_WHY];
    struct keyring *keys = &life->worker.keys;
    if (dice == NULL)
        return;
    const char *file = dice_chance(dice, 500) ? SIM_KEYS : SIM_ROTATED_KEYS;
    check(keyring_load(keys, file, why) == 0);
    if (life->slot != 0)
        keys->n = (size_t)dice_between(dice, 0, 2);
}

int sim_seal_may_run(const struct sim_life *life, const struct sim_task *t)
{
    return (t->rec.seal == 0 ||
            keyring_find(&life->worker.keys, t->rec.seal)) &&
           config_find(&life->config, t->function, strlen(t->function));
}

void sim_seal_start(struct sim *s, const struct sim_run *r,
                    const struct run *run)
{
    if (is_sealed(s, r->task) && strstr(run->json, SECRET) == NULL)
        sim_fail(s, "%s runs without its arguments", r->task->id);
}

const char *sim_seal_locked(const json_t *parents)
{
    const char *why = json_string_value(parents);
    return why != NULL && strstr(why, "STINT_KEY_FILE lacks") ? why : NULL;
}

void sim_seal_call(struct sim *s, const struct sim_call_view *c)
{
    for (int i = 0; i < c->argc && s->features & FEATURE_SEAL; i++)
        if (strstr(c->argv[i], SECRET) != NULL)
            sim_fail(s, "%s shows Redis a secret", c->verb);
}
