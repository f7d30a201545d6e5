/* SPDX-License-Identifier: MIT */
/* Circuit breakers: lua/features/breaker.lua has the rules. */
#ifndef STINT_LIB_BREAKERS_H
#define STINT_LIB_BREAKERS_H

#include "handle/client.h"

/* Calls breakers.lua for one part. The caller frees the reply. NULL: err. */
struct redisReply *breakers_ask(struct stint *s, const char *part,
                                struct stint_err *err);
/* Returns 1 if that reply has a breaker of the function; *b borrows from it. */
int breakers_find(const struct redisReply *r, const char *function,
                  struct stint_breaker *b);

#endif
