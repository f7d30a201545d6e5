/* SPDX-License-Identifier: MIT */
/* The audit log: every signal and every change that needs the role admin, in Redis and in the
 * broker's own log. Handlers need not know of it. */
#ifndef STINT_BROKER_AUDIT_H
#define STINT_BROKER_AUDIT_H

#include "http/call.h"

/* Does the call belong into the audit log? */
int audit_wants(const struct http_call *c);
/* Runs the call's handler, records what it did, and returns its result. */
int audit_run(stint *s, struct http_call *c, struct stint_err *err);

#endif
