/* SPDX-License-Identifier: MIT */
/* The stored steps of a workflow as a replay of `stint check` gets them, and
 * which of them that replay has come to.
 *
 * A replay goes up to its *goal*: the open step at which the workflow stands.
 * If there is none, the goal is the step that was completed last. The replay
 * finds that step open, so no code behind it runs. */
#ifndef STINT_CLI_CHECK_JOURNAL_H
#define STINT_CLI_CHECK_JOURNAL_H

#include "check_child.h"

struct check_journal {
    json_t *steps; /* as in the answer to "load" */
    json_t *by_name;
    json_t *unmet;    /* the ended steps to which the replay has not come */
    const char *goal; /* or "" if there is nothing to replay */
    const char *last; /* the step that was completed last, or "" */
    bool is_reopened; /* The goal is that step. */
    bool has_met_goal;
};

/* Borrows and changes a workflow, as stint_private_replay returns it. */
void check_journal_init(struct check_journal *j, json_t *workflow);
void check_journal_close(struct check_journal *j);

/* Notes that the replay has come to a step. */
void check_journal_meet(struct check_journal *j, const char *name);
/* Returns true if that step has done work, unlike a wait, and is unmet. */
bool check_journal_misses_work(const struct check_journal *j, const char *name);
/* Returns how many such steps there are. */
size_t check_journal_missed_work(const struct check_journal *j);

/* Returns true if a task, as stint_private_replay returns it, has failed. */
bool check_has_failed(const json_t *found);

#endif
