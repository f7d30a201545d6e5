/* SPDX-License-Identifier: MIT */
/* What a call that changes a task sends, and how a repeated one is judged. */
#ifndef STINT_LIB_CHANGE_TASK_H
#define STINT_LIB_CHANGE_TASK_H

#include <stint/base.h>

#include "redis/args.h"
#include "task/changes.h"

enum { CHANGE_MARK_CAP = 20 };

/* For how long a change of many tasks postpones those that wait for others. */
#define POSTPONE_MS 600000

/* A change and what it needs. */
struct change_order {
    const struct change *change;
    int priority;               /* CHANGE_PRIORITY */
    int reset;                  /* CHANGE_REQUEUE: count successful runs anew */
    const char *from_step;      /* CHANGE_REQUEUE: "=NAME" of a step, or NULL */
    char mark[CHANGE_MARK_CAP]; /* see change_mark; "": none */
    int holds; /* CHANGE_REQUEUE: more tasks follow, see requeue_task.lua */
};

/* Gives the order a random mark. Calls with the same mark requeue a task, make it
 * due or stop its run only once, even if the task has run in between. */
void change_mark(struct change_order *order);
/* The arguments of its script; args_close them. */
void change_args(const struct change_order *order, const char *id,
                 struct args *args);
/* Returns 1 if a repeated call failed with `why` only because the first one had
 * worked. */
int change_is_done(const struct change *change, const struct stint_err *why);
/* Changes one task. `word` gets what the script answers. */
int change_order(stint *s, const struct change_order *order, const char *group,
                 const char *id, char word[static 16], struct stint_err *err);
/* The priority is in range; else -1 and err. */
int change_priority_check(int priority, struct stint_err *err);

#endif
