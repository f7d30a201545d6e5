/* SPDX-License-Identifier: MIT */
/* Short lines that people or programs write, such as ids. */
#ifndef STINT_CLI_LINES_H
#define STINT_CLI_LINES_H

#include "source.h"

#define LINE_BYTES_MAX 4096

struct lines {
    struct source in;
    char text[LINE_BYTES_MAX + 1]; /* of the line that was read last */
    size_t number;                 /* of that line, from 1 */
    char fault[TEXT_FILE_WHY];     /* why there are no more; "": the end */
};

/* "-" is stdin. -1: errno tells why. */
int lines_open(struct lines *l, const char *path);
/* Reads the next line that is not blank; returns its length without the blanks
 * at its end, or -1: see l->fault. */
ssize_t lines_next(struct lines *l);
void lines_close(struct lines *l);

#endif
