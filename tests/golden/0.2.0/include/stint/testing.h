/* SPDX-License-Identifier: MIT */
/* Runs tasks in the tests of your application, without Redis. They run in the
 * calling thread, in the same order every time, on a clock that the test sets.
 *
 * stint_open with the URL "memory:" makes a new, empty server in the memory of
 * this process, with the same Lua rules as in production. The server lives
 * until its last handle is closed and its last worker is freed. All its handles
 * and workers together belong to one thread at a time. Nothing happens there
 * until you call stint_testing_run.
 *
 * The server's clock starts at 2000-01-01T00:00:00Z, and only these functions
 * move it. It replaces Redis's clock for everything. The server loses nothing,
 * so tasks may ask for any durability.
 *
 * stint_worker_run, stint_worker_start and supervisors do not work with such a
 * server, because other threads and processes cannot reach it. stint_wait does
 * not wait, whatever its timeout, so run the tasks first.
 *
 * You need the module libstint-memory.so beside libstint. It is built if Lua
 * 5.1 is installed. Include this header yourself, since <stint/stint.h> does
 * not. */
#ifndef STINT_TESTING_H
#define STINT_TESTING_H

#include <stint/stint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Tests without Redis ------------------------------------------------- */

/* Returns another handle on the server of `s`, as if another program had
 * connected. `o` may be NULL, and its URL is ignored.
 *
 * Errors: those of stint_open, INVALID (`s` is not a handle on a server in
 * memory). */
STINT_API STINT_CHECKED stint *
stint_testing_open_beside(stint *s, const struct stint_options *o,
                          struct stint_err *err);

/* Returns the server's time in ms since the epoch, or -1 if `s` is not a handle
 * on a server in memory. */
STINT_API int64_t stint_testing_now_ms(stint *s);

/* Sets the server's clock to `ms` since the epoch, and runs no task.
 *
 * If a handler calls it, the handler's worker goes on meanwhile as in
 * production. It renews its lease, and it cancels the run when the timeout
 * passes or the task is stopped.
 *
 * Errors: INVALID (the time is in the past, or `s` is not a handle on a server
 * in memory). */
STINT_API STINT_CHECKED int stint_testing_set_now(stint *s, int64_t ms,
                                                  struct stint_err *err);

/* Works like stint_testing_set_now, but moves the clock forward by
 * `seconds`. */
STINT_API STINT_CHECKED int stint_testing_advance(stint *s, double seconds,
                                                  struct stint_err *err);

/* Runs every task that is due in the groups of `w`, one after the other in the
 * calling thread. That includes the tasks that these runs queue or make due. It
 * also does the timed work, such as expiring tasks. It sets *n_runs to the
 * number of runs. The clock stands still, unless a handler moves it.
 *
 * The first call attaches `w`, which comes from stint_worker_new, to the server
 * for good. Its URL is ignored, and without a name_space it has that of `s`.
 * Its registered and configured functions all run in this process, whatever
 * their isolation.
 *
 * It is the same worker as in production, with a concurrency of 1 and no
 * prefetch, so priorities decide each single run. Its heartbeats are ten
 * minutes apart, and between calls it counts as alive for as long as the clock
 * allows. It runs its own copy of a broadcast, and other workers run theirs
 * when you run them.
 *
 * A timeout passes only if the handler moves the clock. The handler is not
 * interrupted, but its run is TIMEOUT when it returns. If a handler calls
 * stint_worker_stop, this call ends when the handler has returned, and due
 * tasks stay due. If a handler jumps out of the call, as a failed assertion may
 * do, you can only pass `w` to stint_worker_free.
 *
 * Errors:
 *
 * - INVALID: `s` is not a handle on a server in memory. Or `w` is attached to
 *   another server, has no function, or has one that is a program.
 * - STATE: a handler has called it. Or `w` has run on Redis, or a command has
 *   ended it.
 * - TOO_BIG: there were over 20,000 runs at one instant, for example of a task
 *   with a period of 0. The next call goes on.
 * - NOMEM. */
STINT_API STINT_CHECKED int stint_testing_run(stint *s, stint_worker *w,
                                              uint64_t *n_runs,
                                              struct stint_err *err);

/* Works like stint_testing_run, and goes on until the clock is at `ms`. The
 * clock jumps to each instant at which something is due: a scheduled task, a
 * repeat, a retry, a stop_time, the end of a retention or a heartbeat. What is
 * due at `ms` itself runs too. If `ms` is in the past, the clock stays. */
STINT_API STINT_CHECKED int stint_testing_run_until(stint *s, stint_worker *w,
                                                    int64_t ms,
                                                    uint64_t *n_runs,
                                                    struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
