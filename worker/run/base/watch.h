/* SPDX-License-Identifier: MIT */
/* Adds an event for a descriptor of a child. That can fail for a moment, when
 * the kernel lacks memory or the user watches too many files: so it tries
 * again. If that does not help the worker aborts, as it would never hear of the
 * run's output or end. */
#ifndef STINT_WORKER_WATCH_H
#define STINT_WORKER_WATCH_H

#include <event2/event.h>
#include <time.h>

#include "err.h"

#define WATCH_TRIES    20
#define WATCH_PAUSE_NS 1000000 /* the loop stops for 20 ms at most */

static inline void watch_add(struct event *e)
{
    int rc = event_add(e, NULL);
    for (int i = 1; rc < 0 && i < WATCH_TRIES; i++) {
        const struct timespec pause = {0, WATCH_PAUSE_NS};
        nanosleep(&pause, NULL);
        rc = event_add(e, NULL);
    }
    check(rc == 0);
}

#endif
