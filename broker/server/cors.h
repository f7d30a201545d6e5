/* SPDX-License-Identifier: MIT */
/* Lets pages of the origins that --allow-origin names call with a token. Browsers
 * get no permission to send cookies along. */
#ifndef STINT_BROKER_CORS_H
#define STINT_BROKER_CORS_H

struct http_call;

/* Sets c->is_named_origin and the headers, and answers a preflight request. */
void cors_check(struct http_call *c);

#endif
