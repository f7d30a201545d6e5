/* SPDX-License-Identifier: MIT */
/* Takes the unfinished tasks and the failed workflows through the checked code. */
#ifndef STINT_CLI_CHECK_TASKS_H
#define STINT_CLI_CHECK_TASKS_H

#include "check.h"

/* Fills the report. Returns EXIT_DONE, or an exit status after a message. */
int check_tasks(struct check *c);

#endif
