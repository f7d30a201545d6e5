/* SPDX-License-Identifier: MIT */
/* Checks each ended task that goes against docs/reference/retention.md:
 * - A failed task goes only when its own time is over, or if so many younger ones
 *   have failed that they fill the maximum.
 * - No workflow goes while it owes undos.
 * - No task goes while another one needs it. */
#include <stdlib.h>
#include <string.h>

#include "sim.h"

int sim_counts_as_failed(const struct task_state *rec, const char *text)
{
    return strcmp(rec->status, "FAILED") == 0 ||
           strcmp(rec->status, "TIMEOUT") == 0 ||
           (strcmp(rec->status, "EXPIRED") == 0 &&
            (rec->times_failed > 0 || rec->apart || rec->lost > 0 ||
             rec->away > 0 || rec->was_cut_off ||
             strstr(text, " spared=") != NULL ||
             strstr(text, " retryat=") != NULL));
}

static int has_failed(const struct sim_task *t)
{
    return t->exists && t->ended != NULL &&
           sim_counts_as_failed(&t->rec, t->text);
}

/* Has the task failed, and is its own time not over? */
static int is_owed(const struct sim *s, const struct sim_task *t)
{
    return has_failed(t) &&
           sim_redis_ms(s) <
               t->rec.stop_ms + (int64_t)(t->options.failed_ttl_s * 1000);
}

/* Does `t` wait for the task, or has it yet to read the task's result? */
static int is_reader(const struct sim_task *t, const struct sim_task *of)
{
    /* A task that is requeued or made anew may come too late for its parents. */
    if (!t->exists || t->pruned || t->n_lives > 1 || t->is_requeued ||
        t->rec.again != 0)
        return 0;
    /* A parent in another part may not have heard of a task that still waits, or
     * that has ended without a run. */
    int is_known =
        t->group == of->group || (t->rec.waits == 0 && t->rec.fence != 0);
    for (int i = 0; i < t->n_parents; i++)
        if (t->parents[i] == of)
            return is_known && of->n_lives == 1;
    return of->batched.is_member && t->batched.n[0] > 0 &&
           t->group == of->group && t->ended == NULL;
}

void sim_retention_check_needs(struct sim *s, const struct sim_task *gone,
                               int is_by_user)
{
    for (int i = 0; i < s->n_tasks && s->back_at_ms == 0; i++) {
        const struct sim_task *t = &s->tasks[i];
        int may_read = t->ended == NULL || (is_owed(s, t) && !is_by_user &&
                                            sim_task_is_there(s, t));
        if (may_read && is_reader(t, gone))
            sim_fail(s, "%s is deleted, but %s needs it", gone->id, t->id);
    }
}

/* Returns 1 if the call is a prune whose maximum the younger failed tasks fill. */
static int is_displaced(const struct sim *s, const struct sim_call_view *c,
                        const struct sim_task *gone)
{
    int64_t n = 0;
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *t = &s->tasks[i];
        n += t != gone && t->group == gone->group && !t->pruned &&
             has_failed(t) && t->rec.stop_ms >= gone->rec.stop_ms;
    }
    return strcmp(c->verb, "prune") == 0 && n >= strtoll(c->argv[1], NULL, 10);
}

void sim_retention_check(struct sim *s, const struct sim_call_view *c,
                         const struct sim_task *gone)
{
    if (strcmp(c->verb, "prune") != 0 && strcmp(c->verb, "trim") != 0 &&
        strcmp(c->verb, "report") != 0)
        return;
    sim_retention_check_needs(s, gone, 0);
    if (gone->rec.undos > 0 && strstr(gone->text, " waived=") == nullptr)
        sim_fail(s, "%s owes undos, and %s has deleted it", gone->id, c->verb);
    if (is_owed(s, gone) && s->back_at_ms == 0 && !is_displaced(s, c, gone))
        sim_fail(s, "%s has failed, and %s has deleted it before its time",
                 gone->id, c->verb);
}
