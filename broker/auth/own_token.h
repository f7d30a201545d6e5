/* SPDX-License-Identifier: MIT */
/* The token that a broker makes for itself if it has no users. It stays in a
 * file, so all brokers of one account share it, also after a restart. */
#ifndef STINT_BROKER_OWN_TOKEN_H
#define STINT_BROKER_OWN_TOKEN_H

#include "auth.h"
#include "home.h"

#define OWN_TOKEN_USER "owner"

/* Reads the token's file, whose path it writes, and makes it if it is missing.
 * *a gets the token, and a user whose sessions that token signs. On an error,
 * *a stays as it was. Errors: INVALID, NOMEM, SYSTEM. */
int own_token_load(struct auth *a, char path[static HOME_PATH_CAP],
                   struct stint_err *err);

#endif
