/* SPDX-License-Identifier: MIT */
/* What the changes of one task and of many tasks share. */
#ifndef STINT_LIB_CHANGE_TASK_H
#define STINT_LIB_CHANGE_TASK_H

#include <jansson.h>

#include "task/changes.h"

enum { CHANGE_MARK_CAP = 20 };

/* Writes a random number that names one change. */
void change_mark(char mark[static CHANGE_MARK_CAP]);

/* Writes the mark that follows from the handle's action key. Returns 0 if there
 * is no key, or if the action needs no mark because the task's status already
 * keeps it from acting twice. */
int change_mark_of_key(const stint *s, const char *action,
                       char mark[static CHANGE_MARK_CAP]);

struct change_entry {
    const char *action;
    const char *ref; /* PART/ID of the only task, or NULL */
    const struct stint_search_options *filter; /* may be NULL */
    const json_t *refs; /* PART/ID of each named task, or NULL */
    uint64_t n_tasks;
    int continues; /* An earlier entry has the first tasks of this action. */
};

/* Records an action in the audit log, if it has changed tasks. */
void change_audit(stint *s, const struct change_entry *e);

#endif
