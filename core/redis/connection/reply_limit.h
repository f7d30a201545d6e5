/* SPDX-License-Identifier: MIT */
/* Limits the size of replies (bounds.h), so that a broken server cannot take
 * all memory. hiredis itself limits their depth (7 or 9). */
#ifndef STINT_CORE_REPLY_LIMIT_H
#define STINT_CORE_REPLY_LIMIT_H

#include <stddef.h>

struct redisReader;

struct reply_limit {
    size_t bytes, elements; /* of the reply that is being read */
    int is_over;            /* one was refused */
    void *inner;            /* hiredis's own functions */
};

/* Counts a part of a reply. is_first: a new reply begins. -1: it is too
 * large. */
int reply_limit_take(struct reply_limit *l, int is_first, size_t bytes,
                     size_t elements);
/* Looks at what was read of an unfinished reply. -1: it is too large. */
int reply_limit_look(struct reply_limit *l, const struct redisReader *reader);
/* Makes the reader keep to the limit. Free its replies as always. *l must
 * outlive the reader. */
void reply_limit_serve(struct reply_limit *l, struct redisReader *reader);
/* Returns `text`, or that a reply was too large if one was. */
const char *reply_limit_reason(const struct reply_limit *l, const char *text);

#endif
