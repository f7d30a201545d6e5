/* SPDX-License-Identifier: MIT */
/* Takes the unfinished tasks of groups through the checked code. */
#ifndef STINT_CLI_CHECK_TASKS_H
#define STINT_CLI_CHECK_TASKS_H

#include "check_child.h"

struct check {
    stint *s;
    struct check_child *children;
    size_t n_children;
    /* The name of each function that the code has, with the index of its child,
     * or with null if it cannot be checked. */
    json_t *functions;
    struct words ignored; /* names of functions, IDs and GROUP/IDs */
    size_t sample;        /* the most tasks of one function, or 0 for all */
    json_t *report;       /* see check_report.h */
};

/* Fills the report. Returns EXIT_DONE, or an exit status after a message. */
int check_tasks(struct check *c, const struct words *groups);

#endif
