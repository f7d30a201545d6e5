/* SPDX-License-Identifier: MIT */
/* Decides what a requeue does with the child of a workflow. The
 * workflows above the child may be in any part, so the client asks each in turn
 * (lua/explaining/children.lua). */
#ifndef STINT_LIB_REQUEUE_CHILDREN_H
#define STINT_LIB_REQUEUE_CHILDREN_H

#include <string.h>

#include "requeue.h"

enum child_fate {
    CHILD_OPEN,
    CHILD_LONE,    /* A workflow above it has gone on without it. */
    CHILD_REPLACED /* Its workflow begins again, and queues another. */
};

/* Returns the fate of the task with this record, or -1 after an error. It keeps
 * the answers in q->fates, so the children of one call cost one question. */
int requeue_child_fate(const struct requeueing *q, const char *record,
                       struct stint_err *err);

static inline int record_is_completed(const char *record)
{
    return strncmp(record, "COMPLETED ", 10) == 0;
}

static inline int requeue_skips(const struct requeueing *q, int fate)
{
    return fate == CHILD_REPLACED || (fate == CHILD_LONE && q->skips_lone);
}

#endif
