/* SPDX-License-Identifier: MIT */
/* The functions that queue tasks. With a spool, tasks go through that, which
 * keeps them while Redis is away; queue_tasks does the rest. */
#include "queue_task.h"

#include <stdio.h>

#include "err.h"
#include "queue/queue.h"
#include "spool/spool.h"

/* A declaration that came late from a spool would undo newer ones. */
static int queue_or_spool(struct queueing *q, struct stint_err *err)
{
    return q->s->spool != NULL && !queue_has_declaration(q)
               ? spool_queue(q, err)
               : queue_tasks(q, err);
}

int queue_task(struct stint *s, stint_task *t, struct stint_errors *errors,
               struct stint_err *err)
{
    struct queueing q = {.s = s, .tasks = &t, .n = 1, .errors = errors};
    return queue_or_spool(&q, err);
}

int stint_queue_task(stint *s, const struct stint_task_options *o,
                     char id[STINT_ID_LEN + 1], struct stint_errors *errors,
                     struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    stint_task *t = stint_task_new(o, errors, err);
    if (t == NULL)
        return -1;
    if (id != NULL) /* also if queueing fails: another try needs the same id */
        snprintf(id, STINT_ID_LEN + 1, "%s", t->id);
    int rc = queue_task(s, t, errors, err);
    if (id != NULL) /* perhaps another task has its unique key */
        snprintf(id, STINT_ID_LEN + 1, "%s", stint_task_id(t));
    stint_task_free(t);
    return rc;
}

static void counts_return(const struct queueing *q, size_t *n_done, size_t *bad)
{
    if (n_done != NULL)
        *n_done = q->done;
    if (bad != NULL)
        *bad = q->bad;
}

int stint_queue_tasks(stint *s, stint_task *const *tasks, size_t n,
                      size_t *n_done, size_t *bad, stint_progress_fn fn,
                      void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || has_null(tasks, n))
        return err_null(err, "s, tasks");
    struct queueing q = {.s = s, .tasks = tasks, .n = n, .fn = fn, .arg = arg};
    int rc = queue_or_spool(&q, err);
    counts_return(&q, n_done, bad);
    return rc;
}

int stint_queue_tasks_again(stint *s, stint_task *const *tasks, size_t n,
                            size_t *n_done, size_t *bad, stint_progress_fn fn,
                            void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || has_null(tasks, n))
        return err_null(err, "s, tasks");
    struct queueing q = {.s = s,
                         .tasks = tasks,
                         .n = n,
                         .again = QUEUEING_AGAIN,
                         .fn = fn,
                         .arg = arg};
    const struct queueing fresh = q;
    struct stint_err why = {0};
    int rc = queue_tasks(&q, &why);
    /* The first call may have encrypted the tasks with another key. */
    if (rc && why.code == STINT_EXISTS) {
        struct queueing again = fresh;
        struct stint_err other = {0};
        int has_adopted = queue_adopt_stored(&again, &other);
        if (has_adopted != 0) {
            q = again;
            why = other;
            rc = has_adopted > 0 ? queue_tasks(&q, &why) : -1;
        }
    }
    counts_return(&q, n_done, bad);
    return rc ? err_set(err, why.code, "%s", why.text) : 0;
}
