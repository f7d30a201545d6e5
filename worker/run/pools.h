/* SPDX-License-Identifier: MIT */
/* Pools of processes that stay: pools.c is the executor, pool_place.c keeps a
 * process at each place, pool_run.c has one run. Each calls only the next.
 * pool_sharing.c decides for pool_place.c which runs share a process. */
#ifndef STINT_WORKER_POOLS_H
#define STINT_WORKER_POOLS_H

#include "executor.h"
#include "nursery.h"
#include "resident.h"
#include "run_progress.h"

#define NEWS_BYTES 4000 /* of the stderr of a child that did not start */

struct member;
struct place;
struct pool;
struct pools;

/* A run in a pool, from start to on_done. */
struct pool_run {
    struct pool_run *prev, *next; /* in its pool's queue; else by next only */
    struct pool *pool;
    struct run *run;
    struct place *place;     /* its process; NULL: it waits, or is over */
    int64_t came_ms;         /* since when it waits, or has its process */
    enum run_outcome ending; /* RUN_COMPLETED: nobody ended it */
    int is_heard;            /* its process has sent a frame about it */
    int64_t due_ms;          /* its timeout, then the end of its grace period */
    int is_concurrent;   /* it may share its process, and has its own output */
    int had_company;     /* it has shared its process */
    int is_displaced;    /* see run_result */
    int64_t cancel_ping; /* the ping that went with its cancel */
    struct capture output; /* if it is concurrent */
    struct run_progress progress;
    char name[STINT_ID_LEN + 24]; /* in frames: ID@FENCE; a call adds + */
    char error[ERROR_BYTES_MAX + 1];
};

enum place_state {
    PLACE_EMPTY,    /* no process. Due: start one */
    PLACE_STARTING, /* no hello yet. Due: kill it */
    PLACE_IDLE,     /* Due: ping it, or kill it without a pong */
    PLACE_BUSY,     /* it has runs. Due: the first of them */
    PLACE_LEAVING   /* it ends. Due: kill it */
};

/* A place for one process after another. */
struct place {
    struct resident resident; /* first */
    struct pool *pool;
    struct place *next_idle;
    enum place_state state;
    int64_t due_ms;
    struct pool_run *run;      /* a list: those it has, or had at its end */
    int n_held;                /* how many these are */
    int takes_more;            /* another run may join them */
    struct json_t *concurrent; /* functions that can share it: an object, true
                                  for all, or NULL */
    struct json_t *functions;  /* an object with those it knows; NULL: any */
    int collects;              /* it takes many tasks in one call */
    int64_t n_runs;            /* that it has answered */
    int64_t n_pings, n_pongs;
    int is_pinged;
    int was_told;   /* "exit" was sent */
    int n_failures; /* processes in a row that failed here */
};

struct pool {
    struct pools *pools;
    const struct child_pool *how; /* borrowed */
    struct place *places;
    int n_places;
    struct place *idle;            /* the last one first: its memory is warm */
    int n_warned;                  /* warned of so many failures in a row, once
                                     for all places */
    struct pool_run *first, *last; /* the queue */
    int n_held;                    /* runs in its processes */
    struct json_t *displaced;      /* points by task id, see pool_sharing.c */
};

struct pools {
    struct executor executor; /* first */
    struct executor_options o;
    struct resident_home home;
    struct nursery nursery;
    struct pool *pools;
    int n_pools;
    struct event *timer;    /* for next_ms and over */
    int64_t next_ms;        /* nothing is due before */
    int is_retiring;        /* idle processes exit, and none is started */
    struct pool_run *over;  /* on_done comes from the timer */
    struct pool_run *spare; /* for the next runs */
    struct buf frame;       /* to write one in */
    struct {                /* see child_news */
        int is_new;
        struct json_t *functions;
        char error[300]; /* "": none */
        struct buf stderr_tail;
    } news;
};

/* ---- pool_place.c -------------------------------------------------------- */

/* Sets the timer to next_ms. */
void pools_set_timer(struct pools *ps, int64_t now_ms);
/* Gives waiting runs to idle processes. */
void pool_feed(struct pool *pool);
/* Starts a process; if that fails, again after a pause. Starts none if the pool
 * retires and no run waits. */
void place_start(struct place *p);
/* Does what is due. */
void place_due(struct place *p, int64_t now_ms);
/* Ends an idle process. */
void place_retire(struct place *p);
/* Asks a run to end, and kills its process after the grace period. */
void place_cancel(struct pool_run *e, enum run_outcome why, int64_t now_ms);
/* Kills a process that has runs. */
void place_kill(struct place *p);
/* "exit", or "ping" with a number. */
void place_tell(struct place *p, const char *type, int64_t n);
/* Its process is gone: ends its runs, or queues one again. */
void place_lose_runs(struct place *p);
/* For resident_home. */
void place_on_frame(struct resident *r, const char *type, struct json_t *frame,
                    const char *json);
void place_on_silent(struct resident *r);
void place_on_caught_up(struct resident *r);
void place_on_gone(struct resident *r);

/* ---- pool_sharing.c ------------------------------------------------------ */

/* Can the process do that run beside others? */
int sharing_is_concurrent(const struct place *p, const struct pool_run *e);
/* Must the run have a process to itself all the same? */
int sharing_is_alone(const struct pool_run *e);
/* The process for a run; NULL: it has to wait. */
struct place *sharing_find_place(struct pool *pool, const struct pool_run *e);
/* A place to start a process at for runs that wait; NULL: none. */
struct place *sharing_find_unused(struct pool *pool);
/* The process is gone: sets is_displaced of its runs. */
void sharing_judge(struct place *p);

/* ---- pool_run.c ---------------------------------------------------------- */

/* The queue of a pool. put_back: as the first. */
void queue_add(struct pool *pool, struct pool_run *e);
void queue_put_back(struct pool *pool, struct pool_run *e);
void queue_remove(struct pool *pool, struct pool_run *e);

/* Functions that call on_done free the run. */

struct pool_run *pool_run_new(struct pool *pool, struct run *run,
                              int64_t now_ms);
/* Sends it to a process; its timeout begins. -1: its error says why not. */
int pool_run_begin(struct pool_run *e, struct place *place, int64_t now_ms);
/* Asks its process to end it. */
void pool_run_cancel(struct pool_run *e, enum run_outcome why);
/* For a frame about it; json is the text of the frame. */
typedef void pool_run_hear_fn(struct pool_run *e, const struct json_t *frame,
                              const char *json);
pool_run_hear_fn pool_run_on_progress, pool_run_on_output, pool_run_on_save;
/* For its answer. These call on_done. */
pool_run_hear_fn pool_run_on_done, pool_run_on_failed, pool_run_on_again;
/* For any frame about one task of a call. */
void pool_run_on_member(struct pool_run *e, struct member *m, const char *type,
                        const struct json_t *frame, const char *json);
/* Tells its process that Redis has its n-th state. */
void pool_run_saved(struct pool_run *e, int64_t n);
/* Its process is gone, or did not start. Calls on_done. */
void pool_run_lose(struct pool_run *e, struct resident *r, const char *prefix);
/* Ends a run without a process; on_done comes from the loop. RUN_FAILED: its
 * error says why. */
void pool_run_is_over(struct pool_run *e, enum run_outcome outcome);
/* The same at once. */
void pool_run_end(struct pool_run *e, enum run_outcome outcome);
int pool_run_news(struct pool_run *e, struct run_news *news);

#endif
