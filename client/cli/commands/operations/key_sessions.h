/* SPDX-License-Identifier: MIT */
/* Goes through the values of all sessions, for stint key and stint memory. */
#ifndef STINT_CLI_KEY_SESSIONS_H
#define STINT_CLI_KEY_SESSIONS_H

#include "cli.h"
#include "groups/sessions.h"
#include "task/seal.h"

/* A session_fn. It counts a key in the object `sums`, whose member "NAME in
 * GROUP" has "session", "group_name", "count" and "bytes". */
void session_sum(json_t *key, void *sums);
/* Prints the sessions with values that `keys` cannot decrypt, and adds their
 * number to *n_locked. */
int key_sessions_check(stint *s, const struct keyring *keys, bool json,
                       size_t *n_locked, struct stint_err *err);
/* Encrypts all values with the first of `keys`. Returns the exit status. */
int key_reencrypt_run(const struct common *common, const struct keyring *keys);

#endif
