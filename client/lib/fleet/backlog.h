/* SPDX-License-Identifier: MIT */
#ifndef STINT_LIB_BACKLOG_H
#define STINT_LIB_BACKLOG_H

#include "handle/client.h"

/* Works like stint_backlog for a group whose parts the handle knows, but leaves
 * out the limits whose tasks only lack workers. */
int backlog_held(stint *s, const char *group, stint_late_fn fn, void *arg,
                 struct stint_err *err);

#endif
