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

#endif
