/* SPDX-License-Identifier: MIT */
/* Queueing when Redis is away: into a directory (spool_dir.h), from where it is
 * replayed in order when Redis is back. */
#ifndef STINT_LIB_SPOOL_H
#define STINT_LIB_SPOOL_H

#include "queue/queue.h"
#include "spool_dir.h"

/* Opens the spool that the options name. *to is NULL if they name none. */
int spool_of_options(struct spool **to, const struct stint_options *full,
                     struct stint_err *err);

/* queue_tasks for a handle with a spool. First queues what is in the spool. If
 * Redis cannot take the tasks, puts them into the spool and returns 1. */
int spool_queue(struct queueing *q, struct stint_err *err);

/* Call this if Redis was not reached: queueing does without it for a second. */
void spool_rest(struct stint *s);

/* One line for `refused`: a JSON object. -1: out of memory. */
int spool_refused_line(struct buf *to, const struct stint_task *t,
                       const struct stint_err *why, int64_t queued_ms,
                       int64_t now_ms);

#endif
