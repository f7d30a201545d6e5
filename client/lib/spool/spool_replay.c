/* SPDX-License-Identifier: MIT */
#include "spool_replay.h"

#include <stdint.h>

#include "err.h"
#include "time/clock.h"

/* What is done with `lock` held. */
typedef int (*locked_fn)(struct replay *r, struct step *st,
                         const struct buf *lines, struct stint_err *err);

static int locked(struct replay *r, struct step *st, const struct buf *lines,
                  locked_fn fn, struct stint_err *err)
{
    int lock = spool_lock(r->sp, r->s, "lock", LOCK_WAIT_MS, err);
    if (lock < 0)
        return -1;
    int rc = fn(r, st, lines, err);
    spool_lock_end(lock);
    return rc;
}

/* Reads a step and notes that it may have been sent. 0: nothing is left. */
static int locked_read(struct replay *r, struct step *st,
                       const struct buf *lines, struct stint_err *err)
{
    (void)lines;
    int rc = step_load(r, st, err);
    if (rc <= 0)
        return rc;
    struct spool_cursor c = st->from;
    if (c.sent_ms == 0 || c.sent_to <= c.offset)
        c.sent_ms = r->now_ms;
    if (st->end > c.sent_to)
        c.sent_to = st->end;
    return spool_cursor_store(r->sp, &c, err) ? -1 : 1;
}

static int locked_undo(struct replay *r, struct step *st,
                       const struct buf *lines, struct stint_err *err)
{
    (void)lines;
    return spool_cursor_store(r->sp, &st->before, err);
}

static int locked_done(struct replay *r, struct step *st,
                       const struct buf *lines, struct stint_err *err)
{
    struct spool_cursor c = {.segment = st->from.segment, .offset = st->end};
    if (st->from.sent_to > c.offset) { /* what follows was sent before, too */
        c.sent_to = st->from.sent_to;
        c.sent_ms = st->from.sent_ms;
    }
    if (lines->len > 0 && spool_refuse(r->sp, lines, err))
        return -1;
    return aside_store(r, st, &c, err) || spool_cursor_store(r->sp, &c, err)
               ? -1
               : 0;
}

static int locked_release(struct replay *r, struct step *st,
                          const struct buf *lines, struct stint_err *err)
{
    (void)lines;
    int rc = step_load(r, st, err); /* more may have been queued meanwhile */
    return rc == 0 ? aside_release(r, err) : rc;
}

/* 1: there may be more, 0: nothing is left. */
static int replay_step(struct replay *r, struct stint_err *err)
{
    struct step st = {0};
    struct buf lines;
    int sent = 0;
    r->redis_ms = client_redis_now_ms(r->s, err);
    r->now_ms = clock_wall_ms();
    if (r->redis_ms < 0)
        return -1;
    buf_init(&lines, SIZE_MAX / 2);
    int rc = locked(r, &st, NULL, locked_read, err);
    if (rc == 1) {
        struct stint_err why = {0};
        rc = step_send(r, &st, &lines, &sent, err) ? -1 : 1;
        /* Otherwise all would count as sent, and be refused after an hour. */
        if (rc < 0 && !sent)
            (void)locked(r, &st, NULL, locked_undo, &why);
        if (rc == 1 && locked(r, &st, &lines, locked_done, err))
            rc = -1;
    }
    buf_close(&lines);
    step_close(&st);
    if (rc == 1 && r->fn != NULL)
        r->fn((size_t)(r->n_queued + r->n_refused), (size_t)r->total, r->arg);
    return rc;
}

/* Nothing is left but what was set aside. 1: try that again; 0: it was tried a
 * moment ago. */
static int replay_again(struct replay *r, struct stint_err *err)
{
    struct step st = {0};
    if (r->aside.is_tried || (r->is_fresh && !r->tries_all))
        return 0;
    int rc = locked(r, &st, NULL, locked_release, err);
    step_close(&st);
    return rc;
}

/* 0: all is done but what was set aside; 2: the time is up. */
static int replay_all(struct replay *r, struct stint_err *err)
{
    for (;;) {
        int rc = clock_mono_ms() < r->until_ms ? replay_step(r, err) : 2;
        if (rc == 0)
            rc = replay_again(r, err);
        if (rc != 1)
            return rc;
    }
}

int replay_run(struct replay *r, int64_t wait_ms, struct stint_err *err)
{
    struct stint_err why = {0};
    int64_t timeout_ms = r->s->timeout_ms;
    int rc, lock = spool_lock(r->sp, r->s, "replay.lock", wait_ms, &why);
    if (lock < 0 && why.code == STINT_BUSY)
        return 1;
    if (lock < 0)
        return err_set(err, why.code, "%s", why.text);
    r->now_ms = clock_wall_ms();
    rc = aside_load(r, err) < 0 ? -1 : replay_all(r, err);
    r->s->timeout_ms = timeout_ms;
    spool_lock_end(lock);
    return rc == 2 ? 1 : rc == 0 && r->aside.n > 0 ? 2 : rc;
}
