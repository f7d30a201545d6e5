/* SPDX-License-Identifier: MIT */
/* Reads the tasks of a file, and keeps only one in memory at a time. The file
 * can be read twice. It has one of these forms:
 *
 *     JSON objects: one a line, or each over several lines
 *     an array of such objects
 *     rows of CSV, see csv_task.h
 *     a list, whose items are the arguments of one task each
 *
 * A broken entry ends with its line, so that the tasks after it are checked,
 * too. */
#ifndef STINT_CLI_ENTRIES_H
#define STINT_CLI_ENTRIES_H

#include <jansson.h>

#include "bounds.h"
#include "csv_task.h"
#include "source.h"

/* What ends each item of a list. The user must say that a file is one. */
enum list_form { LIST_NONE, LIST_LINES, LIST_NULS };

struct entries {
    struct source in;
    /* Set these before the first entry. See entry_options.h. */
    json_t *options; /* borrowed, or NULL */
    bool is_export;  /* Each row or object is the vars of a task. */
    enum list_form list;
    enum {
        ENTRIES_NEW,
        ENTRIES_JSON,
        ENTRIES_ARRAY,
        ENTRIES_END, /* Nothing follows. */
        ENTRIES_CSV
    } form;
    char *text; /* The entry that was read last, ended by a NUL. */
    size_t len, room;
    /* The line and column at which it begins, both from 1. */
    size_t number, column;
    struct csv csv;
    struct csv_head head;
    /* A warning about the first row of an export or about a list, or NULL. */
    const char *doubt;
    /* A warning about the first doubtful cell, or "", and its line. */
    char cell_doubt[STINT_ERROR_LEN];
    size_t doubt_number;
    /* What is wrong with a row. The text is empty then. */
    struct stint_errors errors;
    /* Why there are no more entries, or "" if the file has ended. */
    char fault[200];
    size_t count; /* how many entries were read so far */
};

/* Opens the file, or stdin for "-". After -1, errno tells why it cannot. */
int entries_open(struct entries *e, const char *path);
/* Reads the next entry, and returns its length. After -1, see e->fault. An
 * entry that is too long is a fault as soon as that much of it is read. */
ssize_t entries_next(struct entries *e);
/* Goes back to the first entry, after all were read. */
void entries_rewind(struct entries *e);
void entries_close(struct entries *e);

#endif
