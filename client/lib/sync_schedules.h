/* SPDX-License-Identifier: MIT */
/* Lets the broker synchronize schedules in the name of its user. */
#ifndef STINT_LIB_SYNC_SCHEDULES_H
#define STINT_LIB_SYNC_SCHEDULES_H

#include <stint/schedules.h>

/* Works like stint_sync_schedules. `who` has the first three words of the request
 * of the verb sync_schedules, and then NULL. If it is NULL, the audit log names
 * this process. */
STINT_API STINT_CHECKED int
stint_private_sync_as(stint *s, const char *const *who, const char *owner,
                      stint_task *const *tasks, size_t n,
                      const struct stint_sync_options *o, stint_sync_fn fn,
                      void *arg, struct stint_err *err);

#endif
