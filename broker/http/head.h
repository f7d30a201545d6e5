/* SPDX-License-Identifier: MIT */
/* Checks the head of a request before evhttp reads it. evhttp accepts what a
 * proxy may read in another way: lines without CR, folded headers, two lengths,
 * bodies of GET. All of these are refused here. No I/O, no memory of its
 * own. */
#ifndef STINT_BROKER_HEAD_H
#define STINT_BROKER_HEAD_H

#include <stddef.h>
#include <stdint.h>

struct head {
    char method[8];
    const char *target; /* borrowed, not ended; without scheme and host */
    size_t target_len;
    int is_chunked;
    int64_t body_len; /* Content-Length; 0: there is no body */
};

/* Returns the length of the scheme and the host with which an absolute target
 * begins, or 0 for any other. */
size_t head_origin_len(const char *target, size_t len);
/* Reads `text`, which ends with the empty line. Returns 0, or the status to
 * refuse it with and the reason (a constant) in *detail: 400, 414, 417,
 * 501 (method, Transfer-Encoding), 505. */
int head_check(struct head *h, const char *text, size_t len,
               const char **detail);

#endif
