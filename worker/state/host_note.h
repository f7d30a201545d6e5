/* SPDX-License-Identifier: MIT */
/* A file in which the workers of a host note when their Redis last answered.
 * It outlives them, so that calls/data_lost.c can notice a loss of data that no
 * worker has lived through. A worker that cannot write it works without it. */
#ifndef STINT_WORKER_HOST_NOTE_H
#define STINT_WORKER_HOST_NOTE_H

#include <stdint.h>

#include "home.h"
#include "redis/url/conf.h"

struct host_note {
    char path[HOME_PATH_CAP]; /* It is "" if the worker keeps no note. */
    /* What the file said when this worker started, or 0. */
    int64_t heard_ms; /* Redis's clock in its last answer */
    uint64_t heard_life;
    /* It differs after each start of Redis, and is 0 while it is not known. */
    uint64_t life;
};

/* Reads the note of this host for this Redis and namespace, and deletes the
 * notes that nobody has written for a day. */
void host_note_open(struct host_note *n, const char *host,
                    const struct conf *conf);
/* Takes `life` from a reply to INFO. */
void host_note_see_info(struct host_note *n, const char *info);
void host_note_write(const struct host_note *n, int64_t redis_ms);

#endif
