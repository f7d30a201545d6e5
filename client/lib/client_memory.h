/* SPDX-License-Identifier: MIT */
/* What testing/testing.c, and nobody else outside of client/lib, may know of a
 * handle. */
#ifndef STINT_LIB_CLIENT_MEMORY_H
#define STINT_LIB_CLIENT_MEMORY_H

#include "redis/memory_link.h"

/* NULL: the handle is on a real Redis. */
struct memory_link *client_memory(stint *s);
const char *client_name_space(const stint *s);

#endif
