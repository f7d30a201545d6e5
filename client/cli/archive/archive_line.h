/* SPDX-License-Identifier: MIT */
/* Makes the line of a task in the archive. */
#ifndef STINT_CLI_ARCHIVE_LINE_H
#define STINT_CLI_ARCHIVE_LINE_H

#include "cli.h"
#include "http/hide.h"

/* Zero it, and set the first three members. */
struct archive_line {
    stint *s;
    struct hide hide;
    bool no_values;
    json_t *steps;      /* of the next task, or NULL */
    json_t *parameters; /* "GROUP FUNCTION" -> their names, or NULL */
    struct stint_err *err;
};

/* Notes a step of the next task. */
void archive_line_step(struct archive_line *l, const struct stint_step *step);
/* Returns the line without a line feed. Free it. Returns NULL after an error,
 * which is STATE if a value is encrypted and cannot be read. */
char *archive_line_make(struct archive_line *l, const struct stint_status *t,
                        int64_t end_ms, const char *caller,
                        struct stint_err *err);
/* Forgets the steps. */
void archive_line_skip(struct archive_line *l);
/* Also forgets the names of parameters, which a deployment may change. */
void archive_line_reset(struct archive_line *l);

#endif
