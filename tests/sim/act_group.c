/* SPDX-License-Identifier: MIT */
/* What is done to a whole group: pauses, and its number of parts. What was
 * acknowledged holds: nothing of a paused group is handed out. */
#include "err.h"
#include "sim_client.h"

/* ---- Pauses ------------------------------------------------------------- */

static void group_resume(struct sim_client *c, int named)
{
    struct sim *s = c->sim;
    struct stint_err err = {0};
    s->is_paused[named] = 0;
    s->n_resuming[named]++;
    s->n_resumes[named]++;
    int rc;
    do
        rc = stint_resume_group(&c->s, sim_groups[named], &err);
    while (rc != 0 && sim_client_again(c, &err));
    s->n_resuming[named]--;
}

static void group_pause(struct sim_client *c, int named)
{
    struct sim *s = c->sim;
    int64_t back_at_ms = s->back_at_ms;
    unsigned n_resumes = s->n_resumes[named];
    struct stint_err err = {0};
    int rc;
    do
        rc = stint_pause_group(&c->s, sim_groups[named], &err);
    while (rc != 0 && sim_client_again(c, &err));
    if (s->n_resuming[named] == 0 && s->n_resumes[named] == n_resumes &&
        s->back_at_ms == back_at_ms)
        s->is_paused[named] = 1;
}

void act_pause(struct sim_client *c)
{
    struct sim *s = c->sim;
    int named =
        s->groups == 3 ? (int)dice_random(&c->dice, SIM_NAMED) : s->groups - 1;
    group_pause(c, named);
    sim_client_sleep(c, 0, 12000);
    group_resume(c, named);
}

/* A pause that came late, or again with older data, is nobody's. */
static void act_resume_all(struct sim_client *c)
{
    for (int i = 0; i < SIM_NAMED; i++)
        if (c->sim->groups >> i & 1)
            group_resume(c, i);
}

static void group_on_end(struct sim *s, void *arg)
{
    int n = 0;
    for (int i = 0; i < SIM_GROUPS; i++)
        n += s->paused_ms[i] != 0;
    if (n > 0)
        sim_client_new(s, s->now_ms, act_resume_all, s->seed);
    if (!s->is_leaving)
        sim_push(s, s->now_ms + 3000, group_on_end, arg);
}

static void limits_on_end(struct sim *s, void *arg);

void act_group_end(struct sim *s)
{
    if (sim_dice(s, FEATURE_BREAKER_AT) != NULL)
        sim_push(s, s->end_ms, sim_breaker_on_end, NULL);
    if (sim_dice(s, FEATURE_PAUSE_AT) != NULL)
        sim_push(s, s->end_ms, group_on_end, NULL);
    if (sim_dice(s, FEATURE_LIMITS_AT) != NULL)
        sim_push(s, s->end_ms + 1000, limits_on_end, NULL);
}

/* ---- Limits ------------------------------------------------------------- */

static void group_limit(struct sim_client *c, int named, const char *name,
                        const struct stint_limit_options *o)
{
    struct stint_err err = {0};
    int rc;
    do
        rc = stint_set_limit(&c->s, sim_groups[named], name, o, &err);
    while (rc != 0 && sim_client_again(c, &err));
    if (rc != 0 && sim_dice(c->sim, FEATURE_PARTS_AT) == NULL)
        sim_fail(c->sim, "a limit cannot be set: %s", err.text);
}

static const char *const limits[] = {"one", "two", "fast"};

void act_limit(struct sim_client *c)
{
    struct stint_limit_options o = STINT_LIMIT_OPTIONS_INIT;
    int which = (int)dice_random(&c->dice, 3);
    o.running = which == 0 ? 1 : dice_between(&c->dice, 0, 3);
    if (which == 2) {
        o.rate = dice_between(&c->dice, 1, 4);
        o.per_s = (double)dice_between(&c->dice, 1, 12) / 4;
    }
    if (sim_limits_are_crowded(c->sim)) {
        which = 1 + (int)dice_random(&c->dice, 2);
        o.running = 2;
        o.rate = which;
        o.per_s = 1.5 * which - 0.4;
    }
    for (int i = 0; i < SIM_NAMED; i++)
        if (c->sim->groups >> i & 1)
            group_limit(c, i, limits[which], &o);
}

/* From the end on none holds: a task that fails for ever would keep its slot. */
static void act_no_limits(struct sim_client *c)
{
    for (int i = 0; i < SIM_NAMED; i++)
        for (int k = 0; k < 3 && (c->sim->groups >> i & 1); k++)
            group_limit(c, i, limits[k], NULL);
}

static void limits_on_end(struct sim *s, void *arg)
{
    (void)arg;
    sim_client_new(s, s->now_ms, act_no_limits, s->seed);
}

/* ---- Parts -------------------------------------------------------------- */

/* Refused while the group holds tasks. It may be paused for that. */
void act_parts(struct sim_client *c)
{
    int parts = (int)dice_between(&c->dice, 1, SIM_PARTS_MAX);
    int pauses = sim_dice(c->sim, FEATURE_PAUSE_AT) != NULL &&
                 dice_chance(&c->dice, 500);
    struct stint_err err = {0};
    if (pauses)
        group_pause(c, 0);
    int rc;
    do
        rc = stint_set_parts(&c->s, sim_groups[0], parts, &err);
    while (rc != 0 && sim_client_again(c, &err));
    if (!pauses)
        return;
    sim_client_sleep(c, 0, 8000);
    group_resume(c, 0);
}
