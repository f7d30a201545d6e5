/* SPDX-License-Identifier: MIT */
/* Reads a text file or a pipe byte by byte, twice if needed. Every kind of line
 * end is returned as a line feed, unless the source is raw. */
#ifndef STINT_CLI_SOURCE_H
#define STINT_CLI_SOURCE_H

#include <stdio.h>

#include "text/text_file.h"

struct source {
    struct text_file file;
    FILE *copy;  /* of what is read, if it can be read only once; or NULL */
    char *bytes; /* owned */
    size_t at, n;
    size_t line, column; /* of the next byte, from 1 */
    /* An entry may have `most` bytes (0: any), and as many that are left out,
     * such as blanks. n_taken counts both; the reader sets it back. */
    size_t most, n_taken;
    bool is_raw;               /* Set this first to get each byte as it is. */
    bool after_cr;             /* a line feed here belongs to it */
    char fault[TEXT_FILE_WHY]; /* why there are no more bytes; "": the end */
};

/* "-" is stdin. twice: source_rewind will follow. -1: errno tells why. */
int source_open(struct source *s, const char *path, bool twice);
/* The next byte; -1: there is none. */
int source_next(struct source *s);
/* The byte that was read last comes again; it is no line feed. */
void source_back(struct source *s);
/* Begins anew, once all was read. */
void source_rewind(struct source *s);
void source_close(struct source *s);

#endif
