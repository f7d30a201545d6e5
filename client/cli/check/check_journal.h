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
    json_t *unmet;   /* the ended steps to which the replay has not come */
    json_t *unasked; /* likewise the markers of patches, unless they are void */
    const char *goal; /* or "" if there is nothing to replay */
    const char *last; /* the step that was completed last, or "" */
    bool is_reopened; /* The goal is that step. */
    bool has_met_goal;
    bool has_new_patch; /* The replay has asked one that is not stored. */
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

/* Returns true if the step that was completed last belongs to a patch that the
 * replay has not asked: it has come to no step from that marker up to there. */
bool check_journal_skips_patch(const struct check_journal *j);
/* Returns true if the replay has asked a new patch, or has come to the step in
 * `before` of one that it has not asked. */
bool check_journal_is_at_patch(const struct check_journal *j);

/* Returns true if a task, as stint_private_replay returns it, has failed. */
bool check_has_failed(const json_t *found);

#endif
