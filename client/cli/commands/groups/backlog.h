/* SPDX-License-Identifier: MIT */
/* The table of `stint backlog`, for the commands that show a part of it. */
#ifndef STINT_CLI_BACKLOG_H
#define STINT_CLI_BACKLOG_H

#include "cli.h"

/* Prints an empty line, and the keys of the limit NAME that hold most tasks of a
 * group, or hold them longest. With NULL, it takes the keys of all limits. It
 * prints nothing if no such key holds a task. */
int backlog_keys_print(stint *s, const char *group, const char *name,
                       bool colour, struct stint_err *err);

#endif
