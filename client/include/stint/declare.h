/* SPDX-License-Identifier: MIT */
/* Gives a task another definition: as a whole, or some of its options. */
#ifndef STINT_DECLARE_H
#define STINT_DECLARE_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Makes a new task a declaration: stint_queue_tasks creates it, or changes the
 * task of that id if it differs. That keeps its history, and a run goes on. A
 * call with a declaration goes to no spool. Errors: INVALID (no id was given;
 * or parents, a batch or a unique key were). */
STINT_API STINT_CHECKED int stint_task_declare(stint_task *t,
                                               struct stint_err *err);

/* What became of a declaration that is queued: "created", "changed" or
 * "unchanged", the last also if a lost answer made the library repeat it. A
 * constant; NULL: t is no declaration. */
STINT_API const char *stint_task_declared(const stint_task *t);

/* Changes options of a task that is QUEUED or ASSIGNED; all others stay.
 * json: an object of options that the manual marks as editable: the arguments,
 * times, priority, retries and schedule. null means the default. `group` NULL:
 * looked up in every group.
 * Returns 1, or 0 if it was so already. Errors: INVALID with *errors,
 * NOT_FOUND, STATE, BUSY (others kept changing it). */
STINT_API STINT_CHECKED int stint_edit_task(stint *s, const char *group,
                                            const char *id, const char *json,
                                            struct stint_errors *errors,
                                            struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
