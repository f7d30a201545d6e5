/* SPDX-License-Identifier: MIT */
/* Redis recognizes a repeated task by its bytes. If the key was rotated since the
 * first call, the client sends the stored bytes instead of its own. */
#include "queue.h"

#include <hiredis/hiredis.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "look/status.h"

/* Returns the reply of task_status about one task, or NULL and err. */
static struct redisReply *stored_read(stint *s, const char *group,
                                      const char *id, struct stint_err *err)
{
    group_name part;
    struct stint_err why = {0};
    struct redisReply *r = NULL;
    if (parts_refresh(s, group, &why) >= 0) {
        parts_route(s, group, id, part);
        r = status_call(s, part, "1", &id, 1, &why);
    }
    if (r == NULL) /* UNKNOWN would mean that the task may be queued */
        err_set(err, why.code == STINT_UNKNOWN ? STINT_UNREACHABLE : why.code,
                "%s", why.text);
    return r;
}

int queue_adopt_stored(struct queueing *q, struct stint_err *err)
{
    int has_adopted = 0;
    for (size_t i = 0; i < q->n; i++) {
        stint_task *t = q->tasks[i];
        size_t len;
        if (t->is_declared || strstr(t->rules, "seal=") == NULL)
            continue;
        struct redisReply *r = stored_read(q->s, t->group, t->id, err);
        if (r == NULL)
            return -1;
        const char *text = reply_str(r, 2, &len);
        int rc = task_adopt_stored(t, text, len, err);
        client_reply_free(r);
        if (rc < 0)
            return -1;
        has_adopted |= rc;
    }
    return has_adopted;
}
