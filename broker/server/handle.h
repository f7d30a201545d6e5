/* SPDX-License-Identifier: MIT */
/* The handlers of routes.c, by file. */
#ifndef STINT_BROKER_HANDLE_H
#define STINT_BROKER_HANDLE_H

#include "http/call.h"

#define HANDLER(name)                                                          \
    int handle_##name(stint *s, struct http_call *c, struct stint_err *err)

/* audit.c */
HANDLER(audit);
/* handle_root.c */
HANDLER(healthz);
HANDLER(root);
/* handle_login.c */
HANDLER(login);
HANDLER(logout);

/* handle_follow.c */
int handle_follow(stint *s, struct http_call *c, struct stint_err *err);
/* handle_result.c */
int handle_result(stint *s, struct http_call *c, struct stint_err *err);

#endif
