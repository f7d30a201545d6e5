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
        rc = stint_pause_new_group(&c->s, sim_groups[named], &err);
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

void act_group_end(struct sim *s)
{
    int keeps_rules = sim_progress_keeps_rules(s);
    if (sim_dice(s, FEATURE_BREAKER_AT) != NULL && !keeps_rules)
        sim_push(s, s->end_ms, sim_breaker_on_end, NULL);
    if (sim_dice(s, FEATURE_PAUSE_AT) != NULL)
        sim_push(s, s->end_ms, group_on_end, NULL);
    if (sim_dice(s, FEATURE_LIMITS_AT) != NULL && !keeps_rules)
        sim_client_new(s, s->end_ms + NO_LIMITS_MS, act_no_limits, s->seed);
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
