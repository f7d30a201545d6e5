/* SPDX-License-Identifier: MIT */
/* Beside its plain tasks, each client of a campaign queues rounds of encrypted
 * tasks that use limits, a unique key, steps, a workflow, collect and the breaker.
 * A round is a batch with a callback. They have a group of their own, which the same workers
 * serve. Its events are their history: Redis loses an event only together with
 * the change, so the same rules hold at every level. */
#ifndef STINT_TESTS_ROUNDS_H
#define STINT_TESTS_ROUNDS_H

#include <stint/stint.h>

#include "control.h"

#define ROUNDS_GROUP "rounds"
#define ROUNDS_SECRET                                                          \
    "not-for-redis"        /* in all args, results, states, signals */
#define ROUNDS_SIGNAL "go" /* for which workflows wait */
#define ROUNDS_MAX    2000
#define ROUNDS_DECLARED                                                        \
    "declared" /* the id of a task that clients declare anew */

enum { POOL_RUNNING = 2, PACE_RATE = 3, PACE_MS = 200, ORDER_KEYS = 2 };

/* The id of a task is a number: round * ROUND_TASKS + its place in ROUND. */
#define ROUND       "ooopppbbrrccccwksffuz"
#define ROUND_TASKS ((int)sizeof(ROUND) - 1)
enum round_kind {
    KIND_ORDERED = 'o', /* a key with running=1; fails once */
    KIND_POOL = 'p',
    KIND_PACE = 'r',
    KIND_BOTH = 'b', /* pool and pace */
    KIND_COLLECTED = 'c',
    KIND_WORKFLOW = 'w', /* see rounds_workflow.c */
    KIND_CALLED = 'k',   /* the workflow before it queues it */
    KIND_STEPPED = 's',  /* continues after a time, then after a signal */
    KIND_FLAKY = 'f',    /* fails until a client sees its breaker open */
    KIND_UNIQUE = 'u',   /* all have one key; no member of the batch */
    KIND_CALLBACK = 'z'
};

/* The key files. The first key of a file encrypts. Workers take the files in turn,
 * so half of them lack a key. Clients change between the first two. */
enum rounds_keys {
    KEYS_OLD_FIRST,
    KEYS_NEW_FIRST,
    KEYS_OLD_ONLY,
    KEYS_NEW_ONLY,
    KEYS_N
};

/* ---- rounds.c: queues them. Functions return 0, or -1 with a message ------ */

/* Writes the key files, and sets limits, breaker and events. */
int rounds_prepare(stint *s, const char *dir);
/* Sets STINT_KEY_FILE for this process. */
void rounds_use_key(const char *dir, enum rounds_keys keys);
/* Queues the client's rounds up to that share of them, through any fault. Before
 * each step it draws changes with the dice: of a limit, the breaker or tasks. */
void rounds_queue(stint *s, struct control *c, const char *dir, int slot,
                  int level, double share, uint64_t dice);
/* After the faults: repeats signals and closes, which Redis may have lost. */
int rounds_release(stint *s, struct control *c);

/* ---- rounds_tasks.c: changes their tasks ---------------------------------- */

/* Draws a declaration, a change of many tasks, or an edit in that round (-1:
 * none is queued whole). */
int rounds_change_tasks(stint *s, int round, uint64_t *dice);
/* After the faults: enables all tasks, and declares one for the last time. */
int rounds_end_changes(stint *s);
/* Has the last declaration run? */
int rounds_declared_has_run(stint *s);

/* ---- rounds_judge.c: judges their events --------------------------------- */

struct rounds_judge {
    struct {
        int queued_at; /* number of its first event; 0: none */
        int is_held, has_ended, has_completed;
        int has_given_way; /* it was deleted because memory was short */
        int n_reports;
    } tasks[ROUNDS_MAX * ROUND_TASKS];
    int n_tasks; /* the highest number, plus one */
    int n_events, n_opened, n_given_way, n_violations;
};

void rounds_violation(struct rounds_judge *j, int task, const char *text);
/* A stint_event_fn. */
int rounds_on_event(const struct stint_event *e, void *judge);

/* ---- rounds_check.c: reads Redis after the drain -------------------------- */

struct node;
struct rounds_check {
    stint *s;
    struct node *node;
    int n_rounds, n_changes;
    int may_lose;        /* level 1 */
    int clock_went_back; /* then start times say nothing about a rate */
};

/* Prints a summary, and returns the number of violations. */
int rounds_check(const struct rounds_check *c);

#endif
