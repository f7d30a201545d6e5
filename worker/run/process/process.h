/* SPDX-License-Identifier: MIT */
/* What a new process does first. All of it is async-signal-safe. */
#ifndef STINT_WORKER_PROCESS_H
#define STINT_WORKER_PROCESS_H

/* Gives all signals their default action and unblocks them: a program would
 * inherit what we ignore or block. A process that goes on with our code keeps the
 * handlers of crashes, such as those of a sanitizer. */
void process_signals_reset(int keeps_crash_handlers);
/* Closes the descriptors from first to last (~0U: all). */
void process_fds_close(unsigned first, unsigned last);
/* Makes the kernel kill this process before the worker when memory runs out:
 * the worker's end would cost all runs. Its value is the worker's +
 * PROCESS_OOM_STEP, at most PROCESS_OOM_MAX. Does nothing without /proc. */
#define PROCESS_OOM_STEP 200
#define PROCESS_OOM_MAX  1000
void process_oom_first(void);

#endif
