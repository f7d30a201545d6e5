/* SPDX-License-Identifier: MIT */
/* Keeps the progress that a run has reported, until the worker publishes it. */
#ifndef STINT_WORKER_RUN_PROGRESS_H
#define STINT_WORKER_RUN_PROGRESS_H

#include "capture.h"
#include "executor.h"

/* It is all zeros if the run has reported none. */
struct run_progress {
    int is_told, is_new;
    double percent; /* below 0 if none was given */
    char text[PROGRESS_BYTES_MAX + 1];
};

/* `text` must be valid UTF-8, and is cut to fit. */
void run_progress_set(struct run_progress *p, double percent, const char *text);
/* Returns the member "progress" of a run's outcome, or NULL without memory. */
struct json_t *run_progress_json(double percent, const char *text);
/* Implements `news` of executor_ops. `output` is NULL if the run has none. */
int run_progress_news(struct run_progress *p, struct capture *output,
                      struct run_news *news);

#endif
