/* SPDX-License-Identifier: MIT */
/* Finds out what the checked code would do with one task. */
#ifndef STINT_CLI_CHECK_REPLAY_H
#define STINT_CLI_CHECK_REPLAY_H

#include "check_child.h"

enum verdict_kind {
    VERDICT_GOES_ON,
    VERDICT_UNCHECKED, /* The verdicts behind this one are findings. */
    VERDICT_FAILS,
    VERDICT_ENDS,
    VERDICT_RUNS_STEP,
    VERDICT_WAITS,
    VERDICT_ARGUMENTS,
    VERDICT_NO_FUNCTION,
    VERDICT_LOCKED,
    VERDICT_N
};

struct verdict {
    enum verdict_kind kind;
    char step[STINT_STEP_NAME_LEN + 1];      /* the new step, or "" */
    char stands_at[STINT_STEP_NAME_LEN + 1]; /* the open step, or "" */
    char error[400];                         /* or "" */
};

/* Both need a process that runs. They stop it if it cannot go on. */

/* Tries the arguments of a task, which is as in the frame "run". */
void check_arguments(struct check_child *c, json_t *task, struct verdict *v);
/* Replays a workflow, which is as stint_private_replay returns it. */
void check_replay(struct check_child *c, stint *s, json_t *workflow,
                  struct verdict *v);

#endif
