/* SPDX-License-Identifier: MIT */
/* Reads what a trusted proxy says about its client: address, user and groups.
 * No I/O, no memory of its own. */
#ifndef STINT_BROKER_PROXY_H
#define STINT_BROKER_PROXY_H

#include "broker_config.h"
#include "http/call.h"

#define PROXY_ADDRESS_LEN 63

/* Is it ADDRESS or ADDRESS/BITS? */
int proxy_is_network(const char *text);
/* Is it USER=ROLE, @GROUP=ROLE or *=ROLE? */
int proxy_is_rule(const char *text);
int proxy_is_trusted(const struct config_words *networks, const char *address);
/* Replaces the address of a trusted proxy by that of its client. Reads
 * X-Forwarded-For from its end, because the client wrote the beginning. */
void proxy_client(const struct config_words *networks, const char *forwarded,
                  char address[static PROXY_ADDRESS_LEN + 1]);
/* Returns the highest role that the rules give. Commas separate `groups`. */
enum role proxy_role(const struct config_words *rules, const char *user,
                     const char *groups);

#endif
