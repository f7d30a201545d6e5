/* SPDX-License-Identifier: MIT */
/* stint_change_tasks: changes several tasks that the caller names by their ids.
 *
 * Stopping, deleting or disabling one task may release or fail another one that
 * waits for it. So these changes first postpone all named tasks that wait, as a
 * change of all matching tasks does: see postpone_task.lua. */
#include "change_task.h"

#include <string.h>

#include "err.h"
#include "handle/client.h"
#include "handle/parts.h"
#include "look/status.h"
#include "names/task_name.h"

struct named {
    const char *group; /* NULL means to look in every group. */
    const char *id;
    group_name own_group;
};

/* Reads ID or GROUP/ID. `group` applies to an id that names no group. */
static void named_read(struct named *t, const char *group, const char *name)
{
    *t = (struct named){.group = group, .id = name};
    task_ref_split(&t->group, &t->id, t->own_group);
}

/* Fails with STATE if the task waits for nothing. */
static int postpone_once(stint *s, const struct named *t, const char *how,
                         int64_t until_ms, struct stint_err *err)
{
    group_name part;
    struct args a;
    if (status_locate(s, t->group, t->id, part, err))
        return -1;
    args_init(&a);
    args_add_str(&a, t->id);
    args_add_i64(&a, until_ms);
    args_add_str(&a, how);
    struct redisReply *r = client_call(s, SCRIPT_POSTPONE_TASK, part, &a, err);
    args_close(&a);
    int rc = r != NULL ? 0 : -1;
    client_reply_free(r);
    return rc;
}

/* Ignores refusals. If a task is missing, the change itself will say so. */
static int postpone_all(stint *s, const char *how, const char *group,
                        const char *const *ids, size_t n, struct stint_err *err)
{
    int64_t now_ms = client_redis_now_ms(s, err);
    if (now_ms < 0)
        return -1;
    for (size_t i = 0; i < n; i++) {
        struct stint_err why = {0};
        struct named t;
        named_read(&t, group, ids[i]);
        int rc = postpone_once(s, &t, how, now_ms + POSTPONE_MS, &why);
        if (rc && parts_look_again(s, t.group, &why))
            rc = postpone_once(s, &t, how, now_ms + POSTPONE_MS, &why);
        if (rc && why.code != STINT_STATE && why.code != STINT_NOT_FOUND &&
            why.code != STINT_INVALID)
            return err_set(err, why.code, "%s", why.text);
    }
    return 0;
}

int stint_change_tasks(stint *s, const char *action, int priority,
                       const char *group, const char *const *ids, size_t n,
                       stint_changed_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    int has_null = s == NULL || action == NULL || ids == NULL || fn == NULL;
    for (size_t i = 0; i < n && !has_null; i++)
        has_null = ids[i] == NULL;
    if (has_null)
        return err_null(err, "s, action, ids, fn");
    struct change_order order = {.change = change_find(action),
                                 .priority = priority};
    if (order.change == NULL)
        return err_set(err, STINT_INVALID, "action: must be " CHANGE_NAMES);
    if (order.change->id == CHANGE_REQUEUE)
        return err_set(err, STINT_INVALID,
                       "action: to requeue tasks, call stint_requeue_tasks");
    if (change_priority_check(priority, err))
        return -1;
    if (n > 1 && order.change->postpones != NULL &&
        postpone_all(s, order.change->postpones, group, ids, n, err))
        return -1;
    change_mark(&order);
    for (size_t i = 0; i < n; i++) {
        struct stint_err why = {0};
        struct named t;
        char word[16] = "";
        named_read(&t, group, ids[i]);
        int rc = change_order(s, &order, t.group, t.id, word, &why);
        if (fn(ids[i], strcmp(word, "STOPPING") == 0, rc ? &why : NULL, arg))
            break;
    }
    return 0;
}
