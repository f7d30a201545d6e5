/* SPDX-License-Identifier: MIT */
/* Makes the calls of <stint/client.h> on your libevent loop, without blocking
 * it.
 *
 * You write a function that calls the library as if each call waited. While it
 * waits for Redis, the loop goes on, and so do other such functions. There are
 * no threads: each function has a stack of its own.
 *
 *     static int work(stint *s, void *arg, struct stint_err *err)
 *     {
 *         struct job *job = arg;
 *         return stint_wait(s, "main", &job->id, 1, -1, NULL, NULL,
 *                           &job->n_not_completed, err);
 *     }
 *     static void done(int rc, const struct stint_err *err, void *arg) ...
 *     ... stint_async_call(a, work, done, job, NULL, &err) ...
 *
 * Call all functions of this header from the thread that runs the loop. None of
 * them runs the loop itself.
 *
 * While Redis waits for replicas, it answers no other call of the same handle.
 * So queue tasks with the durability "3" or "replicas=N" on a stint_async of
 * their own. */
#ifndef STINT_ASYNC_H
#define STINT_ASYNC_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

struct event_base;

/* ---- Asynchronous calls -------------------------------------------------- */

/* A connection to Redis on an event loop. */
typedef struct stint_async stint_async;

/* An asynchronous call that is not done yet. */
typedef struct stint_call stint_call;

/* Returns a handle on `base`, which must outlive it. `o` may be NULL. The
 * handle keeps event_base_dispatch running until you close it.
 *
 * It does not wait for Redis, except for the embedded one. The loop
 * connects, and connects again whenever the connection is lost. Calls wait for
 * the connection until their timeout is over.
 *
 * Errors: INVALID (the URL is wrong or missing), NOMEM, SYSTEM (the embedded
 * Redis did not start). */
STINT_API STINT_CHECKED stint_async *
stint_async_open(const struct stint_options *o, struct event_base *base,
                 struct stint_err *err);

/* Cancels all calls as stint_async_cancel does, calls `done` of each, and frees
 * the handle. `a` may be NULL.
 *
 * If you call it inside a `work` or a `done`, it returns at once, and the
 * handle closes when that function has returned. The handle takes no more calls
 * meanwhile. */
STINT_API void stint_async_close(stint_async *a);

/* Returns the number of calls that are not done yet. */
STINT_API size_t stint_async_pending(const stint_async *a);

/* The work of a call, which the loop runs. It may call any functions of
 * <stint/client.h> with `s`, and their callbacks run here too. Only this
 * function may use `s`, and only until it returns. `done` gets what it returns,
 * and *err.
 *
 * It has at least 256 KiB of stack. It must not run the loop, wait for anything
 * but `s`, or be left by longjmp or an exception. */
typedef int (*stint_work_fn)(stint *s, void *arg, struct stint_err *err);

/* It is called exactly once for each call, from the loop or from
 * stint_async_close, and never from the function that made the call. `err` is
 * never NULL, and is valid during the call. It may make calls, cancel them, and
 * close the handle. */
typedef void (*stint_done_fn)(int rc, const struct stint_err *err, void *arg);

/* Runs `work` on the loop, and then `done`, which may be NULL. Both get `arg`.
 * Calls begin in the order in which you make them, and end in any order.
 *
 * If `call` is not NULL, you can pass *call to stint_async_cancel until `done`
 * returns. After -1, neither function is called.
 *
 * Errors: BUSY (2,000 calls are under way), CLOSED (the handle is closing),
 * NOMEM. */
STINT_API STINT_CHECKED int stint_async_call(stint_async *a, stint_work_fn work,
                                             stint_done_fn done, void *arg,
                                             stint_call **call,
                                             struct stint_err *err);

/* Cancels a call. Whatever its `work` waits for fails with CLOSED, and so does
 * each later call to Redis. A `work` that has not begun never runs, and `done`
 * gets -1 and CLOSED. What was already sent may have taken effect. You may
 * cancel a call twice. */
STINT_API void stint_async_cancel(stint_call *call);

/* ---- Common asynchronous calls ------------------------------------------- */

/* Each of these functions makes one asynchronous call of the function in
 * <stint/client.h> that has the same name, with the same arguments and errors.
 * It copies strings and arrays of strings. `call`, `done` and the errors BUSY,
 * CLOSED and NOMEM are as for stint_async_call. What `done` gets is valid only
 * during that callback. */

/* Receives the outcome of queueing one task. `rc` is 0 if it is queued, and 1
 * if it is in the spool. With -1, *errors has the fields that Redis has
 * refused. */
typedef void (*stint_async_queued_fn)(int rc, const char *id,
                                      const struct stint_errors *errors,
                                      const struct stint_err *err, void *arg);

/* Queues one task as stint_queue_task does. It refuses wrong fields at once: it
 * then returns -1 with INVALID, and fills *errors. */
STINT_API STINT_CHECKED int
stint_async_queue_task(stint_async *a, const struct stint_task_options *o,
                       struct stint_errors *errors, stint_async_queued_fn done,
                       void *arg, stint_call **call, struct stint_err *err);

/* Receives what stint_queue_tasks returns and sets. */
typedef void (*stint_async_tasks_queued_fn)(int rc, size_t n_done, size_t bad,
                                            const struct stint_err *err,
                                            void *arg);

/* Queues `n` tasks as stint_queue_tasks does. It borrows the array and the
 * tasks until `done` is called. Meanwhile it changes tasks that depend on
 * others of the array. */
STINT_API STINT_CHECKED int
stint_async_queue_tasks(stint_async *a, stint_task *const *tasks, size_t n,
                        stint_async_tasks_queued_fn done, void *arg,
                        stint_call **call, struct stint_err *err);

/* Receives a task, which it must free with stint_status_free, or NULL and an
 * error. */
typedef void (*stint_async_status_fn)(struct stint_status *t,
                                      const struct stint_err *err, void *arg);

/* Reads a task as stint_task_status does, and passes it to `done`. */
STINT_API STINT_CHECKED int
stint_async_task_status(stint_async *a, const char *group, const char *id,
                        unsigned flags, stint_async_status_fn done, void *arg,
                        stint_call **call, struct stint_err *err);

/* Receives what stint_wait returns and sets. */
typedef void (*stint_async_waited_fn)(int rc, size_t n_not_completed,
                                      const struct stint_err *err, void *arg);

/* Calls `done` when `n` tasks have ended, or when stint_wait would fail. */
STINT_API STINT_CHECKED int
stint_async_wait(stint_async *a, const char *group, const char *const *ids,
                 size_t n, double timeout_s, stint_async_waited_fn done,
                 void *arg, stint_call **call, struct stint_err *err);

/* Stops a task, and passes what stint_stop_task returns to `done`. */
STINT_API STINT_CHECKED int
stint_async_stop_task(stint_async *a, const char *group, const char *id,
                      stint_done_fn done, void *arg, stint_call **call,
                      struct stint_err *err);

/* Queues a finished task again, and passes what stint_requeue_task returns to
 * `done`. */
STINT_API STINT_CHECKED int
stint_async_requeue_task(stint_async *a, const char *group, const char *id,
                         int reset, stint_done_fn done, void *arg,
                         stint_call **call, struct stint_err *err);

/* Disables a task, and passes what stint_disable_task returns to `done`. */
STINT_API STINT_CHECKED int
stint_async_disable_task(stint_async *a, const char *group, const char *id,
                         stint_done_fn done, void *arg, stint_call **call,
                         struct stint_err *err);

/* Enables a task, and passes what stint_enable_task returns to `done`. */
STINT_API STINT_CHECKED int
stint_async_enable_task(stint_async *a, const char *group, const char *id,
                        stint_done_fn done, void *arg, stint_call **call,
                        struct stint_err *err);

/* Deletes a task, and passes what stint_delete_task returns to `done`. */
STINT_API STINT_CHECKED int
stint_async_delete_task(stint_async *a, const char *group, const char *id,
                        stint_done_fn done, void *arg, stint_call **call,
                        struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
