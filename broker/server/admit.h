/* SPDX-License-Identifier: MIT */
/* Asks the gate whether a request may come in, and answers those that may
 * not. */
#ifndef STINT_BROKER_ADMIT_H
#define STINT_BROKER_ADMIT_H

struct http_call;

/* Sets the address of c, and what else a trusted proxy says about it. */
void admit_client(struct http_call *c);
/* Limits the requests of one address. */
void admit_rate(struct http_call *c);
/* Sets the role and user of c, or answers. `is_open`: the route is for
 * everybody. */
void admit_gate(struct http_call *c, int is_open);
/* Would a request that goes on be let in now? Its user or token may be gone. */
int admit_still(const struct http_call *c);

/* Returns 1 for a filter by which the user could guess hidden values, letter by
 * letter. An admin could also get them by a copy of their task. */
int admit_bars_filter(const struct http_call *c, const char *name);
/* Refuses a request that has such a filter. */
void admit_filters(struct http_call *c);

#endif
