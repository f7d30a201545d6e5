/* SPDX-License-Identifier: MIT */
/* Reads a task as its next run would get it, for `stint check`. */
#ifndef STINT_LIB_REPLAY_H
#define STINT_LIB_REPLAY_H

#include <stint/client.h>

/* Returns a JSON object as text, which you free(). It has these members:
 *   task      as in the frame "run" (worker/PROTOCOL.md), without `parents`
 *   status    the task's status
 *   steps     as in the answer to "load"
 *   has_steps whether it has stored steps
 *   waits_at  the index of the step at which a workflow waits, if there is one
 *   wanted_by the first step that waits for its limits
 *   owner     the owner of a schedule, if it has one
 *   ending    if a workflow only waits for its children, or undoes its work
 *   has_undone  if a workflow has run all its undos
 *   locked    why something of the task cannot be decrypted, if that is so
 * Returns NULL after an error. Errors: NOT_FOUND. */
STINT_API char *stint_private_replay(stint *s, const char *group,
                                     const char *id, struct stint_err *err);

/* Returns the JSON of a step's large result, which you free(), or NULL. */
STINT_API char *stint_private_step_value(stint *s, const char *group,
                                         const char *id, const char *name,
                                         struct stint_err *err);

/* Returns the JSON that the task would load from the session `name`, which you
 * free(), or NULL. Errors: INVALID if the task has no key of it. STATE if the
 * value is no longer the one with which the task began. */
STINT_API char *stint_private_replay_session(stint *s, const char *group,
                                             const char *id, const char *name,
                                             struct stint_err *err);

#endif
