/* SPDX-License-Identifier: MIT */
/* Carries the procedures declare and sync_schedules, which decide all steps. It
 * encodes the tasks, and answers what only a client knows. */
#ifndef STINT_LIB_DECLARE_H
#define STINT_LIB_DECLARE_H

#include "handle/procedure.h"
#include "queue.h"

/* The words of a row that the procedures tell. */
enum {
    ROW_ID,
    ROW_GROUP,
    ROW_CHANGE,
    ROW_FROM,
    ROW_AFTER_RUN,
    ROW_ERROR,
    ROW_WARNING,
    ROW_DECLARED,
    ROW_CODE
};

struct declaring {
    stint *s;
    stint_task *const *tasks; /* They stay as they are. */
    size_t n;
    void (*on_row)(const struct redisReply *row, void *arg);
    void *arg;
    const char *const *who; /* see stint_private_sync_as */
};

/* Runs sync_schedules. `request` has its words from the owner on, and ends with
 * NULL. Errors: those of the procedure, and of the tasks' durability. */
int declare_all(struct declaring *d, const char *const *request,
                struct stint_err *err);

/* Declares one task of q, and notes in it what Redis has done. Errors: INVALID or
 * STATE with q->is_refused, and those of a call. */
int declare_one(struct queueing *q, stint_task *t, struct stint_err *err);

#endif
