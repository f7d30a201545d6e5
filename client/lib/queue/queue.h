/* SPDX-License-Identifier: MIT */
/* A task's way into Redis, from the outside in:
 *
 *   queue_task.c    the functions that programs call
 *   spool.c         only with a spool: keeps tasks on disk while Redis is away
 *   queue.c         queue_tasks: the steps below, one after the other
 *   queue_check.c   may these tasks be queued?
 *   declare.c       only declarations, each of which is a procedure
 *   queue_order.c   parents before children
 *   queue_cycle.c   no member may wait for its own batch
 *   queue_send.c    sends chunks until all tasks are in Redis
 *   queue_confirm.c waits for replicas, for tasks that ask for it */
#ifndef STINT_LIB_QUEUE_H
#define STINT_LIB_QUEUE_H

#include "handle/client.h"
#include "task/task.h"

/* Says which tasks may be in Redis already. Such a task counts as queued if
 * Redis has an equal one. Any other task whose id is taken is refused. */
enum queueing_again {
    QUEUEING_FIRST,  /* none */
    QUEUEING_AGAIN,  /* all */
    QUEUEING_AS_SENT /* those with task->sent */
};

/* The tasks of one call, and what became of them. */
struct queueing {
    struct stint *s;
    stint_task *const *tasks; /* borrowed */
    size_t n;
    enum queueing_again again;
    /* This gets the number of queued tasks. It may be NULL. */
    stint_progress_fn fn;
    void *arg;
    /* This gets the errors by field. It may be NULL. */
    struct stint_errors *errors;
    /* The rule by which the caller watches the task, or NULL if it does not
     * wait. This is only for a single task without rules or parents. The first
     * call that sends the task has this rule, and on_sent may add commands to
     * the same packet. */
    const char *watch_rule;
    void (*on_sent)(const char *part, void *arg);

    size_t done;      /* The first `done` tasks are in Redis. */
    int is_refused;   /* A task was refused. */
    size_t bad;       /* the index of that task */
    int sent;         /* Some tasks may have reached Redis. */
    const char *away; /* a group that could not take its tasks, or NULL;
                         borrowed from a task */

    struct durability durability; /* the highest that a task asks for */
    stint_task *const *given;     /* the tasks in the caller's order */
    /* The sorted tasks, or NULL if the caller's order is fine. It is owned. */
    stint_task **ordered;
};

/* Queues all tasks in Redis. Even if it fails, it sets task->sent in each task
 * that may be there. Errors: those of the steps. */
int queue_tasks(struct queueing *q, struct stint_err *err);

int queue_has_declaration(const struct queueing *q);

/* These are the steps. Each returns 0, or -1 and fills *err. */

/* Checks that the tasks may be queued. Errors: INVALID if Redis is not set up
 * for the durability, INVALID with is_refused if a cronline never matches, and
 * those of a call. */
int queue_check(struct queueing *q, struct stint_err *err);
/* Makes only the check of the durability. */
int queue_check_durability(struct queueing *q, struct stint_err *err);
struct durability queue_durability(stint_task *const *tasks, size_t n);

/* If Redis has the same task under another encryption key, this gives the task
 * the stored bytes. Returns 1 if there was such a task, and otherwise 0.
 * Errors: NOMEM, and those of a call. */
int queue_adopt_stored(struct queueing *q, struct stint_err *err);

/* Completes the names of parents to GROUP/ID, and sorts q->tasks so that
 * parents come first. An id without a group means a task of this call, or else
 * one in Redis. In both cases, the child's own group is tried first. Errors:
 * NOT_FOUND (no such parent), INVALID (a cycle, which the text names), and
 * those of a call. */
int queue_order(struct queueing *q, struct stint_err *err);
/* Puts the caller's order back. */
void queue_order_end(struct queueing *q);

/* Refuses a member that would wait for its own batch. Call it after
 * queue_order. Errors: INVALID with is_refused, NOMEM, and those of a call. */
int queue_cycle_check(struct queueing *q, struct stint_err *err);

/* Sends the tasks to Redis. Errors: EXISTS, INVALID or NOT_FOUND with
 * is_refused, BUSY (the parts of the group are being changed), and those of a
 * call. */
int queue_send(struct queueing *q, struct stint_err *err);

/* Waits until enough replicas have the tasks. Errors: UNKNOWN (queued, but too
 * few have confirmed it). */
int queue_confirm(struct queueing *q, struct stint_err *err);

#endif
