/* SPDX-License-Identifier: MIT */
/* The error of a run that was ended early, the same for every executor. */
#ifndef STINT_WORKER_ENDING_H
#define STINT_WORKER_ENDING_H

#include "executor.h"

/* RUN_TIMEOUT: "timeout after N s", with advice if that is the default.
 * RUN_STOPPED: "stopped", unless the run has
 * set an error itself. */
void ending_describe(const struct run *run, enum run_outcome ending,
                     char error[static ERROR_BYTES_MAX + 1]);

#endif
