/* SPDX-License-Identifier: MIT */
/* What a call that changes a task sends, and how a repeated one is judged. */
#ifndef STINT_LIB_CHANGE_TASK_H
#define STINT_LIB_CHANGE_TASK_H

#include <stint/base.h>

#include "redis/args.h"
#include "task/changes.h"

enum { CHANGE_MARK_CAP = 20 };

/* A change and what it needs. */
struct change_order {
    const struct change *change;
    int priority;               /* CHANGE_PRIORITY */
    int reset;                  /* CHANGE_REQUEUE: count successful runs anew */
    char mark[CHANGE_MARK_CAP]; /* CHANGE_REQUEUE: see change_mark */
    int holds; /* CHANGE_REQUEUE: more tasks follow, see requeue_task.lua */
};

/* Gives the order a random mark. A repeated call with the same mark requeues a
 * task once only, even if that has run and ended in between. */
void change_mark(struct change_order *order);
/* The arguments of its script; args_close them. */
void change_args(const struct change_order *order, const char *id,
                 struct args *args);
/* Returns 1 if a repeated call failed with `why` only because the first one had
 * worked. */
int change_is_done(const struct change *change, const struct stint_err *why);
/* The priority is in range; else -1 and err. */
int change_priority_check(int priority, struct stint_err *err);

#endif
