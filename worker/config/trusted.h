/* SPDX-License-Identifier: MIT */
/* Opens files that say what a worker runs. Whoever may write to such a file may
 * run anything as the worker's user. */
#ifndef STINT_WORKER_TRUSTED_H
#define STINT_WORKER_TRUSTED_H

#include <stint/stint.h>

/* Opens the file for reading. -1: INVALID (it cannot be opened, or everybody or
 * another group than ours may write to it), NOMEM. */
int trusted_open(const char *path, struct stint_err *err);

#endif
