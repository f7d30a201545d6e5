/* SPDX-License-Identifier: MIT */
#include "queue.h"

#include <string.h>

#include "bounds.h"
#include "declare.h"
#include "handle/parts.h"
#include "links/batch_join.h"
#include "links/parents.h"

static int groups_has(group_name *groups, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(groups[i], name) == 0)
            return 1;
    return 0;
}

static void group_fire(struct stint *s, const char *base)
{
    struct stint_err ignored = {0};
    struct args a;
    args_init(&a);
    args_add_i64(&a, 10);
    client_reply_free(client_call(s, SCRIPT_FIRE, base, &a, &ignored));
    args_close(&a);
}

/* Starts due broadcasts, and tells other groups that their tasks have children.
 * A reaper would do both a little later, so failures do not matter. */
static void queue_nudge(const struct queueing *q)
{
    group_name told[PARTS_MAX], fired[PARTS_MAX], base;
    size_t n_told = 0, n_fired = 0;
    for (size_t i = 0; i < q->done; i++) {
        const struct stint_task *t = q->tasks[i];
        int is_broadcast = strstr(t->rules, "cast=1") != NULL;
        int is_callback = batch_rule(t->rules, "behind=") != NULL;
        if (!is_broadcast && !is_callback && t->depends == NULL)
            continue;
        parts_route(q->s, t->group, t->id, base);
        if (is_broadcast && n_fired < PARTS_MAX &&
            !groups_has(fired, n_fired, base)) {
            group_fire(q->s, base);
            memcpy(fired[n_fired++], base, sizeof(*fired));
        }
        if ((is_callback || parents_are_far(q->s, t)) && n_told < PARTS_MAX &&
            !groups_has(told, n_told, base)) {
            parents_deliver(q->s, base);
            memcpy(told[n_told++], base, sizeof(*told));
        }
    }
}

static int tasks_send(struct queueing *q, struct stint_err *err)
{
    if (queue_order(q, err))
        return -1;
    int rc = queue_cycle_check(q, err) ? -1 : queue_send(q, err);
    queue_nudge(q);
    queue_order_end(q);
    return rc;
}

/* Declares tasks one by one, and sends the others between them together. */
static int tasks_declare(struct queueing *q, struct stint_err *err)
{
    int rc = 0;
    while (rc == 0 && q->done < q->n) {
        struct queueing some = {.s = q->s,
                                .tasks = q->tasks + q->done,
                                .again = q->again,
                                .errors = q->errors};
        while (q->done + some.n < q->n && !some.tasks[some.n]->is_declared)
            some.n++;
        rc = some.n > 0 ? tasks_send(&some, err)
                        : declare_one(&some, some.tasks[0], err);
        q->sent |= some.sent;
        q->is_refused = some.is_refused;
        q->bad = q->done + some.bad;
        q->done += some.n > 0 ? some.done : rc == 0;
        if (q->fn != NULL)
            q->fn(q->done, q->n, q->arg);
    }
    return rc;
}

int queue_has_declaration(const struct queueing *q)
{
    for (size_t i = 0; i < q->n; i++)
        if (q->tasks[i]->is_declared)
            return 1;
    return 0;
}

int queue_tasks(struct queueing *q, struct stint_err *err)
{
    if (queue_check(q, err) ||
        (queue_has_declaration(q) ? tasks_declare(q, err) : tasks_send(q, err)))
        return -1;
    return q->durability.replicas > 0 ? queue_confirm(q, err) : 0;
}
