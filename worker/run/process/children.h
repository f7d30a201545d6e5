/* SPDX-License-Identifier: MIT */
/* Watches over the child processes of all executors, until nothing of them is
 * left:
 *
 * 1. A child ends. on_exit: its owner reaps it.
 * 2. What it left behind is killed. The worker is a subreaper, so processes
 *    that lose their parent become its children, and their signs (orphan.h)
 *    tell whose they were. This goes on in passes, until one finds nothing and
 *    the child's cgroup is empty.
 * 3. on_gone: its owner reports the run.
 *
 * A descendant with a sign is dead at on_gone, unless it makes processes faster
 * than 100 passes, 2 ms apart, can kill them; the passes for the next child, or
 * the guard, find those. A descendant that took off both signs dies with its
 * process group or cgroup; otherwise nobody knows it, and it is reaped when it
 * ends. Children of the program around the worker have no sign and are never
 * killed; those in our process group are not reaped either.
 *
 * Uses no signals, so that several workers, and programs around them, fit in
 * one process. */
#ifndef STINT_WORKER_CHILDREN_H
#define STINT_WORKER_CHILDREN_H

#include <event2/event_struct.h>
#include <stdint.h>
#include <stint/stint.h>
#include <sys/types.h>

#include "run/sandbox/cgroup.h"

struct children;

/* A child process; the first member of its owner's struct, all zero at
 * first. */
struct kid {
    pid_t pid;         /* 0: it was never started */
    uint64_t brand;    /* its own and its descendants' */
    const char *entry; /* "NAME=value" in their environment only; the
                             owner's */
    int pid_fd;        /* may be set before children_add; open until on_exit
                             returns; -1: none */
    /* The child has ended, and its group was killed. Must reap it (reap.h):
     * until then no other process gets its pid. */
    void (*on_exit)(struct kid *kid);
    /* Nothing of it is left. May free it, or use it again. */
    void (*on_gone)(struct kid *kid);
    int keeps;   /* if it exits with 0, what it leaves in the background
                    lives on, even after the worker; the owner's */
    int was_oom; /* since on_exit: its cgroup's memory limit killed a
                    process */
    /* -- children.c's own -- */
    struct children *children;
    struct kid *next;   /* in its bucket, or in `settling` */
    struct event ended; /* its pidfd */
    int passes;         /* for its orphans */
    int n_orphans;      /* killed by the last pass */
    int has_cgroup;
    int cgroup_passes;
    struct cgroup cgroup;
};

/* Makes the process a subreaper, if the kernel allows it. worker as in
 * STINT_WORKER. */
struct children *children_new(struct event_base *base, const char *worker,
                              struct stint_err *err);
/* 0: the process is no subreaper, so each pass looks at all processes. */
int children_are_adopted(const struct children *c);
/* Reaps the adopted processes that have ended. No signal tells of these, so a
 * timer goes on doing that: twenty times a second if is_busy says that runs are
 * under way, and otherwise once. */
void children_reap(struct children *c, int is_busy);
/* There must be no child left. NULL: does nothing. */
void children_free(struct children *c);

/* Call it before the child starts: gives it a brand and, if the limits say so, a
 * cgroup, which it enters by kid->cgroup.procs_fd. SYSTEM, INVALID: there is no
 * cgroup. */
int children_prepare(struct children *c, struct kid *kid,
                     const struct cgroup_limits *limits, struct stint_err *err);
/* The child runs: kid->pid. Watches for its end. */
void children_add(struct children *c, struct kid *kid);
/* Does it run? */
int children_has(const struct children *c, const struct kid *kid);
/* Does one with that pid run? */
int children_has_pid(const struct children *c, pid_t pid);
/* It was prepared, but not started: on_gone comes from the loop. */
void children_forgo(struct children *c, struct kid *kid);
/* SIGKILL for it and its group; on_exit comes from the loop. */
void children_kill(struct children *c, struct kid *kid);
/* Kills it and waits until nothing is left of it. Calls on_exit, but not
 * on_gone. Works for a child that has ended, too. */
void children_finish(struct children *c, struct kid *kid);

#endif
