/* SPDX-License-Identifier: MIT */
/* The last hour of each function, by the minute. Redis has only the totals of a
 * function, so the broker reads them now and then, and keeps their differences
 * in its memory. They begin anew when the broker does. */
#ifndef STINT_BROKER_TRENDS_H
#define STINT_BROKER_TRENDS_H

#include "http/call.h"

enum {
    TRENDS_MINUTES = 60,
    TRENDS_FUNCTIONS_MAX = 500 /* of all groups together; each takes 21 KiB */
};

/* Zero it at first. All times are monotonic. */
struct trends {
    struct trend *functions[TRENDS_FUNCTIONS_MAX]; /* owned */
    size_t n;
    /* A ring. Each minute has the time that its readings have covered. */
    int64_t covered_ms[TRENDS_MINUTES];
    int64_t minute;   /* of the last reading; its index is that modulo 60 */
    int64_t read_ms;  /* when the last reading began, or 0 */
    int64_t rests_ms; /* No reading begins before this time. */
    int64_t due_ms;   /* when the broker reads without being asked, or 0 */
    bool is_reading;
    bool is_cut; /* Some functions have found no room. */
};

/* Call it now and then: begins a reading if one is due. */
void trends_tick(struct trends *t, stint_async *async, int64_t now_ms);
/* Call it after stint_async_close. */
void trends_close(struct trends *t);

/* The handler of /api/v1/functions. */
int trends_get(stint *s, struct http_call *c, struct stint_err *err);

#endif
