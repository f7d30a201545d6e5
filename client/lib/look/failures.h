/* SPDX-License-Identifier: MIT */
/* The counts of errors that the dashboard shows. */
#ifndef STINT_LIB_FAILURES_H
#define STINT_LIB_FAILURES_H

#include <jansson.h>
#include <stint/failures.h>

/* Works like stint_failures, but the tasks of each group have their own rows. */
STINT_API STINT_CHECKED int
stint_private_failures_by_group(stint *s, const struct stint_search_options *o,
                                stint_failure_fn fn, void *arg, int *complete,
                                struct stint_err *err);

/* Takes a row during its callback. Returns how many of its tasks that have ended,
 * or that are being retried, name each limit with a key, or NULL if none does. The
 * object is borrowed. */
STINT_API json_t *stint_private_failure_keys(const struct stint_failure *f,
                                             bool are_retried);

#endif
