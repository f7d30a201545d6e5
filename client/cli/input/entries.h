/* SPDX-License-Identifier: MIT */
/* The tasks of a file, read twice, of which only one is in memory. A file has
 *
 *     JSON objects: one a line, or each over several lines
 *     an array of such objects
 *     rows of CSV, see csv_task.h
 *
 * What is broken ends with its line, so that the next task is looked at, too. */
#ifndef STINT_CLI_ENTRIES_H
#define STINT_CLI_ENTRIES_H

#include <jansson.h>

#include "bounds.h"
#include "csv_task.h"
#include "source.h"

struct entries {
    struct source in;
    /* Set these before the first entry. See entry_options.h. */
    json_t *options; /* borrowed; NULL: none */
    bool is_export;  /* each row or object is the vars of a task */
    enum {
        ENTRIES_NEW,
        ENTRIES_JSON,
        ENTRIES_ARRAY,
        ENTRIES_END, /* nothing follows */
        ENTRIES_CSV
    } form;
    char *text; /* of the entry that was read last, with a 0 behind it */
    size_t len, room;
    size_t number, column; /* of the line where it begins, and there, from 1 */
    struct csv csv;
    struct csv_head head;
    const char *doubt; /* about the first row of an export; NULL: none */
    struct stint_errors errors; /* of a row: the text is empty then */
    char fault[200]; /* why there are no more; "": the file has ended */
    size_t count;    /* of entries so far */
};

/* "-" is stdin. -1: errno tells why. */
int entries_open(struct entries *e, const char *path);
/* Reads the next entry; returns its length, or -1: see e->fault. One that is too
 * long is a fault as soon as so much of it was read. */
ssize_t entries_next(struct entries *e);
/* Begins anew, once all were read. */
void entries_rewind(struct entries *e);
void entries_close(struct entries *e);

#endif
