/* SPDX-License-Identifier: MIT */
/* A pool has the processes that run one kind of function, task after task. A
 * entry holds one of these processes, and then the one that replaces it.
 *
 *     pools.c         the executor, through which the worker uses its pools
 *     pool_entry.c    the runs and frames of one process
 *     pool_start.c    the start of a process, its hello and its end
 *     pool_fork.c     the template that a pool's processes are forks of
 *     pool_sharing.c  how many processes there are, and which one gets a run
 *     pool_overstay.c runs that ignore their cancel in an attached process
 *     pool_disturb.c  which runs go back because their process was disturbed
 *     pool_end.c      runs that are cancelled, or leave something behind
 *     pool_room.c     how many more runs a pool can start
 *     pool_run.c      the frames and the result of one run
 *     pool_step.c     the frames about the steps of a workflow
 *
 * All times are those of the monotonic clock. INT64_MAX means never. */
#ifndef STINT_WORKER_POOLS_H
#define STINT_WORKER_POOLS_H

#include "nursery.h"
#include "resident.h"
#include "run/base/pause.h"
#include "run/executor.h"
#include "run/run_progress.h"

/* How much is kept of the stderr of a child that did not start. */
#define NEWS_BYTES 4000
#define EXIT_MS    5000 /* from "exit", or the end of its socket, to SIGKILL */
/* A process is stalled if a ping has no pong after this time. */
#define STALL_MS 500
/* How long a run that must be alone may wait before the pool acts on that. */
#define TURN_MS 5000

struct member;
struct entry;
struct pool;
struct pools;

/* A run in a pool. It exists from the executor's `start` until on_done. */
struct pool_run {
    struct pool_run *prev, *next; /* in its pool's queue, or its entry's list */
    struct pool *pool;
    struct run *run;
    struct entry *entry; /* NULL while it waits, and when it is over */
    int64_t came_ms;     /* when it began to wait, or reached its process */
    int64_t due_ms;      /* when its timeout or its grace period ends */
    /* Why it was cancelled. RUN_COMPLETED means that it was not. */
    enum run_outcome ending;
    int is_heard;      /* Its process has sent a frame about it. */
    int has_steps;     /* One of these was a frame "step". */
    int is_concurrent; /* Its function can share, so it has its own output. */
    int had_company;   /* Another run has been in its process with it. */
    int is_late;       /* Its time is up, and its cancel waits for a pong. */
    int is_unrun;      /* It has not reached its function. */
    int lingers;       /* It is reported when its process has ended. */
    int has_programs;  /* Programs that it has started were signalled. */
    int n_looks;       /* how often we have looked whether these are gone */
    int is_given_up; /* It was reported, but goes on in an attached process. */
    /* What has disturbed its process while it ran, or NULL. */
    const char *disturbance;
    int64_t disturbed_ms; /* when that last happened */
    /* What has held up its thread, or NULL. It goes back if it times out. */
    const char *delay;
    /* The disturbance for which the failure of a step was not stored. */
    const char *spared_for;
    /* The word that tells Redis what it waits for, or NULL. */
    const char *waits;
    /* Its last frame, if that must wait until the work that the run has left
     * behind is over. It is owned. */
    char *answer;
    /* The answer that counts if its process ends without another. Owned. */
    char *draft;
    struct json_t *spent;  /* See result_spend. It is owned. */
    struct json_t *stores; /* See struct run_result. It is owned. */
    /* Why the run must not complete after its last store. Owned, or NULL. */
    struct json_t *store_fault;
    struct capture output; /* used if it is concurrent */
    struct echo_line line; /* the unfinished line of its frames "output" */
    struct run_progress progress;
    struct run_progress own_progress; /* while `progress` describes a wait */
    /* Its name in frames: ID@FENCE, with a + for a collection. */
    char name[STINT_ID_LEN + 24];
    char error[ERROR_BYTES_MAX + 1];
};

/* Each comment says what happens when the entry's due_ms comes. */
enum entry_state {
    ENTRY_EMPTY,    /* It has no process, and starts one then. */
    ENTRY_FORKING,  /* It waits for the template, and nothing is due. */
    ENTRY_STARTING, /* A process without hello is logged or killed then. */
    ENTRY_TEMPLATE, /* A template that has not forked is killed then. */
    ENTRY_IDLE,     /* The process is pinged then, or ended. */
    ENTRY_BUSY,     /* A run's time ends then, or the process is pinged. */
    ENTRY_LEAVING   /* A process that has not exited is killed then. */
};

/* What a hello has said. The keys of the objects name functions. */
struct abilities {
    struct json_t *functions; /* NULL means that it knows any. */
    /* The functions whose runs can share a process. It may also be true for
     * all, or NULL. */
    struct json_t *concurrent;
    struct json_t *threaded; /* those of them that use no event loop, or NULL */
    int cannot_collect;      /* It does not take many tasks in one call. */
    int takes_large;         /* It knows large values, and takes long frames. */
    bool has_sessions;       /* It loads and stores sessions. */
};

struct entry {
    struct resident resident; /* its process; this must be the first member */
    struct pool *pool;
    struct entry *next_idle;
    enum entry_state state;
    int64_t due_ms;
    /* The ids of the runs that were written off, by their names, or NULL. */
    struct json_t *written_off;
    struct pool_run *run;     /* the list of its runs, the newest first */
    struct pool_run *oldest;  /* the last of that list */
    struct pool_run *speaker; /* where entry_find begins, or NULL */
    int n_held;               /* the length of that list */
    int takes_more;           /* Further runs may join these. */
    int64_t n_runs;           /* how many runs the process has answered */
    struct json_t *counts;    /* the same by function, for their max_tasks */
    int n_failures;           /* how many processes in a row have failed here */
    int64_t began_ms;         /* when the process was started */
    int64_t idle_ms;          /* when it last became idle */
    int64_t retired_ms;       /* when it was retired */
    int is_retired;           /* It gets no more runs. */
    int was_told;             /* It was sent "exit". */
    struct abilities hello;

    /* At most one ping is without its pong at a time. */
    long long n_pings;
    int64_t pinged_ms; /* when that ping was sent; 0 if there is none */
    int64_t loaded_ms; /* Until then, a late pong is no stall. */
    int64_t watch_ms;  /* when stall_look has something to do */
    int is_stalled;    /* The pong is late. */
    int was_stalled;   /* The log has warned of that. */

    int64_t answered_ms; /* when it last answered a run */
    int n_streamed;      /* answers in a row with under 2 ms between them */
};

struct pool {
    struct pools *pools;
    const struct child_pool *how; /* its settings; borrowed */
    struct entry *entries;
    int n_entries;          /* the most processes that it may have */
    int n_spare;            /* It may have this many more for a broadcast. */
    int n_kept;             /* how many it keeps even without work */
    int n_reached;          /* Entries from this index on were never used. */
    struct entry *template; /* an entry after these, or NULL */
    struct entry *forking;  /* the entry for which the template forks now */
    int must_not_fork;      /* The template has refused to fork. */
    struct entry *idle;     /* a list that begins with the last one used */
    int n_held;             /* how many runs its processes have */
    /* The process that is being cleared for a run that needs one to itself, or
     * NULL. No run that can share goes to it until clearing_ms. */
    struct entry *clearing;
    int64_t clearing_ms;

    struct pool_run *first, *last; /* the queue of runs without a process */
    int n_waiting;                 /* its length */
    int n_waiting_alone;           /* how many of these must be alone */

    int64_t answered_ms; /* when a run last ended */
    int n_ahead;         /* how many quick runs may wait: see pool_room.c */
    struct pause pause;  /* the pause for functions whose runs were "unrun" */

    int64_t start_timeout_ms; /* how long a process may take to say hello */
    int64_t noted_ms; /* when the log last said that a start takes long */
    int n_warned;     /* the most failures in a row that the log has shown */
    int has_loaded;   /* One of its processes has said hello. */
    char fault[TROUBLE_CAP]; /* why the last start has failed, or "" */

    struct abilities hello; /* the hello of the process that has started last */
    struct {                /* the answers to the room_query with this `look` */
        int64_t look;
        int alone, shared, alone_unready, shared_unready;
        int n_live, n_coming, is_brisk, is_stalled;
    } room;
};

/* What the entries of a pool do at one moment. */
struct census {
    int n_idle, n_busy;
    int n_cleared; /* 1 if the process that is being cleared is idle */
    int n_staying; /* processes that run or start, and are not retired */
    int n_coming;  /* entries whose process starts or ends */
    int n_unused;  /* entries at which a process may be started */
    /* The rest is about processes with runs of functions that can share. */
    int n_vacant;           /* how many more of them there may be */
    int n_alone;            /* how many have a run that must be alone */
    int n_retired;          /* how many are retired */
    int64_t retired_ms;     /* when the last of these was retired */
    int n_open;             /* how many take more runs when they have room */
    int each;               /* how many runs each of these may have */
    int room;               /* how many more runs they can take */
    struct entry *emptiest; /* the one with room and the fewest runs, or NULL */
};

struct pools {
    struct executor executor; /* This must be the first member. */
    struct executor_options o;
    struct resident_home home;
    struct nursery nursery;
    struct pool *pools;
    int n_pools;
    struct entry *entries, *entries_end; /* those of all pools */
    struct entry *attached;              /* that of an application, or NULL */
    struct event *timer;    /* It fires at next_ms, or at once for `over`. */
    int64_t next_ms;        /* Nothing is due before this time. */
    int is_retiring;        /* Idle processes exit, and none is started. */
    int is_ready;           /* An attached process was sent "ready". */
    int is_terminating;     /* The processes were sent "terminating". */
    int is_deserted;        /* An attached process has closed its socket. */
    struct pool_run *over;  /* runs whose on_done the timer has to call */
    struct pool_run *spare; /* memory for the next runs */
    struct buf frame;       /* Each frame is written here. */
    struct {                /* what struct child_news points to */
        int is_new;
        struct json_t *hello; /* its functions, settings and url */
        char error[300];      /* "" if there is none */
        struct buf stderr_tail;
    } news;
};

/* ---- pool_entry.c -------------------------------------------------------- */

/* Sets the timer to next_ms. */
void pools_set_timer(struct pools *ps, int64_t now_ms);
/* Has the timer look at the pools by due_ms. */
void pools_look_at(struct pools *ps, int64_t due_ms);
/* Tells the worker that there is news, or more room. */
void pools_wake(const struct pools *ps);
/* Returns its name for the log. */
const char *pool_name(const struct pool *pool);
/* Returns 0 if the pool retires and no run waits. */
int pool_is_needed(const struct pool *pool);
void entry_enter(struct entry *p, enum entry_state state, int64_t due_ms);
void entry_set_due(struct entry *p, int64_t due_ms);
/* Has the timer look at a busy entry by due_ms. */
void entry_look_at(struct entry *p, int64_t due_ms);
/* Returns 1 if it is empty, and no start is to come. */
int entry_is_unused(const struct entry *p);
/* Does what is due. */
void entry_due(struct entry *p, int64_t now_ms);
/* Sends the run to its process, which is idle or has room. */
void entry_take(struct entry *p, struct pool_run *e);
/* Gives its idle process a run, or ends it if it is not needed. */
void entry_rest(struct entry *p);
/* Gives its process no more runs, and ends it after the last one. */
void entry_retire(struct entry *p, const char *why);
/* Ends the process of a retiring pool, unless it has runs or may get one. */
void entry_vacate(struct entry *p);
/* Tells the process that the worker shuts down, if that is so. */
void entry_tell_terminating(struct entry *p);
/* Tells the process to exit. */
void entry_dismiss(struct entry *p);
void entry_kill(struct entry *p);
/* Sends the object as a frame, and takes it. */
void entry_send(struct entry *p, struct json_t *object);
/* Sends a ping, unless one still waits for its pong. */
void entry_ping(struct entry *p, int64_t now_ms);
/* Ends a run with the answer that it has kept. */
void entry_hear_kept(struct pool_run *e);
/* Ends a cancelled run that has not answered. */
void entry_write_off(struct pool_run *e);
/* Ends the runs of a process that is gone. It may queue one again. */
void entry_lose_runs(struct entry *p);
/* These are the callbacks of struct resident_home. */
int entry_on_text(struct resident *r, const char *json, size_t len);
void entry_on_frame(struct resident *r, const char *type, struct json_t *frame,
                    const char *json);
void entry_on_silent(struct resident *r);
void entry_on_caught_up(struct resident *r);

/* ---- pool_start.c -------------------------------------------------------- */

/* Starts a process if the pool is needed, and retries after a failure. */
void entry_start(struct entry *p);
/* Waits for the hello of a process that has been started. */
void entry_await_hello(struct entry *p);
void entry_starting_due(struct entry *p, int64_t now_ms);
void abilities_forget(struct abilities *a);
void entry_on_hello(struct entry *p, const struct json_t *frame,
                    const char *json);
/* Call it if no process has said hello. The waiting runs go back. */
void entry_fail_start(struct entry *p);
void entry_on_gone(struct resident *r);

/* ---- pool_fork.c --------------------------------------------------------- */

/* Has the template fork a process for the next entry that waits. It starts the
 * template if need be, and ends it if the pool is not needed. */
void template_feed(struct pool *pool);
/* Begins to fork, unless the hello names connections or native threads. */
void template_on_hello(struct pool *pool, const struct json_t *frame);
void template_on_forked(struct pool *pool, const struct json_t *frame);
/* Gives up the fork that the template was asked for. The entry for that fork
 * keeps waiting. */
void template_forget_ask(struct pool *pool);

/* ---- pool_end.c ---------------------------------------------------------- */

/* Asks a run and its programs to end within the grace period. */
void entry_cancel(struct pool_run *e, enum run_outcome why, int64_t now_ms);
/* Kills the programs of a run whose application is gone. */
void entry_kill_orphans(const struct pool_run *e);
/* Ends it without a grace period. */
void entry_cut(struct pool_run *e, int64_t now_ms);
/* Returns 1 if the answer must wait until the work that the run has left behind
 * is over. It keeps the answer then. */
int entry_keeps_answer(struct pool_run *e, const struct json_t *frame,
                       const char *json);
/* Call it when the work that a lingering run had left in its process has ended.
 * It reports the run, unless programs that the run has started are still
 * running. It ignores NULL, and runs that do not linger. */
void entry_settle(struct pool_run *e);
/* Ends the process if all its runs linger. */
void entry_review(struct entry *p);
/* Cancels the runs whose timeouts have waited for a pong. */
void entry_cancel_late(struct entry *p, int64_t now_ms);
/* Handles timeouts, ends of grace periods, and answers that wait. */
void entry_runs_due(struct entry *p, int64_t now_ms);
void pool_run_set_due(struct pool_run *e, int64_t due_ms);

/* ---- pool_room.c --------------------------------------------------------- */

void pool_room(struct pool *pool, struct room_query *q);
/* Returns 1 if the runs of the query's function can share a process. */
int pool_shares(const struct pool *pool, const struct room_query *q);
/* Returns why a process with this hello cannot run the function, or NULL. */
const char *abilities_lack(const struct abilities *a, const char *function,
                           int collects);
/* Learns from an answered run how many runs to take ahead. */
void pool_note_answer(struct pool *pool, const struct pool_run *e,
                      int64_t now_ms);
/* Ends a pause that is over, and looks after the runs that wait. Returns when to
 * call it again. */
int64_t pool_tick(struct pool *pool, int64_t now_ms);

/* ---- pool_sharing.c ------------------------------------------------------ */

struct census sharing_census(const struct pool *pool);
/* Gives waiting runs to processes, and starts processes for the rest. */
void pool_feed(struct pool *pool);
/* Starts or clears processes for n runs that are to come. */
void sharing_expect(struct pool *pool, int n, int needs_own);
/* Starts a process if the pool has fewer than it keeps, and an entry for it. */
void pool_replenish(struct pool *pool);
/* Returns 1 if a run that needs a process to itself can get one by waiting until
 * the runs of a shared process have ended. */
int sharing_may_clear(const struct pool *pool, const struct census *c);
/* Frees processes for the waiting runs that must be alone. At least one such
 * run must wait. */
void sharing_make_way(struct pool *pool, int64_t now_ms);

/* ---- pool_overstay.c ----------------------------------------------------- */

/* Reports a run whose grace period in an attached process is over. */
void overstay_begin(struct pool_run *e, int64_t now_ms);
/* Returns 1 if a frame names a run that was written off. */
int overstay_hear(struct entry *p, const struct json_t *frame, int is_last);

/* ---- pool_disturb.c ------------------------------------------------------ */

/* Marks the runs that share the process and have not been cancelled. It leaves
 * out the run `by`, which has caused this, and may be NULL. `why` is kept. */
void entry_disturb(struct entry *p, const char *why, const struct pool_run *by);
/* Marks all runs but `by`, and retires the process. The child has asked for it. */
void entry_spoil(struct entry *p, const char *why, const struct pool_run *by);
/* Begins to ping a process once it has several runs. */
void stall_watch(struct entry *p, int64_t now_ms);
/* Sends the next ping, or notes that its pong is late. */
void stall_look(struct entry *p, int64_t now_ms);
void stall_on_loading(struct entry *p, int64_t now_ms);
void stall_on_pong(struct entry *p, int64_t now_ms);

/* ---- pool_run.c ---------------------------------------------------------- */

/* Puts a run into its pool's queue behind prev, or first if that is NULL. */
void queue_insert(struct pool_run *e, struct pool_run *prev);
void queue_remove(struct pool_run *e);

/* Makes a run for the pool. The functions that call on_done free it. */

struct pool_run *pool_run_new(struct pool *pool, struct run *run,
                              int64_t now_ms);
/* Sends it to its process, and its timeout begins. After -1, its error says why
 * it was not sent. */
int pool_run_begin(struct pool_run *e, int64_t now_ms);
/* Asks its process to end it. */
void pool_run_cancel(struct pool_run *e, enum run_outcome why);
/* Shows in the task's status what the run waits for. `word` is for the verb
 * progress, and is kept. NULL says that the wait is over. */
void pool_run_say_wait(struct pool_run *e, const char *word, const char *text);
/* Takes a frame about the run. json is the text of that frame. */
typedef void pool_run_hear_fn(struct pool_run *e, const struct json_t *frame,
                              const char *json);
pool_run_hear_fn pool_run_on_progress, pool_run_on_output, pool_run_on_save;
pool_run_hear_fn pool_run_on_store;
pool_run_hear_fn pool_run_on_emit;
pool_run_hear_fn pool_run_on_spend;
/* These take its answer, and call on_done. */
pool_run_hear_fn pool_run_on_done, pool_run_on_failed, pool_run_on_again;
/* Takes any frame about one task of a call. */
void pool_run_on_member(struct pool_run *e, struct member *m, const char *type,
                        const struct json_t *frame, const char *json);
/* Calls on_done for a cancelled run that has not answered. */
void pool_run_write_off(struct pool_run *e);
/* Reports a run that goes on in an attached process, and keeps it. */
void pool_run_give_up(struct pool_run *e);
/* Calls on_return for such a run, which has ended after all, and frees it. */
void pool_run_return(struct pool_run *e);
/* Calls on_done for a run whose process is gone. */
void pool_run_lose(struct pool_run *e);
/* Writes the prefix, and then how the process has ended. */
void loss_describe(struct resident *r, const char *prefix,
                   char error[ERROR_BYTES_MAX + 1]);
/* Takes a run out of the queue, and ends it soon as "unrun". */
void pool_run_give_back(struct pool_run *e, const char *why);
/* Ends a run without a process, by its `ending` or else by its `error`. The
 * timer then calls pools_deliver, which calls on_done for all such runs. */
void pool_run_end_soon(struct pool_run *e);
void pools_deliver(struct pools *ps);
/* These two are for executor_ops. */
int pools_news(struct executor *executor, struct run *run,
               struct run_news *news);
void pools_saved(struct executor *executor, struct run *run, int64_t n);

/* ---- pool_step.c --------------------------------------------------------- */

/* Takes the frame "step". It reads only the text. */
pool_run_hear_fn pool_run_on_step;
/* Does the same. `plain` is that of step_ask_read. */
struct json_members;
void pool_run_take_step(struct pool_run *e, const char *json,
                        const struct json_members *plain);
/* These three are for executor_ops. */
void pools_stepped(struct executor *executor, struct run *run, int64_t n,
                   const char *answer);
void pools_set_due(struct executor *executor, struct run *run, int64_t due_ms);
void pools_leave(struct executor *executor, struct run *run);

#endif
