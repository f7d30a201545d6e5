/* SPDX-License-Identifier: MIT */
/* What clients do to workflows alone. */
#include <stdio.h>
#include <stint/workflows.h>

#include "err.h"
#include "sim_client.h"

/* The signals may come before the wait, during it, or after its deadline. */
void act_signal_named(struct sim_client *c)
{
    const struct sim_task *t = c->tasks[0];
    for (int i = 1; i <= FLOW_SIGNALS_MAX && flow_is_drawn(c->sim, t); i++) {
        const char key[] = {'n', (char)('0' + i), '\0'};
        struct stint_err err = {0};
        while (stint_signal_named(&c->s, sim_groups[t->named], t->id,
                                  FLOW_SIGNAL, key + 1, key, NULL, &err) < 0 &&
               sim_client_again(c, &err))
            continue;
        sim_client_sleep(c, 0, 3000);
    }
}

static void on_requeued(const struct stint_requeued *task, void *arg)
{
    (void)task, (void)arg; /* flow_journal.c follows what Redis has done. */
}

void act_requeue_from_step(struct sim_client *c)
{
    const struct sim_task *t = c->tasks[0];
    struct stint_err err = {0};
    char name[FLOW_NAME_CAP];
    const struct flow_journal *j = &t->steps.journal;
    if (j->n == 0)
        return;
    /* Redis must refuse the name of a part. */
    snprintf(name, sizeof(name), "%s",
             j->steps[dice_random(&c->dice, (uint64_t)j->n)].name);
    while (stint_requeue_from_step(&c->s, sim_groups[t->named], t->id, name, 0,
                                   on_requeued, NULL, &err) < 0 &&
           sim_client_again(c, &err))
        continue;
}
