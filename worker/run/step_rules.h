/* SPDX-License-Identifier: MIT */
/* Reads what the frames "take" and "give" say about the limits of a step. */
#ifndef STINT_WORKER_STEP_RULES_H
#define STINT_WORKER_STEP_RULES_H

#include <stint/stint.h>

/* Returns the rules for the verb take_slots, or for give_slots. The caller
 * frees them. `json` is the whole frame. Errors: INVALID. */
char *step_rules_read(const char *json, int is_take, struct stint_err *err);

#endif
