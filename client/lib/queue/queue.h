/* SPDX-License-Identifier: MIT */
/* A task's way into Redis, from the outside in:
 *
 *   queue_task.c    the functions that programs call
 *   spool.c         only with a spool: keeps tasks on disk while Redis is away
 *   queue.c         queue_tasks: the steps below, one after the other
 *   queue_check.c   may these tasks be queued?
 *   queue_declared.c  does a declaration mean what Redis has?
 *   queue_order.c   parents before children
 *   queue_cycle.c   no member may wait for its own batch
 *   queue_send.c    sends chunks until all tasks are in Redis
 *   queue_confirm.c waits for replicas, for tasks that ask for it */
#ifndef STINT_LIB_QUEUE_H
#define STINT_LIB_QUEUE_H

#include "handle/client.h"
#include "task/task.h"

/* Which tasks may be in Redis already? One of these counts as queued if Redis
 * has an equal task; any other is refused. */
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
    int is_dry; /* the tasks have the rule dry=1, so nothing is written */
    stint_progress_fn fn; /* hears how many are queued; NULL: nobody does */
    void *arg;
    struct stint_errors *errors; /* by field; NULL: not wanted */
    /* Of one task without rules or parents; NULL: nobody waits. Its first
     * sending has this rule, and on_sent(arg) may add to the same packet. */
    const char *watch_rule;
    void (*on_sent)(const char *part, void *arg);

    size_t done;      /* the first so many are in Redis */
    int is_refused;   /* one of them was refused: */
    size_t bad;       /* its index */
    int sent;         /* some may have reached Redis */
    const char *away; /* a group that could not take its tasks, or NULL;
                         borrowed from a task */

    struct durability durability; /* the highest that a task asks for */
    stint_task *const *given;     /* tasks, as the caller ordered them */
    stint_task **ordered;         /* owned; NULL: the caller's order is fine */
};

/* Queues all tasks in Redis. Notes in task->sent which may be there, also if it
 * fails. Errors: those of the steps. */
int queue_tasks(struct queueing *q, struct stint_err *err);

/* The steps. Each returns 0, or -1 and err. */

/* Errors: INVALID (Redis is not set up for the durability; or, with is_refused,
 * a cronline that never matches), or of the call. */
int queue_check(struct queueing *q, struct stint_err *err);
struct durability queue_durability(stint_task *const *tasks, size_t n);

/* Returns the reply of task_status about one task, or NULL and err. */
struct redisReply *queue_stored_read(stint *s, const char *group,
                                     const char *id, struct stint_err *err);

/* Errors: NOMEM, or of the call. */
int queue_declared_compare(struct queueing *q, struct stint_err *err);

/* Gives each task that Redis has under another encryption key the stored bytes.
 * Returns 1 if there was such a task, or 0. Errors: NOMEM, or of the call. */
int queue_adopt_stored(struct queueing *q, struct stint_err *err);

/* Completes the names of parents to GROUP/ID and sorts q->tasks. An id alone
 * means a task of this call, else one in Redis; in both cases of the child's
 * own group first. Errors: NOT_FOUND (no such parent), INVALID (a cycle, which
 * the text names), or of the call. */
int queue_order(struct queueing *q, struct stint_err *err);
/* Puts the caller's order back. */
void queue_order_end(struct queueing *q);

/* After queue_order. Errors: INVALID with is_refused, NOMEM, or of the call. */
int queue_cycle_check(struct queueing *q, struct stint_err *err);

/* Errors: with is_refused EXISTS, INVALID or NOT_FOUND; BUSY (the parts of the
 * group are being changed), or of the call. */
int queue_send(struct queueing *q, struct stint_err *err);

/* Waits until enough replicas have the tasks. Errors: UNKNOWN (queued, but too
 * few have confirmed it). */
int queue_confirm(struct queueing *q, struct stint_err *err);

#endif
