/* SPDX-License-Identifier: MIT */
/* Brings what is in a spool to Redis, a few frames a step:
 *
 *   1. ask Redis for its time, which shows that it is there
 *   2. note in the cursor that the frames may have been sent
 *   3. send them
 *   4. write what Redis refuses to `refused`
 *   5. move the cursor behind the frames
 *
 * One process at a time does so. If it is cut off at any point, the next one
 * repeats the step. */
#ifndef STINT_LIB_SPOOL_REPLAY_H
#define STINT_LIB_SPOOL_REPLAY_H

#include "spool_dir.h"
#include "text/name_map.h"

#define LOCK_WAIT_MS 10000 /* others hold the lock for milliseconds */

/* A task of a step. */
struct item {
    stint_task *task;
    int64_t queued_ms;
    int64_t sent_ms; /* 0: never */
    size_t call;     /* number of the call that queued it; tasks of one call
                        follow each other */
};

/* Frames of one segment that go out together, all of one durability. */
struct step {
    struct spool_cursor from;
    struct spool_cursor before; /* the cursor as it was, to be put back */
    uint64_t end;               /* offset behind the last frame */
    int is_lost;     /* the cursor is: any frame may have been sent */
    int was_damaged; /* the segment has bytes that are no frames */
    struct durability durability;
    struct item *items;
    size_t n, room;
    size_t n_calls;
    struct buf aside; /* calls that wait, as a segment */
};

/* What must wait while other tasks are sent: tasks for groups that cannot take
 * any now, and the children of these tasks. */
struct aside {
    struct name_map groups, ids;
    char **names; /* owned, of both */
    size_t n, cap;
    struct stint_err why; /* of the first group */
    int is_tried;         /* this replay has tried them again */
};

/* Bringing a spool to Redis. */
struct replay {
    struct spool *sp;
    struct stint *s;
    int64_t until_ms;         /* monotonic */
    int forced;               /* send also what may have been sent long ago */
    int64_t now_ms, redis_ms; /* of this step */
    int tries_all;            /* try also what was set aside a moment ago */
    int is_fresh;             /* something was */
    struct aside aside;
    uint64_t n_queued, n_refused;
    uint64_t total; /* tasks, for fn; 0: not counted */
    stint_progress_fn fn;
    void *arg;
};

/* Replays until nothing is left (0), the time is up or another process replays
 * (1), or only tasks in r->aside are left (2). -1: err. wait_ms: how long to
 * wait for the other process. Call aside_close afterwards. */
int replay_run(struct replay *r, int64_t wait_ms, struct stint_err *err);

/* spool_step.c. Reads the next frames, with `lock` held, and removes segments
 * that are done. 0: nothing is left. */
int step_load(struct replay *r, struct step *st, struct stint_err *err);
void step_close(struct step *st);

/* spool_send.c. Sends the step. Adds what Redis refuses to `lines`. *sent:
 * something may have reached Redis. -1: err; repeat the step later. */
int step_send(struct replay *r, struct step *st, struct buf *lines, int *sent,
              struct stint_err *err);

/* spool_aside.c. Must one of the tasks wait? */
int aside_touches(const struct aside *h, stint_task *const *tasks, size_t n);
void aside_close(struct aside *h);
/* Sets the tasks of a call aside, with the times of its frame. */
int aside_keep(struct replay *r, struct step *st, stint_task *const *tasks,
               size_t n, int64_t queued_ms, int64_t sent_ms,
               struct stint_err *err);
/* Call this if a step has failed (why) because `group` cannot take tasks now,
 * or because a parent could not be looked up (NULL). Sets aside the calls that
 * must wait. 0: there are none, so not one group is at fault. -1: err. */
int aside_split(struct replay *r, struct step *st, const char *group,
                const struct stint_err *why, struct stint_err *err);
/* Reads what was set aside before. 1: something was. */
int aside_load(struct replay *r, struct stint_err *err);
/* Writes what the step has set aside, with `lock` held. at: where the cursor
 * goes next. */
int aside_store(struct replay *r, const struct step *st,
                const struct spool_cursor *at, struct stint_err *err);
/* Call this when nothing else is left. What was set aside becomes segments
 * again. 1: something was. */
int aside_release(struct replay *r, struct stint_err *err);

#endif
