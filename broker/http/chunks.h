/* SPDX-License-Identifier: MIT */
/* Checks a chunked body before evhttp reads it, as head.h does for the head.
 * evhttp accepts what a proxy may read in another way, and takes trailers for
 * headers, such as the one in which a proxy names its user. So only plain sizes
 * and CR LF pass here, without extensions and trailers. No I/O, no memory of its
 * own. */
#ifndef STINT_BROKER_CHUNKS_H
#define STINT_BROKER_CHUNKS_H

#include <stddef.h>
#include <stdint.h>

/* What comes next. */
enum chunks_state {
    CHUNKS_SIZE,
    CHUNKS_SIZE_LF,
    CHUNKS_DATA,
    CHUNKS_DATA_CR,
    CHUNKS_DATA_LF,
    CHUNKS_NOTHING /* The body is complete. */
};

/* All zero at the beginning of a body. */
struct chunks {
    enum chunks_state state;
    int n_digits;
    int64_t size;     /* of this chunk */
    int64_t left;     /* how much of its data is still to come */
    int64_t body_len; /* the sum of the sizes so far */
    int64_t framing;  /* bytes so far that are no data */
};

/* Reads the next bytes, and ignores those behind the body. Returns 0, 400 if the
 * body is malformed, or 413 if its data or its framing exceed `most` bytes. */
int chunks_check(struct chunks *c, const char *bytes, size_t len, int64_t most);

#endif
