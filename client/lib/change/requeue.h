/* SPDX-License-Identifier: MIT */
/* Requeues tasks together: parents before their children, all with one mark. By
 * the mark a child knows a parent that has already failed again. A task with
 * after_batch is held until all are requeued: any of them may be of its batch. */
#ifndef STINT_LIB_REQUEUE_H
#define STINT_LIB_REQUEUE_H

#include "change_task.h"
#include "look/search.h"
#include "look/status.h"

#define REQUEUE_CHOSEN_MAX                                                     \
    10000 /* dependents; tasks of a search that has them */

/* The caller owns the objects, whose keys are PART/ID. */
struct requeueing {
    struct stint *s;
    const struct change_order *order;
    const struct search *search; /* finds the tasks to requeue; if NULL: */
    json_t *chosen;              /* names them; true for dependents */
    json_t *seen;                /* empty at first; false: it was refused */
    json_t *incomplete;          /* see requeue_note_incomplete */
    json_t
        *held; /* an array for tasks that the order holds; NULL: not wanted */
    json_t *fates;  /* see requeue_children.h */
    int skips_lone; /* with a search */
    stint_requeued_fn fn;
    void *arg;
    const char *from_step; /* as in change_order; dependents do not get it */
    int knows_parts;
};

/* Requeues PART/ID, after those of its ancestors that are to be requeued, too.
 * fn hears of each, also of a refusal. -1: err. */
int requeue_with_ancestors(struct requeueing *q, const char *ref,
                           struct stint_err *err);

/* Takes a child's option `caller`. Returns 1 if this requeue makes that workflow
 * begin again, or has done so. Returns -1 after an error. */
int requeue_restarts(const struct requeueing *q, const char *caller,
                     struct stint_err *err);

/* Notes that PART/ID had ended without completing when it was chosen. It does not
 * run again if it completes before its turn, as when its workflow requeues it. */
int requeue_note_incomplete(struct requeueing *q, const char *ref,
                            struct stint_err *err);

/* Requeues q->chosen. flags: STINT_REQUEUE_DEPENDENTS and _DRY_RUN. */
int requeue_chosen(struct requeueing *q, unsigned flags, struct stint_err *err);

/* Adds the rule of requeue_task for a task that is known to have no parents. */
void requeue_add_rule(const struct change_order *order, int is_incomplete,
                      struct args *args);
/* Lets a task that the order has held ask its batch. */
int requeue_release(stint *s, const struct change_order *order, const char *ref,
                    struct stint_err *err);
/* Call it for a task whose unique key another task has. If the task is a member of
 * a batch, it then fails the tasks of this order that wait for the batch. */
int requeue_tell_refusal(stint *s, const struct change_order *order,
                         const char *ref, struct stint_err *err);

/* Write and read PART/ID. requeue_split returns the id, which is in ref. */
void requeue_join(char ref[static TASK_REF_CAP], const char *part,
                  const char *id);
const char *requeue_split(const char *ref, group_name part, group_name group);

/* A limit may promise an order, so tasks are requeued as they were queued: by their
 * start, their turn and their last run. */
#define REQUEUE_ORDER_LEN 3
void requeue_order_read(int64_t order[static REQUEUE_ORDER_LEN],
                        const struct task_state *st);
int requeue_order_compare(const int64_t *a, const int64_t *b);

/* Has this order requeued the task already? */
int requeue_has_marked(const struct change_order *order,
                       const struct task_state *st);

#endif
