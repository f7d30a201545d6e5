/* SPDX-License-Identifier: MIT */
/* Finds the undos that a workflow owes, and that the code could not run. */
#ifndef STINT_CLI_CHECK_UNDOS_H
#define STINT_CLI_CHECK_UNDOS_H

#include "check.h"

/* `found` is as stint_private_replay returns it. */
bool check_undos_are_owed(const json_t *found);
/* Adds the findings to the report. `ref` is GROUP/ID of the workflow. Returns -1
 * after a message. */
int check_undos(struct check *c, const json_t *found, const char *ref);

#endif
