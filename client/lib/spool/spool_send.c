/* SPDX-License-Identifier: MIT */
/* Sends a step of a spool. Redis refuses the same tasks as in direct queueing.
 * An id that is taken is no fault if the task may have been sent before.
 *
 * Redis keeps the ids of ended tasks for an hour. A task that may have been
 * sent earlier may have run and been forgotten, and would run twice. So after
 * SURE_MS it is refused, unless Redis still knows it. A task that was never
 * sent has no such limit. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "queue/queue.h"
#include "spool.h"
#include "spool_replay.h"

#define SURE_MS INT64_C(3000000) /* 50 minutes: ten are left for sending */
#define SKEW_MS 60000            /* how far the host's clock may go back */

static int refuse(struct replay *r, struct buf *lines, const struct item *it,
                  const struct stint_err *why, struct stint_err *err)
{
    r->n_refused++;
    if (spool_refused_line(lines, it->task, why, it->queued_ms, r->now_ms))
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

/* Returns why a task must not be sent; OK: it may. */
static struct stint_err item_judge(const struct replay *r,
                                   const struct item *it)
{
    struct stint_err why = {0};
    int64_t age_ms = r->now_ms - it->sent_ms;
    const char *stop = it->task->stop;
    if (stop[0] != '\0' && strtoll(stop, NULL, 10) < r->redis_ms)
        err_set(&why, STINT_STATE, "its stop_time has passed");
    else if (it->sent_ms != 0 && !r->forced &&
             (age_ms > SURE_MS || age_ms < -SKEW_MS))
        err_set(&why, STINT_STALE,
                "it may have been queued %" PRId64
                " minutes ago, and may have run and been forgotten since: it "
                "might run twice",
                age_ms / 60000);
    return why;
}

/* Removes tasks from the step that must not be sent. They are refused, unless
 * Redis has them. */
static int step_sort(struct replay *r, struct step *st, struct buf *lines,
                     struct stint_err *err)
{
    size_t kept = 0;
    for (size_t i = 0; i < st->n; i++) {
        struct item *it = &st->items[i];
        struct stint_err why = item_judge(r, it);
        unsigned char exists = 0;
        const char *id = it->task->id;
        if (why.code != STINT_OK && it->sent_ms != 0 &&
            stint_ids_exist(r->s, it->task->group, &id, 1, &exists, err))
            kept = st->n; /* keep all: err is set */
        if (err->code != STINT_OK)
            return -1;
        if (why.code == STINT_OK) {
            struct item keep = *it;
            *it = st->items[kept];
            st->items[kept++] = keep;
        } else if (exists) {
            r->n_queued++;
        } else if (refuse(r, lines, it, &why, err)) {
            return -1;
        }
    }
    while (st->n > kept)
        stint_task_free(st->items[--st->n].task);
    return 0;
}

/* Returns the first task with a durability that Redis is not set up for; n: why
 * is another fault. */
static size_t durability_bad(const struct step *st, const struct stint_err *why)
{
    size_t i = 0;
    if (why->code != STINT_INVALID || strncmp(why->text, "durability: ", 12))
        return st->n;
    while (i < st->n && st->items[i].task->durability.level < 2)
        i++;
    return i;
}

/* Refuses task i and removes it. */
static int step_refuse(struct replay *r, struct step *st, size_t i,
                       struct buf *lines, const struct stint_err *why,
                       struct stint_err *err)
{
    if (refuse(r, lines, &st->items[i], why, err))
        return -1;
    stint_task_free(st->items[i].task);
    st->n--;
    memmove(&st->items[i], &st->items[i + 1], (st->n - i) * sizeof(*st->items));
    return 0;
}

/* Sets exists[i] if Redis has the id of task i. -1: err. */
static int step_look(const struct replay *r, const struct step *st,
                     unsigned char *exists, struct stint_err *err)
{
    const char **ids = calloc(st->n, sizeof(*ids));
    int rc = ids != NULL ? 0 : err_set(err, STINT_NOMEM, "out of memory");
    for (size_t i = 0, n; rc == 0 && i < st->n; i += n) {
        const char *group = st->items[i].task->group;
        for (n = 0;
             i + n < st->n && strcmp(st->items[i + n].task->group, group) == 0;
             n++)
            ids[n] = st->items[i + n].task->id;
        rc = stint_ids_exist(r->s, group, ids, n, exists + i, err);
    }
    free(ids);
    return rc;
}

/* Refuses all tasks that were never sent and whose ids are taken. Otherwise
 * each of them would cost one more try of the whole step. */
static int step_weed(struct replay *r, struct step *st, struct buf *lines,
                     struct stint_err *err)
{
    unsigned char *exists = calloc(st->n + 1, 1);
    int rc = exists != NULL ? step_look(r, st, exists, err)
                            : err_set(err, STINT_NOMEM, "out of memory");
    size_t kept = 0;
    for (size_t i = 0; i < st->n; i++) {
        struct item *it = &st->items[i];
        struct stint_err why = {0};
        err_set(&why, STINT_EXISTS, "%.90s: id is there already in this group",
                it->task->id);
        if (rc == 0 && exists[i] && !it->task->sent &&
            (rc = refuse(r, lines, it, &why, err)) == 0)
            stint_task_free(it->task);
        else
            st->items[kept++] = *it;
    }
    st->n = kept;
    free(exists);
    return rc;
}

/* All tasks are in Redis. If too few replicas have them (why), tells so in
 * `refused` for those that asked for replicas. */
static int step_end(struct replay *r, const struct step *st, struct buf *lines,
                    const struct stint_err *why, struct stint_err *err)
{
    for (size_t i = 0; i < st->n; i++)
        if (why->code == STINT_OK ||
            st->items[i].task->durability.replicas == 0)
            r->n_queued++;
        else if (refuse(r, lines, &st->items[i], why, err))
            return -1;
    return 0;
}

/* Did Redis count the replicas? If not, it may have failed over and lost the
 * tasks: then they are sent once more. */
static int wait_was_heard(const struct stint_err *why)
{
    return why->code == STINT_OK ||
           strncmp(why->text, "queued, but only ", 17) == 0;
}

/* Tries to queue the step. 1: all are in Redis, perhaps with too few replicas
 * (why); 0: *bad is refused (why); -1: Redis cannot take tasks now (why), or
 * not those for the group *away. */
static int step_try(struct replay *r, const struct step *st, stint_task **tasks,
                    size_t *bad, const char **away, int *sent,
                    struct stint_err *why)
{
    for (size_t i = 0; i < st->n; i++)
        tasks[i] = st->items[i].task;
    struct queueing q = {
        .s = r->s, .tasks = tasks, .n = st->n, .again = QUEUEING_AS_SENT};
    int failed = queue_tasks(&q, why);
    *sent |= q.sent;
    *away = q.away;
    if (!failed || q.done == q.n)
        return 1;
    *bad = durability_bad(st, why);
    if (*bad == st->n && q.is_refused)
        *bad = q.bad;
    return *bad < st->n ? 0 : -1;
}

/* Sends the step until Redis has all tasks that it does not refuse. */
static int step_send_all(struct replay *r, struct step *st, struct buf *lines,
                         int *sent, struct stint_err *err)
{
    struct stint_err why = {0};
    int rc = 0, unheard = 0;
    stint_task **tasks = calloc(st->n + 1, sizeof(*tasks));
    if (tasks == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    while (rc == 0 && st->n > 0) {
        size_t bad;
        const char *away;
        why = (struct stint_err){0};
        int there = step_try(r, st, tasks, &bad, &away, sent, &why);
        if (there > 0 && (wait_was_heard(&why) || unheard++ > 0))
            break;
        int n_aside = there < 0 ? aside_split(r, st, away, &why, err) : 0;
        if (there < 0 && n_aside <= 0)
            rc = n_aside < 0 ? -1 : err_set(err, why.code, "%s", why.text);
        else if (there == 0)
            rc = step_refuse(r, st, bad, lines, &why, err);
        if (rc == 0 && why.code == STINT_EXISTS)
            rc = step_weed(r, st, lines, err);
    }
    free(tasks);
    return rc == 0 ? step_end(r, st, lines, &why, err) : -1;
}

int step_send(struct replay *r, struct step *st, struct buf *lines, int *sent,
              struct stint_err *err)
{
    return step_sort(r, st, lines, err) ||
                   step_send_all(r, st, lines, sent, err)
               ? -1
               : 0;
}
