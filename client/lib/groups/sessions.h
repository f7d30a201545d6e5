/* SPDX-License-Identifier: MIT */
/* Reads, lists and deletes the values of sessions, for the program and HTTP.
 * lua/features/limits/sessions.lua has the rules.
 *
 * A key is described by a JSON object with "session" (NAME/KEY), "group_name",
 * "bytes", "stored_time", "expires_time", and perhaps "encryption_key". */
#ifndef STINT_LIB_SESSIONS_H
#define STINT_LIB_SESSIONS_H

#include <jansson.h>
#include <stint/stint.h>

struct keyring;

enum { SESSION_CURSOR_CAP = 32 };

/* Returns the object of NAME/KEY, which also has "blocked_by". If there is a
 * value, it has "result", or "locked" if STINT_KEY_FILE lacks its key. The caller
 * frees it. Errors: NOT_FOUND if there is neither a value nor such a session. */
STINT_API json_t *stint_private_session(stint *s, const char *group,
                                        const char *limit,
                                        struct stint_err *err);
/* Returns 1 if the key had a value, 0 if not, or -1. */
STINT_API int stint_private_delete_session(stint *s, const char *group,
                                           const char *limit,
                                           struct stint_err *err);
/* Encrypts the value of NAME/KEY with the first of `keys`. Errors: AUTH if those
 * cannot decrypt it. */
STINT_API int stint_private_seal_session(stint *s, const struct keyring *keys,
                                         const char *group, const char *limit,
                                         struct stint_err *err);

/* Gets a key that has a value. The object is borrowed. */
typedef void (*session_fn)(json_t *key, void *arg);
/* Lists a page of the keys of the session `name`, or of all sessions if that is
 * NULL. `cursor` is empty before the first page, and after the last. */
STINT_API int
stint_private_sessions_page(stint *s, const char *group, const char *name,
                            char cursor[static SESSION_CURSOR_CAP],
                            session_fn fn, void *arg, struct stint_err *err);
/* Lists all pages. If `group` is NULL, it does so in each group. */
STINT_API int stint_private_sessions(stint *s, const char *group,
                                     const char *name, session_fn fn, void *arg,
                                     struct stint_err *err);

#endif
