/* SPDX-License-Identifier: MIT */
/* Memory is short, or a group keeps too many ended tasks: every task goes that may
 * give way. sim_retention.c checks that no other one does. */
#include "links/parents.h"
#include "sim_client.h"

enum { STEPS_MAX = 100 };

static void trim_sweep(struct sim_client *c, const char *part, const char *kind)
{
    int64_t from = 0;
    size_t len = 1;
    for (int i = 0; i < STEPS_MAX && len > 0; i++) {
        struct stint_err err = {0};
        struct args a;
        args_init(&a);
        args_add_str(&a, kind);
        args_add_i64(&a, from);
        args_add_i64(&a, dice_between(&c->dice, 1, 3000));
        args_add_i64(&a, sim_redis_ms(c->sim));
        args_add_i64(&a, sim_redis_ms(c->sim));
        struct redisReply *r = client_call(&c->s, SCRIPT_TRIM, part, &a, &err);
        args_close(&a);
        if (r == NULL)
            return;
        reply_str(r, TRIM_REPLY_NEXT, &len);
        from = reply_i64(r, TRIM_REPLY_NEXT);
        if (reply_i64(r, TRIM_REPLY_ASKED) == 1)
            parents_deliver(&c->s, part);
        client_reply_free(r);
    }
}

static void prune_above(struct sim_client *c, const char *part, int64_t keep)
{
    struct stint_err err = {0};
    struct args a;
    args_init(&a);
    args_add_i64(&a, dice_between(&c->dice, 1, 20));
    args_add_i64(&a, keep);
    client_reply_free(client_call(&c->s, SCRIPT_PRUNE, part, &a, &err));
    args_close(&a);
}

void act_trim(struct sim_client *c)
{
    if (sim_declares(c->sim))
        return; /* the model expects a declared task to stay */
    const char *kind = dice_chance(&c->dice, 700) ? "completed" : "failed";
    int is_crowded = dice_chance(&c->dice, 300);
    for (int g = 0; g < SIM_GROUPS; g++) {
        if (!(c->sim->groups >> sim_group_named(g) & 1))
            continue;
        if (is_crowded)
            prune_above(c, sim_groups[g], dice_between(&c->dice, 1, 4));
        else
            trim_sweep(c, sim_groups[g], kind);
    }
}
