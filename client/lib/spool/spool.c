/* SPDX-License-Identifier: MIT */
/* Queueing with a spool. The tasks of one call are one frame, which is on the
 * disk before the call returns. spool_replay.h brings them to Redis. */
#include "spool.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "spool_replay.h"
#include "time/clock.h"

#define PATIENCE_MS 1000 /* to wait for Redis before the spool is used */
#define REST_MS     1000 /* to use it without asking Redis again */

/* Can Redis take no tasks now, but later? */
static int is_away(enum stint_code code)
{
    return code == STINT_UNREACHABLE || code == STINT_UNKNOWN ||
           code == STINT_LOADING || code == STINT_READONLY ||
           code == STINT_BUSY;
}

void spool_rest(struct stint *s)
{
    s->learnt->away_until_ms = clock_mono_ms() + REST_MS;
    s->learnt->away[0] = '\0';
}

/* The same, but in a cluster only for the group that was away. */
static void spool_rest_for(const struct queueing *q)
{
    struct learnt *l = q->s->learnt;
    spool_rest(q->s);
    if (q->away != NULL && store_is_cluster(q->s->store))
        snprintf(l->away, sizeof(l->away), "%s", q->away);
}

/* Was Redis away just now, for one of the tasks? */
static int spool_rests(const struct queueing *q)
{
    const struct learnt *l = q->s->learnt;
    if (clock_mono_ms() >= l->away_until_ms)
        return 0;
    for (size_t i = 0; i < q->n && l->away[0] != '\0'; i++)
        if (strcmp(q->tasks[i]->group, l->away) == 0)
            return 1;
    return l->away[0] == '\0';
}

int spool_of_options(struct spool **to, const struct stint_options *full,
                     struct stint_err *err)
{
    *to = NULL;
    if (full->spool == NULL)
        return 0;
    if (full->spool[0] == '\0')
        return err_set(err, STINT_INVALID, "spool: names no directory");
    if (memory_is_url(full->url))
        return err_set(err, STINT_INVALID,
                       "spool: a server in memory is never away");
    *to = spool_open(full->spool, full->spool_max_bytes, 1, err);
    return *to != NULL ? 0 : -1;
}

/* Is something in the spool? -1: err. */
static int spool_has(struct spool *sp, struct stint_err *err)
{
    struct spool_list list;
    if (spool_list(sp, &list, err))
        return -1;
    int has = list.n > 0 || list.n_aside > 0;
    spool_list_close(&list);
    return has;
}

/* ---- Queueing ------------------------------------------------------------ */

/* Puts the tasks into the spool and returns 1, or -1 and err. away: why Redis
 * did not take them. */
static int spool_put(struct queueing *q, struct stint_err *away,
                     struct stint_err *err)
{
    struct spool *sp = q->s->spool;
    struct stint_err why = {0};
    struct buf frame;
    int64_t now_ms = clock_wall_ms();
    buf_init(&frame, (size_t)sp->max_bytes + SPOOL_HEAD_BYTES);
    int rc = spool_write_frame(&frame, q->s->caller.base, q->tasks, q->n,
                               now_ms, q->sent ? now_ms : 0);
    if (rc)
        err_set(&why, STINT_TOO_BIG,
                "spool %.80s: more than the %" PRId64 " bytes it may have",
                sp->path, sp->max_bytes);
    int lock = rc ? -1 : spool_lock(sp, q->s, "lock", LOCK_WAIT_MS, &why);
    if (lock >= 0)
        rc = spool_append(sp, &frame, &why);
    if (lock >= 0)
        spool_lock_end(lock);
    buf_close(&frame);
    if (lock >= 0 && rc == 0)
        return 1;
    if (away->code == STINT_OK || why.code == STINT_UNKNOWN)
        return err_set(err, why.code, "%s", why.text);
    return err_set(err, away->code, "%.90s; and %.100s", away->text, why.text);
}

/* Brings what is in the spool to Redis. 0: the new tasks need not wait; 1: they
 * must wait in the spool, too; -1: err. */
static int spool_drain(const struct queueing *q, struct stint_err *away,
                       struct stint_err *err)
{
    int has = spool_has(q->s->spool, err);
    if (has <= 0)
        return has;
    struct replay r = {.sp = q->s->spool, .s = q->s};
    r.until_ms = clock_mono_ms() + PATIENCE_MS * 5;
    int rc = replay_run(&r, PATIENCE_MS, away);
    if (rc == 2) { /* only some groups take no tasks: do these go there? */
        rc = aside_touches(&r.aside, q->tasks, q->n) &&
             (r.aside.why.code == STINT_OK || is_away(r.aside.why.code));
        if (rc && r.aside.why.code != STINT_OK)
            err_set(away, r.aside.why.code, "%s", r.aside.why.text);
    }
    aside_close(&r.aside);
    return rc < 0 && !is_away(away->code)
               ? err_set(err, away->code, "%s", away->text)
               : rc != 0;
}

int spool_queue(struct queueing *q, struct stint_err *err)
{
    struct stint *s = q->s;
    struct stint_err away = {0};
    int64_t timeout_ms = s->timeout_ms;
    int rc = 1;
    if (q->n == 0)
        return 0;
    for (size_t i = 0; i < q->n; i++)
        q->tasks[i]->sent = 0;
    if (!spool_rests(q)) {
        if (s->timeout_ms > PATIENCE_MS)
            s->timeout_ms = PATIENCE_MS;
        rc = spool_drain(q, &away, err);
        if (rc == 0 && queue_tasks(q, &away))
            rc = is_away(away.code) && q->done < q->n
                     ? 1
                     : err_set(err, away.code, "%s", away.text);
        s->timeout_ms = timeout_ms;
        if (is_away(away.code))
            spool_rest_for(q);
    } else {
        err_set(&away, STINT_UNREACHABLE, "Redis was not reachable just now");
    }
    if (rc != 1)
        return rc;
    q->done = 0;
    if (q->errors != NULL)
        q->errors->n = 0;
    return spool_put(q, &away, err);
}
