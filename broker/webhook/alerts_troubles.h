/* SPDX-License-Identifier: MIT */
/* Turns the list of troubles into alerts. An alert fires once when its trouble
 * appears, and is resolved when the trouble is gone. The hook's settings choose
 * among the troubles, and give stint_troubles its thresholds. */
#ifndef STINT_BROKER_ALERTS_TROUBLES_H
#define STINT_BROKER_ALERTS_TROUBLES_H

#include "webhook_config.h"

/* The most bytes that the firing alerts take in the notes of a hook. Further
 * alerts wait for room. */
enum { FIRING_BYTES_MAX = 17000 };

struct trouble_alerts {
    const struct webhook_config *c;
    /* The alerts that fire, in the hook's notes. A key is KIND/GROUP, and then
     * /SUBJECT if the trouble has a subject or a shard. Its value is the code. */
    json_t *firing;
    /* Sends an alert, and takes the body. Returns false if the page is full. */
    bool (*send)(void *arg, const char *alert, const char *subject, bool fires,
                 json_t *body);
    /* This is called between two troubles. It returns false to end the look. */
    bool (*goes_on)(void *arg);
    void *arg;
};

int trouble_alerts_check(const struct trouble_alerts *a, stint *s,
                         struct stint_err *err);

#endif
