/* SPDX-License-Identifier: MIT */
#include "queue.h"

#include <string.h>

#include "bounds.h"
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

int queue_tasks(struct queueing *q, struct stint_err *err)
{
    if (queue_check(q, err) || queue_declared_compare(q, err) ||
        queue_order(q, err))
        return -1;
    int rc = queue_cycle_check(q, err) ? -1 : queue_send(q, err);
    if (!q->is_dry)
        queue_nudge(q);
    if (rc == 0 && !q->is_dry && q->durability.replicas > 0)
        rc = queue_confirm(q, err);
    queue_order_end(q);
    return rc;
}
