/* SPDX-License-Identifier: MIT */
/* Tasks of one function and group that go into one call ("collect"). They are
 * RUNNING from the moment they join, and take one slot together.
 * decide/collect.c asks for more of them, and says when the call begins.
 *
 * All are reported when the call has ended, even one that timed out before: its
 * retry must not run beside a function that still works on it. */
#ifndef STINT_WORKER_GATHERING_H
#define STINT_WORKER_GATHERING_H

#include "state/worker.h"

struct gathering {
    struct gathering *next; /* in held_tasks, the oldest first */
    struct config *config;
    const struct task_type *type;
    struct worker_group *head; /* part 0 of the group */
    struct run **runs;         /* of its tasks; the array is owned */
    int n;
    /* Until the call: */
    size_t bytes;         /* of the tasks as JSON */
    int is_closed;        /* no task joins any more */
    int64_t due_mono_ms;  /* the end of its wait */
    int64_t look_mono_ms; /* when the next look for tasks begins */
    int part, parts_left; /* of a look: where in the worker's groups it is */
    int is_asking;        /* an assign is under way, and points here */
    /* The call: */
    struct collection *call; /* owned; NULL: it has not begun */
    int64_t began_mono_ms;
    int64_t timeout_mono_ms; /* no task times out before */
    struct buf output;       /* of the call, as last published */
    struct run_news news;    /* its progress */
    int64_t n_news;          /* how often these have changed */
};

/* Adds a RUNNING task to a gathering that has room, or to a new one. */
void gathering_join(struct worker *w, struct held *h);
/* Its assign was answered. Frees the gathering if it has no task left. */
void gathering_on_reply(struct worker *w, struct gathering *g, int has_tasks);
/* Gives the call to its executor. */
void gathering_start(struct worker *w, struct gathering *g, int64_t now_ms);
/* Cancels the tasks of a call whose timeout has passed. Returns when next. */
int64_t gathering_tick_timeouts(struct gathering *g, int64_t now_ms);
/* As stop and news of an executor, for one task. If the call has not begun, stop
 * ends the run before it returns. */
void gathering_stop(struct worker *w, struct held *h, int at_once);
int gathering_news(struct held *h, struct run_news *news);
/* What the executor says of a call. */
void gathering_on_done(struct worker *w, struct collection *call,
                       const struct run_result *result);
void gathering_on_progress(struct worker *w, struct collection *call);
void gathering_on_return(struct worker *w, struct collection *call);
/* Does not free its tasks. */
void gathering_free(struct held_tasks *tasks, struct gathering *g);

#endif
