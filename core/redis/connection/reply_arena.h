/* SPDX-License-Identifier: MIT */
/* Makes hiredis build the replies of one connection in a block of memory that
 * each reply uses anew: no allocation for each part. A reply is valid until the
 * next one is read. Do not free it. */
#ifndef STINT_CORE_REPLY_ARENA_H
#define STINT_CORE_REPLY_ARENA_H

struct redisReader;
struct reply_arena;
struct reply_limit;

/* NULL: out of memory. */
struct reply_arena *reply_arena_open(void);
/* Call this before the reader reads. One reader at a time uses the arena, which
 * must outlive it. */
void reply_arena_serve(struct reply_arena *a, struct redisReader *reader);
/* The limit of its replies, and whether one was too large. */
struct reply_limit *reply_arena_limit(struct reply_arena *a);
void reply_arena_close(struct reply_arena *a); /* NULL is fine */

#endif
