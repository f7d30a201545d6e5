/* SPDX-License-Identifier: MIT */
/* What `stint archive` asks of Redis. lua/features/retention/archive.lua has the
 * rules. */
#ifndef STINT_LIB_ARCHIVE_H
#define STINT_LIB_ARCHIVE_H

#include <jansson.h>
#include <stint/stint.h>

/* ENTRY_MAX of lua/features/retention/archive_rounds.lua, and a NUL. */
enum { ARCHIVE_NAME_CAP = 2049 };

/* One end of a task, or of a round of a schedule. */
struct archive_end {
    const char *name; /* the id of the task, or the whole entry of the round */
    int64_t ms;
};

/* Receives an end and the status of its task, after the task's steps. All are
 * borrowed. `caller` is the task's option of that name, or "". The status is NULL
 * for a round, and if the task has been requeued or deleted since that end.
 * Return non-zero to stop. */
typedef int (*archive_end_fn)(const struct archive_end *end,
                              const struct stint_status *status,
                              const char *caller, void *arg);

/* An archiver at the tasks or at the rounds of one part of a group. */
struct archive_reader {
    const char *who, *group;
    int part;
    bool of_rounds;
    int64_t lease_ms;
    stint_step_fn step; /* It must return 0. */
    archive_end_fn end;
    void *arg;
    /* A read goes on after this end, unless it is "". It updates both members. */
    char after[ARCHIVE_NAME_CAP];
    /* If this is above 0, `after` must be that many ends from the head of the set.
     * Otherwise the read passes on nothing, and sets `after` to "". */
    int64_t n_skipped;
    /* A read sets the rest. */
    bool has_lease;
    int64_t now_ms;
    int64_t next_ms; /* the first end behind the old `after`, or 0 */
    int64_t last_ms; /* the end that was passed on last */
    json_t *tagged;  /* see steps_show; only while `end` runs */
};

/* Passes on one page of the ends that have to be written. Returns how many it has
 * passed on, or -1. */
STINT_API int stint_private_archive_read(stint *s, struct archive_reader *r,
                                         struct stint_err *err);
/* Returns the JSON of a large value of the task that the reader is passing on,
 * or NULL. The caller frees it. `place` is the name of a step, or "" for the
 * result. Errors: NOT_FOUND, and STATE if it cannot be decrypted. */
STINT_API char *stint_private_archive_value(stint *s,
                                            const struct archive_reader *r,
                                            const struct archive_end *end,
                                            const char *place,
                                            struct stint_err *err);
/* Returns 1 if the task is still at this end, so that all that was read of it
 * belongs together. Returns 0 if it is not, or -1. */
STINT_API int stint_private_archive_is_at_end(stint *s,
                                              const struct archive_reader *r,
                                              const struct archive_end *end,
                                              struct stint_err *err);
/* Lets Redis release n ends, which may be 0, and ends the reader's lease. */
STINT_API int stint_private_archive_done(stint *s,
                                         const struct archive_reader *r,
                                         const struct archive_end *ends,
                                         size_t n, struct stint_err *err);
/* Returns true if an archiver has to write the tasks of this part at once, because
 * their large values would fill Redis. Returns false after any error. */
STINT_API bool stint_private_archive_is_urgent(stint *s, const char *group,
                                               int k);
/* Switches the archive of a group on or off. */
STINT_API int stint_private_set_archive(stint *s, const char *group, bool is_on,
                                        struct stint_err *err);

#endif
