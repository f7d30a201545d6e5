/* SPDX-License-Identifier: MIT */
/* Before tasks of a batch are queued, its home has to know where they go: see
 * lua/features/links/batch_home.lua. */
#ifndef STINT_LIB_BATCH_JOIN_H
#define STINT_LIB_BATCH_JOIN_H

#include "handle/client.h"

#define BATCH_HOME "main" /* the group that keeps all batches */

/* Returns where the rule that begins with `key` is in a task's rules, or NULL. */
const char *batch_rule(const char *rules, const char *key);

/* Joins the batches that n tasks for one part name. *tickets: `head`, and what
 * queue_task wants behind it; free() it. NULL: they name none. */
int batch_join(struct stint *s, const char *part,
               const stint_task *const *tasks, size_t n, const char *head,
               char **tickets, struct stint_err *err);

#endif
