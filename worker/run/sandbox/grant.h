/* SPDX-License-Identifier: MIT */
/* Lets clients inside runs reach the worker's Redis, by the variable STINT_URL.
 * It says all that the worker's URL, options and environment say, but names
 * files instead of secrets. Only the run's user can read these files: they are
 * the worker's own, or copies in a directory, in memory if possible. The worker
 * removes the directory at its end, or else the guard does. */
#ifndef STINT_WORKER_GRANT_H
#define STINT_WORKER_GRANT_H

#include <stdint.h>
#include <stint/stint.h>

#define GRANT_DIR_CAP 180

struct grant_file;
struct conf;
struct confine;

/* All zero: nothing is given. */
struct grant {
    const struct conf *conf;  /* borrowed; with the namespace */
    const char *worker;       /* borrowed, as in STINT_WORKER */
    char dir[GRANT_DIR_CAP];  /* "": not needed yet */
    struct grant_file *files; /* owned, a list */
    int64_t next_ms;          /* when to look at them again */
};

/* Sets c->access and c->keys, unless the function may not queue. Errors: SYSTEM,
 * INVALID, NOMEM. */
int grant_give(struct grant *a, struct confine *c, struct stint_err *err);
/* Every every_ms, renews copies that are gone or whose original has changed.
 * Returns the next deadline. *rc -1: one could not be renewed. */
int64_t grant_tick(struct grant *a, int64_t now_ms, int64_t every_ms, int *rc,
                   struct stint_err *err);
/* Removes the directory. */
void grant_close(struct grant *a);
/* The same, for the guard, which knows only the worker's name. */
void grant_sweep(const char *worker);

#endif
