/* SPDX-License-Identifier: MIT */
/* Unique tasks: of those with the same key, there is one at a time that has not
 * ended. What is queued besides is not there, or has taken its place. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

/* The row of the answer about the task with that index; 0: it is queued. */
static size_t unique_row(const struct sim_call_view *c, int index)
{
    size_t len;
    for (size_t i = 1; i + 3 < reply_n(c->reply); i += 4)
        if (atoi(reply_str(c->reply, i, &len)) == index)
            return i;
    return 0;
}

int sim_unique_is_answer(const struct sim_call_view *c)
{
    size_t len;
    if (reply_n(c->reply) < 5)
        return 0;
    const char *word = reply_str(c->reply, 2, &len);
    return strcmp(word, "KEPT") == 0 || strcmp(word, "REPLACED") == 0;
}

/* One that a worker has goes on, and runs once more. */
static void unique_replace(struct sim_task *t, const struct sim_kind *k,
                           int64_t begin_ms, int64_t expire_ms)
{
    sim_task_become(t, k);
    t->disabled |= t->options.disabled;
    t->begin_ms = begin_ms;
    t->expire_ms = expire_ms;
    t->n_run = t->n_failed = t->n_past = t->n_lost = t->n_calm = 0;
    t->is_suspect = t->is_late = t->is_early = t->is_requeued = 0;
    t->turn = 0;
    t->is_renewed = sim_is_held(&t->rec);
    if (!t->is_renewed)
        sim_steps_restart(t);
}

int sim_unique_is_duplicate(struct sim *s, const struct sim_call_view *c,
                            int index, struct sim_task *t,
                            const struct sim_kind *k, int64_t begin_ms,
                            int64_t expire_ms)
{
    size_t len, row = unique_row(c, index);
    if (row == 0)
        return 0;
    struct sim_task *holder =
        sim_task_find(s, reply_str(c->reply, row + 3, &len));
    if (holder == NULL || !holder->exists || holder->options.unique == NULL ||
        strcmp(holder->options.unique, k->options.unique) != 0)
        sim_fail(s, "%s is no duplicate of %s", t->id,
                 reply_str(c->reply, row + 3, &len));
    t->deleted = 1;
    if (strcmp(reply_str(c->reply, row + 1, &len), "REPLACED") == 0)
        unique_replace(holder, k, begin_ms, expire_ms);
    return 1;
}

void sim_unique_look(struct sim *s)
{
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *a = &s->tasks[i];
        for (int j = 0; j < i && a->options.unique != NULL; j++) {
            const struct sim_task *b = &s->tasks[j];
            if (a->group == b->group && b->options.unique != NULL &&
                strcmp(a->options.unique, b->options.unique) == 0 &&
                a->exists && b->exists && a->ended == NULL && b->ended == NULL)
                sim_fail(s, "%s and %s have the same key", b->id, a->id);
        }
    }
}
