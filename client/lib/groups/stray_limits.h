/* SPDX-License-Identifier: MIT */
/* Finds the limits that tasks name, but that are not set in their group, or
 * belong to another one. */
#ifndef STINT_LIB_STRAY_LIMITS_H
#define STINT_LIB_STRAY_LIMITS_H

#include <stint/stint.h>

/* Works like stint_stray_limits, but also passes the limits that no group has.
 * Their `set_in` is "". */
int unset_limits_find(stint *s, stint_stray_limit_fn fn, void *arg,
                      struct stint_err *err);

/* A declared limit that tasks of `group` have needed, although it belongs to
 * the groups `homes`. */
struct foreign_limit {
    const char *name, *group, *homes;
    int has_waiting; /* Otherwise `group` has a quota of its own. */
};

typedef void foreign_limit_fn(const struct foreign_limit *t, void *arg);

/* Passes each such limit to fn, once for each group. */
int foreign_limits_find(stint *s, foreign_limit_fn *fn, void *arg,
                        struct stint_err *err);

/* Returns the groups to which a limit belongs, if tasks of `group` would wait for
 * it for that reason, and otherwise "". You free() the text. `declared` is what
 * new code would declare: groups with commas between them, "*" for the first
 * group that needs it, or NULL for nothing. Returns NULL after an error. */
STINT_API char *stint_private_foreign_homes(stint *s, const char *group,
                                            const char *limit,
                                            const char *declared,
                                            struct stint_err *err);

#endif
