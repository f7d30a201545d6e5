/* SPDX-License-Identifier: MIT */
/* Warns of names that are probably misspelt: a group that nobody has used, and
 * functions that no live worker knows. These are only warnings, so errors of
 * Redis are ignored. */
#ifndef STINT_CLI_UNUSED_H
#define STINT_CLI_UNUSED_H

#include "cli.h"

/* Warns if the group has no worker and no parts, and has had no tasks but the
 * `n_own` that the caller has just queued. If a group in use has a similar name,
 * the warning names it. */
void unused_group_warn(stint *s, const char *group, int64_t n_own);

/* Counts a task in `functions`, a JSON object that starts empty. It keeps a
 * bounded number of functions. */
void function_note(json_t *functions, const char *group, const char *function,
                   size_t line);
/* Warns of those that no live worker of their group knows. */
void unknown_functions_warn(stint *s, json_t *functions, const char *file);

#endif
