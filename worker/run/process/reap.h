/* SPDX-License-Identifier: MIT */
/* How a child ended. The program around the worker may take that from us: it
 * waits for any child (waitpid(-1)), or ignores SIGCHLD, so that Linux forgets
 * children as they end. Since Linux 6.15 a pidfd still knows. */
#ifndef STINT_WORKER_REAP_H
#define STINT_WORKER_REAP_H

#include <sys/resource.h>
#include <sys/types.h>

/* The error of a run whose exit status nobody knows. */
#define REAP_UNKNOWN                                                           \
    "it ended, but the program around the worker took its exit status: it "    \
    "ignores SIGCHLD, or waits for any child"

/* Reaps a child that has ended. Returns its status as wait4 does; -1: unknown.
 * pid_fd may be -1. *usage is all 0 if somebody else reaped the child. */
int reap(pid_t pid, int pid_fd, struct rusage *usage);
/* The same, but leaves the child to be reaped. */
int reap_look(pid_t pid, int pid_fd);
/* Has the child ended, or did somebody else reap it? */
int reap_is_due(pid_t pid);

#endif
