/* SPDX-License-Identifier: MIT */
/* Queueing. A client that does not know whether its tasks are there says so,
 * until it does. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "links/batch_join.h"
#include "sim_client.h"

/* All parents are there, come in the same call, or were deleted. */
static int queue_may(const struct sim_client *c)
{
    for (int i = 0; i < c->n; i++) {
        const struct sim_task *t = c->tasks[i];
        const struct sim_kind *k = sim_task_kind(c->sim, t);
        for (int p = 0; p < k->n_parents && !t->exists; p++) {
            int j = 0;
            while (j < c->n && c->tasks[j] != k->parents[p])
                j++;
            if (j == c->n && !k->parents[p]->acked && !k->parents[p]->deleted)
                return 0;
        }
    }
    return 1;
}

/* It depends on those of its parents that were not deleted. */
static const char *queue_parents(const struct sim_kind *k, char text[static 96])
{
    int n = 0;
    for (int i = 0; i < k->n_parents; i++)
        if (!k->parents[i]->deleted)
            n += snprintf(text + n, 96 - (size_t)n, "%s\"%s/%s\"",
                          n > 0 ? "," : "[", sim_groups[k->parents[i]->named],
                          k->parents[i]->id);
    snprintf(text + n, 96 - (size_t)n, "]");
    return n > 0 ? text : NULL;
}

static stint_task *queue_build(const struct sim_client *c,
                               const struct sim_task *t)
{
    struct sim *s = c->sim;
    const struct sim_kind *k = sim_task_kind(s, t);
    struct stint_task_options o = k->options;
    struct stint_errors errors;
    struct stint_err err = {0};
    char parents[96];
    o.id = t->id;
    o.function = k->function;
    o.group_name = sim_groups[t->named];
    o.task_name = t->n_lives > 0 ? SIM_SECOND : NULL;
    o.start_time = *k->start ? k->start : NULL;
    o.stop_time = *k->stop ? k->stop : NULL;
    o.cronline = k->cronline;
    o.timezone = k->timezone;
    o.depends_on = queue_parents(k, parents);
    o.batch = c->is_shut_out ? NULL : o.batch;
    o.on_dependency =
        k->anyway && (o.depends_on || o.after_batch) ? "run" : NULL;
    o.args = sim_seal_client(s, t);
    stint_task *task = sim_task_new(s, &o, &errors, &err);
    sim_seal_client(s, NULL);
    if (task == NULL)
        sim_fail(s, "a task that cannot be queued: %s", err.text);
    return task;
}

/* What is there already stays as it was made. */
static void queue_build_all(struct sim_client *c, stint_task **tasks)
{
    while (!queue_may(c))
        sim_client_sleep(c, 50, 50);
    for (int i = 0; i < c->n; i++) {
        if (tasks[i] != NULL && c->tasks[i]->exists)
            continue;
        stint_task_free(tasks[i]);
        tasks[i] = queue_build(c, c->tasks[i]);
    }
}

static void queue_acked(struct sim *s, struct sim_task *t)
{
    if (!t->exists && s->back_at_ms != 0)
        t->deleted = 1; /* Redis forgot it while others were queued */
    if (!t->exists && !t->deleted)
        sim_fail(s, "%s was acknowledged, but is not there", t->id);
    t->acked = t->exists;
}

/* A call that was carried out before it was repeated: its task has ended since
 * and been pruned. Or one that was sent before the task was deleted came late.
 * The others go on without it. */
static int queue_was(struct sim_client *c, stint_task **tasks, size_t bad)
{
    struct sim_task *t = c->tasks[bad];
    int is_unique = sim_task_kind(c->sim, t)->options.unique != NULL;
    if (is_unique && !t->exists)
        t->deleted = 1; /* another one has its key, and is just being stopped */
    else if (c->sim->back_at_ms == 0 && !(c->sim->faults & FAULT_LATE))
        return 0;
    queue_acked(c->sim, t);
    stint_task_free(tasks[bad]);
    c->n--;
    for (int i = (int)bad; i < c->n; i++) {
        c->tasks[i] = c->tasks[i + 1];
        tasks[i] = tasks[i + 1];
    }
    tasks[c->n] = NULL;
    return 1;
}

/* The task would wait for its own batch, so it is made anew without one. That
 * holds also if a rollback has brought back an earlier life of it. */
static void queue_leave_batch(struct sim_client *c, stint_task **tasks,
                              size_t bad)
{
    if (batch_rule(tasks[bad]->rules, "batch=") == NULL)
        sim_fail(c->sim, "%s is in no batch, but is refused for its own",
                 c->tasks[bad]->id);
    c->is_shut_out = 1;
    stint_task_free(tasks[bad]);
    tasks[bad] = NULL;
}

void act_queue(struct sim_client *c)
{
    stint_task *tasks[BATCH_MAX] = {0};
    int again = 0;
    c->s.is_run = c->dice % 3 != 0;
    while (c->n > 0) {
        struct stint_err err = {0};
        size_t done, bad = 0;
        queue_build_all(c, tasks);
        int rc = (again ? stint_queue_tasks_again : stint_queue_tasks)(
            &c->s, tasks, (size_t)c->n, &done, &bad, NULL, NULL, &err);
        if (rc == 0)
            break;
        if (err.code == STINT_NOT_FOUND) /* a parent was deleted just now */
            sim_client_sleep(c, 20, 400);
        else if (err.code == STINT_INVALID && strstr(err.text, "own batch"))
            queue_leave_batch(c, tasks, bad);
        else if (err.code == STINT_STATE && strstr(err.text, " batch "))
            c->is_shut_out = 1;
        else if (!sim_client_again(c, &err) &&
                 !(err.code == STINT_EXISTS && queue_was(c, tasks, bad)))
            sim_fail(c->sim, "queueing %s is refused: %s", c->tasks[bad]->id,
                     err.text);
        again = 1;
    }
    for (int i = 0; i < c->n; i++) {
        queue_acked(c->sim, c->tasks[i]);
        stint_task_free(tasks[i]);
    }
}
