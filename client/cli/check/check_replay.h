/* SPDX-License-Identifier: MIT */
/* Finds out what the checked code would do with one task. */
#ifndef STINT_CLI_CHECK_REPLAY_H
#define STINT_CLI_CHECK_REPLAY_H

#include "check_child.h"

enum verdict_kind {
    VERDICT_GOES_ON,
    VERDICT_MAY_REQUEUE, /* It has failed, and would repeat no step. */
    VERDICT_LEAVES,      /* a note beside one of those */
    VERDICT_UNCHECKED,   /* The verdicts behind this one are findings. */
    VERDICT_FAILS,
    VERDICT_ENDS,
    VERDICT_RUNS_STEP,
    VERDICT_WAITS,
    VERDICT_LEAVES_LAST,
    VERDICT_LACKS_PATCH,
    VERDICT_ARGUMENTS,
    VERDICT_NO_FUNCTION,
    VERDICT_FOREIGN_LIMIT,
    VERDICT_OTHER_GROUP,
    VERDICT_LOCKED,
    VERDICT_N
};

/* A text that does not apply is "". */
struct verdict {
    enum verdict_kind kind;
    char step[STINT_STEP_NAME_LEN + 1];      /* the new step, or the patch */
    char stands_at[STINT_STEP_NAME_LEN + 1]; /* the open step */
    /* The step that was completed last, if the replay has not come to it. */
    char misses[STINT_STEP_NAME_LEN + 1];
    bool is_like_rename; /* The replay has missed no other work. */
    bool is_at_patch;    /* A patch has not kept it from the new step. */
    bool has_run_to_end; /* The last lines of the function have run. */
    char left[200];      /* the steps that are left behind, as a phrase */
    char error[400];
};

/* Both need a process that runs. They stop it if it cannot go on. */

/* Tries the arguments of a task, which is as in the frame "run". */
void check_arguments(struct check_child *c, json_t *task, struct verdict *v);
/* Replays a workflow, which is as stint_private_replay returns it. */
void check_replay(struct check_child *c, stint *s, json_t *workflow,
                  struct verdict *v);

#endif
