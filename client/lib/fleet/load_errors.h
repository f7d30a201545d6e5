/* SPDX-License-Identifier: MIT */
/* The errors of workers that have ended because they could not load their tasks.
 * Redis keeps the last one for each release and list of groups. The end of an
 * application during its runs is kept in the same way. */
#ifndef STINT_LIB_LOAD_ERRORS_H
#define STINT_LIB_LOAD_ERRORS_H

#include "handle/client.h"

struct json_t;

/* It is valid during the callback. */
struct load_error {
    const char *release; /* or NULL */
    const char *shown;   /* the name that the worker was given */
    const char *text;
    const struct json_t *groups; /* an array of names */
    int64_t at_ms;               /* when the worker has ended */
    /* Its application has ended, and `text` lists the tasks that were running. */
    int is_deserted;
};

typedef void (*load_error_fn)(const struct load_error *e, void *arg);

/* Calls `fn` for each of them. */
int load_errors_each(struct stint *s, load_error_fn fn, void *arg,
                     struct stint_err *err);

#endif
