/* SPDX-License-Identifier: MIT */
/* Unique tasks: of those with the same key, there is one at a time that has not
 * ended. What is queued besides is not there, or has taken its place. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"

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

/* One that runs goes on, and runs once more. */
static void unique_replace(const struct sim *s, struct sim_task *t,
                           const struct sim_kind *k, int64_t begin_ms,
                           int64_t expire_ms)
{
    sim_task_become(t, k);
    t->disabled |= t->options.disabled;
    t->begin_ms = begin_ms;
    t->expire_ms = expire_ms;
    t->n_run = t->n_failed = t->n_past = t->n_lost = t->n_calm = 0;
    t->is_suspect = t->is_late = t->is_requeued = 0;
    /* A due task stays due as it was, even if the clock goes back later. */
    t->is_early = begin_ms <= sim_redis_ms(s);
    t->turn = 0;
    t->is_renewed = strcmp(t->rec.status, "RUNNING") == 0;
    t->redo_ms = t->is_renewed ? begin_ms : 0;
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
        unique_replace(s, holder, k, begin_ms, expire_ms);
    return 1;
}

void sim_unique_again(struct sim *s, const struct sim_call_view *c, int index,
                      struct sim_task *t, int64_t begin_ms, int64_t expire_ms)
{
    static const char tags[] = "\"tags\":[\"";
    size_t len, row = unique_row(c, index);
    const char *text = c->argv[6 * index + 6], *tag = strstr(text, tags);
    if (row == 0 || strcmp(reply_str(c->reply, row + 1, &len), "REPLACED") != 0)
        return;
    int is_second = strstr(text, "\"" SIM_SECOND "\"") != NULL;
    unique_replace(s, t, &s->kinds[t - s->tasks][is_second], begin_ms,
                   expire_ms);
    if (tag != NULL)
        t->replacement = atoi(tag + strlen(tags));
}

/* Queues the task again with its own id, to replace it. Some clients accept an
 * equal task, as the broker does. Each must hear the truth. */
static void replace_once(struct sim_client *c, int number)
{
    struct sim_task *t = c->tasks[0];
    const struct sim_kind *k = &c->sim->kinds[t - c->sim->tasks][0];
    struct stint_task_options o = k->options;
    struct stint_err err = {0};
    char tags[24];
    snprintf(tags, sizeof(tags), "[\"%d\"]", number);
    o.id = t->id;
    o.function = k->function;
    o.group_name = sim_groups[t->named];
    o.start_time = *k->start ? k->start : NULL;
    o.stop_time = *k->stop ? k->stop : NULL;
    o.on_duplicate = "replace";
    o.tags = tags;
    o.args = sim_seal_client(c->sim, t);
    stint_task *task = sim_task_new(c->sim, &o, NULL, &err);
    check(task != NULL);
    int rc = (number % 2 ? stint_queue_tasks : stint_queue_tasks_again)(
        &c->s, &task, 1, NULL, NULL, NULL, NULL, &err);
    if (rc == 0 && t->replacement != number && !(c->sim->faults & FAULT_LATE))
        sim_fail(c->sim, "%s was to be replaced, and is as it was", t->id);
    stint_task_free(task);
}

void act_replace(struct sim_client *c)
{
    const struct sim_task *t = c->tasks[0];
    const struct sim_kind *k = &c->sim->kinds[t - c->sim->tasks][0];
    if (!sim_declares(c->sim) || !k->options.unique || k->options.batch)
        return;
    for (int i = 1; i <= 3 && t->acked && t->options.result_ttl_s >= 86400 &&
                    !c->sim->ends_quietly;
         i++) {
        replace_once(c, i);
        sim_client_sleep(c, 0, 1500);
    }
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
