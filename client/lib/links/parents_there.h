/* SPDX-License-Identifier: MIT */
/* Finds out which tasks exist. Many children may name the same parents: Redis
 * is asked once for each parent, and for many of them in one call. */
#ifndef STINT_LIB_PARENTS_THERE_H
#define STINT_LIB_PARENTS_THERE_H

#include "handle/client.h"
#include "text/name_map.h"

struct there_one {
    int is;     /* 1: it exists, 0: it does not, -1: not asked yet */
    char ref[]; /* GROUP/ID */
};

struct there {
    struct there_one **at; /* owned, in the order they were added */
    size_t n, room;
    struct name_map by_ref;
};

void there_free(struct there *t);
/* Adds a task to ask for. -1: out of memory. */
int there_want(struct there *t, const char *group, const char *id);
/* Asks for all tasks that were added. -1: err. */
int there_ask(struct there *t, struct stint *s, struct stint_err *err);
/* Returns there_one.is; -1 also if the task was not added. */
int there_is(const struct there *t, const char *group, const char *id);

#endif
