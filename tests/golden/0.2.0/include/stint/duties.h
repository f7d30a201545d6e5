/* SPDX-License-Identifier: MIT */
/* Lets a program be the reaper without being a worker. The reaper does the
 * timed work: retries, schedules, broadcasts, expiry, the tasks of lost
 * workers, and messages between groups. Stint elects it among all workers and
 * duties, so any number may run. You need duties only if at times no worker
 * runs at all. */
#ifndef STINT_DUTIES_H
#define STINT_DUTIES_H

#include <stint/worker.h>

#ifdef __cplusplus
extern "C" {
#endif

struct event_base;

/* ---- The reaper without a worker ----------------------------------------- */

/* The options of stint_duties_start. Initialize it with
 * STINT_DUTIES_OPTIONS_INIT. */
struct stint_duties_options {
    size_t size;
    /* As in struct stint_options. */
    const char *url;
    const char *name_space;
    /* The time between two elections. 0 means STINT_HEARTBEAT, or else 3 s. */
    double heartbeat_s;
    /* It receives the log. With NULL, there is no log. */
    stint_log_fn log;
    void *log_arg;
};
#define STINT_DUTIES_OPTIONS_INIT                                              \
    {sizeof(struct stint_duties_options), 0, 0, 0, 0, 0}

/* A candidate for the reaper, with a connection of its own. */
typedef struct stint_duties stint_duties;

/* Starts a candidate for the reaper on `base`, which must outlive it. `o` may
 * be NULL. It keeps event_base_dispatch running until you stop it.
 *
 * It does not wait for Redis. The loop connects, and connects again whenever
 * the connection is lost.
 *
 * Errors: INVALID (the URL or the namespace is wrong, or heartbeat_s is not
 * from 0.1 to 600), NOMEM, SYSTEM (the embedded Redis did not start). */
STINT_API STINT_CHECKED stint_duties *
stint_duties_start(const struct stint_duties_options *o,
                   struct event_base *base, struct stint_err *err);

/* Ends the work, and tells Redis, so that another reaper is elected at once
 * instead of after the lease. Call it once. The loop calls `done`, which may be
 * NULL, when Redis has answered or cannot be reached. It never calls `done`
 * after stint_duties_stop. */
STINT_API void stint_duties_resign(stint_duties *d, void (*done)(void *arg),
                                   void *arg);

/* Ends the duties at once, and frees them. Do not call it from `done` or from
 * `log`. `d` may be NULL. */
STINT_API void stint_duties_stop(stint_duties *d);

#ifdef __cplusplus
}
#endif
#endif
