/* SPDX-License-Identifier: MIT */
/* Reads the lines of an archive: JSON Lines, with or without zstd. */
#ifndef STINT_CLI_ARCHIVE_LINES_H
#define STINT_CLI_ARCHIVE_LINES_H

#include <jansson.h>
#include <stdio.h>

/* Receives a line without its line feed, and its number from 1 on. */
typedef void (*archive_text_fn)(const char *text, size_t len, size_t number,
                                void *arg);

/* Passes on each line that is not blank. Returns NULL, or a constant that says
 * why the rest of the file cannot be read. */
const char *archive_lines_read(FILE *in, archive_text_fn fn, void *arg);
/* Returns the line as a new object, or NULL if it is no line of an archive. */
json_t *archive_lines_parse(const char *text, size_t len);
/* Returns true if the object `seen` has met the same end before. An archiver
 * writes an end twice after a crash. */
bool archive_lines_repeats(json_t *seen, const json_t *line);

#endif
