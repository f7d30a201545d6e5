/* SPDX-License-Identifier: MIT */
/* Changes the definition of a task, either as a whole or in single options. */
#ifndef STINT_DECLARE_H
#define STINT_DECLARE_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Declaring and editing ----------------------------------------------- */

/* Turns a new task into a declaration. stint_queue_tasks then creates the task,
 * or changes the task with that id if it differs. A changed task keeps its
 * history, and a run that is under way goes on. A call with a declaration never
 * uses the spool, and records each change in the audit log.
 *
 * A declared period repeats without end, unless the task names `repeats`. After a
 * failed run, a declared schedule goes on, unless it names `on_failure`. Queueing
 * fails with STATE if a schedule or a declared task of another group has the id.
 *
 * Errors: INVALID (the task was given no id, or it has parents, a batch or a
 * unique key). */
STINT_API STINT_CHECKED int stint_task_declare(stint_task *t,
                                               struct stint_err *err);

/* Returns what queueing has done with a declaration: "created", "changed",
 * "unchanged", or "restarted" if the task is a schedule that a failure had
 * ended. It is also "unchanged" if the library had to repeat the call because
 * an answer was lost. The string is a constant. Returns NULL if `t` is not a
 * declaration. */
STINT_API const char *stint_task_declared(const stint_task *t);

/* Returns 1 if queueing has found that the declared schedule is STOPPED, and has
 * left it so. It does not run until somebody requeues it. */
STINT_API int stint_task_is_stopped(const stint_task *t);

/* Changes some options of a task that is QUEUED or ASSIGNED. Returns 1 if the
 * task has changed, 0 if it already had these values, or -1. If `group` is
 * NULL, it looks in every group.
 *
 * `json` is an object with the new values, in which null means the default. The
 * reference of the options marks those that are editable, such as args,
 * start_time, priority, retry_failed and cronline.
 *
 * Errors: INVALID (it fills *errors), NOT_FOUND, STATE, BUSY (other clients
 * kept changing the task). */
STINT_API STINT_CHECKED int stint_edit_task(stint *s, const char *group,
                                            const char *id, const char *json,
                                            struct stint_errors *errors,
                                            struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
