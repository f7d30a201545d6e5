/* SPDX-License-Identifier: MIT */
/* Files that people write: tasks, configurations, users, tokens, passwords,
 * secrets. Editors and shells save them with a byte-order mark, or as UTF-16.
 * Whoever reads such a file reads it through here. */
#ifndef STINT_CORE_TEXT_FILE_H
#define STINT_CORE_TEXT_FILE_H

#include <stddef.h>
#include <sys/types.h>

#define TEXT_FILE_WHY 100 /* bytes of a reason */

struct text_file {
    int fd;       /* borrowed */
    int is_begun; /* 0: the next byte is the file's first */
};

/* The bytes of the mark that these first bytes of a text (4, if it has so many)
 * begin with; -1: it has the mark of UTF-16. */
int text_file_mark(const char *head, size_t n);
/* Like read(2), but without a byte-order mark. The first call takes a `cap` of 4
 * or more. Returns 0 at the end, and -1 with *why: it cannot be read, or it is
 * UTF-16. */
ssize_t text_file_read(struct text_file *f, char *to, size_t cap,
                       char why[static TEXT_FILE_WHY]);
/* The rest of it, from 0 to `most` bytes and a NUL behind them, which the caller
 * frees. NULL: *why, and errno is ENOMEM or 0. */
char *text_file_load(int fd, size_t most, size_t *len,
                     char why[static TEXT_FILE_WHY]);
/* The length without one line end at the end: LF or CRLF. */
size_t text_file_trim(const char *text, size_t len);

#endif
