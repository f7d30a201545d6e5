/* SPDX-License-Identifier: MIT */
/* The lowest layer keeps the tasks that the worker holds, from the reply of
 * assign until Redis has taken their report. The list DONE keeps results
 * while Redis is away. */
#ifndef STINT_WORKER_HELD_H
#define STINT_WORKER_HELD_H

#include "state/worker.h"

/* The texts of a task in the reply of assign. */
struct held_given {
    const char *id, *record, *task;
    size_t id_len, record_len, task_len;
};

/* ---- held.c: the lists --------------------------------------------------- */

/* Makes a held task that is STARTING or ASSIGNED, and copies the texts. Returns
 * NULL if they cannot be read. */
struct held *held_new(struct worker *w, struct worker_group *g,
                      struct config *config, const struct held_given *given);
void held_move(struct held_tasks *tasks, struct held *h, enum held_state to);
void held_free(struct worker *w, struct held *h);
/* Moves the group's ASSIGNED tasks to DONE without a status, so that they are
 * released. If g is NULL, it moves those of all groups. */
void held_release_assigned(struct held_tasks *tasks,
                           const struct worker_group *g);
/* Returns 1 if an ASSIGNED task may start only when its function can begin at
 * once. Another one may also wait behind quick runs then. */
static inline int held_needs_ready(const struct worker *w, const struct held *h)
{
    return h->config == w->config &&
           (w->slots.prefetch == 0 || h->record.n_limits > 0 ||
            h->type->may_grow);
}
/* Moves a RUNNING task to OVERSTAYED. Returns a RUNNING copy, which gets the
 * result and is reported in its place. */
struct held *held_overstay(struct held_tasks *tasks, struct held *h);
/* Returns the task, or NULL. If `ticket` is NULL, any ticket fits. */
struct held *held_find(struct held_tasks *tasks, const char *id,
                       const char *ticket);
/* Returns how many of the group's tasks the worker believes that it holds. */
int held_count(const struct held_tasks *tasks, const struct worker_group *g);
/* Frees all tasks but those that overstayed. */
void held_close(struct worker *w);
/* Frees only the memory that is kept for the next tasks. */
void held_close_spare(struct held_tasks *tasks);

/* ---- execute.c: from start to end ---------------------------------------- */

/* Begins a task that Redis counts as running. If it has a state or parents,
 * this first asks Redis for them. It also waits as held_follows_lost_run says. */
void held_begin(struct worker *w, struct held *h);
/* Gives the task to its executor. */
void held_run(struct worker *w, struct held *h);
/* Cancels the run because stop_task was called. It is reported as STOPPED. */
void held_stop(struct worker *w, struct held *h);
/* Returns 1 if the task must not begin yet, because an earlier run of it that
 * this worker has lost goes on. */
int held_follows_lost_run(const struct worker *w, const struct held *h);
/* Returns 1 if a task in DONE must not be sent yet, because its next run would
 * begin beside a function that overstays. */
int held_awaits_return(const struct worker *w, const struct held *h);
/* Gives up a task that this worker has lost. It cancels the run, and reports
 * nothing. */
void held_drop(struct worker *w, struct held *h);
/* For a shutdown: cancels all runs, and releases their tasks when they have
 * ended. A run that has its outcome already keeps that. Returns the longest
 * grace period of the runs that this call cancels. */
int64_t held_recall_all(struct worker *w);
/* Does the same, but kills the runs at once. */
void held_kill_all(struct worker *w);
/* These are callbacks of the executors. `arg` is the worker. */
void held_on_done(struct run *run, const struct run_result *result, void *arg);
void held_on_progress(struct run *run, void *arg);
void held_on_return(struct run *run, void *arg);

/* ---- outcome.c: what report says ----------------------------------------- */

/* Fills h->status and h->payload. */
void held_set_outcome(struct worker *w, struct held *h,
                      const struct run_result *result);
/* Returns 1 if the log may have the error of a run. */
int held_may_show_error(const struct worker *w, const struct held *h,
                        const struct run_result *r);
/* An application may show only the warnings of its worker. */
enum stint_log_level held_failure_level(const struct worker *w);
/* Counts and logs the end of a run. */
void held_note_end(struct worker *w, const struct held *h,
                   const struct run_result *r);
/* Tries again to work out the times of next runs that could not be found. With
 * `anyway`, which is for a shutdown, such tasks are reported without a time,
 * and run one `period` later. Returns the next deadline. */
int64_t held_tick_undated(struct worker *w, int64_t now_ms, int anyway);

/* ---- sealed.c: encryption ------------------------------------------------ */

/* Returns the names by which the worker asks for encrypted tasks: FUNCTION@KEY
 * for each function and key. Each name ends with a NUL, and an empty name ends
 * the list. The caller frees it. Returns NULL if the worker has no keys. */
char *sealed_names(const struct worker *w, const struct task_type *types,
                   int n_types);
/* Decrypts what was queued, if it is encrypted. If that fails, it locks the
 * task. */
void held_unseal(const struct worker *w, struct held *h);
/* Makes the task's run fail before its function is called. */
void held_lock(const struct worker *w, struct held *h, const char *why);
/* Returns 1 if the worker lacks the key of `text`, a state or signal as Redis
 * has it. It notes that key in the task then. */
int held_lacks_key(const struct worker *w, struct held *h, const char *text);
/* If the run has failed for lack of a key, releases the task instead: it waits
 * for a worker that has the key. */
void held_await_key(const struct worker *w, struct held *h,
                    const struct run_result *r);
/* Takes the JSON of an object, and returns it in the form for Redis, which is
 * encrypted if the worker has keys. The caller frees the result. For NULL it
 * returns NULL. */
char *held_seal(const struct worker *w, const struct held *h, char *json);

/* ---- sessions.c: what a run has stored in sessions ----------------------- */

/* Sets h->stores, or clears it unless the run has completed. */
void held_set_stores(const struct worker *w, struct held *h,
                     const struct run_result *r);
void held_forget_stores(struct held *h);
/* Returns what the status of the report says about stores, or "". */
const char *held_stores_word(const struct held *h);
/* Returns the stores and the payload, as the report has them. It is borrowed. */
const struct buf *held_stores_report(struct held *h);
/* Adds to the run's output that a user has deleted a session meanwhile. */
void held_tell_deletion(const struct worker *w, struct held *h);

/* ---- large_values.c: values that are stored in pieces -------------------- */

/* Copies the JSON of a value that is to be stored. If `text` is NULL, it returns
 * an empty value, into which one is to be loaded. */
struct large_value *large_value_new(const struct worker *w, const char *text,
                                    size_t len);
void large_value_free(struct large_value *v);
/* Frees its large result, and those of its parents. */
void held_forget_large(struct held *h);
/* Returns the reference to a value, as Redis keeps it. `rest` is the object that
 * has the value as its result, and is taken. The caller frees the text. */
char *held_refer(const struct worker *w, const struct held *h,
                 const struct large_value *v, struct json_t *rest);
/* Fills h->payload for a large result, and has its pieces sent. */
void held_keep_result(struct worker *w, struct held *h,
                      const struct run_result *r);
/* Fails the run after all, because Redis does not take its large result. */
void held_refuse_result(struct worker *w, struct held *h,
                        const struct stint_err *why);
/* Takes the JSON of a task, and returns it with the results of its parents, of
 * which some are large. */
char *held_add_parents(const struct held *h, char *task);

/* ---- step.c: the state of a task ----------------------------------------- */

/* Returns 1 if its state or signal must be loaded before it runs. */
int held_lacks_step(const struct held *h);
/* This is a callback of the executors. `arg` is the worker. */
void held_on_save(struct run *run, const char *state, size_t len, void *arg);
/* Drops the state that waits to be saved. */
void held_forget_unsaved(struct worker *w, struct held *h);
/* Puts the state in front of the payload of a run that is CONTINUED. */
void held_add_state(const struct worker *w, struct held *h,
                    const struct run_again *again);

/* ---- stream.c: the values that runs emit --------------------------------- */

/* This is a callback of the executors. `arg` is the worker. */
void held_on_emit(struct run *run, const struct run_value *value, void *arg);
/* Returns how many values its run has emitted. */
int64_t held_n_emitted(const struct held *h);
/* Returns 1 if one of the run's first n values waits for Redis. */
int held_has_unstored_values(const struct held *h, int64_t n);
/* Frees the first n values of a stream that is in no list, and lets go what has
 * waited for them. If its task is gone, this frees the stream. */
void stream_confirm(struct run_stream *s, int64_t n);
void stream_list_add(struct stream_list *list, struct run_stream *s);
struct run_stream *stream_list_take(struct stream_list *list);
/* Call it before a task with h->step.stream is freed. */
void held_forget_stream(struct held *h);
/* Frees all streams that wait in a list. Call it before held_close_steps. */
void held_close_streams(struct worker *w);

/* ---- step_calls.c: the steps of workflows -------------------------------- */

/* This is a callback of the executors. `arg` is the worker. */
void held_on_step(struct run *run, const struct step_ask *ask, void *arg);
/* Queues a call to Redis for a task that has h->step.caller. `ask` is
 * borrowed. */
void held_add_step_call(struct worker *w, struct held *h,
                        const struct step_ask *ask);
/* Queues the call that stores the pieces of h->large_result. */
void held_add_result_call(struct worker *w, struct held *h);
/* Returns 1 if the call has to send or to load a piece next. */
static inline int step_call_has_pieces(const struct step_call *call)
{
    return call->large != NULL && call->large->stage != LARGE_STORED;
}
/* Puts a call that is in no list among those to be sent. */
void step_call_make_due(struct worker *w, struct step_call *call);
/* Queues the failures that were held back, as step_ask.is_doubted says. */
void held_count_doubted_steps(struct worker *w, struct held *h);
/* Tells all runs to begin no new step, because the worker shuts down. */
void held_leave_steps(struct worker *w);

/* Does the same for one task, if it is RUNNING. */
void held_leave(struct held *h);
/* Returns 1 if its report must wait until Redis has its steps. */
static inline int held_has_step_calls(const struct held *h)
{
    return h->step.caller != NULL && h->step.caller->n_calls > 0;
}
/* Call it before a task with h->step.caller is freed. Its calls are not needed
 * then. */
void held_forget_steps(struct held *h);
/* Frees all calls that wait in a list. */
void held_close_steps(struct worker *w);
/* Returns 1 if its run still waits for the answer. */
int step_call_is_awaited(const struct step_call *call);
/* Returns 1 if the call is still worth sending. */
int step_call_is_needed(const struct step_call *call);
/* Gives the run call->answer, if there is one, and frees the call. */
void step_call_end(struct step_call *call);
void step_list_add(struct step_list *list, struct step_call *call);
/* Returns NULL if the list is empty. */
struct step_call *step_list_take(struct step_list *list);

/* ---- step_clock.c: the timeout of a workflow's run ----------------------- */

/* Updates the run's timeout after a frame "step". If `ask` is NULL, such a
 * frame has been answered. */
void step_clock_hear(const struct worker *w, struct held *h,
                     const struct step_ask *ask);
/* Stops the clock while a saved state waits for Redis. Does nothing for a run
 * without steps. */
void step_clock_set_saving(const struct worker *w, struct held *h,
                           int is_saving);
void step_clock_close(struct step_clock *clock);
/* Reports the steps that have become slow, or late while others are under way.
 * Returns when to call it again. */
int64_t step_clock_tick(struct worker *w, int64_t now_ms);
/* Writes "slow NAME" or "late NAME" if the run has such a step. Returns 1 if
 * that has changed since the last call. */
int step_clock_news(struct held *h, char *words, size_t cap);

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
/* Call it if the end of the run counts against its task. After a timeout, it
 * fails the steps that were late. After a failure, it fails all that were under
 * way. After a stop, it fails those that may have undone work, so that a requeue
 * knows of them. Redis keeps these open for a later run. */
void step_end_blame(struct worker *w, struct held *h,
                    const struct run_result *r);
/* Returns the name of the step by which the run has ended, or NULL if there is
 * none, or if it may be one of several. */
const char *step_end_culprit(const struct held *h, const struct run_result *r);
/* Publishes the last progress of a workflow that may go on. */
void step_end_keep_progress(struct worker *w, struct held *h,
                            const struct run_result *r);

/* ---- zones.c: time zones that the host lacks ----------------------------- */

/* Returns whether the task's cronline needs such a zone. If so, the worker has
 * the trouble "zone". */
int zones_lack(struct worker *w, const struct held *h);
/* Returns 1 while the worker leaves tasks that are parked for their zone to
 * others. */
int zones_are_avoided(const struct worker *w);
/* Looks whether the missing zone has been installed. Returns the next
 * deadline. */
int64_t zones_tick(struct worker *w, int64_t now_ms);

/* ---- common_signal.c ----------------------------------------------------- */

/* Counts as a signal to the guard. `arg` is the worker. */
void common_signal_note(void *arg);
/* Returns 1 if the guard has got a signal to stop during the run of a held
 * task, or shortly before. `arg` is the worker. */
int common_signal_has_hit(const struct run *run, void *arg);
/* Returns 1 if the run has died by the signal that shuts its worker down. Then
 * no other run of its process is to blame. */
int common_signal_is_certain(struct worker *w, const struct held *h,
                             const struct run_result *r);
/* Returns 1 if the task must be released, because one Unix signal has hit both
 * the run and the worker. Returns 0 if the run is to be reported. If that is
 * not certain yet, it sets h->doubt, and the report waits. */
int common_signal_judge(struct worker *w, struct held *h,
                        const struct run_result *r);
/* Decides the cases in doubt whose time is up. Returns the next deadline. */
int64_t common_signal_tick(struct worker *w, int64_t now_ms);

/* ---- What a run has spent: spent.c --------------------------------------- */

/* Returns the limits of a record, with "+" between them. The caller frees them.
 */
char *held_limits_read(const char *record, size_t len);
/* Warns, once for each function, of a limit in `spent` that the task lacks. */
void held_check_spent(struct worker *w, const struct held *h,
                      struct json_t *spent);

#endif
