/* SPDX-License-Identifier: MIT */
/* Asks an application of Celery or Django what its settings say about the
 * worker, before the worker starts. */
#ifndef STINT_CLI_WORKER_APPLICATION_H
#define STINT_CLI_WORKER_APPLICATION_H

#include <stint/worker.h>

#include "worker_child.h"

/* Runs the command, which is an array of words, and frees it. Returns the JSON
 * that it prints, or NULL after it or this function has printed why not. */
struct json_t *application_ask(struct json_t *command);

/* Takes `url` from the answer unless the options have one, and `groups` if the
 * answer names some. The options then point into `answer` and `groups`. */
void application_apply(const struct json_t *answer,
                       struct stint_worker_options *o, struct words *groups);

#endif
