/* SPDX-License-Identifier: MIT */
/* stint queue-task --file. */
#ifndef STINT_CLI_QUEUE_FILE_H
#define STINT_CLI_QUEUE_FILE_H

#include "cli.h"

/* Queues the tasks of a file ("-": stdin); returns the exit status. batch: a
 * valid name, for tasks that name no batch; or NULL. replaces: all are
 * declarations. */
int queue_file_run(const struct common *common, const char *path,
                   const char *batch, bool replaces);

/* Prints the id, and what became of a declaration. */
void queued_print(const stint_task *task);
/* Adds "duplicate", "declared" and "spooled" to o, where they apply. */
void queued_put(json_t *o, const stint_task *task, int spooled);

/* What err says of depends_on, without the name; NULL: it is of something
 * else. */
const char *depends_on_find(const struct stint_err *err);

#endif
