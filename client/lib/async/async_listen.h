/* SPDX-License-Identifier: MIT */
/* Wake-ups for the calls of a stint_async. Their shared connection must not
 * block, so all calls that wait in one part of a group share a listener: one
 * more connection, and one inbox. */
#ifndef STINT_LIB_ASYNC_LISTEN_H
#define STINT_LIB_ASYNC_LISTEN_H

#include "async_wait.h"

/* The `listen` of a call's handle, see client.h. */
int async_listen(struct stint *s, struct watch *w);
/* Closes the listeners that no call uses. Not in a callback of a store. */
void async_listeners_sweep(struct stint_async *a);

#endif
