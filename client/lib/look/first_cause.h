/* SPDX-License-Identifier: MIT */
/* Follows the parents of a task, or the children of a workflow, to the first cause
 * of its wait. They may be in other groups, so no script can do that alone. */
#ifndef STINT_LIB_FIRST_CAUSE_H
#define STINT_LIB_FIRST_CAUSE_H

#include "handle/client.h"

enum { CAUSE_REF_CAP = STINT_NAME_LEN + STINT_ID_LEN + 16 };

struct first_cause {
    int depth; /* 1 for a parent, 2 for its parent; 0 if there is no cause */
    char first[CAUSE_REF_CAP];  /* GROUP/ID of the task that is the cause */
    char parent[CAUSE_REF_CAP]; /* GROUP/ID of the parent that leads to it */
    char phrase[32];            /* its name in schema/reasons.toml */
    char function[STINT_NAME_LEN + 1],
        detail[24]; /* the values of the phrase */
    int64_t weight;
    /* If `first` closes a circle, `phrase` names a whole sentence. This is then
     * GROUP/ID or the batch that `first` waits for. Otherwise it is empty. */
    char awaited[CAUSE_REF_CAP];
};

/* Looks at up to 100 of the tasks that the task `id` of `part` waits for,
 * directly or not. If a group cannot be reached, it keeps what it has found
 * until then. Errors: NOMEM. */
int first_cause_find(stint *s, const char *part, const char *id,
                     struct first_cause *found, struct stint_err *err);

#endif
