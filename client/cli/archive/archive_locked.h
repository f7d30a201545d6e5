/* SPDX-License-Identifier: MIT */
/* Remembers the ends that an archiver cannot decrypt, so that it does not read
 * them in each pass.
 *
 * The archiver writes all other ends, so these gather at the head of their set.
 * It only has to know the last of them, and how many they are. If that count is
 * wrong, the set has changed, and the archiver reads it from its beginning. */
#ifndef STINT_CLI_ARCHIVE_LOCKED_H
#define STINT_CLI_ARCHIVE_LOCKED_H

#include <sys/stat.h>

#include "cli.h"
#include "groups/archive.h"

/* Zero it. */
struct archive_locked {
    json_t *heads;    /* the set of a reader -> [last name, count], or NULL */
    int64_t since_ms; /* mono: when `heads` was empty */
    struct stat keys; /* the key file at that time */
};

/* Call it before each pass. It forgets all ends when the key file has changed, and
 * after an hour. */
void archive_locked_refresh(struct archive_locked *l, int64_t now_mono_ms);
/* Lets the reader begin behind the ends that are known. */
void archive_locked_skip(const struct archive_locked *l,
                         struct archive_reader *r);
/* Adds the end that the reader is passing on. */
void archive_locked_add(struct archive_locked *l,
                        const struct archive_reader *r,
                        const struct archive_end *end);
/* Forgets the ends of the reader's set. */
void archive_locked_forget(struct archive_locked *l,
                           const struct archive_reader *r);
void archive_locked_close(struct archive_locked *l);

#endif
