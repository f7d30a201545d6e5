/* SPDX-License-Identifier: MIT */
/* Records what a command has changed in the audit log, with the login name and
 * the host. Entries have the form of those of broker/server/audit.c. */
#ifndef STINT_CLI_RECORD_H
#define STINT_CLI_RECORD_H

#include "input/filter.h"

struct record {
    const char *action; /* such as "delete" */
    /* "tasks", "groups", "workers", "batches", "limits", "owners" or "memory" */
    const char *kind;
    const char *name; /* The name of one of these, or NULL for several. */
    int64_t n_tasks;  /* 0 if it is not known, or not about tasks */
    struct stint_search_options *filter; /* may be NULL */
    const char *group;       /* that of the task or limit, or NULL for any */
    json_t *old;             /* see record_begin */
    const struct words *ids; /* of several tasks, or NULL */
    json_t *bulk_changes;    /* see settings_bulk_note; borrowed, or NULL */
    bool continues; /* An earlier entry has the first tasks of this change. */
};

/* Call it before a change of named tasks, a group or a limit. It returns `r` with the
 * present settings, so that the entry can show old and new values. Pass the
 * result to record_end. */
struct record record_begin(stint *s, struct record r);
/* Records the change if it is done, and frees what record_begin has read. */
void record_end(stint *s, struct record r, bool is_done);

/* Records a change that is done. It never fails, because not every user of
 * Redis may write the audit log. */
void record_change(stint *s, struct record r);

#endif
