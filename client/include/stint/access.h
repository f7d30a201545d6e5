/* SPDX-License-Identifier: MIT */
/* The sessions and the audit log, which all brokers on one Redis share. */
#ifndef STINT_ACCESS_H
#define STINT_ACCESS_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Sessions and the audit log ------------------------------------------ */

/* Makes the session `name` (1 to 128 bytes) last for `lasts_ms` from now, which
 * is at most 30 days. 0 ends the session. Without `is_new`, a session that has
 * ended stays ended. Above 10,000 sessions, Stint removes the one that would
 * end first.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_set_session(stint *s, const char *name,
                                              int64_t lasts_ms, int is_new,
                                              struct stint_err *err);

/* Sets *left_ms to how long a session still lasts, or to 0 if it has ended or
 * never began. */
STINT_API STINT_CHECKED int stint_session(stint *s, const char *name,
                                          int64_t *left_ms,
                                          struct stint_err *err);

/* Adds an entry of 1 to 2,048 bytes to the audit log, which keeps the last
 * 10,000. It does not add an entry that the log already has.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_add_audit(stint *s, const char *entry,
                                            struct stint_err *err);

/* The most entries that one call of stint_audit returns. */
#define STINT_AUDIT_PAGE 200

/* Receives one entry of the audit log. No two entries have the same time.
 * Return non-zero to stop. */
typedef int (*stint_audit_fn)(const char *entry, int64_t at_us, void *arg);

/* Calls `fn` for up to STINT_AUDIT_PAGE entries that are older than
 * `before_us`, newest first. With 0, it begins at the newest entry. */
STINT_API STINT_CHECKED int stint_audit(stint *s, int64_t before_us,
                                        stint_audit_fn fn, void *arg,
                                        struct stint_err *err);

#ifdef __cplusplus
}
#endif

#endif
