/* SPDX-License-Identifier: MIT */
/* What people do to a task that is queued: the one list of it, for the library,
 * the command line and HTTP. To add a change, add a row to changes.c, a script
 * to lua/ and a function to client/lib/change/change_task.c. */
#ifndef STINT_CORE_CHANGES_H
#define STINT_CORE_CHANGES_H

#include "redis/script.h"

enum change_id {
    CHANGE_STOP,
    CHANGE_REQUEUE,
    CHANGE_DELETE,
    CHANGE_ENABLE,
    CHANGE_DISABLE,
    CHANGE_PRIORITY,
    CHANGE_RUN_NOW,
    CHANGES
};

struct change {
    enum change_id id;
    const char *name; /* in stint_act_options, and in HTTP */
    enum script_id script;
    const char *states; /* a task in another one cannot be changed so */
    /* A repeated call may fail because the first one has worked. Then the task is
     * in one of these states, a blank before each; " GONE": it is deleted. */
    const char *done;
    int frees;          /* 1: may release or fail the tasks that depend on it */
    const char *word;   /* printed behind the id: "STOPPED" */
    const char *became; /* "3 tasks stopped" */
};

extern const struct change changes[CHANGES];

/* All names, for messages. */
#define CHANGE_NAMES                                                           \
    "stop, requeue, delete, enable, disable, priority or run-now"

/* NULL: there is none of that name (or name is NULL). */
const struct change *change_find(const char *name);

#endif
