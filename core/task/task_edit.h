/* SPDX-License-Identifier: MIT */
/* Applies changes of some options to what Redis keeps of a task. */
#ifndef STINT_CORE_TASK_EDIT_H
#define STINT_CORE_TASK_EDIT_H

#include "task.h"

/* Returns a new object of the changes, or NULL. Errors: INVALID with *errors
 * (no object, or an option that cannot be edited), NOMEM. */
json_t *task_edit_read(const char *json, struct stint_errors *errors,
                       struct stint_err *err);

/* Returns the changed task, which the caller frees, or NULL. Only a change of
 * args or vars needs the key of an encrypted one. Errors: INVALID with *errors,
 * STATE (it cannot be read), NOMEM. */
stint_task *task_edit(const char *id, const char *record, const char *text,
                      json_t *changes, struct stint_errors *errors,
                      struct stint_err *err);

#endif
