/* SPDX-License-Identifier: MIT */
/* The alerts schedule_failing, schedule_late and schedule_overdue. Each fires
 * once when a schedule gets into that trouble, and is resolved when the schedule
 * is out of it. */
#ifndef STINT_BROKER_ALERTS_SCHEDULES_H
#define STINT_BROKER_ALERTS_SCHEDULES_H

#include <stdbool.h>

#include "webhook_config.h"

/* The most bytes that the firing alerts take in the notes of a hook. Further
 * alerts wait for room. */
enum { SCHEDULE_NOTES_MAX = 8000 };

struct schedule_alerts {
    const struct webhook_config *c;
    json_t
        *firing; /* "GROUP/ID" -> its trouble; it is kept in the hook's notes */
    /* Receives, for each group, how many runs of its failing schedules have
     * failed. */
    json_t *failures;
    /* Sends an alert, and takes the body. Returns false if the page is full. */
    bool (*send)(void *arg, const char *alert, const char *subject, bool fires,
                 json_t *body);
    void *arg;
};

/* If Redis does not list all schedules, this resolves no alert. */
void schedule_alerts_check(const struct schedule_alerts *a, stint *s);

#endif
