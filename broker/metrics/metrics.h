/* SPDX-License-Identifier: MIT */
/* The handlers of /metrics, /readyz and /api/v1/autoscale. docs/metrics.md has
 * the metrics and the formula. */
#ifndef STINT_BROKER_METRICS_H
#define STINT_BROKER_METRICS_H

#include "http/call.h"

int metrics_get(stint *s, struct http_call *c, struct stint_err *err);
/* 200 with the troubles as warnings if Redis takes calls, and otherwise 503. */
int health_ready(stint *s, struct http_call *c, struct stint_err *err);
int autoscale_get(stint *s, struct http_call *c, struct stint_err *err);

/* What is known of a group, for the advice. */
struct scale_input {
    int64_t due, running, assigned;
    int64_t workers;       /* live ones that take its tasks */
    double concurrency;    /* of each of them, 0: there is none to ask */
    double arrivals_per_s; /* that are due */
    double run_mean_s;     /* 0: not known */
    double target_s;       /* longest queue time that is wanted */
    int64_t least, most;   /* workers; most 0: no limit */
};
/* Returns how many workers the group should have; *reason is a constant. */
int64_t scale_recommend(const struct scale_input *in, const char **reason);

#endif
