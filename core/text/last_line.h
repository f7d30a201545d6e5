/* SPDX-License-Identifier: MIT */
/* The line of an error that names its cause. */
#ifndef STINT_CORE_LAST_LINE_H
#define STINT_CORE_LAST_LINE_H

#include <stddef.h>

/* Copies the last line that names an exception, such as "KeyError: 7", or else the
 * last that is not blank. The message of an exception often ends with a link or
 * with advice. But if its line ends with `[`, `{` or `:`, the next lines are joined
 * to it. The copy is valid UTF-8, and cut to fit `cap` bytes. `text` may be
 * NULL. Returns `to`. */
char *last_line(char *to, size_t cap, const char *text);
/* Copies the headline of a task's error in the same way. That is its first line,
 * unless the error quotes what a program has printed: then it is last_line().
 * broker/web/widgets/traceback.js has the same rule. */
char *error_line(char *to, size_t cap, const char *error);
/* `cut` holds the beginning of `whole`, and has room for `max` bytes and a NUL.
 * If `cut` lacks the last line of `whole`, this shortens it and appends that
 * line. */
void last_line_keep(char *cut, size_t max, const char *whole);

#endif
