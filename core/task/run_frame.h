/* SPDX-License-Identifier: MIT */
/* Writes the frame "run" (worker/PROTOCOL.md) around the JSON of its task. The
 * worker and `stint check` both use it, so a replay gets what a run gets.
 * The functions return -1 if the buffer is full. */
#ifndef STINT_CORE_RUN_FRAME_H
#define STINT_CORE_RUN_FRAME_H

#include "text/buf.h"

struct run_frame {
    bool is_collection; /* Such a run has no steps, and emits nothing. */
    bool is_concurrent;
    bool must_leave;
    bool has_sessions; /* The hello of its process has asked for them. */
};

/* Writes the frame up to its task. `name` must need no escapes in JSON. */
int run_frame_begin(struct buf *to, const char *name, int64_t timeout_ms,
                    int64_t deadline_wall_ms);
/* Writes the rest of the frame, which says what the run may do. */
int run_frame_end(struct buf *to, struct run_frame f);

#endif
