/* SPDX-License-Identifier: MIT */
/* The changes that users can make to a task after it was queued. The table
 * comes from schema/actions.toml, and serves the library, the command line and
 * HTTP. */
#ifndef STINT_CORE_CHANGES_H
#define STINT_CORE_CHANGES_H

#include <stint/client.h>

#include "redis/script.h"

/* begin generated: names (schema/actions.toml) */
/* clang-format off */
enum change_id {
    CHANGE_STOP,
    CHANGE_STOP_RUN,
    CHANGE_REQUEUE,
    CHANGE_RESUME,
    CHANGE_DELETE,
    CHANGE_ENABLE,
    CHANGE_DISABLE,
    CHANGE_PRIORITY,
    CHANGE_RUN_NOW,
    CHANGES
};

/* All names, for messages. */
#define CHANGE_NAMES "stop, stop-run, requeue, resume, delete, enable, disable, priority or run-now"
/* clang-format on */
/* end generated: names */

struct change {
    enum change_id id;
    const char *name; /* in stint_act_options, and in HTTP */
    enum script_id script;
    /* A repeated call may fail because the first one has worked. Then the task
     * has one of these statuses. Each has a blank before it, and GONE stands
     * for a deleted task. */
    const char *done;
    const char *word;   /* printed behind the id, such as "STOPPED" */
    const char *became; /* as in "3 tasks stopped" */
    int takes_mark; /* Only a mark keeps a repeated call from acting again. */
};

extern const struct change changes[CHANGES];

/* A public function that changes a task, and needs only its id. */
typedef int (*change_fn)(stint *s, const char *group, const char *id,
                         struct stint_err *err);

/* Returns 1 if the change ends tasks or runs for good. Then --all cannot
 * stand for its filter. A new action counts as such until it is named here. */
static inline int change_destroys(const struct change *change)
{
    return change->id != CHANGE_REQUEUE && change->id != CHANGE_RESUME &&
           change->id != CHANGE_ENABLE && change->id != CHANGE_DISABLE &&
           change->id != CHANGE_PRIORITY && change->id != CHANGE_RUN_NOW;
}

/* Returns since when runs have been due that a resume or requeue of the task would
 * skip although it has missed=all, or 0. `task` may be NULL. */
int64_t change_skips_runs_since(const struct stint_status *task,
                                int64_t now_ms);

/* Returns the change of that name, or NULL. `name` may be NULL. */
const struct change *change_find(const char *name);

#endif
