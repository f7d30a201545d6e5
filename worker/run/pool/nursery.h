/* SPDX-License-Identifier: MIT */
/* Makes processes for C functions: a fork of the worker, made before it has
 * threads, which only forks again. */
#ifndef STINT_WORKER_NURSERY_H
#define STINT_WORKER_NURSERY_H

#include <stint/stint.h>
#include <sys/types.h>

struct confine;
struct function;
struct kid;

struct nursery {
    pid_t pid; /* 0: there is none */
    int fd;
    pid_t spare_pid; /* takes over if the first one dies; 0: none */
    int spare_fd;
    int is_lost; /* it does not answer, and there is no spare one */
};

/* Call it before there are threads. The children see find_arg, and each
 * confine, as they are now. Errors: SYSTEM. */
int nursery_start(struct nursery *n, const char *worker, char *const *env,
                  const struct function *(*find)(const char *name, void *arg),
                  void *find_arg, struct stint_err *err);
/* Makes a child of ours that speaks PROTOCOL.md (serve.c) on fds[PIPE_RESULT].
 * kid must be prepared. The child is in a process group of its own, has entry
 * in its environment, and dies with us; the caller waits for it. Waits up to 5
 * s for the nursery, twice if that is replaced. -1 with errno. */
pid_t nursery_fork(struct nursery *n, const struct kid *kid, const char *entry,
                   const struct confine *confine, const int *fds);
/* Its children live on. */
void nursery_stop(struct nursery *n);

#endif
