/* SPDX-License-Identifier: MIT */
/* Completes a task of a file: adds the options of the command line, and rewrites
 * the times of spreadsheets.
 *
 * "Members" are a JSON object whose values are strings that hold the JSON text of
 * the real values. So numbers stay exactly as they were written. */
#ifndef STINT_CLI_ENTRY_OPTIONS_H
#define STINT_CLI_ENTRY_OPTIONS_H

#include <jansson.h>

#include <stint/stint.h>

/* Sets a member to `value`, and takes that reference. */
void member_set(json_t *members, const char *name, json_t *value);

/* Returns the completed task as JSON text, which the caller frees. `options` are
 * members, or NULL; those of the entry itself win. With `is_vars`, the entry is
 * the vars of the task.
 *
 * Returns NULL if the entry needs no change, or if *errors says what is wrong. */
char *entry_complete(const char *text, size_t len, json_t *options,
                     bool is_vars, struct stint_errors *errors);

#endif
