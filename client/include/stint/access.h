/* SPDX-License-Identifier: MIT */
/* What the brokers of a fleet share: sessions, and the audit log. */
#ifndef STINT_ACCESS_H
#define STINT_ACCESS_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Lets the session `name` (1 to 128 bytes) last for lasts_ms from now, 30 days at
 * most; 0 ends it. Without is_new, a session that has ended stays ended. Above
 * 10,000 sessions, the one that ends first goes. Errors: INVALID. */
STINT_API STINT_CHECKED int stint_set_session(stint *s, const char *name,
                                              int64_t lasts_ms, int is_new,
                                              struct stint_err *err);
/* Tells how long a session still lasts; 0: it has ended, or never began. */
STINT_API STINT_CHECKED int stint_session(stint *s, const char *name,
                                          int64_t *left_ms,
                                          struct stint_err *err);

/* Adds a text of 1 to 2,048 bytes to the audit log, which keeps the last 10,000.
 * A text that is there already is not added again. Errors: INVALID. */
STINT_API STINT_CHECKED int stint_add_audit(stint *s, const char *entry,
                                            struct stint_err *err);

#define STINT_AUDIT_PAGE 200
/* Return 0 to go on. No two entries have the same time. */
typedef int (*stint_audit_fn)(const char *entry, int64_t at_us, void *arg);
/* Tells fn of up to STINT_AUDIT_PAGE entries before a time, newest first.
 * before_us 0: the newest. */
STINT_API STINT_CHECKED int stint_audit(stint *s, int64_t before_us,
                                        stint_audit_fn fn, void *arg,
                                        struct stint_err *err);

#ifdef __cplusplus
}
#endif

#endif
