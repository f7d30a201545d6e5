/* SPDX-License-Identifier: MIT */
/* Writes the large results and steps of a task into files beside its line. */
#ifndef STINT_CLI_ARCHIVE_VALUES_H
#define STINT_CLI_ARCHIVE_VALUES_H

#include "cli.h"
#include "groups/archive.h"
#include "http/hide.h"

/* The task that a reader is passing on. */
struct archive_values {
    stint *s;
    const struct archive_reader *reader;
    const struct archive_end *end;
    const struct hide *hide;
    const char *folder; /* the archive, or NULL without --large-values */
    int disk_error;     /* an errno, or 0 */
};

/* Writes the values, and notes in `line` where each is, or why it is omitted.
 * Call it before the line's values are hidden.
 *
 * Returns 1, or 0 if the task has been requeued or deleted meanwhile. After -1,
 * either err or v->disk_error is set. The error is STATE if a value cannot be
 * decrypted. Files stay only after 1. */
int archive_values_write(struct archive_values *v, json_t *line,
                         struct stint_err *err);

#endif
