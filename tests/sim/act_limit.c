/* SPDX-License-Identifier: MIT */
/* Limits are set, raised, lowered, weighted, held and deleted, of names and of keys. */
#include "err.h"
#include "sim_client.h"

/* The names first. */
static const char *const limits[] = {"one",   "two",         "fast",
                                     "one/a", SIM_KEY_GIVEN, "fast/x"};
#define LIMITS (sizeof(limits) / sizeof(*limits))

/* Returns a number up to `most`, or no restriction. */
static int64_t setting_draw(struct sim_client *c, int64_t most)
{
    int64_t n = dice_between(&c->dice, 0, most);
    return n > 0 ? n : STINT_LIMIT_NONE;
}

/* In all groups. o NULL: deletes it. */
static void limit_set(struct sim_client *c, const char *name,
                      const struct stint_limit_options *o)
{
    for (int i = 0; i < SIM_NAMED; i++) {
        struct stint_err err = {0};
        int rc;
        if (!(c->sim->groups >> i & 1))
            continue;
        do
            rc = stint_set_limit(&c->s, sim_groups[i], name, o, &err);
        while (rc != 0 && sim_client_again(c, &err));
        if (rc != 0 && sim_dice(c->sim, FEATURE_PARTS_AT) == NULL)
            sim_fail(c->sim, "a limit cannot be set: %s", err.text);
    }
}

int act_limit_send(struct sim_client *c, const char *group, const char *name,
                   const char *setting, int64_t value, struct stint_err *err)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, name);
    args_add_str(&a, setting);
    args_add_i64(&a, value);
    struct redisReply *r = client_call(&c->s, SCRIPT_SET_LIMIT, group, &a, err);
    args_close(&a);
    client_reply_free(r);
    return r != NULL ? 0 : -1;
}

/* Gives a limit a weight, or holds it for a while. It is no fault if that is lost. */
static void limit_bend(struct sim_client *c)
{
    const char *name = limits[dice_random(&c->dice, LIMITS)];
    int holds = dice_chance(&c->dice, 500);
    int64_t value = holds ? dice_between(&c->dice, 0, 3000)
                          : dice_between(&c->dice, 1, SIM_WEIGHT_MAX);
    for (int i = 0; i < SIM_NAMED; i++) {
        struct stint_err err = {0};
        if (c->sim->groups >> i & 1)
            (void)act_limit_send(c, sim_groups[i], name,
                                 holds ? "hold" : "weight", value, &err);
    }
}

/* Faults can delay a change until act_no_limits has passed. If the seed is to end
 * without limits, such a change is taken back. */
static void limit_change(struct sim_client *c, const char *name,
                         const struct stint_limit_options *o)
{
    struct sim *s = c->sim;
    limit_set(c, name, o);
    if (dice_chance(&c->dice, 400))
        limit_bend(c);
    if (!sim_progress_keeps_rules(s) && s->now_ms >= s->end_ms + NO_LIMITS_MS)
        limit_set(c, name, NULL);
}

/* What suits its name. */
void act_limit(struct sim_client *c)
{
    struct stint_limit_options o = STINT_LIMIT_OPTIONS_INIT;
    int which = (int)dice_random(&c->dice, 3);
    o.running = which == 0 ? 1 : setting_draw(c, 3);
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
    limit_change(c, limits[which], &o);
}

/* Any limit becomes anything: once, or many times in seeds that are about that. */
void act_change_limit(struct sim_client *c)
{
    int n = sim_limits_are_restless(c->sim) ? 10 : 1;
    for (; n > 0 && !c->sim->ends_quietly && !sim_limits_are_crowded(c->sim);
         n--) {
        struct stint_limit_options o = STINT_LIMIT_OPTIONS_INIT;
        const char *name = limits[dice_random(&c->dice, LIMITS)];
        o.running = dice_chance(&c->dice, 400) ? 1 : setting_draw(c, 4);
        if (dice_chance(&c->dice, 200)) {
            o.rate = setting_draw(c, 4);
            o.per_s = (double)dice_between(&c->dice, 1, 8) / 4;
        }
        limit_change(c, name, dice_chance(&c->dice, 200) ? NULL : &o);
        sim_client_sleep(c, 0, 1500);
    }
}

void act_no_limits(struct sim_client *c)
{
    for (size_t i = 0; i < LIMITS; i++)
        limit_set(c, limits[i], NULL);
}
