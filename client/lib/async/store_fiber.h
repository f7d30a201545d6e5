/* SPDX-License-Identifier: MIT */
/* The store of a call on a fiber. It sends over the connection that all calls
 * share, and lets other calls run while it waits. */
#ifndef STINT_LIB_STORE_FIBER_H
#define STINT_LIB_STORE_FIBER_H

#include "async_wait.h"

void store_fiber_init(struct stint_call *c);
/* Fails outstanding commands with CLOSED. Their replies are ignored. */
void store_fiber_cancel(struct stint_call *c);
/* No command may be outstanding. */
void store_fiber_close(struct stint_call *c);

#endif
