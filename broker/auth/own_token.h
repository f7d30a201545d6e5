/* SPDX-License-Identifier: MIT */
/* The tokens that a broker makes for itself if it has no users: an admin's, and
 * one for the metrics. They stay in files, so all brokers of one account share
 * them, also after a restart. */
#ifndef STINT_BROKER_OWN_TOKEN_H
#define STINT_BROKER_OWN_TOKEN_H

#include "auth.h"
#include "home.h"

#define OWN_TOKEN_USER "owner"

/* Reads the files, and makes those that are missing. `path` gets that of the
 * admin's token. *a gets the tokens, and a user whose sessions the admin's token
 * signs. On an error, *a stays as it was. Errors: INVALID, NOMEM, SYSTEM. */
int own_token_load(struct auth *a, char path[static HOME_PATH_CAP],
                   struct stint_err *err);

#endif
