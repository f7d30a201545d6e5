/* SPDX-License-Identifier: MIT */
#ifndef STINT_WORKER_QUIET_WRITE_H
#define STINT_WORKER_QUIET_WRITE_H

#include <sys/types.h>

/* As write, but a reader that is gone causes no SIGPIPE: the program around the
 * worker may die of it, or have a handler for it. */
ssize_t quiet_write(int fd, const char *data, size_t len);

#endif
