/* SPDX-License-Identifier: MIT */
#ifndef STINT_WORKER_RESULT_H
#define STINT_WORKER_RESULT_H

#include <stddef.h>

#include "executor.h"

/* Why a text cannot be the result of a run, as "is not JSON" (a constant).
 * NULL: it can; it is one JSON value of at most LARGE_BYTES_MAX bytes. */
const char *result_fault(const char *s, size_t len);

/* What the frames "done" (its text, a JSON object) and "failed" say. The result
 * borrows from the arguments; `error` is written only if the run failed. */
struct run_result result_of_done(const char *json,
                                 char error[static ERROR_BYTES_MAX + 1]);
struct run_result result_of_failed(const struct json_t *frame,
                                   char error[static ERROR_BYTES_MAX + 1]);

enum { RESULT_UNRUN_CAP = 96 };

/* Returns what a log may say of the error of an unrun task that is encrypted.
 * That is the key that the child lacks, if the error names one, or else NULL. */
const char *result_unrun_public(const char *error,
                                char text[static RESULT_UNRUN_CAP]);

/* Adds to what a run has cost at a limit. *spent is NULL, or an object that the
 * caller frees. Returns -1 if the limit or the cost is wrong, or if the run has
 * named more limits than a task can have. */
int result_spend(struct json_t **spent, const char *limit, double cost);

#endif
