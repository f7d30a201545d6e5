/* SPDX-License-Identifier: MIT */
/* Rows of a table as spreadsheets save them: CSV. Blanks around a cell count only
 * within quotes. */
#ifndef STINT_CLI_CSV_H
#define STINT_CLI_CSV_H

#include <stddef.h>

struct csv {
    char separator; /* comma, semicolon or tab; 0: the first one will tell */
    char rival; /* another of these, if one has stood outside quotes; else 0 */
    /* The row that is being read: its cells, each with a 0 behind it. */
    char *text; /* owned */
    size_t len, room;
    size_t cell; /* where the last one begins */
    size_t cells;
    bool is_quoted; /* the last one */
    enum { CSV_BEGIN, CSV_PLAIN, CSV_QUOTED, CSV_QUOTE } state;
    const char *fault; /* of the row; NULL: none */
    size_t fault_cell; /* its column, from 1 */
};

/* Takes the next byte, or -1 for the end of the file; lines end with a line
 * feed. True: a row is there. */
bool csv_put(struct csv *c, int byte);
/* Forgets the row. */
void csv_next(struct csv *c);
void csv_close(struct csv *c);

#endif
