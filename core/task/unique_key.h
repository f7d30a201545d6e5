/* SPDX-License-Identifier: MIT */
/* The unique key of a task that was given none: docs/keys.md, Unique keys. */
#ifndef STINT_CORE_UNIQUE_KEY_H
#define STINT_CORE_UNIQUE_KEY_H

#include <jansson.h>
#include <stint/base.h>

/* The SHA-1 of [function, args, vars] as canonical JSON. args, vars: NULL: none
 * were given. -1: out of memory. */
int unique_key_make(char key[static 41], const char *function, json_t *args,
                    json_t *vars);

/* Makes the key of a task, for which 10.0 counts as 10, as it must in Node.js.
 * `former` gets the key as older clients make it, with unique_key_make. Mostly
 * the two are equal. -1: out of memory. */
int unique_keys_make(char key[static 41], char former[static 41],
                     const char *function, json_t *args, json_t *vars);

/* If `old`, which a blank may end, was made of the task `before`, makes the key
 * of `after` in the same way, and returns 1. The tasks are as Redis keeps them.
 * 0: a user chose the key. -1: err. In task_meaning.c. */
int unique_key_follow(char key[static 41], const char *old, const char *before,
                      const char *after, struct stint_err *err);

#endif
