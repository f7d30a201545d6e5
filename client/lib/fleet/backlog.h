/* SPDX-License-Identifier: MIT */
#ifndef STINT_LIB_BACKLOG_H
#define STINT_LIB_BACKLOG_H

#include "handle/client.h"

/* Works like stint_backlog for a group whose parts the handle knows, but leaves
 * out the limits whose tasks only lack workers. */
int backlog_held(stint *s, const char *group, stint_late_fn fn, void *arg,
                 struct stint_err *err);

/* Works like stint_backlog for such a group. It also sets *any_wait_ms to the
 * longest wait of the tasks that any free worker would take, or set aside. */
int backlog_all(stint *s, const char *group, stint_late_fn fn, void *arg,
                int64_t *any_wait_ms, struct stint_err *err);

#endif
