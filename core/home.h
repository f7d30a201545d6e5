/* SPDX-License-Identifier: MIT */
/* The directory in which Stint keeps the files of a user: $STINT_HOME,
 * $XDG_STATE_HOME/stint, or ~/.local/state/stint. */
#ifndef STINT_CORE_HOME_H
#define STINT_CORE_HOME_H

#include <stint/stint.h>

#define HOME_PATH_CAP 512

/* Writes the path of `name` in that directory. Errors: SYSTEM. */
int home_path(char path[static HOME_PATH_CAP], const char *name,
              struct stint_err *err);
/* Makes the missing directories on the way to the last name of a path, for
 * this user alone. Errors: SYSTEM. */
int home_make(const char *path, struct stint_err *err);

#endif
