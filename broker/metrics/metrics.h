/* SPDX-License-Identifier: MIT */
/* The handlers of /metrics, /readyz and /api/v1/autoscale. docs/metrics.md has
 * the metrics and the formula. */
#ifndef STINT_BROKER_METRICS_H
#define STINT_BROKER_METRICS_H

#include "http/call.h"

int metrics_get(stint *s, struct http_call *c, struct stint_err *err);
/* Answers 200, with the troubles as warnings, if Redis takes calls. Otherwise
 * it answers 503. */
int health_ready(stint *s, struct http_call *c, struct stint_err *err);
int autoscale_get(stint *s, struct http_call *c, struct stint_err *err);

/* The facts about a group from which scale_recommend computes its advice. */
struct scale_input {
    int64_t due, running, assigned;
    int64_t workers; /* live workers that take its tasks */
    /* The concurrency of each worker, or 0 if there never was one. */
    double concurrency;
    double arrivals_per_s; /* tasks that become due */
    double window_s;       /* the time over which they were counted, or 0 */
    double run_mean_s;     /* 0 if it is not known */
    double target_s;       /* the longest queue time that is wanted */
    /* The bounds on the workers. A `most` of 0 means no limit. */
    int64_t least, most;
    /* The tasks that are due, but that a limit, a breaker or a pause keeps from
     * the workers, and those of them that count as demand. */
    int64_t held, behind;
    double started_per_s;
};
/* Returns how many workers the group should have; *reason is a constant. */
int64_t scale_recommend(const struct scale_input *in, const char **reason);

struct snapshot_group;
/* Returns how many slots the group asks for, with the default target. */
int64_t scale_slots(const struct snapshot_group *g);

#endif
