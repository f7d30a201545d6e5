/* SPDX-License-Identifier: MIT */
/* Tells which run a process belongs to. Every child of a run has two signs,
 * which its descendants inherit:
 *
 * - STINT_WORKER and STINT_RUN_ID in its environment. `env -i` removes them.
 * - A brand: a number in its soft RLIMIT_LOCKS. Linux ignores that limit since
 *   2.4.25, but keeps it through fork, exec and setsid. A process loses it only
 *   on purpose.
 *
 * The upper bits of a brand are the worker's, the lower ones the run's. Two
 * values of the lower bits mean "never kill": 0 for the guard and the nursery,
 * ORPHAN_KEPT for what a run may leave in the background.
 *
 * Only processes that a worker started have a brand. So a process with a brand
 * may be killed wherever it moved to, and children of a program around the
 * worker are safe. */
#ifndef STINT_WORKER_ORPHAN_H
#define STINT_WORKER_ORPHAN_H

#include <stdint.h>
#include <sys/types.h>

#define ORPHAN_RUN_BITS 23
#define ORPHAN_RUN_MASK ((UINT64_C(1) << ORPHAN_RUN_BITS) - 1)
#define ORPHAN_KEPT     ORPHAN_RUN_MASK

/* Was the process started with this "NAME=value"? 0 also for zombies, and for
 * processes that we may not read. */
int orphan_has(pid_t pid, const char *entry);

/* The worker's brand, with 0 as the run's part. It depends on the name only, and
 * is never 0. */
uint64_t orphan_brand_of(const char *worker);
/* Brands the calling process. Async-signal-safe. If the hard limit is lower,
 * only the environment is left as a sign. */
void orphan_brand_set(uint64_t brand);
/* The same for another process. For one of another user this needs
 * CAP_SYS_RESOURCE; without, the process keeps its brand. */
void orphan_brand_give(pid_t pid, uint64_t brand);
/* The brand of a process or zombie; 0: none, or unknown. */
uint64_t orphan_brand(pid_t pid);
/* Spares all processes with that brand, and those that they will start. For
 * other users' processes this needs CAP_SYS_RESOURCE. */
void orphans_keep(uint64_t brand);

#endif
