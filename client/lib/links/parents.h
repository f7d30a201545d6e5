/* SPDX-License-Identifier: MIT */
/* Parents in other groups or parts than their children: where they are, and the
 * messages between them. */
#ifndef STINT_LIB_PARENTS_H
#define STINT_LIB_PARENTS_H

#include "handle/client.h"
#include "task/task.h"

/* GROUP/ID becomes PART/ID, as Redis names a parent. cap: bytes of ref. */
void parents_locate(const struct stint *s, char *ref, size_t cap);

/* Do parents hear of the task by messages? They do if they are in another part
 * or group, or very many. Their names must be complete (queue_order). */
int parents_are_far(const struct stint *s, const stint_task *t);

/* Delivers the messages that a group has for others, until none are left. A
 * reaper delivers what fails here. */
void parents_deliver(struct stint *s, const char *group);

#endif
