/* SPDX-License-Identifier: MIT */
/* The options that choose tasks, for `stint list` and --matching. */
#ifndef STINT_CLI_FILTER_H
#define STINT_CLI_FILTER_H

#include "cli.h"

/* begin generated: filter */
enum { FILTER_ROWS = 18 };
/* end generated: filter */

/* Fills FILTER_ROWS rows, which store into *o, and returns that number. Set *o
 * to STINT_SEARCH_OPTIONS_INIT first. */
size_t filter_rows(struct option_row *rows, struct stint_search_options *o);
/* Returns the name of an option whose value is "", or else NULL. */
const char *filter_find_empty(struct stint_search_options *o);
/* Returns true if any filter is set. */
bool filter_is_given(const struct stint_search_options *o);

#define KIND_USAGE                                                             \
    "  --kind due|later|waiting|paused|retrying|schedule|disabled\n"           \
    "                    Only QUEUED tasks of this kind. Separate several\n"   \
    "                    with commas.\n"

/* The filters' part of a command's --help. */
#define FILTER_USAGE                                                           \
    "  --status "                                                              \
    "QUEUED|ASSIGNED|RUNNING|COMPLETED|FAILED|TIMEOUT|STOPPED|EXPIRED\n"       \
    "                    Only tasks with this status. Separate several with\n" \
    "                    commas.\n" KIND_USAGE                                 \
    "  --group G         Only tasks of this group.\n"                          \
    "  --function F      Only tasks of this function.\n"                       \
    "  --id ID           Only the task with this id. If there is none, a\n"    \
    "                    list shows those whose ids begin with it.\n"          \
    "  --id-prefix TEXT  Only tasks whose ids begin with this text.\n"         \
    "  --task-name TEXT  Only tasks with this text in their label.\n"          \
    "  --tag T           Only tasks with this tag.\n"                          \
    "  --batch B         Only members of this batch.\n"                        \
    "  --limit-key L     Only tasks that name this limit: NAME/KEY, or NAME\n" \
    "                    with any key.\n"                                      \
    "  --waits-for limit|parent|signal|breaker|function|worker\n"              \
    "                    Only QUEUED tasks that wait for this. function is "   \
    "a\n"                                                                      \
    "                    worker that can run them, and worker a free one.\n"   \
    "  --error TEXT      Only tasks with this text in their last error.\n"     \
    "  --error-digest D  Only tasks with this digest in stint errors.\n"       \
    "  --text TEXT       Only tasks with this text in their function, id,\n"   \
    "                    label, args, vars or error. Like --task-name and\n"   \
    "                    --error, it ignores case.\n"                          \
    "  --from T          Only tasks that are due, began to run or ended at\n"  \
    "                    this time or later. Write it as for queue-task.\n"    \
    "  --until T         Only those at this time or earlier.\n"                \
    "  --timezone Z      The zone of such a time that has no offset.\n"        \
    "  --scheduled       Only tasks with a cronline, or repeats other than\n"  \
    "                    1.\n"                                                 \
    "  --owing           Only workflows that have failed, and owe undos.\n"

#endif
