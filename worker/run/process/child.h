/* SPDX-License-Identifier: MIT */
/* Starts programs: for runs (program.c) and for processes that stay
 * (resident.c). */
#ifndef STINT_WORKER_CHILD_H
#define STINT_WORKER_CHILD_H

#include <stdint.h>
#include <sys/types.h>

struct confine;

enum { PIPE_OUT, PIPE_ERR, PIPE_RESULT, PIPE_IN, N_PIPES };

/* All that the child needs; borrowed. */
struct child {
    char *const *argv, *const *env;
    const char *path;
    int fds[N_PIPES]; /* the child's ends, close-on-exec */
    int cgroup_fd;    /* cgroup.procs of its cgroup; -1: it stays in ours */
    uint64_t brand;   /* see orphan.h */
    const struct confine *confine; /* NULL: nothing */
    int *pid_fd;                   /* gets its pidfd, or -1; NULL: not wanted */
};

/* Looks a program up in dirs, a PATH (NULL: the system's), as execvp does; but
 * a script without "#!" is an error. Free the path. NULL with errno. */
char *child_path_find(const char *name, const char *dirs);

/* Starts the child in a process group of its own, branded (orphan.h) and
 * confined, with reset signals and only 0 to 3 open. Returns the pid once the
 * program runs. -1 with errno: *step is what failed ("cwd /x"), NULL: execve.
 * It dies with the thread that calls this. */
pid_t child_start(const struct child *c, const char **step);
/* Returns whether the kernel gives a pidfd with a new child. Starts one to find
 * out. */
int child_gets_pid_fd(void);

#endif
