/* SPDX-License-Identifier: MIT */
/* The simulator's busy fleets (--busy): more work than slots, for a minute. The
 * other seeds have few tasks and check every record. These have thousands, and
 * check whose turn it is.
 *
 *   busy_fleet.c    the workers, and runs that take uneven times
 *   busy_load.c     the backlog, and single tasks that become due beside it
 *   busy_ledger.c   which tasks may start, and their places in the queue
 *   busy_turns.c    the bounds on waiting, shares, rates and useless calls
 *   busy_answers.c  what why and doctor say
 *   busy_idle.c     with --idle: many workers, and single tasks without a backlog
 *
 * The ledger never reads a queue's scores, because they are what is tested. */
#ifndef STINT_TESTS_BUSY_H
#define STINT_TESTS_BUSY_H

#include "sim_client.h"

#define BUSY_TASKS_MAX 4000
#define BUSY_LOOK_MS   250
#define BUSY_RUNNING   2 /* of each customer */
#define BUSY_RATE      2
#define BUSY_PER_MS    1000
#define BUSY_WEIGHT    3
#define BUSY_HOLD_MS   1500
/* When a worker is replaced, two more get an alarm, and call once in vain. */
#define BUSY_CALLS_OF_START 2

/* BILLING always fails, and MAIL until it is fixed. No worker knows NOBODY. */
enum busy_function { ALPHA, BETA, BILLING, MAIL, NOBODY, BUSY_FUNCTIONS };

/* RATED and GOLD share a rate, of which GOLD has BUSY_WEIGHT parts for one. */
enum busy_limit { UNLIMITED, RATED, GOLD, BIG, OTHER_BIG, SMALL, BUSY_LIMITS };

/* How the first run of a task goes. Later runs complete. */
enum busy_course { COMPLETES, FAILS, PAUSES, LASTS };

struct busy_task {
    char id[8];
    int named, part; /* its group, and the index of its part in sim_groups */
    enum busy_function function;
    enum busy_limit limit;
    enum busy_course course;
    int priority, is_broadcast;
    const char *cause; /* what makes it due; constant */

    /* What Redis has. The status is "" until the task is queued. */
    struct task_state rec;
    uint64_t digest; /* of its record */
    int has_slots, was_parked;
    int is_left; /* It waits in the line of its function. */

    /* These two last until a run has ended. Times are by Redis's clock. */
    int64_t due_ms;   /* when it became due, or 0 */
    int64_t place_ms; /* its place in a queue, or 0 while it is in a line */
    int n_runs;
    int extra_cost, holds; /* what its last run tells its limit */

    int64_t ready_ms;              /* since when it may start, or 0 */
    int n_passed[SIM_WORKERS_MAX]; /* starts of others in its turn */
    int n_idle[SIM_WORKERS_MAX];   /* looks that have found a slot free */
    int n_before[BUSY_LIMITS];     /* starts of each kind that had their turn */
};

struct busy_worker {
    int weights[SIM_NAMED];
    int knows[BUSY_FUNCTIONS];
    int rooms[BUSY_FUNCTIONS]; /* how many processes each function has */
    int slots, prefetch;
    int is_tight; /* A function has fewer processes than there are slots. */
    struct child_pool pools[BUSY_FUNCTIONS];

    /* The rest is about its present life. */
    int64_t begin_ms;
    int n_live[BUSY_FUNCTIONS];
    int n_vain;        /* assigns since the last change of a task */
    int64_t shared_ms; /* since when both groups have a backlog for it, or 0 */
    int n_shared[SIM_NAMED]; /* its starts meanwhile */
};

struct busy_run;

struct busy {
    const char *functions[BUSY_FUNCTIONS];
    int parts;       /* of main */
    int limited;     /* the group whose tasks name limits */
    int is_reversed; /* Workers name the groups in the opposite order. */
    int is_idle;     /* see busy_idle.c */
    int n_vain; /* assigns of all workers since a task or the fleet last changed */
    int n_excused;      /* further ones that the starts of workers explain */
    int has_breakers;   /* BILLING and MAIL have tasks. */
    int64_t paused_ms;  /* until when a pause may last */
    int64_t fixed_ms;   /* when MAIL was fixed, or 0 */
    int64_t changed_ms; /* when a task last changed */
    int64_t rated_ms[BUSY_RATE]; /* the last starts of RATED, oldest first */
    int n_rated[2];  /* turns of RATED and GOLD, since both have a backlog */
    int64_t debt_ms; /* until when a debt may delay that rate */
    int64_t
        held_ms[BUSY_LIMITS]; /* the end of a hold; INT64_MAX: not set yet */
    struct busy_worker workers[SIM_WORKERS_MAX];
    struct busy_run *runs; /* an owned list */
    struct busy_task tasks[BUSY_TASKS_MAX];
    int n_tasks;
};

/* busy_fleet.c */
void busy_fleet_draw(struct sim *s);
/* These set up a worker, before and after sim_worker.c has filled it in. */
void busy_configure(struct sim_life *life);
void busy_fill(struct sim_life *life);
/* Returns 1 if the worker is settled, serves the task, and has a free process
 * for it. */
int busy_could_run(const struct sim *s, int slot, const struct busy_task *t);
/* Returns 1 if the worker that can run every task has been there for a while. */
int busy_is_served(const struct sim *s);
/* Returns 1 if workers may not stand back in this one of the named groups. */
int busy_forbids_standing(const struct sim *s, int named);
int busy_has_free_slot(const struct busy_worker *w);
void busy_fleet_end(struct sim *s);

/* busy_load.c */
void busy_begin(struct sim *s, int is_idle);
void busy_end(struct sim *s);

/* busy_ledger.c */
/* Also finds a broadcast by the id of a copy. */
struct busy_task *busy_find(const struct sim *s, const char *id);
/* Reads the records after a call. Returns 1 if any has changed. */
int busy_follow(struct sim *s, const struct sim_call_view *c,
                const struct sim_look *look);
/* Sets ready_ms of all tasks. */
void busy_note_ready(struct sim *s);
int busy_is_waiting(const struct busy_task *t);
int busy_is_in_line(const struct busy_task *t);
int busy_is_rated(enum busy_limit limit);
int busy_is_customer(enum busy_limit limit);
int busy_rated_starts(const struct sim *s); /* within the rate's period */
/* For two tasks in queues, returns 1 if the order of their part lets `a` start before `b`. */
int busy_may_precede(const struct busy_task *a, const struct busy_task *b);

/* busy_turns.c */
int busy_check_call(struct sim *s, const struct sim_call_view *c,
                    const struct sim_look *look);
void busy_check_start(struct sim *s, int slot, const struct busy_task *t);
void busy_check_idle(struct sim *s); /* every BUSY_LOOK_MS */

/* busy_idle.c */
void busy_idle_draw(struct sim *s);
/* Kills or fills workers that have an alarm, until the end. */
void busy_idle_disturb(struct sim_client *c);
void busy_idle_check_vain(struct sim *s);
void busy_idle_check_start(struct sim *s, const struct busy_task *t);

/* busy_answers.c */
void busy_ask(struct sim_client *c); /* a client that asks until the end */
void busy_check_why(struct sim *s, const struct sim_call_view *c);

#endif
