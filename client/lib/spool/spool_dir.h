/* SPDX-License-Identifier: MIT */
/* The directory of a spool: its locks and files, and what makes them outlive a
 * power cut. Files:
 *
 *   lock                 held (flock) for each change
 *   replay.lock          held by the one who replays
 *   N.spool              segments, N of 20 digits: 1, 2, … (spool_format.h)
 *   cursor               how far the replay is
 *   reserve              zeros, deleted if a replay finds the disk full
 *   N.damaged            a segment that is done, but had bytes that are no
 *                        frames
 *   N-OFFSET.aside       frames that wait for a group (spool_aside.c), as a
 *                        segment: they came before that place
 *   refused              tasks that Redis refused, a JSON object a line
 *
 * All of them are 0600 and no symbolic links, in a directory 0700 of this
 * user. */
#ifndef STINT_LIB_SPOOL_DIR_H
#define STINT_LIB_SPOOL_DIR_H

#include <stdint.h>

#include "handle/client.h"
#include "spool_format.h"

#define SPOOL_BYTES_MAX     (INT64_C(64) * 1024 * 1024) /* the default */
#define SPOOL_SEGMENT_BYTES (4 * 1024 * 1024) /* then a new one begins */

struct spool {
    int dir;
    char *path;
    int64_t max_bytes;
    uint64_t tail;   /* the segment appended to last, */
    size_t tail_end; /* and its end then: it is whole up to there */
};

/* Opens it; makes the directory if `create`. Errors: INVALID (somebody else
 * could read or change it), NOT_FOUND, SYSTEM, NOMEM. */
struct spool *spool_open(const char *path, int64_t max_bytes, int create,
                         struct stint_err *err);
void spool_close(struct spool *sp); /* NULL is fine */

/* Takes a lock; waits up to wait_ms. Returns a descriptor for spool_lock_end.
 * -1: err, BUSY if another process has it. */
int spool_lock(struct spool *sp, struct stint *s, const char *name,
               int64_t wait_ms, struct stint_err *err);

void spool_lock_end(int lock);

/* N-OFFSET.aside */
struct spool_aside {
    uint64_t segment, offset;
    int64_t at_ms; /* when it was written */
};
typedef char spool_name[48];
void spool_aside_name(spool_name name, const struct spool_aside *h);
void spool_segment_name(spool_name name, uint64_t segment);

struct spool_list {
    uint64_t *segments; /* ascending; owned */
    size_t n;
    struct spool_aside *aside; /* the same */
    size_t n_aside;
    int64_t bytes;         /* of all files */
    int64_t damaged_bytes; /* of N.damaged */
};
int spool_list(struct spool *sp, struct spool_list *list,
               struct stint_err *err);
void spool_list_close(struct spool_list *list);

/* Reads a file of the spool. 1: free(*data); 0: there is none; -1: err. */
int spool_file_read(struct spool *sp, const char *name, char **data,
                    size_t *len, struct stint_err *err);
/* Writes a file as a whole, in one step. Hold `lock`. */
int spool_file_replace(struct spool *sp, const char *name, const char *data,
                       size_t len, struct stint_err *err);

/* Reads a segment; free(*data). Errors: NOT_FOUND (it is gone), SYSTEM,
 * NOMEM. */
int spool_segment_read(struct spool *sp, uint64_t segment, char **data,
                       size_t *len, struct stint_err *err);
/* Removes a segment that is done, or keeps it as N.damaged. */
int spool_segment_end(struct spool *sp, uint64_t segment, int was_damaged,
                      struct stint_err *err);

/* Appends a frame; first cuts off what a power cut left half written. Hold
 * `lock`. 0: the frame is on the disk. -1: nothing of it is in the file, except
 * with UNKNOWN, when it may be. Errors: TOO_BIG (the spool is full), SYSTEM,
 * PROTOCOL (a newer version's file), NOMEM. */
int spool_append(struct spool *sp, const struct buf *frame,
                 struct stint_err *err);
/* The same for whole lines, to `refused`. */
int spool_refuse(struct spool *sp, const struct buf *lines,
                 struct stint_err *err);
/* Counts the lines of `refused`. -1: err. */
int64_t spool_refused_count(struct spool *sp, struct stint_err *err);

/* 1: read; 0: there is none, *c is all zero; -1: it is damaged; -2: err. */
int spool_cursor_load(struct spool *sp, struct spool_cursor *c,
                      struct stint_err *err);
/* Hold `lock`. It also works on a full disk. */
int spool_cursor_store(struct spool *sp, const struct spool_cursor *c,
                       struct stint_err *err);

#endif
