/* SPDX-License-Identifier: MIT */
/* Records what a command has changed in the audit log, with the login name and
 * the host. Entries have the form of those of broker/server/audit.c. */
#ifndef STINT_CLI_RECORD_H
#define STINT_CLI_RECORD_H

#include "input/filter.h"

struct record {
    const char *action; /* "delete" */
    const char *kind;   /* "tasks", "groups", "workers", "batches", "limits" */
    const char *name;   /* of one of these; NULL: of several */
    int64_t n_tasks;    /* 0: not known, or not about tasks */
    struct stint_search_options *filter; /* NULL: none */
    const char *group;                   /* of the task or limit; NULL: any */
    json_t *old;                         /* see record_begin */
};

/* Call it before a change of one task, group or limit. It returns `r` with the
 * present settings, so that the entry can show old and new values. Pass the
 * result to record_end. */
struct record record_begin(stint *s, struct record r);
/* Records the change if it is done, and frees what record_begin has read. */
void record_end(stint *s, struct record r, bool is_done);

/* Calls stint_queue_tasks, and records each declaration that has created or
 * changed its task. */
int record_queue_tasks(stint *s, stint_task *const *tasks, size_t n,
                       size_t *done, size_t *bad, struct progress *progress,
                       struct stint_err *err);

/* Never fails: the change is done, and not every user of Redis may write the
 * audit log. */
void record_change(stint *s, struct record r);

#endif
