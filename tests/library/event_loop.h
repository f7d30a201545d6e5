/* SPDX-License-Identifier: MIT */
/* Runs a test's event loop. */
#ifndef STINT_TESTS_EVENT_LOOP_H
#define STINT_TESTS_EVENT_LOOP_H

#include <event2/event.h>

#include "../test.h"

static inline void loop_for(struct event_base *base, int64_t ms)
{
    struct timeval tv = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};

    event_base_loopexit(base, &tv);
    assert_int_equal(event_base_loop(base, 0), 0);
}

/* Fails the test if the value does not come within 90 s. */
static inline void loop_until(struct event_base *base, const int *value,
                              int wanted)
{
    for (int i = 0; i < 18000 && *value != wanted; i++)
        loop_for(base, 5);
    assert_int_equal(*value, wanted);
}

#endif
