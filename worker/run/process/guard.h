/* SPDX-License-Identifier: MIT */
#ifndef STINT_WORKER_GUARD_H
#define STINT_WORKER_GUARD_H

#include <stint/stint.h>
#include <sys/types.h>

/* Kills every process with a sign of this worker (orphan.h), until a pass finds
 * none, or `passes` are done. Returns how many it killed. */
int orphans_kill(const char *worker, int passes);

/* Starts the guard, a small process that outlives the worker by a moment. When
 * the worker's end of a pipe closes, however the worker died, it kills what
 * that left behind and exits. Call it before there are threads. Returns its
 * pid, to be reaped, or -1. *fd is the worker's end of the pipe. */
int guard_start(const char *worker, int *fd, struct stint_err *err);
/* Did the guard get SIGTERM or SIGINT? Nobody has a reason to signal it alone,
 * so all processes of the worker got it. */
int guard_is_signalled(pid_t guard);

#endif
