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
};

/* Never fails: the change is done, and not every user of Redis may write the
 * audit log. */
void record_change(stint *s, struct record r);

#endif
