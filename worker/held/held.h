/* SPDX-License-Identifier: MIT */
/* The lowest layer: the tasks in a worker's hands. They live from the reply of
 * assign until Redis has taken their report. The list DONE is the outbox: it
 * keeps results while Redis is away. */
#ifndef STINT_WORKER_HELD_H
#define STINT_WORKER_HELD_H

#include "state/worker.h"

/* A task as assign brought it.  */
struct held_given {
    const char *id, *record, *task;
    size_t id_len, record_len, task_len;
};

/* ---- held.c: the lists --------------------------------------------------- */

/* Takes a task on, STARTING or ASSIGNED; the texts are copied. NULL: it cannot
 * be read. */
struct held *held_new(struct worker *w, struct worker_group *g,
                      struct config *config, const struct held_given *given);
void held_move(struct held_tasks *tasks, struct held *h, enum held_state to);
void held_free(struct worker *w, struct held *h);
/* Moves ASSIGNED tasks to DONE without a status, so they are released: those
 * of a group, or of all (NULL). */
void held_release_assigned(struct held_tasks *tasks,
                           const struct worker_group *g);
/* Moves a RUNNING task to OVERSTAYED. Returns its stand-in, RUNNING, which
 * takes the result. */
struct held *held_overstay(struct held_tasks *tasks, struct held *h);
/* ticket NULL: any. */
struct held *held_find(struct held_tasks *tasks, const char *id,
                       const char *ticket);
/* How many of the group's tasks are ours, as far as we know. */
int held_count(const struct held_tasks *tasks, const struct worker_group *g);
/* Frees all tasks but those that overstayed. */
void held_close(struct worker *w);
/* Frees only what is kept for the next tasks. */
void held_close_spare(struct held_tasks *tasks);

/* ---- execute.c: from start to end ---------------------------------------- */

/* Redis counts the task as running: starts it, or first asks for its state and
 * the results of its parents. */
void held_begin(struct worker *w, struct held *h);
/* Gives the task to its executor. */
void held_run(struct worker *w, struct held *h);
/* stop_task was called: ends the run, and reports it as STOPPED. */
void held_stop(struct worker *w, struct held *h);
/* The task is not ours any more: ends its run, and reports nothing. */
void held_drop(struct worker *w, struct held *h);
/* The worker leaves: cancels all runs, and releases their tasks when they have
 * ended. Returns the longest grace period of those that it cancels now. */
int64_t held_recall_all(struct worker *w);
/* The worker leaves: ends all runs at once, and releases their tasks. */
void held_kill_all(struct worker *w);
/* For executors; arg is the worker. */
void held_on_done(struct run *run, const struct run_result *result, void *arg);
void held_on_progress(struct run *run, void *arg);
void held_on_return(struct run *run, void *arg);

/* ---- outcome.c: what report says ----------------------------------------- */

/* Fills status and payload. */
void held_set_outcome(struct worker *w, struct held *h,
                      const struct run_result *result);
/* Counts and logs the end of a run. */
void held_note_end(struct worker *w, const struct held *h,
                   const struct run_result *r);
/* Looks again for the dates of next runs that could not be told. `anyway`: the
 * worker leaves, so reports them without: these tasks run a `period` later.
 * Returns the next deadline. */
int64_t held_tick_undated(struct worker *w, int64_t now_ms, int anyway);

/* ---- sealed.c: encryption ------------------------------------------------ */

/* Returns FUNCTION@KEY for these functions and each key: by these names
 * a worker asks for encrypted tasks. A NUL ends each, and an empty name the
 * list. free() it; NULL: there are no keys. */
char *sealed_names(const struct worker *w, const struct task_type *types,
                   int n_types);
/* Decrypts what was queued, if it is encrypted; or locks the task. */
void held_unseal(const struct worker *w, struct held *h);
/* Makes the task's run fail before its function is called. */
void held_lock(const struct worker *w, struct held *h, const char *why);
/* Notes the key of a state or signal, as Redis has it, if the worker lacks that
 * key. Returns 1 then. */
int held_lacks_key(const struct worker *w, struct held *h, const char *text);
/* If the run has failed for lack of a key, releases the task instead: it waits
 * for a worker that has the key. */
void held_await_key(const struct worker *w, struct held *h,
                    const struct run_result *r);
/* Takes the JSON of an object, and returns it as Redis may keep it: encrypted,
 * if the worker has keys. free() it. NULL stays NULL. */
char *held_seal(const struct worker *w, const struct held *h, char *json);

/* ---- step.c: the state of a task ----------------------------------------- */

/* Must its state or signal be loaded before it runs? */
int held_lacks_step(const struct held *h);
/* For executors; arg is the worker. */
void held_on_save(struct run *run, const char *state, size_t len, void *arg);
/* Nothing is left to save. */
void held_forget_unsaved(struct worker *w, struct held *h);
/* Puts the state in front of the payload of a run that is CONTINUED. */
void held_add_state(const struct worker *w, struct held *h,
                    const struct run_again *again);

/* ---- step_calls.c: the steps of workflows -------------------------------- */

/* For executors; arg is the worker. */
void held_on_step(struct run *run, const struct step_ask *ask, void *arg);
/* Has a call sent for a task that has h->step.caller. `ask` is borrowed. */
void held_add_step_call(struct worker *w, struct held *h,
                        const struct step_ask *ask);
/* The worker shuts down: tells all runs to begin no new step. */
void held_leave_steps(struct worker *w);
/* Must its report wait until Redis has its steps? */
static inline int held_has_step_calls(const struct held *h)
{
    return h->step.caller != NULL && h->step.caller->n_calls > 0;
}
/* A task with h->step.caller is freed: its calls are not needed any more. */
void held_forget_steps(struct held *h);
/* Frees all calls that wait in a list. */
void held_close_steps(struct worker *w);
/* Does its run still wait for the answer? */
int step_call_is_awaited(const struct step_call *call);
/* Is it still worth sending? */
int step_call_is_needed(const struct step_call *call);
/* Gives the run call->answer, if there is one, and frees the call. */
void step_call_end(struct step_call *call);
void step_list_add(struct step_list *list, struct step_call *call);
/* Returns NULL if the list is empty. */
struct step_call *step_list_take(struct step_list *list);

/* ---- step_clock.c: the timeout of a workflow's run ----------------------- */

/* Follows a frame "step" of the run, or with NULL the answer to one. */
void step_clock_hear(const struct worker *w, struct held *h,
                     const struct step_ask *ask);
/* Stops the clock while a saved state waits for Redis. Does nothing for a run
 * without steps. */
void step_clock_set_saving(const struct worker *w, struct held *h,
                           int is_saving);
void step_clock_close(struct step_clock *clock);

/* ---- step_end.c: the end of a workflow's run ----------------------------- */

#define STEP_END_ERROR_CAP 48

/* Room for an amended result. */
struct step_end {
    struct run_result result;
    char error[STEP_END_ERROR_CAP];
    char *payload; /* the caller frees it */
};

/* Returns the result as it is to be reported: `r` itself, or one in `end`. For a
 * workflow that starts over, its state is the new payload. */
const struct run_result *step_end_amend(const struct worker *w,
                                        const struct held *h,
                                        const struct run_result *r,
                                        struct step_end *end);
/* The end of the run counts against its task. If it has timed out, this fails the
 * steps that were late. If it has failed, this fails all that were under way. */
void step_end_blame(struct worker *w, struct held *h,
                    const struct run_result *r);
/* Publishes the last progress of a workflow that may go on. */
void step_end_keep_progress(struct worker *w, struct held *h,
                            const struct run_result *r);

/* ---- zones.c: time zones that the host lacks ----------------------------- */

/* Returns whether the task's cronline needs such a zone. If so, the worker has
 * the trouble "zone". */
int zones_lack(struct worker *w, const struct held *h);
/* Does the worker leave tasks that are parked for their zone to others now? */
int zones_are_avoided(const struct worker *w);
/* Looks whether the zone has come. Returns the next deadline. */
int64_t zones_tick(struct worker *w, int64_t now_ms);

/* ---- common_signal.c ----------------------------------------------------- */

/* 1: a signal ended the run together with the worker, so release its task. 0:
 * report it; where h->doubt is set, later. */
int common_signal_judge(struct worker *w, struct held *h,
                        const struct run_result *r);
/* Ends the doubts; returns the next deadline. */
int64_t common_signal_tick(struct worker *w, int64_t now_ms);

#endif
