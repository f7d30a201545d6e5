/* SPDX-License-Identifier: MIT */
/* Looks up the address of a host without blocking. getaddrinfo may take many
 * seconds, so it runs on a thread of its own. For an address no thread is
 * started. */
#ifndef STINT_CORE_NET_NAME_H
#define STINT_CORE_NET_NAME_H

#include <stint/stint.h>

#define NAME_ADDRESSES_MAX 8
#define NAME_ADDRESS_CAP   128 /* an address as text */

struct name_query;

/* Starts the query. NULL: *err (UNREACHABLE, NOMEM). */
struct name_query *name_query_start(const char *host, struct stint_err *err);
/* Returns a descriptor that becomes readable when there is an answer. Do not
 * close it. */
int name_query_fd(const struct name_query *q);
int name_query_is_answered(const struct name_query *q);
/* Returns the k-th address as text (IPv4 first; behind the last comes the first
 * again), borrowed. Wait for fd first. NULL: *err (UNREACHABLE: the resolver's
 * reason). */
const char *name_query_address(const struct name_query *q, unsigned k,
                               struct stint_err *err);
/* Also before there is an answer. NULL is fine. */
void name_query_free(struct name_query *q);

#endif
