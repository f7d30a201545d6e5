/* SPDX-License-Identifier: MIT */
/* Sleeps until Redis says that a task has ended:
 * lua/features/observing/watch.lua. A wake-up is a hint, and the caller looks
 * at its tasks after each. So nothing here fails: if Redis cannot wake us, the
 * sleep is a short pause. */
#ifndef STINT_LIB_WATCH_H
#define STINT_LIB_WATCH_H

#include "handle/client.h"

enum {
    WATCH_IDS_MAX = 100,    /* as in watch.lua */
    WATCH_RENEW_MS = 20000, /* the longest sleep */
    WATCH_PAUSE_MS = 250,   /* the longest pause */
    WATCH_NAME_CAP = 21
};

struct watch {
    struct stint *s;
    char name[WATCH_NAME_CAP];
    /* Set by the caller, before watch_begin: */
    group_name part;
    const char *ids[WATCH_IDS_MAX]; /* borrowed */
    size_t n;
    int follows; /* any change wakes it */

    enum { WATCH_FAILED, WATCH_OPEN, WATCH_HEARD } state;
    int wakes_others;
    int n_ended; /* times in a row that it came too late to sleep */
    int64_t pause_ms;
};

void watch_init(struct watch *w, struct stint *s);
/* From now on no end of these tasks is missed. watch_sleep must follow. */
void watch_begin(struct watch *w);
/* Does the same without the call to Redis, for a caller that passes w->name to
 * a verb of its own. Returns 0 if it must not do that. */
int watch_open(struct watch *w);
/* Sleeps for ms at most; 0: not at all. */
void watch_sleep(struct watch *w, int64_t ms);

/* Sends the command that blocks for a wake-up, for ms > 0. */
void watch_pop(struct store *store, const char *name_space, const char *part,
               const char *name, int64_t ms, store_reply_fn fn, void *arg);
/* Reads its reply; NULL: none came. */
void watch_hear(struct watch *w, const struct redisReply *reply);

#endif
