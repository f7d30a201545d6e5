/* SPDX-License-Identifier: MIT */
/* Sessions of people who logged in. A session needs two things:
 * - Its cookie, SIGNATURE.RANDOM.END.USER. The hash of the user's password signs
 *   it, so nobody forges one by writing to Redis, and a new password ends it.
 * - Its name in Redis, so that logging out ends it at every broker. The name does
 *   not reveal the cookie.
 * While Redis refuses writes, a login gets a brief session, which has only the
 * cookie. No logout can revoke it, so it may only look. */
#ifndef STINT_BROKER_SESSION_H
#define STINT_BROKER_SESSION_H

#include <stdint.h>

#include "auth.h"
#include "secret.h"

#define SESSION_IDLE_MS    7200000  /* 2 h without a request */
#define SESSION_TOTAL_MS   86400000 /* a day, used or not */
#define SESSION_BRIEF_MS   900000
#define SESSION_COOKIE_LEN 255

struct session {
    char cookie[SESSION_COOKIE_LEN + 1];
    char name[SECRET_TEXT + 1]; /* in Redis; "": there is no session */
    char csrf[SECRET_TEXT + 1]; /* to be sent with changes */
    int is_brief;
};

/* Times are ms since the epoch. -1: out of memory, or no randomness. */
int session_make(struct session *s, const struct auth_row *user, int is_brief,
                 int64_t now_ms);
/* Returns the user of a cookie and fills *s. NULL: it is forged or too old. */
const struct auth_row *session_read(struct session *s, const struct auth *a,
                                    const char *cookie, int64_t now_ms);
/* Asks Redis, and notes that the session was used. 1: it is live; 0: it has
 * ended; -1: err. */
int session_use(stint *redis, const struct session *s, struct stint_err *err);

#endif
