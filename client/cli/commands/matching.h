/* SPDX-License-Identifier: MIT */
/* Changes all tasks that fit: counts them, asks the user, and goes on step by
 * step. */
#ifndef STINT_CLI_MATCHING_H
#define STINT_CLI_MATCHING_H

#include "input/filter.h"
#include "task/changes.h"

struct matching {
    const struct change *change;
    /* The caller sets priority and reset. matching_run sets the other
     * members. */
    struct stint_act_options act;
    struct stint_search_options filter;
    int dry_run, yes;
    /* A purge counts the tasks by kind. See also `purge` in stint_act_options. */
    bool is_purge;
};

#define MATCHING_USAGE                                                         \
    "  --matching        Change all tasks that fit these filters, instead\n"   \
    "                    of the IDs.\n" FILTER_USAGE                           \
    "  --all             With --matching, no filter is needed. The commands\n" \
    "                    that stop or delete need one all the same.\n"         \
    "  --dry-run         Only count the tasks.\n"                              \
    "  --yes             Do not ask. Without it, stdin must be a terminal.\n"

/* Returns -1 if the command may go on. If it needs a confirmation and stdin is
 * no terminal, this returns the exit status. */
int matching_check(const struct command *c, const struct matching *m);
/* Returns the exit status: 1 if any task could not be changed, or the answer
 * was no. */
int matching_run(const struct common *common, struct matching *m);

#endif
