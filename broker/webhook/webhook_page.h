/* SPDX-License-Identifier: MIT */
/* What a hook reads from Redis in one call: whether it has the lease, its
 * position, and the bodies to send. */
#ifndef STINT_BROKER_WEBHOOK_PAGE_H
#define STINT_BROKER_WEBHOOK_PAGE_H

#include "webhook_config.h"

#define WEBHOOK_LEASE_MS 6000
#define WEBHOOK_PAGE     100 /* events of a page, at most */

struct webhook_item {
    char *id;   /* GROUP/CURSOR; owned */
    char *body; /* owned; NULL: it was handed on */
};

struct webhook_page {
    int is_held;                      /* the lease is ours */
    int64_t now_ms;                   /* Redis's time */
    char cursor[STINT_NOTES_LEN + 1]; /* behind the page */
    struct webhook_item items[WEBHOOK_PAGE];
    size_t n;
};

void webhook_page_close(struct webhook_page *p);
/* Renews the lease, stores the position `at` (NULL: the same) and, if `more`,
 * reads a page. Runs in a fiber of stint_async. */
int webhook_page_read(struct webhook_page *p, stint *s,
                      const struct webhook_config *c, const char *who,
                      const char *at, int more, struct stint_err *err);

/* Writes a warning if the hook is about a group that keeps no events, and
 * otherwise "". */
enum { WEBHOOK_WARNING_CAP = 2 * STINT_NAME_LEN + 150 };
int webhook_events_check(char warning[static WEBHOOK_WARNING_CAP], stint *s,
                         const struct webhook_config *c, struct stint_err *err);

#endif
