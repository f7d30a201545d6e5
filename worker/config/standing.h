/* SPDX-License-Identifier: MIT */
/* What a worker knows of its own failures of one function. held/standing.c has
 * the rule. This belongs to a configuration, so a reload begins anew. */
#ifndef STINT_WORKER_CONFIG_STANDING_H
#define STINT_WORKER_CONFIG_STANDING_H

#include <stdbool.h>
#include <stdint.h>
#include <stint/stint.h>

#include "bounds.h"
#include "text/error_digest.h"

enum standing_stage {
    STANDING_IN,     /* The worker takes the function's tasks. */
    STANDING_ASKING, /* It starts none until Redis has answered. */
    STANDING_BACK    /* It takes only trials and broadcasts, where it may. */
};

/* What the parts of the worker's groups have answered to stand_back. */
struct standing_answers {
    int n_yes;
    int n_lost;        /* calls without an answer */
    int64_t completed; /* the sum of the function's completed runs */
};

struct standing {
    enum standing_stage stage;
    int row; /* how many runs in a row have failed with the last error */
    char digest[ERROR_DIGEST_LEN + 1]; /* of that error */
    int64_t key; /* the encryption key of the task that had it, or 0 */

    /* Asking Redis: calls/stand_back.c. */
    bool must_ask;       /* A run has failed since the last question. */
    bool was_refused;    /* The last answer about this error was no. */
    bool is_listed;      /* Redis may believe that the worker stands back. */
    int64_t ask_mono_ms; /* The next question comes no sooner than then. */
    int n_calls;         /* under way */
    struct standing_answers answers; /* to the question under way, so far */
    /* A bit for each part whose last answer was no, by its index in the worker's
     * groups. The worker goes on there while it stands back in the others. */
    uint8_t refusing[SERVED_MAX / 8];
    int n_refusing;
    bool has_left_tasks; /* It had no room for them at the last rooms_look. */

    /* Trials. The pause and the count last until a run succeeds. */
    bool may_try;          /* A trial is due. */
    int64_t trial_mono_ms; /* when the next one is */
    /* When the first one has begun, or 0. Each run since then is a trial. */
    int64_t tried_mono_ms;
    int64_t pause_ms;      /* between two trials, or 0 before the first row */
    bool has_failed_trial; /* since the last answer */

    /* The function's completed runs on all workers, and since when they have
     * been so many. */
    int64_t completed, completed_mono_ms;
    /* None has completed for so long that the worker must not stand back. This
     * is when it noticed that or last failed a run since, and otherwise 0. */
    int64_t stalled_mono_ms;

    /* What people are told. */
    int64_t completed_before;   /* `completed` when it began to stand back */
    int64_t completed_at_trial; /* then, or after the last failed trial */
    /* The failed trials before which `completed` had grown beyond that. */
    int n_counted_trials;
    bool is_problem;    /* Its trials fail, while others complete runs. */
    bool has_succeeded; /* A run has, under this configuration. */
    bool is_unready;    /* It has been a problem, and none has. */
    char trial_id[STINT_ID_LEN + 1]; /* the task of the last failed trial */
    const char *trial_group;         /* its group; borrowed from the worker */
};

/* The same for all functions. */
struct standings {
    bool is_off;   /* in the testing mode */
    bool has_rows; /* Some function has had a row of failures. */
    int n_back;    /* functions in STANDING_BACK */
};

#endif
