/* SPDX-License-Identifier: MIT */
/* Says where to look for a task that Redis does not have. */
#ifndef STINT_CLI_ARCHIVE_HINT_H
#define STINT_CLI_ARCHIVE_HINT_H

#include "cli.h"

/* Prints the hint if the group has an archive, or with NULL if any group has one.
 * `id` may be GROUP/ID, or NULL if several tasks may be missing. This is only a
 * hint, so errors of Redis are ignored. */
void archive_hint(stint *s, const char *group, const char *id);

#endif
