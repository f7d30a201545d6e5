/* SPDX-License-Identifier: MIT */
/* stint queue-task --from-archive. */
#ifndef STINT_CLI_QUEUE_ARCHIVED_H
#define STINT_CLI_QUEUE_ARCHIVED_H

#include "queue_file.h"

/* Queues a new task for each task in the file f->path, which has lines of an
 * archive. Returns the exit status. */
int queue_archived_run(const struct common *common, const struct queue_file *f);

#endif
