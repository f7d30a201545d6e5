/* SPDX-License-Identifier: MIT */
/* Measures a process together with all that descend from it. */
#ifndef STINT_WORKER_PROC_TREE_H
#define STINT_WORKER_PROC_TREE_H

#include <stdint.h>
#include <sys/types.h>

/* Returns the sum of their resident memory, in bytes. A page that several of
 * them share counts for each. */
int64_t proc_tree_rss(pid_t root);

#endif
