/* SPDX-License-Identifier: MIT */
/* Alerts: troubles and new errors. A hook with alerts reads no events. Its
 * position is a JSON object of notes on what it has sent:
 *
 *   {"at": MS of the last look, "floor": MS up to which failures are not new,
 *    "errors": {HASH: MS of its last failure}, "firing": see alerts_troubles.h}
 *
 * As any position it is stored after the page was delivered. So the broker that
 * takes the lease over repeats at most one page, with the same ids. */
#ifndef STINT_BROKER_ALERTS_H
#define STINT_BROKER_ALERTS_H

#include "webhook_page.h"

/* Works like webhook_page_read, for a hook with alerts.
 *
 * `counts` is an object that the caller keeps from call to call, and empties
 * when it drops a page. With it, this function skips the search for failures in
 * groups that have had no new ones.
 *
 * The caller also keeps *resumes_ms, which is 0 at first. After an outage of
 * Redis, no look is taken until that monotonic time, because live workers seem
 * dead until they have connected again. */
int alerts_read(struct webhook_page *p, stint *s,
                const struct webhook_config *c, const char *who, const char *at,
                json_t *counts, int64_t *resumes_ms, struct stint_err *err);

#endif
