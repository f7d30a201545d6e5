/* SPDX-License-Identifier: MIT */
/* Redis compares the bytes of a declared task. These differ with the key that
 * encrypts it, the order of its members and the language that wrote it. So the
 * client compares the meaning, and tells Redis by the rule `same`. A client
 * that lacks the key of the stored task cannot do that, so Redis also keeps a
 * digest of the meaning.
 *
 * Redis also recognizes a repeated task by its bytes. If the key was rotated since
 * the first call, the client sends the stored bytes instead of its own. */
#include "queue.h"

#include <errno.h>
#include <hiredis/hiredis.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "look/status.h"

struct redisReply *queue_stored_read(stint *s, const char *group,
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

static int declared_compare(stint *s, stint_task *t, struct stint_err *err)
{
    struct task_state st = {0};
    struct task_comparison c;
    size_t len, record_len;
    struct redisReply *r = queue_stored_read(s, t->group, t->id, err);
    if (r == NULL)
        return -1;
    const char *record = reply_str(r, 1, &record_len);
    const char *text = reply_str(r, 2, &len);
    int is_there = status_is_there(r, 2) &&
                   task_state_decode(&st, record, record_len) == 0;
    int rc = task_compare(&c, t, is_there ? text : NULL, len, err);
    client_reply_free(r);
    return rc < 0 ? -1 : task_note_comparison(t, &c, st.edited, err);
}

int queue_declared_compare(struct queueing *q, struct stint_err *err)
{
    for (size_t i = 0; i < q->n; i++)
        if (q->tasks[i]->is_declared &&
            declared_compare(q->s, q->tasks[i], err))
            return -1;
    return 0;
}

int queue_adopt_stored(struct queueing *q, struct stint_err *err)
{
    int has_adopted = 0;
    for (size_t i = 0; i < q->n; i++) {
        stint_task *t = q->tasks[i];
        size_t len;
        if (t->is_declared || strstr(t->rules, "seal=") == NULL)
            continue;
        struct redisReply *r = queue_stored_read(q->s, t->group, t->id, err);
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
