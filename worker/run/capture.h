/* SPDX-License-Identifier: MIT */
/* Collects what a child writes: its output (stdout and stderr, in the order in
 * which they were read), the last lines of stderr, and its result. Tells from
 * these, and from how the child ended, how the run ended. Makes no system
 * calls.
 *
 * The output is valid UTF-8 without NUL, with U+FFFD for each wrong byte, and
 * at most OUTPUT_BYTES_MAX long. Of a longer output both ends remain, about
 * equally long:
 *
 *     the first lines
 *     [... N bytes cut ...]
 *     the last lines
 *
 * N is the exact number of missing bytes. A line is cut in two only if it is
 * longer than a quarter of the limit. With may_clear, "!clear!" on either
 * stream drops all output before it. Memory is bounded, whatever the child
 * writes. */
#ifndef STINT_WORKER_CAPTURE_H
#define STINT_WORKER_CAPTURE_H

#include <stddef.h>
#include <stdint.h>

#include "bounds.h"
#include "run/process/child.h"
#include "text/buf.h"

/* The last bytes of many. */
struct ring {
    char *data; /* cap bytes; NULL until the first came */
    size_t cap, len;
    size_t next; /* where the next byte goes */
};

/* stdout or stderr, between two reads. */
struct stream {
    size_t match; /* bytes of "!clear!" that the last read ended with */
    char held[4]; /* a character whose rest has not come yet */
    size_t n_held;
};

struct capture {
    struct stream streams[PIPE_ERR + 1]; /* by PIPE_OUT and PIPE_ERR */
    struct buf head;                     /* the output's first half */
    struct ring rest;      /* the last half of what came after that */
    uint64_t output_bytes; /* all that came since the last "!clear!" */
    int may_clear;         /* "!clear!" is a command, and not text */
    int is_new;            /* something came since capture_news */
    struct ring errors;    /* the last bytes of stderr, as they came */
    struct buf result;
    int result_cut;  /* it was longer */
    struct buf tail; /* run_result.stderr_tail */
};

struct run_result;

void capture_init(struct capture *c, int may_clear);
void capture_close(struct capture *c);

/* Adds what was read from PIPE_OUT, PIPE_ERR or PIPE_RESULT. */
void capture_add(struct capture *c, int which, const char *data, size_t len);
/* Nothing more will come: incomplete characters become wrong bytes. */
void capture_end(struct capture *c);

/* Adds the output so far to text, which must have room for OUTPUT_BYTES_MAX.
 * Leaves an incomplete character out. */
void capture_output(const struct capture *c, struct buf *text);
/* The same if something came since the last call, even a "!clear!"; else
 * returns 0. */
int capture_news(struct capture *c, struct buf *text);
/* Adds the last lines of stderr to text: at most max bytes of valid UTF-8,
 * without white space at the end. "!clear!" does not drop them. */
void capture_stderr(const struct capture *c, size_t max, struct buf *text);

/* How a run ended that nobody ended early, by its wait status. Sets the
 * outcome, the result (borrowed, without white space around it), and the error
 * of a failed run: "exit status 3" or "killed by signal 11 (SIGSEGV)", with the
 * last lines of stderr; or what is wrong with the result. */
void capture_judge(const struct capture *c, int status, struct run_result *r,
                   char error[static ERROR_BYTES_MAX + 1]);
/* Adds the exit status or signal, and up to 2,000 bytes of stderr
 * (borrowed). */
void capture_add_evidence(struct capture *c, int status, struct run_result *r);

#endif
