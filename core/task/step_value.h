/* SPDX-License-Identifier: MIT */
/* The state of a task and the data of a signal: JSON for users, opaque bytes
 * for Lua. Redis has {"state": V} or {"signal": V}, encrypted like what a run
 * leaves. */
#ifndef STINT_CORE_STEP_VALUE_H
#define STINT_CORE_STEP_VALUE_H

#include <jansson.h>
#include <stddef.h>
#include <stint/base.h>

#include "keyring.h"

enum step_value { STEP_STATE, STEP_SIGNAL, STEP_EMITTED };

/* Checks JSON text of a user. Errors: INVALID, TOO_BIG, NOMEM. */
int step_value_check(enum step_value kind, const char *json, size_t len,
                     struct stint_err *err);
/* Returns the text for Redis of a checked value; free it. NULL: out of
 * memory. */
char *step_value_encode(const struct keyring *k, enum step_value kind,
                        const char *id, const char *json, size_t len);
/* Returns what step_value_encode takes for a state that a step of a workflow has
 * saved; free it. `step` is the name as JSON. NULL: out of memory. */
char *step_value_of_step(const char *state, size_t len, const char *step,
                         size_t step_len);
/* Adds the members that such a text has to an object. k NULL: the keys of
 * STINT_KEY_FILE. Errors: INVALID, NOMEM. */
int step_value_decode(const struct keyring *k, enum step_value kind,
                      const char *text, json_t *to, struct stint_err *err);

#endif
