/* SPDX-License-Identifier: MIT */
/* What `stint archive` asks of Redis. lua/features/retention/archive.lua has the
 * rules. */
#ifndef STINT_LIB_ARCHIVE_H
#define STINT_LIB_ARCHIVE_H

#include <stint/stint.h>

/* One end of a task. */
struct archive_end {
    char id[STINT_ID_LEN + 1];
    int64_t ms;
};

/* Receives an end and the status of its task, after the task's steps. `caller`
 * is the task's option of that name, or "". The status is NULL if the task has
 * been requeued or deleted since that end. Return non-zero to stop. */
typedef int (*archive_task_fn)(const struct archive_end *end,
                               const struct stint_status *status,
                               const char *caller, void *arg);

/* An archiver at one part of a group. */
struct archive_reader {
    const char *who, *group;
    int part;
    int64_t lease_ms;
    stint_step_fn step; /* It must return 0. */
    archive_task_fn task;
    void *arg;
    /* A read sets the rest. It goes on after the task `after`, unless that is "". */
    char after[STINT_ID_LEN + 1];
    int64_t now_ms;
    int64_t oldest_ms; /* the first end that waits for an archiver, or 0 */
};

/* Passes on one page of the tasks that have to be written. Returns how many the
 * page has, or -1. */
STINT_API int stint_private_archive_read(stint *s, struct archive_reader *r,
                                         struct stint_err *err);
/* Lets Redis release n tasks, which may be 0, and ends the reader's lease. */
STINT_API int stint_private_archive_done(stint *s,
                                         const struct archive_reader *r,
                                         const struct archive_end *ends,
                                         size_t n, struct stint_err *err);
/* Switches the archive of a group on or off. */
STINT_API int stint_private_set_archive(stint *s, const char *group, bool is_on,
                                        struct stint_err *err);

#endif
