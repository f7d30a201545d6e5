/* SPDX-License-Identifier: MIT */
/* Finds the tasks that have the ids of declared tasks, but other groups. */
#include <hiredis/hiredis.h>
#include <string.h>

#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "status.h"

enum { ASKED_AT_ONCE = 500 };

struct wanted {
    stint_task *const *tasks;
    size_t n;
    stint_namesake_fn fn;
    void *arg;
};

/* Sets *will_run and *has_owner by the record of a task. */
static int task_look(stint *s, const char *group, const char *id, int *will_run,
                     int *has_owner, struct stint_err *err)
{
    group_name part;
    struct task_state st;
    size_t len;
    parts_route(s, group, id, part);
    struct redisReply *r = status_call(s, part, "there", &id, 1, err);
    if (r == NULL)
        return -1;
    const char *record = reply_str(r, 1, &len);
    *will_run =
        status_is_there(r, 2) && task_state_decode(&st, record, len) == 0 &&
        !status_has_ended(st.status) && strstr(record, " leaves=") == NULL;
    *has_owner = strstr(record, " owner=") != NULL;
    client_reply_free(r);
    return 0;
}

/* Passes on the task of `group` that has the id of `t`. Two owners may use one id
 * on purpose. */
static int task_tell(stint *s, const struct wanted *w, const char *group,
                     const stint_task *t, struct stint_err *err)
{
    int will_run, has_owner, ignored, both_have = 0;
    if (task_look(s, group, t->id, &will_run, &has_owner, err) ||
        (has_owner && task_look(s, t->group, t->id, &ignored, &both_have, err)))
        return -1;
    if (will_run && !both_have)
        w->fn(group, t->id, w->arg);
    return 0;
}

static int group_look(stint *s, const char *group, void *arg,
                      struct stint_err *err)
{
    const struct wanted *w = arg;
    for (size_t at = 0; at < w->n;) {
        const stint_task *tasks[ASKED_AT_ONCE];
        const char *ids[ASKED_AT_ONCE];
        unsigned char exists[ASKED_AT_ONCE];
        size_t asked = 0;
        for (; at < w->n && asked < ASKED_AT_ONCE; at++)
            if (strcmp(w->tasks[at]->group, group) != 0) {
                tasks[asked] = w->tasks[at];
                ids[asked++] = w->tasks[at]->id;
            }
        if (asked > 0 && stint_ids_exist(s, group, ids, asked, exists, err))
            return -1;
        for (size_t i = 0; i < asked; i++)
            if (exists[i] && task_tell(s, w, group, tasks[i], err))
                return -1;
    }
    return 0;
}

int stint_namesakes(stint *s, stint_task *const *tasks, size_t n,
                    stint_namesake_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || has_null(tasks, n) || fn == NULL)
        return err_null(err, "s, tasks, fn");
    struct wanted w = {tasks, n, fn, arg};
    return n == 0 ? 0 : missing_each_group(s, NULL, group_look, &w, err);
}
