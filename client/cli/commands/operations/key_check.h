/* SPDX-License-Identifier: MIT */
/* stint key check: tells whether a key file opens all tasks. */
#ifndef STINT_CLI_KEY_CHECK_H
#define STINT_CLI_KEY_CHECK_H

#include "cli.h"
#include "task/seal.h"

/* Prints each task that needs a key that the file at `path` lacks. Ended tasks
 * count, because they may be requeued, and their children may read their results.
 * Returns the exit status. */
int key_check_run(const struct common *common, const char *path,
                  const struct keyring *keys);

#endif
