/* SPDX-License-Identifier: MIT */
/* What the program and the broker need beyond stint_change_tasks. */
#ifndef STINT_CHANGE_NAMED_H
#define STINT_CHANGE_NAMED_H

#include <stint/client.h>

/* Does what stint_change_tasks does, with the `action`, `priority` and `now` of
 * `o`. */
STINT_API STINT_CHECKED int
stint_private_change_tasks(stint *s, const struct stint_act_options *o,
                           const char *group, const char *const *ids, size_t n,
                           stint_changed_fn fn, void *arg,
                           struct stint_err *err);

/* Gives the following actions on `s` a key, until you pass NULL. The handle
 * borrows `key`. An action that repeats a key does not requeue a task again,
 * start it again or stop a further run. */
STINT_API void stint_private_action_key(stint *s, const char *key);

#endif
