/* SPDX-License-Identifier: MIT */
/* What the alert long_wait knows of a group: how long its due tasks wait, for
 * each reason. */
#ifndef STINT_BROKER_ALERTS_LATE_H
#define STINT_BROKER_ALERTS_LATE_H

#include <stint/stint.h>

enum late_reason {
    LATE_WORKER,
    LATE_FUNCTION,
    LATE_BREAKER,
    LATE_LIMIT,
    LATE_PARENT,
    LATE_REASONS
};

/* A task that waits for its parent is as late as that parent, which raises the
 * alert itself if it is due. So "parent" has to be asked for. */
#define LATE_USUAL ((1U << LATE_PARENT) - 1)

extern const char *const late_reasons[LATE_REASONS];

struct late {
    int64_t tasks, wait_ms;
    char name[STINT_NAME_LEN + 1]; /* the function or key with most, or "" */
    int64_t tasks_of_name;
};

/* Fills an entry for each reason. */
int late_read(stint *s, const char *group, struct late late[LATE_REASONS],
              struct stint_err *err);

/* Describes an entry, for people. */
void late_describe(const struct late *l, enum late_reason reason, char *text,
                   size_t cap);

#endif
