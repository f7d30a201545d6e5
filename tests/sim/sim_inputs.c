/* SPDX-License-Identifier: MIT */
/* A run begins with what its parents came to: the status and the result of that
 * life of each on which it depends. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "sim.h"

/* The result that was reported of a run; see run_deliver. */
static int is_result_of(const json_t *result, const struct sim_run *r)
{
    const char *of = json_string_value(json_object_get(result, "of"));
    return r != NULL && r->has_result ? of != NULL && strcmp(of, r->ticket) == 0
                                      : json_is_null(result);
}

/* A task that was queued again may have been given a later life of its parent:
 * but one that completed. */
static int is_of_some_life(const struct sim *s, const struct sim_task *p,
                           const json_t *result)
{
    for (const struct sim_run *r = s->runs; r != NULL; r = r->next)
        if (r->task == p && r->outcome == RUN_COMPLETED &&
            is_result_of(result, r))
            return 1;
    return 0;
}

/* Nobody knows, or there was no result, or it is another fault's. */
static int is_left_out(const struct sim *s, const struct sim_task *t, int i,
                       const char *status)
{
    const struct sim_task *p = t->parents[i];
    int is_gone = strcmp(status, "GONE") == 0;
    if (is_gone && t->told[i].status != NULL &&
        strcmp(t->told[i].status, "COMPLETED") != 0)
        return 1;
    return t->vague & 1u << i || t->told[i].status == NULL ||
           s->back_at_ms != 0 || p->options.broadcast ||
           (!is_gone && !(s->finds & FIND_RERUN));
}

/* After a requeue, parent and child may run side by side. The parent may then
 * have ended since the child's worker asked. A fence is a time in us. */
static int is_ended_since(const struct sim *s, const struct sim_task *p,
                          const struct sim_run *r)
{
    return (p->is_requeued || r->task->is_requeued) &&
           p->changed_ms + s->back_ms >= (int64_t)(r->fence / 1000);
}

/* A text in their place says that a result is not there: then a parent is gone, or
 * lives again. */
static void check_missing(struct sim *s, const struct sim_run *r,
                          const char *why)
{
    const struct sim_task *t = r->task;
    for (int i = 0; i < t->n_parents; i++) {
        const struct sim_task *p = t->parents[i];
        if (!p->exists || p->deleted || p->pruned || p->n_lives > 1 ||
            p->ended == NULL || strcmp(p->ended, "COMPLETED") != 0 ||
            t->vague & 1u << i || s->back_at_ms != 0 || is_ended_since(s, p, r))
            return;
    }
    if (t->n_parents == 0)
        return; /* a part of a broadcast, which has them */
    sim_fail(s, "%s is told that %s, and all its parents are there", t->id,
             why);
}

void sim_inputs_check(struct sim *s, const struct sim_run *r,
                      const json_t *parents)
{
    const struct sim_task *t = r->task;
    if (json_is_string(parents)) {
        if (sim_seal_locked(parents) == NULL)
            check_missing(s, r, json_string_value(parents));
        return;
    }
    for (int i = 0; i < t->n_parents; i++) {
        const struct sim_task *p = t->parents[i];
        char name[40];
        snprintf(name, sizeof(name), "%s/%s", sim_groups[p->named], p->id);
        const json_t *one = json_object_get(parents, name);
        const json_t *result = json_object_get(one, "result");
        const char *status = json_string_value(json_object_get(one, "status"));
        if (status == NULL)
            sim_fail(s, "%s runs without a word about %s", t->id, name);
        if (is_left_out(s, t, i, status) ||
            (t->anyway && strcmp(status, "GONE") == 0 && json_is_null(result) &&
             (p->deleted || p->is_reborn || p->pruned)))
            continue;
        int is_right = strcmp(status, t->told[i].status) == 0 &&
                       (strcmp(status, "COMPLETED") != 0 ||
                        is_result_of(result, t->told[i].run) ||
                        (t->is_requeued && is_of_some_life(s, p, result)));
        if (!is_right)
            sim_fail(s,
                     "%s depends on %s, which ended %s, but is told %s, "
                     "and a result %s",
                     t->id, name, t->told[i].status, status,
                     json_is_null(result) ? "null" : "of another run");
    }
}
