/* SPDX-License-Identifier: MIT */
/* Finds the limits that tasks name, but that are not set in their group. */
#ifndef STINT_LIB_STRAY_LIMITS_H
#define STINT_LIB_STRAY_LIMITS_H

#include <stint/stint.h>

/* Works like stint_stray_limits, but also passes the limits that no group has.
 * Their `set_in` is "". */
int unset_limits_find(stint *s, stint_stray_limit_fn fn, void *arg,
                      struct stint_err *err);

#endif
