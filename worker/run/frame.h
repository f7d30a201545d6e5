/* SPDX-License-Identifier: MIT */
/* Reads and writes the frames of PROTOCOL.md: 4 bytes of length, most
 * significant first, and a JSON object. Makes no system calls. */
#ifndef STINT_WORKER_FRAME_H
#define STINT_WORKER_FRAME_H

#include <stddef.h>
#include <stint/stint.h>

#include "bounds.h"
#include "text/buf.h"

struct json_t;

#define FRAME_HEAD 4
#define FRAME_READ 65536 /* bytes read at once */

/* The bytes that were read but not taken yet: at most one frame and one
 * read. */
struct frames {
    struct buf bytes;
    size_t at;   /* the first byte that was not taken */
    size_t most; /* the length of the longest frame; it may be raised */
};

void frames_init(struct frames *f);
void frames_close(struct frames *f);
/* Copies at most FRAME_READ bytes. Call it when frames_next has returned 0. The
 * texts that this has returned before become invalid. Returns -1 without
 * memory. */
int frames_add(struct frames *f, const char *data, size_t len);
/* Takes the next frame, and returns 1. Its text is borrowed until frames_add.
 * Returns 0 if there is no whole frame. Errors: STATE, if the frame is empty or
 * longer than f->most, which is FRAME_BYTES_MAX at first. */
int frames_next(struct frames *f, const char **json, size_t *len,
                struct stint_err *err);
/* Returns how many bytes were not taken. */
size_t frames_left(const struct frames *f);

/* Parses a frame. The caller owns the object, and *type is borrowed from it. It
 * accepts NULs in strings, and reads numbers that are too large as reals: these
 * are faults of a value, not of the frame. In a long frame, the members "result"
 * and "value" are null, so read them with frame_value. Errors: STATE, if the frame is no
 * JSON object or has no type. */
struct json_t *frame_parse(const char *json, size_t len, const char **type,
                           struct stint_err *err);
/* Does the same for JSON that needs no type. Returns NULL if it is not JSON. */
struct json_t *frame_tree(const char *json, size_t len);
/* Returns the text of a value as the child wrote it, or NULL if there is no
 * such key. `json` must have passed frame_parse. */
const char *frame_value(const char *json, const char *key, size_t *len);

struct frame_text {
    const char *text; /* NULL if there is no such key */
    size_t len;
};

/* Finds the values of n keys in one pass. */
void frame_values(const char *json, int n, const char *const keys[],
                  struct frame_text found[]);

/* Returns a copy of the JSON with null in place of `member`, which frame_value
 * has found in it. The caller frees it. Returns NULL without memory. */
char *frame_without(const char *json, size_t len, struct frame_text member);

/* To write a frame, call frame_begin, which empties the buffer, add the text,
 * and call frame_end. They return -1 if the frame does not fit in the buffer,
 * or without memory. */
int frame_begin(struct buf *to);
int frame_end(struct buf *to);
/* Gives back the memory of a long frame that has been sent. */
void frame_forget(struct buf *sent);
/* Writes an object as a frame. Takes the object. */
int frame_write(struct buf *to, struct json_t *object);

#endif
