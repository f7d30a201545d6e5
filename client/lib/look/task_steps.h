/* SPDX-License-Identifier: MIT */
/* The steps that the dashboard shows. */
#ifndef STINT_LIB_TASK_STEPS_H
#define STINT_LIB_TASK_STEPS_H

#include <stint/workflows.h>

/* Works like stint_task_steps. `with_pending` adds the step that waits for its
 * limits, as WAITING, and then the stored undos. These have the kind "undo", the
 * name of their step, and the name of their function as the result. */
STINT_API STINT_CHECKED int
stint_private_task_steps(stint *s, const char *group, const char *id,
                         int with_pending, stint_step_fn fn, void *arg,
                         struct stint_err *err);

#endif
