/* SPDX-License-Identifier: MIT */
/* Reads how a process wants its task to go on: the frame "again" of a child, or
 * what a program wrote before it exited with AGAIN_STATUS. */
#ifndef STINT_WORKER_AGAIN_H
#define STINT_WORKER_AGAIN_H

#include "executor.h"

#define AGAIN_STATUS   75 /* EX_TEMPFAIL */
#define AGAIN_COLLECTS "collect does not go with steps"

/* Fills *again, which borrows the state. That may be NULL. Errors: INVALID,
 * TOO_BIG, NOMEM. */
int again_fill(struct run_again *again, double after_s, const char *state,
               size_t len, struct stint_err *err);
/* Fills *again from the frame {"after": S, "signal": BOOL, "state": V} and its
 * text. All keys are optional. A frame with {"workflow": true} ignores these
 * three keys. It means a pause, unless it has "start_over" or "left". A frame
 * with {"patch": INDEX} ignores all other keys. */
int again_of_frame(struct run_again *again, const struct json_t *frame,
                   const char *json, struct stint_err *err);
/* Fills *again from a text, which may turn out to be no JSON. It refuses
 * unknown keys. */
int again_of_text(struct run_again *again, const char *json, size_t len,
                  struct stint_err *err);

#endif
