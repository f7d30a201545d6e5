/* SPDX-License-Identifier: MIT */
/* Prints the output of a run as the lines that it would leave on a terminal.
 * Obeys carriage return, backspace, tab and "erase in line", keeps colours, and
 * shows every other control sequence escaped. */
#ifndef STINT_CLI_TERMINAL_H
#define STINT_CLI_TERMINAL_H

#include "cli.h"

/* A longer line goes out in pieces, and what went out is not overwritten. */
#define TERMINAL_COLUMNS_MAX 4096

/* Colours as SGR has them; 0: that of the terminal. */
struct terminal_style {
    uint32_t fore, back;
    unsigned marks; /* bit i: SGR i */
};

struct terminal_cell {
    char text[13]; /* a character, with the marks upon it */
    unsigned char len;
    unsigned char columns; /* 0: the second half of the one before */
    struct terminal_style style;
};

struct terminal {
    FILE *to;
    bool colour;
    int indent;   /* blanks before each line but the first */
    size_t width; /* > 0: terminal_show draws lines that are not complete, on a
                     terminal so wide */
    /* -- its own, zeroed before use -- */
    struct terminal_cell *cells; /* the line so far, by columns */
    size_t n, room, at;          /* at: where the next character goes */
    size_t drawn;                /* columns that stand there already */
    bool is_stale;               /* and are others now */
    bool is_open;                /* something stands on the line */
    size_t breaks;               /* line feeds that come before what follows */
    struct terminal_style pen;
    char sequence[40]; /* that has begun */
    size_t sequence_len;
};

/* Sets what is not its own to stdout's. false: that is no terminal. */
bool terminal_of_stdout(struct terminal *t, const struct common *common);

void terminal_add(struct terminal *t, const char *text);
/* The last line as it is now, complete or not. */
void terminal_show(struct terminal *t);
/* Prints the rest, switches colours off, and ends the last line. The struct can
 * be used again. */
void terminal_end(struct terminal *t);

#endif
