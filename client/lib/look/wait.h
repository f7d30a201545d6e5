/* SPDX-License-Identifier: MIT */
#ifndef STINT_LIB_WAIT_H
#define STINT_LIB_WAIT_H

#include "watch.h"

/* As stint_wait, for a task that was just queued: the handle knows the parts of
 * its group, and Redis may know the watch. */
int wait_queued(struct watch *watch, const char *group, const char *id,
                double timeout_s, struct stint_err *err);
/* As stint_wait, and sets parts[i] to the part in which ids[i] has ended. It
 * fails with NOT_FOUND only when the tasks before the missing id have ended.
 * The caller may read the tasks before the first empty part. If Redis has
 * failed, the first part is empty. */
int wait_locating(stint *s, const char *group, const char *const *ids, size_t n,
                  double timeout_s, group_name *parts, struct stint_err *err);

#endif
