/* SPDX-License-Identifier: MIT */
/* Makes the unique key of a task that was given none, as docs/keys.md describes
 * it. */
#ifndef STINT_CORE_UNIQUE_KEY_H
#define STINT_CORE_UNIQUE_KEY_H

#include <jansson.h>
#include <stint/base.h>

/* Writes the SHA-1 of [function, args, vars] as canonical JSON. args and vars
 * are NULL if they were not given. Returns -1 without memory. */
int unique_key_make(char key[static 41], const char *function, json_t *args,
                    json_t *vars);

/* Makes the key of a task. Here 10.0 counts as 10, because Node.js cannot tell
 * them apart. `former` gets the key as older data has it, with
 * unique_key_make. The two keys are usually equal. Returns -1 without
 * memory. */
int unique_keys_make(char key[static 41], char former[static 41],
                     const char *function, json_t *args, json_t *vars);

/* task_meaning.c. If the key `old` was made from the task `before`, this makes
 * the key of `after` in the same way, and returns 1. It returns 0 if a user
 * chose the key, and -1 after an error. A blank may end `old`. The tasks are as
 * Redis keeps them. */
int unique_key_follow(char key[static 41], const char *old, const char *before,
                      const char *after, struct stint_err *err);

#endif
