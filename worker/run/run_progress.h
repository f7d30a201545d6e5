/* SPDX-License-Identifier: MIT */
/* The progress that a run has told, until the worker publishes it. */
#ifndef STINT_WORKER_RUN_PROGRESS_H
#define STINT_WORKER_RUN_PROGRESS_H

#include "capture.h"
#include "executor.h"

/* All zero: the run has told none. */
struct run_progress {
    int is_told, is_new;
    double percent; /* < 0: not given */
    char text[PROGRESS_BYTES_MAX + 1];
};

/* text is valid UTF-8, and is cut to fit. */
void run_progress_set(struct run_progress *p, double percent, const char *text);
/* Returns the member "progress" of a run's outcome. NULL: out of memory. */
struct json_t *run_progress_json(double percent, const char *text);
/* The `news` of an executor. output NULL: the run has none. */
int run_progress_news(struct run_progress *p, struct capture *output,
                      struct run_news *news);

#endif
