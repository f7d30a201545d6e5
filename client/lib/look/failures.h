/* SPDX-License-Identifier: MIT */
/* The counts of errors that the dashboard shows. */
#ifndef STINT_LIB_FAILURES_H
#define STINT_LIB_FAILURES_H

#include <stint/failures.h>

/* Works like stint_failures, but the tasks of each group have their own rows. */
STINT_API STINT_CHECKED int
stint_private_failures_by_group(stint *s, const struct stint_search_options *o,
                                stint_failure_fn fn, void *arg, int *complete,
                                struct stint_err *err);

#endif
