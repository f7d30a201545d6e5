/* SPDX-License-Identifier: MIT */
/* An executor without threads and processes, for tests: whoever drives the
 * worker calls one C function at a time, between two ticks. The worker goes on
 * during a function whenever that calls stint_run_* (pump). */
#ifndef STINT_WORKER_INLINE_H
#define STINT_WORKER_INLINE_H

#include "run/executor.h"

struct inline_options {
    const struct function *(*find)(const char *name, void *find_arg);
    void *find_arg;
    executor_done_fn on_done;
    executor_save_fn on_save;
    executor_emit_fn on_emit;
    executor_run_fn on_progress;
    void *arg;
    int64_t (*clock)(void);       /* mono ms */
    void (*pump)(void *pump_arg); /* ticks the worker; calls no function */
    void *pump_arg;
};

/* NULL: out of memory. */
struct executor *inline_executor_new(const struct inline_options *o);
/* Calls the function of the oldest run, then on_done. Returns for how many
 * tasks; 0: there is no run. Not to be called by a function. */
int inline_executor_run(struct executor *e);

#endif
