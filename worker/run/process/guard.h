/* SPDX-License-Identifier: MIT */
#ifndef STINT_WORKER_GUARD_H
#define STINT_WORKER_GUARD_H

#include <stint/stint.h>
#include <sys/types.h>

/* Kills every process with a sign of this worker (orphan.h), until a pass finds
 * none, or `passes` are done. Returns how many it killed. */
int orphans_kill(const char *worker, int passes);

/* Starts the guard, a small process that outlives the worker by a moment. When
 * the worker's end of a socket closes, however the worker died, it kills what
 * that left behind and exits. With `stays`, it stays in our process group. Call
 * it before there are threads. Returns its pid, to be reaped, or -1. *fd is the
 * worker's end of the socket. */
int guard_start(const char *worker, int stays, int *fd, struct stint_err *err);
/* Returns when the guard has got a signal to stop, or 0 if it has got none since
 * the last call. Nobody has a reason to signal it alone, so the programs of runs
 * have got that too. */
int64_t guard_signalled_ms(pid_t guard, int fd);

#endif
