/* SPDX-License-Identifier: MIT */
/* Finds, in /proc, the programs that one run has started in a process that
 * stays, and signals them. A program is new if it is younger than the run. A
 * new program is the run's if STINT_RUN in its environment, or in that of its
 * parent, names the run; or if it has no such variable and the run has had its
 * process to itself. */
#ifndef STINT_WORKER_OFFSPRING_H
#define STINT_WORKER_OFFSPRING_H

#include <stdint.h>
#include <sys/types.h>

struct offspring {
    pid_t root;      /* the process of the run; 0: look at all processes */
    uint64_t brand;  /* orphans with it descend from root, too; 0: none do */
    int is_adopted;  /* such orphans become children of the worker */
    const char *run; /* its name in frames */
    int64_t age_ms;  /* of the run */
    int is_alone;
    /* What was found: */
    int n_own;     /* these got the signal */
    int n_unclear; /* new programs that may be any run's */
    int n_ending;  /* the same, but they are exiting and run no more code */
    int has_none;  /* root has no descendant at all, of whatever run */
};

/* Counts, and sends the signal; 0 sends none. Never signals root or the
 * caller. */
void offspring_signal(struct offspring *o, int signal_number);
/* Returns 0 if it is known that no process has started since that time of the
 * monotonic clock. Failures that follow each other closely ask this first,
 * because a search reads a file for each thread. */
int offspring_may_exist(int64_t since_mono_ms);

#endif
