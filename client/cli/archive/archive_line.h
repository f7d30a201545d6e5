/* SPDX-License-Identifier: MIT */
/* Makes the line of a task or a round in the archive. */
#ifndef STINT_CLI_ARCHIVE_LINE_H
#define STINT_CLI_ARCHIVE_LINE_H

#include "cli.h"
#include "groups/archive.h"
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
/* These two return the line as a new object. They set the error STATE if a value
 * is encrypted and cannot be read. Such a line must not be written. */
json_t *archive_line_of_task(struct archive_line *l,
                             const struct stint_status *t, int64_t end_ms,
                             const char *caller, struct stint_err *err);
json_t *archive_line_of_round(struct archive_line *l, const char *group,
                              const struct archive_end *end,
                              struct stint_err *err);
/* Hides values in the line, and returns it without a line feed, or NULL. The
 * caller frees it. */
char *archive_line_write(struct archive_line *l, json_t *line,
                         struct stint_err *err);
/* Forgets the steps. */
void archive_line_skip(struct archive_line *l);
/* Also forgets the names of parameters, which a deployment may change. */
void archive_line_reset(struct archive_line *l);

#endif
