/* SPDX-License-Identifier: MIT */
/* What the program and the broker need beyond the public changes of tasks. */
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

/* Does what stint_requeue_from_step does if there is a `step`, and otherwise what
 * stint_requeue_tasks does. `seen` is NULL, or has a status or NULL for each id.
 * A task that has another status is refused. */
STINT_API STINT_CHECKED int
stint_private_requeue(stint *s, const char *group, const char *const *ids,
                      const char *const *seen, size_t n, const char *step,
                      unsigned flags, stint_requeued_fn fn, void *arg,
                      struct stint_err *err);

/* Receives the `arg` of the options, and an effect that an action would have on n
 * tasks (lua/acting/effects.lua). `id` is one of them, or is empty. */
typedef void (*effect_fn)(const char *name, int64_t n, const char *group,
                          const char *id, void *arg);

/* Does what stint_act does in a dry run, and passes the effects to `fn`. */
STINT_API STINT_CHECKED int
stint_private_foresee(stint *s, const struct stint_act_options *o, effect_fn fn,
                      struct stint_acted *acted, char **cursor,
                      struct stint_err *err);

/* Does the same for the tasks with these ids, in one call. */
STINT_API STINT_CHECKED int
stint_private_foresee_tasks(stint *s, const struct stint_act_options *o,
                            const char *const *ids, size_t n, effect_fn fn,
                            struct stint_acted *acted, struct stint_err *err);

/* Does what stint_signal_named does. Unless `step` is NULL, the signal is refused
 * if that step does not wait for one. */
STINT_API STINT_CHECKED int
stint_private_signal(stint *s, const char *group, const char *id,
                     const char *name, const char *step, const char *data,
                     const char *key, char *awaited, struct stint_err *err);

/* Gives the following actions on `s` a key, until you pass NULL. The handle
 * borrows `key`. An action that repeats a key does not requeue a task again,
 * start it again or stop a further run. */
STINT_API void stint_private_action_key(stint *s, const char *key);

#endif
