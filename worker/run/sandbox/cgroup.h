/* SPDX-License-Identifier: MIT */
/* Runs in cgroups of their own (version 2). Where the worker's own cgroup is
 * delegated to it, it looks like this:
 *
 *     BASE                      the worker's, as it was started
 *     BASE/stint-worker         where it moves if controllers are needed, as a
 *                               cgroup that hands them down may hold no process
 *     BASE/stint-run-PID-N      a run, with its limits; PID is the worker's
 *
 * A run's cgroup is killed as a whole and removed when the run ends, and by
 * the guard if the worker died: nothing that was started in it is left,
 * whatever it did to its session, parent, environment or limits. */
#ifndef STINT_WORKER_CGROUP_H
#define STINT_WORKER_CGROUP_H

#include <stdint.h>
#include <stint/stint.h>
#include <sys/types.h>

#define CGROUP_PATH_MAX 1024

struct json_t;

/* The limits of each run; 0: none. */
struct cgroup_limits {
    int is_set;      /* each run has a cgroup, even without limits */
    int is_optional; /* where no cgroup is delegated, run without */
    uint64_t memory; /* bytes; there is no swap beside them */
    uint64_t cpu_us; /* in each 100,000 us, over all cores */
    uint64_t pids;   /* processes and threads at once */
};

struct cgroup {
    char path[CGROUP_PATH_MAX];
    int procs_fd; /* cgroup.procs: who writes "0" there moves in; -1: closed */
};

/* Reads {"memory": bytes or "512M", "cpu": cores, "pids": n, "required":
 * false}, all optional. -1: INVALID. */
int cgroup_limits_read(struct cgroup_limits *l, const struct json_t *object,
                       struct stint_err *err);

/* Finds the base: the cgroup that this worker, and others of it, were started
 * in. INVALID: there is no cgroup v2. */
int cgroup_base_find(char base[static CGROUP_PATH_MAX], struct stint_err *err);
/* Has the base hand down the controllers that the limits need. Moves us, and
 * our ancestors there, out of the base if needed. INVALID: it is not delegated
 * to us; the text says what to do. */
int cgroup_base_prepare(const char *base, const struct cgroup_limits *l,
                        struct stint_err *err);
/* Kills and removes the cgroups of runs of a dead worker. */
void cgroup_base_sweep(const char *base, pid_t worker);

/* Makes a cgroup in a prepared base. *n: the last number that was tried. -1:
 * SYSTEM. */
int cgroup_make(struct cgroup *g, const char *base,
                const struct cgroup_limits *l, unsigned *n,
                struct stint_err *err);
/* Sends SIGKILL to all processes in it, which end a moment later. */
void cgroup_kill(const struct cgroup *g);
/* Did its memory limit kill a process? */
int cgroup_was_oom(const struct cgroup *g);
/* Removes it. -1 with errno: EBUSY while a process lives in it. */
int cgroup_remove(struct cgroup *g);

#endif
