/* SPDX-License-Identifier: MIT */
/* Reads what has happened to tasks. Each group can keep a stream of events with
 * a bounded length, with one event for each transition of a task. The events of
 * one call to Redis share an entry of the stream. Events are for people,
 * dashboards and webhooks. Stint itself goes by the records of tasks, so a lost
 * event changes no task. */
#ifndef STINT_EVENTS_H
#define STINT_EVENTS_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Events -------------------------------------------------------------- */

/* The most bytes that a cursor of events has. */
#define STINT_CURSOR_LEN 191

/* One event. It is valid during the callback, and its strings are never
 * NULL. */
struct stint_event {
    size_t size;
    /* Its position. Pass it as `after` to continue behind this event. */
    const char *cursor;
    const char *group_name;
    /* When it happened, by Redis's clock. */
    int64_t at_ms;
    /* The verb that caused it, such as queue_task, assign, start, report,
     * release, recover, expire or prune. "settle" means that the parents of a
     * task or the copies of a broadcast have ended. */
    const char *verb;
    /* The id of the task. A copy of a broadcast has ID@N. */
    const char *task_id;
    /* "" if the task is gone, and the event does not name its function. */
    const char *function;
    /* The task's status after the event, or "GONE" if it was deleted or
     * removed. "BREAKER_OPEN" and "BREAKER_CLOSED" are about the breaker that
     * this task has opened. */
    const char *status;
    /* The worker that has the task, or had it until then, or "". */
    const char *worker;
    /* 0 if no worker has had the task yet. */
    int64_t fence;
};

/* Receives one event. It must not use the handle. Return non-zero to stop. */
typedef int (*stint_event_fn)(const struct stint_event *e, void *arg);

/* Which events to read. Initialize it with STINT_EVENTS_OPTIONS_INIT. */
struct stint_events_options {
    size_t size;
    /* One group, or NULL for all. */
    const char *group;
    /* Where to begin: a cursor, a time in ms since the epoch, or NULL for the
     * oldest event. "$" reads no events, and only gives the cursor of the end.
     * "newest" reads the last `limit` events, at most 1,000, and does not go
     * with task_id and ended. Some of those events may come again behind the
     * cursor. */
    const char *after;
    /* Only the events of this task, or NULL for all. For a broadcast, this
     * includes its copies. */
    const char *task_id;
    /* The most events to read, up to 10,000. 0 means 100. */
    size_t limit;
    /* With 1, only the events in which a task has ended. With 2, also those of
     * breakers. */
    int ended;
};
#define STINT_EVENTS_OPTIONS_INIT                                              \
    {sizeof(struct stint_events_options), 0, 0, 0, 0, 0}

/* Calls `fn` for events, oldest first, and writes to `cursor` where to
 * continue. If `fn` is NULL, it only writes the cursor. One call looks at a
 * bounded number of events. You have reached the end when `fn` was not called
 * and the cursor has not moved.
 *
 * The events of several groups or parts come in the order of their time, and
 * each comes once. Those of the current millisecond come with the next call,
 * since more may follow. If you use the cursor of one group for all groups,
 * only its time counts, and the events of that millisecond come again. Nothing
 * tells you of events that the stream has dropped meanwhile.
 *
 * In a cluster, the whole call fails if a group cannot be reached, so that you
 * miss none of its events.
 *
 * Errors: INVALID (group, after or limit is wrong). */
STINT_API STINT_CHECKED int stint_events(stint *s,
                                         const struct stint_events_options *o,
                                         stint_event_fn fn, void *arg,
                                         char cursor[STINT_CURSOR_LEN + 1],
                                         struct stint_err *err);

/* Makes a group keep about `keep` entries of events, for example 2000. An entry
 * has up to 250 events, and each part of the group keeps that many entries.
 * With 0, the default, the group writes no events.
 *
 * Errors: INVALID. */
STINT_API STINT_CHECKED int stint_keep_events(stint *s, const char *group,
                                              int64_t keep,
                                              struct stint_err *err);

/* Stores in Redis how far a named reader has read the events, and lets only one
 * program at a time be that reader.
 *
 * `who` is a word that identifies the caller, and is the same in each call. The
 * caller stays the reader for `lease_ms` from now, and 0 gives that up. `at` is
 * the new position, or NULL to keep the old one. Only the present reader can
 * change it.
 *
 * Returns 1 if the caller is the reader, 0 if another program is, or -1. It
 * writes the position to `cursor`, or "" if the reader has not begun. Stint may
 * forget a reader that nobody has used for 30 days.
 *
 * Errors: INVALID, STATE (there are 1,000 readers already). */
STINT_API STINT_CHECKED int
stint_event_reader(stint *s, const char *name, const char *who,
                   int64_t lease_ms, const char *at,
                   char cursor[STINT_CURSOR_LEN + 1], struct stint_err *err);

/* The most bytes that the position of stint_reader_notes has. */
#define STINT_NOTES_LEN 32768

/* Works like stint_event_reader, but the position is a longer string of your
 * own, without blanks. It also sets *now_ms to Redis's time. */
STINT_API STINT_CHECKED int stint_reader_notes(stint *s, const char *name,
                                               const char *who,
                                               int64_t lease_ms, const char *at,
                                               char notes[STINT_NOTES_LEN + 1],
                                               int64_t *now_ms,
                                               struct stint_err *err);

#ifdef __cplusplus
}
#endif

#endif
