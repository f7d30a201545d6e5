/* SPDX-License-Identifier: MIT */
/* When a worker stands back from a function that it keeps failing. */
#ifndef STINT_WORKER_HELD_STANDING_H
#define STINT_WORKER_HELD_STANDING_H

#include "state/worker.h"

#define STANDING_ROW 5 /* failures in a row with one error */
/* The longest pause between trials, and the longest time for which a worker
 * stands back while no worker completes the function. */
#define STANDING_LONG_MS 600000

/* Call these when a run begins, and when it ends with a status to report. */
void standing_note_begin(struct worker *w, const struct held *h);
void standing_note_end(struct worker *w, const struct held *h,
                       const struct run_result *r);
/* Returns true if the worker stands back from the function in this part. */
bool standing_is_back(const struct task_type *t, const struct worker_group *g);
/* Call it with each part's answer to the question about this function. */
void standing_hear_part(struct worker_group *g, struct task_type *t,
                        bool is_allowed);
/* Call it when all parts have answered the question about this function. */
void standing_hear(struct worker *w, struct task_type *t);
/* Ends standing back, if the worker does. `why` is for the log. */
void standing_end(struct worker *w, struct task_type *t, const char *why);

#endif
