/* SPDX-License-Identifier: MIT */
/* The options that choose tasks, for `stint list` and --matching. */
#ifndef STINT_CLI_FILTER_H
#define STINT_CLI_FILTER_H

#include "cli.h"

enum { FILTER_ROWS = 13 };

/* Fills FILTER_ROWS rows, which store into *o (STINT_SEARCH_OPTIONS_INIT
 * before), and returns that number. */
size_t filter_rows(struct option_row *rows, struct stint_search_options *o);
/* Returns the name of an option whose value is "", or NULL. */
const char *filter_empty(struct stint_search_options *o);
/* Is there any of them? */
bool filter_is_given(const struct stint_search_options *o);

/* Their part of a command's usage. */
#define FILTER_USAGE                                                           \
    "  --status QUEUED|ASSIGNED|RUNNING|COMPLETED|FAILED|TIMEOUT|STOPPED|"     \
    "EXPIRED\n"                                                                \
    "                    in this state; more with commas (all)\n"              \
    "  --group G         of this group (all)\n"                                \
    "  --function F      of this function\n"                                   \
    "  --id ID           of this id; or whose ids begin so\n"                  \
    "  --task-name TEXT  has it in its label; case does not matter here and\n" \
    "                    in the next ones\n"                                   \
    "  --tag T           has this tag\n"                                       \
    "  --batch B         of this batch\n"                                      \
    "  --error TEXT      has it in the error of its last run\n"                \
    "  --error-digest D  failed with this error of stint errors\n"             \
    "  --text TEXT       has it in function, id, label, args, vars or error\n" \
    "  --from T          due (what waits), begun (what runs) or ended then "   \
    "or\n"                                                                     \
    "                    later: a time as for queue-task\n"                    \
    "  --until T         or earlier\n"                                         \
    "  --scheduled       has a cronline, or repeats other than 1\n"

#endif
