/* SPDX-License-Identifier: MIT */
/* Records the changes that a program makes with its handle in the audit log. */
#ifndef STINT_LIB_AUDIT_H
#define STINT_LIB_AUDIT_H

#include <jansson.h>
#include <stdint.h>

#include "client.h"

struct audited {
    const char *action; /* such as "pause" */
    const char *kind;   /* such as "groups"; the entry's path is /KIND/NAME */
    const char *name;   /* NULL for several */
    const char *part;   /* that of a task, or the group of a limit; or NULL */
    json_t *details;    /* further members of "details", or NULL */
    uint64_t n_tasks;   /* 0 if it is not known, or not about tasks */
    int continues; /* An earlier entry has the first tasks of this action. */
};

/* Records the change unless `rc` is negative, frees its details, and returns `rc`.
 * It never fails, because the change is done, and not every user of Redis may write
 * the log. */
int audit_change(struct stint *s, int rc, struct audited change);

#endif
