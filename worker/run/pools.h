/* SPDX-License-Identifier: MIT */
/* Pools of processes that stay: pools.c is the executor, pool_place.c keeps a
 * process at each place, pool_run.c has one run. Each calls only the next. */
#ifndef STINT_WORKER_POOLS_H
#define STINT_WORKER_POOLS_H

#include "executor.h"
#include "nursery.h"
#include "resident.h"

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
    int has_progress, is_new;
    double percent;
    char text[PROGRESS_BYTES_MAX + 1];
    char name[STINT_ID_LEN + 24]; /* in frames: ID@FENCE; a call adds + */
    char error[ERROR_BYTES_MAX + 1];
};

enum place_state {
    PLACE_EMPTY,    /* no process. Due: start one */
    PLACE_STARTING, /* no hello yet. Due: kill it */
    PLACE_IDLE,     /* Due: ping it, or kill it without a pong */
    PLACE_BUSY,     /* it has a run. Due: the timeout, then the grace period */
    PLACE_LEAVING   /* it ends. Due: kill it */
};

/* A place for one process after another. */
struct place {
    struct resident resident; /* first */
    struct pool *pool;
    struct place *next_idle;
    enum place_state state;
    int64_t due_ms;
    struct pool_run *run;     /* that it has, or had when it began to end */
    struct json_t *functions; /* an object with those it knows; NULL: any */
    int collects;             /* it takes many tasks in one call */
    int64_t n_runs;           /* that it has answered */
    int64_t n_pings;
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
/* Asks its run to end, and kills it after the grace period. */
void place_cancel(struct place *p, enum run_outcome why, int64_t now_ms);
/* "exit", or "ping" with a number. */
void place_tell(struct place *p, const char *type, int64_t n);
/* Its process is gone: ends its run, if it had one, or queues it again. */
void place_lose_run(struct place *p);
/* For resident_home. */
void place_on_frame(struct resident *r, const char *type, struct json_t *frame,
                    const char *json);
void place_on_silent(struct resident *r);
void place_on_gone(struct resident *r);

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
/* For frames about it. */
void pool_run_on_progress(struct pool_run *e, const struct json_t *frame);
void pool_run_on_output(struct pool_run *e, const struct json_t *frame);
/* For any frame about one task of a call. */
void pool_run_on_member(struct pool_run *e, struct member *m, const char *type,
                        const struct json_t *frame, const char *json);
void pool_run_on_save(struct pool_run *e, const char *json);
/* Tells its process that Redis has its n-th state. */
void pool_run_saved(struct pool_run *e, int64_t n);
/* Its answer; json is the text of the frame. Call on_done. */
void pool_run_on_done(struct pool_run *e, const char *json);
void pool_run_on_failed(struct pool_run *e, const struct json_t *frame);
void pool_run_on_again(struct pool_run *e, const struct json_t *frame,
                       const char *json);
/* Its process is gone, or did not start. Calls on_done. */
void pool_run_lose(struct pool_run *e, struct resident *r, const char *prefix);
/* Ends a run without a process; on_done comes from the loop. RUN_FAILED: its
 * error says why. */
void pool_run_is_over(struct pool_run *e, enum run_outcome outcome);
/* The same at once. */
void pool_run_end(struct pool_run *e, enum run_outcome outcome);
int pool_run_news(struct pool_run *e, struct run_news *news);

#endif
