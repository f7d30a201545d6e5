/* SPDX-License-Identifier: MIT */
/* Copies what tasks write to the worker's standard output, in whole lines, so
 * that the lines of runs never mix.
 *
 * A reader that stalls must not cost the worker its lease. So lines wait in a
 * buffer of ECHO_BYTES_MAX; beyond that they are dropped, and the log says how
 * many. */
#ifndef STINT_WORKER_ECHO_H
#define STINT_WORKER_ECHO_H

#include <stddef.h>

#include "text/buf.h"

struct echo;
struct event_base;
struct log;

/* The setting "log_output". */
enum echo_mode {
    ECHO_UNSET, /* as the worker's option says */
    ECHO_OFF,
    ECHO_ON,
    ECHO_ALL /* that of encrypted tasks, too */
};

/* What one writer has written of its last line. All zero at first. */
struct echo_line {
    struct buf text;
    int is_held; /* whole lines wait here, too, while there is room */
};

/* Borrows fd and log. With logs_own, a line that begins with "stint: " goes to
 * the log instead. NULL: out of memory. */
struct echo *echo_new(struct event_base *base, int fd, const struct log *log,
                      int logs_own);
/* Writes what is left, as long as the reader takes it. NULL: does nothing. */
void echo_free(struct echo *e);

/* Adds bytes of one writer. With e NULL these three do nothing. */
void echo_add(struct echo *e, struct echo_line *line, const char *data,
              size_t len);
/* Writes the lines that were held. */
void echo_release(struct echo *e, struct echo_line *line);
/* The writer has ended: writes the rest as a line, and frees it. */
void echo_end(struct echo *e, struct echo_line *line);
/* Frees it unwritten. */
void echo_drop(struct echo_line *line);

#endif
