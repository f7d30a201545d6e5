/* SPDX-License-Identifier: MIT */
/* Shows the steps of a workflow, for stint task-status. */
#ifndef STINT_CLI_STEPS_PRINT_H
#define STINT_CLI_STEPS_PRINT_H

#include "cli.h"

/* Prints the steps of the task on a time line. Long values are cut unless
 * `is_whole`. Returns -1 and fills *err if they cannot be read. */
int steps_print(stint *s, const struct common *common,
                const struct stint_status *t, bool is_whole,
                struct stint_err *err);

#endif
