/* SPDX-License-Identifier: MIT */
/* The options of a task that may be written on a function, so that its tasks
 * inherit them: `inherited` in schema/options.toml. */
#ifndef STINT_CORE_FUNCTION_OPTIONS_H
#define STINT_CORE_FUNCTION_OPTIONS_H

#include <jansson.h>
#include <stint/base.h>

bool function_option_is_known(const char *name);

/* Replaces *options, which is an object or NULL, by a new one that also has the
 * function's options among the members of `settings`. Errors: INVALID, NOMEM. */
int function_options_add(json_t **options, const json_t *settings,
                         struct stint_err *err);

/* Returns checked options as the rules that the verb declare_functions takes, or
 * NULL without memory. `options` may be NULL. The caller frees the result. */
char *function_options_rules(json_t *options);

#endif
