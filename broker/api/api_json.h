/* SPDX-License-Identifier: MIT */
/* JSON for answers, besides that of core/task/public_json.h. */
#ifndef STINT_BROKER_API_JSON_H
#define STINT_BROKER_API_JSON_H

#include "http/call.h"
#include "text/json_build.h"

/* A task. flags: STINT_WITH_OUTPUT,
 * STINT_WITH_RUNS; API_IN_LIST: with the error, and without args and vars of more
 * than 4 KiB each, which "cut" names. */
enum { API_IN_LIST = 1 << 16 };
json_t *api_status(const struct stint_status *t, unsigned flags);
/* The same for a step of a workflow. */
json_t *api_step(const struct stint_step *step);
/* Returns an entry of a list of results. */
json_t *api_result(const struct stint_status *t);
/* Adds a warning to the answer if a time among the members of `given` is a
 * number that is hardly meant as seconds since the epoch. */
void api_time_warning_put(json_t *answer, const json_t *given);
/* Call it after an error that may only mean that a part of a Redis Cluster is
 * away. If so, and `some` of the answer is there, it clears err, puts the
 * reason into *missing unless there is one, and returns 0. Otherwise -1. */
int api_spare(json_t **missing, bool some, struct stint_err *err);
/* Answers {name: list}, and takes the list. If the call that filled it failed
 * (rc is not 0), it returns -1 and does not answer. */
int api_answer_list(struct http_call *c, int rc, const char *name,
                    json_t *list);

#endif
