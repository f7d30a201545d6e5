/* SPDX-License-Identifier: MIT */
/* What the parts of `stint check` share. */
#ifndef STINT_CLI_CHECK_H
#define STINT_CLI_CHECK_H

#include "check_child.h"

struct check {
    stint *s;
    struct check_child *children;
    size_t n_children;
    /* The name of each function that the code has, with the index of its child,
     * or with null if it cannot be checked. */
    json_t *functions;
    /* The name of each checked group, with true if all its tasks count, or with
     * false if only those of the code's functions do. */
    json_t *groups;
    json_t *left_out; /* likewise, those that only --group leaves out */
    json_t *homes; /* "GROUP LIMIT" -> what stint_private_foreign_homes said */
    struct words ignored; /* names of functions, IDs and GROUP/IDs */
    size_t sample;        /* the most tasks of one function, or 0 for all */
    size_t n_looked_at;   /* the tasks that have been read */
    json_t *report;       /* see check_report.h */
};

/* Returns true if --ignore names the function or the task GROUP/ID. */
bool check_ignores(const struct check *c, const char *function,
                   const char *ref);
/* Returns the process that has the function, or NULL. */
struct check_child *check_child_of(struct check *c, const char *function);

#endif
