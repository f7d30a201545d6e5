/* SPDX-License-Identifier: MIT */
/* Pools of processes that stay:
 *
 *     pools.c         the executor
 *     pool_place.c    a place for a process: its runs, its frames, its end
 *     pool_start.c    from the start of a process to its hello
 *     pool_fork.c     the template that a pool's processes are forks of
 *     pool_end.c      runs that are cancelled, or leave something behind
 *     pool_sharing.c  which runs share a process
 *     pool_width.c    over how many processes these are spread
 *     pool_room.c     how many more runs a pool can start
 *     pool_run.c      one run: its frames and its result
 *     pool_step.c     the frames about the steps of a workflow */
#ifndef STINT_WORKER_POOLS_H
#define STINT_WORKER_POOLS_H

#include "nursery.h"
#include "resident.h"
#include "run/base/pause.h"
#include "run/executor.h"
#include "run/run_progress.h"

#define NEWS_BYTES 4000 /* of the stderr of a child that did not start */
#define EXIT_MS    5000 /* from exit, or the end of its socket, to SIGKILL */

struct member;
struct place;
struct pool;
struct pools;

/* A run in a pool, from start to on_done. */
struct pool_run {
    struct pool_run *prev, *next; /* in its pool's queue, or its place's list */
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
    int64_t last_ping;   /* that one, or a later one while it lingers */
    int is_unrun;        /* see run_result */
    int lingers;         /* it is reported when its process is gone */
    int has_programs;    /* some were signalled */
    int is_exposed;      /* something that it may use was ended, or broke */
    int n_looks;         /* for whether these are gone */
    int is_given_up; /* it was reported, but goes on in an attached process */
    char *answer;    /* its last frame, which has to wait; owned, or NULL */
    char *draft;     /* its answer if its process ends first; owned, or NULL */
    struct capture output; /* if it is concurrent */
    struct echo_line line; /* of its frames */
    struct run_progress progress;
    char name[STINT_ID_LEN + 24]; /* in frames: ID@FENCE; a call adds + */
    char error[ERROR_BYTES_MAX + 1];
};

enum place_state {
    PLACE_EMPTY,    /* no process. Due: start one */
    PLACE_FORKING,  /* it waits for the template. Nothing is due */
    PLACE_STARTING, /* no hello yet. Due: log that, or kill it */
    PLACE_TEMPLATE, /* it forks when asked. Due: kill it without an answer */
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
    struct pool_run *oldest;   /* the last of that list */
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
    int is_retired; /* it takes no more runs */
    int64_t retired_ms;
    int64_t began_ms;
    struct json_t *counts;       /* runs by function, of those with max_tasks */
    int n_failures;              /* processes in a row that failed here */
    struct place_load {          /* of its process, see pool_width.c */
        int trust;               /* it may have so many runs */
        int64_t probe, probe_ms; /* the ping that it has to answer; 0: none */
        int64_t answered_ms;
        int n_answers; /* in a row, with less than 2 ms between them */
        int64_t sampled_ms, cpu_ms;
        int is_busy; /* between the last two samples */
    } load;
};

struct pool {
    struct pools *pools;
    const struct child_pool *how; /* borrowed */
    struct place *places;
    int n_places;
    int n_all;              /* with the template's */
    int width;              /* see pool_width.c */
    struct place *template; /* behind the others; NULL: it has none */
    struct place *forking;  /* what the template was asked for; or NULL */
    int must_not_fork;      /* the template has had open connections */
    struct place *idle;     /* the last one first: its memory is warm */
    int n_warned;           /* warned of so many failures in a row, once
                                     for all places */
    struct pool_run *first, *last; /* the queue */
    int n_held;                    /* runs in its processes */
    struct json_t *displaced;      /* points by task id, see pool_sharing.c */
    int n_waiting;                 /* in the queue */
    int64_t answered_ms;           /* when a run last ended */
    int n_ahead;             /* quick runs that may wait, see pool_room.c */
    int64_t noted_ms;        /* when the log last said that it starts */
    char fault[TROUBLE_CAP]; /* why the last start failed; "": it did not */
    struct {                 /* of the last hello; as in struct place */
        int has_come;
        struct json_t *functions, *concurrent;
        int collects;
    } hello;
    struct pause pause; /* after runs that were "unrun" */
    struct {            /* see room_query */
        int64_t look;
        int alone, shared, n_live, is_brisk, is_stalled;
    } room;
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
    int is_ready;           /* an attached process was told so */
    int is_terminating;     /* the templates were told so */
    int is_deserted;        /* it has closed its socket */
    struct pool_run *over;  /* on_done comes from the timer */
    struct pool_run *spare; /* for the next runs */
    struct buf frame;       /* to write one in */
    struct {                /* see child_news */
        int is_new;
        struct json_t *functions, *settings, *url;
        char error[300]; /* "": none */
        struct buf stderr_tail;
    } news;
};

/* ---- pool_place.c -------------------------------------------------------- */

/* Sets the timer to next_ms. */
void pools_set_timer(struct pools *ps, int64_t now_ms);
/* Has the timer look at the pools then. */
void pools_look_at(struct pools *ps, int64_t due_ms);
/* Tells the worker that there is news, or more room. */
void pools_wake(const struct pools *ps);
/* For the log. */
const char *pool_name(const struct pool *pool);
/* 0: the pool retires, and no run waits. */
int pool_is_needed(const struct pool *pool);
/* Gives waiting runs to idle processes. */
void pool_feed(struct pool *pool);
void place_set_due(struct place *p, int64_t due_ms);
/* Is it empty, with no start to come? */
int place_is_unused(const struct place *p);
/* Does what is due. */
void place_due(struct place *p, int64_t now_ms);
/* Its process has no run: gives it one, or ends it if it is not needed. */
void place_rest(struct place *p);
/* Its process takes no more runs, and ends when those that it has have. */
void place_retire(struct place *p, const char *why);
/* The pool retires: ends the process, unless it has runs or may get one. */
void place_vacate(struct place *p);
/* Tells the process to exit. */
void place_dismiss(struct place *p);
void place_kill(struct place *p);
/* "exit", "ready", "terminating", or "ping" with a number. */
void place_tell(struct place *p, const char *type, int64_t n);
/* Ends a run with the answer that it has kept. */
void place_hear_kept(struct place *p, struct pool_run *e);
/* Its process is gone: ends its runs, or queues one again. */
void place_lose_runs(struct place *p);
/* For resident_home. */
int place_on_text(struct resident *r, const char *json, size_t len);
void place_on_frame(struct resident *r, const char *type, struct json_t *frame,
                    const char *json);
void place_on_silent(struct resident *r);
void place_on_caught_up(struct resident *r);
void place_on_gone(struct resident *r);

/* ---- pool_start.c -------------------------------------------------------- */

/* Starts a process; if that fails, again after a pause. Starts none if the pool
 * is not needed. */
void place_start(struct place *p);
/* Its process runs, and has to say hello. */
void place_await_hello(struct place *p);
void place_starting_due(struct place *p, int64_t now_ms);
void place_on_hello(struct place *p, const struct json_t *frame,
                    const char *json);
/* It got no process, or that ended before hello: waiting runs go back. */
void place_fail_start(struct place *p);
/* Logs `what`, and starts the next process after a pause. */
void place_back_off(struct place *p, const char *what);
/* How a process ended, for the log. */
void place_describe_end(const struct place *p, char *text, size_t cap);

/* ---- pool_fork.c --------------------------------------------------------- */

/* Has the template fork for the next place that waits. Starts the template, or
 * ends it if the pool is not needed. */
void template_feed(struct pool *pool);
/* Begins to fork, unless the hello names connections that forks would share. */
void template_on_hello(struct pool *pool, const struct json_t *frame);
void template_on_forked(struct pool *pool, const struct json_t *frame);
/* The template will not answer: the place that asked it waits for the next. */
void template_forget_ask(struct pool *pool);

/* ---- pool_end.c ---------------------------------------------------------- */

/* Asks a run and its programs to end, within the grace period. */
void place_cancel(struct pool_run *e, enum run_outcome why, int64_t now_ms);
/* Ends it without a grace period. */
void place_cut(struct pool_run *e, int64_t now_ms);
/* Returns 1 if the answer has to wait for what the run has left; it is kept
 * then. */
int place_keeps_answer(struct pool_run *e, const struct json_t *frame,
                       const char *json);
/* Ends the process if all its runs linger. */
void place_review(struct place *p);
/* Timeouts, ends of grace periods, and answers that wait. */
void place_runs_due(struct place *p, int64_t now_ms);
void pool_run_set_due(struct pool_run *e, struct place *p, int64_t due_ms);

/* ---- pool_room.c --------------------------------------------------------- */

void pool_room(struct pool *pool, struct room_query *q);
/* A run of the function was "unrun": the pool takes none of it for a while. */
void pool_pause(struct pool *pool, const char *function, const char *why);
/* Ends the pause if it is over. Returns when it will be. */
int64_t pool_pause_tick(struct pool *pool, int64_t now_ms);
/* Learns from a run that was answered how many to take ahead. */
void pool_note_answer(struct pool *pool, const struct pool_run *e,
                      int64_t now_ms);
/* When runs will have waited too long; INT64_MAX: never. */
int64_t pool_surplus_due_ms(const struct pool *pool);
/* Gives these back. Returns when to call it again. */
int64_t pool_surplus_tick(struct pool *pool, int64_t now_ms);

/* ---- pool_sharing.c ------------------------------------------------------ */

/* Can the process do that run beside others? */
int sharing_is_concurrent(const struct place *p, const struct pool_run *e);
/* How many more runs may join those that the process has? */
int sharing_room(const struct place *p);
/* How many more processes the pool may start for runs that can share. */
int sharing_spare(const struct pool *pool);
/* Must the run have a process to itself all the same? */
int sharing_is_alone(const struct pool_run *e);
/* The run has failed by an error that may be another's: displaces it, unless
 * that has happened to its task too often. */
void sharing_judge_unsure(struct pool_run *e);
/* The same for a run that is exposed, if it has failed or timed out. */
void sharing_judge_exposed(struct pool_run *e, int has_failed);
/* The process for a run; NULL: it has to wait. */
struct place *sharing_find_place(struct pool *pool, const struct pool_run *e);
/* A place to start a process at for runs that wait; NULL: none. */
struct place *sharing_find_unused(struct pool *pool);
/* The process is gone: sets is_displaced of its runs. */
void sharing_judge(struct place *p);

/* ---- pool_width.c -------------------------------------------------------- */

/* These two replace their namesakes of pool_sharing.c if the pool has `widest`. */
struct place *width_find_place(struct pool *pool, const struct pool_run *e);
int width_spare(const struct pool *pool);
void width_on_take(struct place *p, int64_t now_ms);
void width_on_pong(struct place *p);
/* Looks whether runs wait for a late pong. Returns when to call it again. */
int64_t width_tick(struct pool *pool, int64_t now_ms);
/* At the first hello, with the numbers of functions whose runs can and cannot
 * share a process: starts processes for the latter before there is work. */
void width_warm_up(struct pool *pool, int n_shared, int n_alone);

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
/* Reports a run that goes on in an attached process, and keeps it. */
void pool_run_give_up(struct pool_run *e);
/* Such a run has ended after all. Calls on_return, and frees it. */
void pool_run_return(struct pool_run *e);
/* Its process is gone. Calls on_done. */
void pool_run_lose(struct pool_run *e, struct resident *r, const char *prefix);
/* The process that it waited for did not start. on_done comes from the loop. */
void pool_run_give_back(struct pool_run *e, struct resident *r);
/* Ends a run without a process; on_done comes from the loop. RUN_FAILED: its
 * error says why. */
void pool_run_is_over(struct pool_run *e, enum run_outcome outcome);
/* The same at once. */
void pool_run_end(struct pool_run *e, enum run_outcome outcome);
int pool_run_news(struct pool_run *e, struct run_news *news);

/* ---- pool_step.c --------------------------------------------------------- */

/* For the frame "step". It reads only the text. */
pool_run_hear_fn pool_run_on_step;
/* Sends the frame "stepped"; see executor_ops. */
void pool_run_stepped(struct pool_run *e, int64_t n, const char *answer);
/* These two are for executor_ops. */
void pools_set_due(struct executor *executor, struct run *run, int64_t due_ms);
void pools_leave(struct executor *executor, struct run *run);

#endif
