/* SPDX-License-Identifier: MIT */
/* Changes of one task: a call each, made until its outcome is known. */
#include "sim_client.h"

typedef int (*change_fn)(stint *s, const char *group, const char *id, int arg,
                         struct stint_err *err);

static int change_stop(stint *s, const char *group, const char *id, int arg,
                       struct stint_err *err)
{
    (void)arg;
    return stint_stop_task(s, group, id, err);
}

static int change_stop_run(stint *s, const char *group, const char *id, int arg,
                           struct stint_err *err)
{
    (void)arg;
    return stint_stop_run(s, group, id, err);
}

static int change_resume(stint *s, const char *group, const char *id, int arg,
                         struct stint_err *err)
{
    (void)arg;
    return stint_resume_task(s, group, id, err);
}

static int change_disable(stint *s, const char *group, const char *id, int arg,
                          struct stint_err *err)
{
    return arg ? stint_disable_task(s, group, id, err)
               : stint_enable_task(s, group, id, err);
}

static int change_delete(stint *s, const char *group, const char *id, int arg,
                         struct stint_err *err)
{
    (void)arg;
    return stint_delete_task(s, group, id, err);
}

static int change_run_now(stint *s, const char *group, const char *id, int arg,
                          struct stint_err *err)
{
    (void)arg;
    return stint_run_now(s, group, id, err);
}

/* Returns its code: one that says what has become of it. */
static enum stint_code change(struct sim_client *c, change_fn fn, int arg)
{
    const struct sim_task *t = c->tasks[0];
    struct stint_err err = {0};
    do
        (void)fn(&c->s, sim_groups[t->named], t->id, arg, &err);
    while (sim_client_again(c, &err));
    return err.code;
}

/* As often as it is in another state than it must be. */
static void change_in_state(struct sim_client *c, change_fn fn, int arg,
                            int tries)
{
    while (change(c, fn, arg) == STINT_STATE && tries-- > 0 &&
           !c->sim->ends_quietly)
        sim_client_sleep(c, 500, 4000);
}

/* ---- The actions -------------------------------------------------------- */

void act_stop(struct sim_client *c)
{
    (void)change(c, change_stop, 0);
}

/* Waits for a run of a schedule. */
void act_stop_run(struct sim_client *c)
{
    const struct sim_task *t = c->tasks[0];
    const struct sim_kind *k = c->sim->kinds[t - c->sim->tasks];
    if (!sim_tends_schedules(c->sim) || k[0].options.broadcast ||
        k[1].options.broadcast || k[0].options.unique || k[1].options.unique)
        return;
    for (int i = 0; i < 100 && !c->sim->ends_quietly; i++) {
        if (t->rec.status[0] == 'R' && (t->rec.cron || t->rec.repeats != 1))
            (void)change(c, change_stop_run, 0);
        sim_client_sleep(c, 20, 200);
    }
}

/* Stops a schedule for a while. */
void act_resume(struct sim_client *c)
{
    const struct sim_task *t = c->tasks[0];
    if (!sim_tends_schedules(c->sim))
        return;
    for (int i = 0; i < 10 && t->repeats == 1;
         i++) /* It may be declared yet. */
        sim_client_sleep(c, 200, 400);
    if (t->repeats == 1 || c->sim->ends_quietly)
        return;
    (void)change(c, change_stop, 0);
    sim_client_sleep(c, 0, 3000);
    if (!c->sim->ends_quietly)
        change_in_state(c, change_resume, 0, 2);
}

void act_requeue(struct sim_client *c)
{
    change_in_state(c, stint_requeue_task, dice_chance(&c->dice, 500), 6);
}

/* For a while, or for good. */
void act_disable(struct sim_client *c)
{
    int is_back = dice_chance(&c->dice, 800);
    (void)change(c, change_disable, 1);
    if (!is_back)
        return;
    sim_client_sleep(c, 0, 8000);
    (void)change(c, change_disable, 0);
}

/* Its id may be used again. */
void act_delete(struct sim_client *c)
{
    struct sim_task *t = c->tasks[0];
    int is_back = dice_chance(&c->dice, 600);
    if (sim_declares(c->sim))
        return;
    /* Deleting what is being queued could not be told from a failure. */
    while (!t->acked && !t->deleted)
        sim_client_sleep(c, 50, 50);
    change_in_state(c, change_delete, 0, 4);
    if (!is_back || !t->deleted || t->is_coming)
        return;
    t->is_coming = 1;
    sim_client_sleep(c, 0, 2000);
    c->n = 1;
    act_queue(c);
    t->is_coming = 0;
}

void act_run_now(struct sim_client *c)
{
    (void)change(c, change_run_now, 0);
}

void act_priority(struct sim_client *c)
{
    (void)change(c, stint_set_priority, (int)dice_between(&c->dice, -3, 3));
}
