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

/* Bytes that were read but not taken. At most one frame and one read. */
struct frames {
    struct buf bytes;
    size_t at; /* the first byte that was not taken */
};

void frames_init(struct frames *f);
void frames_close(struct frames *f);
/* Adds at most FRAME_READ bytes, copied. Call it when frames_next has returned
 * 0; what that returned before becomes invalid. -1: out of memory. */
int frames_add(struct frames *f, const char *data, size_t len);
/* Takes the next frame. 1: its text, borrowed until frames_add. 0: there is no
 * whole frame. -1: STATE, it is empty or over FRAME_BYTES_MAX. */
int frames_next(struct frames *f, const char **json, size_t *len,
                struct stint_err *err);
/* Bytes that were not taken. */
size_t frames_left(const struct frames *f);

/* Parses a frame; decref the object. *type is borrowed from it. NULL: STATE, it
 * is no JSON object or has no type. Takes numbers that are too large (as reals)
 * and NULs in strings: they are faults of a value, not of the frame. */
struct json_t *frame_parse(const char *json, size_t len, const char **type,
                           struct stint_err *err);
/* The text of a value, as the child wrote it; json must have passed
 * frame_parse. NULL: there is no such key. */
const char *frame_value(const char *json, const char *key, size_t *len);

struct frame_text {
    const char *text; /* NULL: there is no such key */
    size_t len;
};

/* Finds the values of n keys in one pass. */
void frame_values(const char *json, int n, const char *const keys[],
                  struct frame_text found[]);

/* To write a frame, call frame_begin, which empties the buffer, add the text,
 * and call frame_end. The buffer needs room for FRAME_HEAD + FRAME_BYTES_MAX.
 * -1: it is too long, or out of memory. */
int frame_begin(struct buf *to);
int frame_end(struct buf *to);
/* Writes an object as a frame. Takes the object. */
int frame_write(struct buf *to, struct json_t *object);

#endif
