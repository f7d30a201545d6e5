/* SPDX-License-Identifier: MIT */
/* Memory is short: sweeps delete every ended task that may give way, as the reaper
 * does. No task goes that another one needs. */
#include <string.h>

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

void act_trim(struct sim_client *c)
{
    if (sim_declares(c->sim))
        return; /* the model expects a declared task to stay */
    const char *kind = dice_chance(&c->dice, 700) ? "completed" : "failed";
    for (int g = 0; g < SIM_GROUPS; g++)
        if (c->sim->groups >> sim_group_named(g) & 1)
            trim_sweep(c, sim_groups[g], kind);
}

/* Does `t` wait for the task, or has it yet to read the task's result? */
static int is_reader(const struct sim_task *t, const struct sim_task *of)
{
    /* A task that is requeued or made anew may come too late for its parents. */
    if (!t->exists || t->pruned || t->ended != NULL || t->n_lives > 1 ||
        t->is_requeued || t->rec.again != 0)
        return 0;
    for (int i = 0; i < t->n_parents; i++)
        if (t->parents[i] == of)
            return t->group == of->group && of->n_lives == 1;
    return of->batched.is_member && t->batched.n[0] > 0 &&
           t->group == of->group;
}

void sim_trim_check(struct sim *s, const struct sim_task *gone)
{
    for (int i = 0; i < s->n_tasks && s->back_at_ms == 0; i++)
        if (is_reader(&s->tasks[i], gone))
            sim_fail(s, "%s is deleted, but %s needs it", gone->id,
                     s->tasks[i].id);
}
