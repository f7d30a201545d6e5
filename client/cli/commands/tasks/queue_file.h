/* SPDX-License-Identifier: MIT */
/* stint queue-task --file and --lines. */
#ifndef STINT_CLI_QUEUE_FILE_H
#define STINT_CLI_QUEUE_FILE_H

#include "cli.h"
#include "input/entries.h"

struct queue_file {
    const char *path;  /* "-" is stdin */
    const char *name;  /* for messages, or NULL for the path */
    const char *batch; /* a valid name, for tasks that name no batch; or NULL */
    json_t *options;   /* for all tasks: see input/entry_options.h */
    bool is_export;    /* the file has only the vars */
    bool replaces;     /* all tasks are declarations */
    enum list_form list;
    bool dry_run;
    bool yes; /* Queue the tasks in spite of doubts. */
};

/* Queues the tasks of a file, and returns the exit status. */
int queue_file_run(const struct common *common, const struct queue_file *f);

/* Prints the id, and what became of a declaration. */
void queued_print(const stint_task *task);
/* Adds "duplicate", "declared" and "spooled" to o, where they apply. */
void queued_put(json_t *o, const stint_task *task, int spooled);

/* What err says of depends_on, without the name; NULL: it is of something
 * else. */
const char *depends_on_find(const struct stint_err *err);

#endif
