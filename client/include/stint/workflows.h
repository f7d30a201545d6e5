/* SPDX-License-Identifier: MIT */
/* A workflow is a task whose function uses named steps. These functions show
 * its steps, send it signals, and repeat it from a step. If `group` is NULL,
 * they look for the task in every group. An id may be GROUP/ID. */
#ifndef STINT_WORKFLOWS_H
#define STINT_WORKFLOWS_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Workflows ----------------------------------------------------------- */

/* The most bytes in the name of a step, with its count. */
#define STINT_STEP_NAME_LEN 128

/* One step of a workflow. It is valid during the callback. Times are in ms since
 * the epoch by Redis's clock, or 0 if there is none. */
struct stint_step {
    size_t size;
    /* The second step of a name is NAME#2, the third NAME#3. */
    const char *name;
    /* "step", "sleep", "signal" or "call". */
    const char *kind;
    /* WAITING, RETRYING, REQUEUED, COMPLETED or FAILED. */
    const char *status;
    int64_t attempts;
    int64_t start_time_ms;
    int64_t stop_time_ms;
    /* The end of a sleep, the deadline of a wait for a signal, or when a
     * RETRYING step is tried again. */
    int64_t until_ms;
    /* 1 if a wait has ended without its signal. */
    int timed_out;
    /* The value of a COMPLETED step or the data of its signal, as JSON. It is
     * NULL if there is none, and if it has more than 256 KiB. Of a
     * stand-in, it has only the class. */
    const char *result;
    /* Why the step has failed, and the class of the exception, or NULL. */
    const char *error;
    const char *error_class;
    /* Why something of the step cannot be read, or NULL. */
    const char *locked;
    /* The tasks that a call has queued, each as GROUP/ID. */
    const char *const *children;
    size_t n_children;
    /* The size of a value that is stored in pieces, and otherwise 0. `result` is
     * NULL then. */
    int64_t result_bytes;
};

/* Receives one step. Return non-zero to stop. */
typedef int (*stint_step_fn)(const struct stint_step *step, void *arg);

/* Calls `fn` for each step of a task, in the order in which the steps began. A
 * task that is no workflow has none.
 *
 * Errors: NOT_FOUND. */
STINT_API STINT_CHECKED int stint_task_steps(stint *s, const char *group,
                                             const char *id, stint_step_fn fn,
                                             void *arg, struct stint_err *err);

/* Works like stint_signal_task, but only a wait with this name takes the signal.
 * If `name` is NULL, the signal has no name.
 *
 * If the task keeps the signal while it waits for another name, `awaited` gets
 * that name, and otherwise "". `awaited` has room for STINT_STEP_NAME_LEN + 1
 * bytes, or is NULL. */
STINT_API STINT_CHECKED int stint_signal_named(stint *s, const char *group,
                                               const char *id, const char *name,
                                               const char *data,
                                               const char *key, char *awaited,
                                               struct stint_err *err);

/* Works like stint_requeue_tasks for one workflow, which forgets this step and
 * all later ones. So its next run repeats them. Dependents keep their steps.
 *
 * Errors: INVALID (the workflow has no such step, or `flags` has
 * STINT_REQUEUE_RESET, which forgets all steps). */
STINT_API STINT_CHECKED int
stint_requeue_from_step(stint *s, const char *group, const char *id,
                        const char *step, unsigned flags, stint_requeued_fn fn,
                        void *arg, struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
