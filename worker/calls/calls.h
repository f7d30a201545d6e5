/* SPDX-License-Identifier: MIT */
/* The middle layer calls Redis. The function call_VERB calls VERB.lua. If a
 * reply does not come, the outcome is unknown. Reports then return to the
 * list DONE, and the group's next heartbeat lists what we hold, so that Redis
 * can take back what an assign has lost. */
#ifndef STINT_WORKER_CALLS_H
#define STINT_WORKER_CALLS_H

#include "held/held.h"
#include "state/worker.h"

#define BACK_OFF_MS 250 /* the pause after a call that failed */
/* The pause after a call that our user may not make. */
#define REFUSED_MS 1000

/* ---- call.c -------------------------------------------------------------- */

/* Call it with 1 when the connection for calls is up and the library is loaded,
 * and with 0 when it is lost. Call it with 1 again if a part of Redis was away.
 * Every group then lists what we hold. */
void worker_on_connected(struct worker *w, int connected);
/* Each reply goes to one of these two. The first notes Redis's clock. The
 * second logs the failure, and pauses the calls to the group. g is NULL for a
 * call to the fleet. */
void call_heard(struct worker *w, struct worker_group *g,
                const struct redisReply *reply);
void call_failed(struct worker *w, struct worker_group *g,
                 const struct stint_err *err, const char *verb);

/* ---- Calls to a group ---------------------------------------------------- */

/* Takes up to n_run tasks to run and n_prefetch to hold. If both are 0, it only
 * passes our marker on to another worker. */
void call_assign(struct worker *w, struct worker_group *g, int n_run,
                 int n_prefetch);
/* Asks for tasks of a gathering's function only, as many as it has room for. */
void call_assign_more(struct worker_group *g, struct gathering *gathering);
/* Reads a task's id, record and text from a reply, beginning at element i. */
struct held_given assigned_read(const struct redisReply *reply, size_t i);
/* Holds the task, and begins it if it is RUNNING. Returns 1 if it is a run of a
 * broadcast. */
int assigned_take(struct worker_group *g, struct config *config,
                  struct held_given given);
/* Call it when an ASSIGNED task of the group goes back to its queue. The task does
 * not count against the group's share. */
void assigned_lose(struct worker_group *g);
/* Adds the names of the functions that have at least this room in the part, also
 * with each of our encryption keys. The caller frees the result after the call. */
char *args_add_functions(struct args *a, const struct worker_group *g,
                         const struct task_type *types, int n_types, int least);
/* Tells Redis that the first n prefetched tasks begin, and begins them. It skips
 * those that cannot start now. Returns how many it has sent. */
int call_starts(struct worker *w, int n);
/* These send the tasks that are DONE: the first those with a status, and the
 * second those without. With with_offer, the report also offers a slot. */
void call_report(struct worker *w, struct worker_group *g, int with_offer);
void call_release(struct worker *w, struct worker_group *g);
/* With `leave`, it is the last heartbeat to the group. */
void call_heartbeat(struct worker *w, struct worker_group *g, int64_t now_ms,
                    int leave);
/* Publishes the output and progress of the runs for which that is due. */
void call_progress(struct worker *w, struct worker_group *g, int64_t now_ms);
/* Asks for the results of a task's parents, then runs it. */
void call_task_status(struct worker *w, struct held *h);
/* Asks for the state and the signal of a task, then begins it. */
void call_load_state(struct worker *w, struct held *h);
/* Sends h->step.unsaved. */
void call_save_state(struct worker *w, struct held *h);

/* stand_back.c. Asks each part whether we may stand back from the function. */
void call_stand_back(struct worker *w, struct task_type *t);
/* Tells each part that we do not stand back from it. */
void call_stand_back_end(struct worker *w, struct task_type *t);
/* Ends standing back from all functions. Call it before the configuration is
 * replaced. */
void stand_back_forget(struct worker *w);

/* ---- The steps of workflows ---------------------------------------------- */

/* steps.c. Sends the calls that are due. Returns the next deadline. */
int64_t steps_tick(struct worker *w, int64_t now_ms);
/* Returns 1 if another call may be sent before a reply has come. */
int steps_have_room(const struct worker *w);
/* Sends a call. It must be needed, and in no list. */
void call_step(struct worker *w, struct step_call *call);
/* Ends a call that Redis has refused, and has any other one repeated. */
void step_call_fail(struct worker *w, struct step_call *call,
                    const struct stint_err *err);
/* pieces.c. Does what call_step does, while step_call_has_pieces. */
void call_piece(struct worker *w, struct step_call *call);
/* These two send all pieces again, because Redis has lost some. */
void step_call_restart(struct worker *w, struct step_call *call);
void call_result_again(struct worker *w, struct held *h);
void call_get_piece(struct worker *w, const char *part,
                    const struct piece_name *name, script_done_fn fn,
                    void *arg);
/* Adds the piece in a reply of get_piece to the value. Returns 1 if the value is
 * whole then, 0 if more pieces follow, or -1. */
int piece_take(const struct worker *w, struct large_value *v,
               struct piece_name name, const struct redisReply *reply,
               struct stint_err *err);
/* emit.c. Does what steps_tick does, for the values that runs emit. */
int64_t emit_tick(struct worker *w, int64_t now_ms);
/* steps.c. Returns 1 if Redis would refuse the same call again. */
int call_is_refused(enum stint_code code);
/* steps_confirm.c. Does what steps_tick does, for the calls that need
 * replicas. */
int64_t steps_confirm_tick(struct worker *w, int64_t now_ms);
/* step_answer.c. Returns the answer for the run, a JSON object that the caller
 * frees. If the worker lacks a key for it, this notes the key in the task. `reference` is the one that the call has sent, or NULL. */
char *step_answer_write(const struct worker *w, struct held *h,
                        const struct redisReply *reply, const char *reference);
/* Does the same for the value of a session. */
char *session_answer_write(const struct worker *w, struct held *h,
                           const struct redisReply *reply);
/* Does the same for a load. It first brings the cached steps, whose version the
 * call has sent, up to date with the reply. */
char *step_page_write(const struct worker *w, struct held *h,
                      struct cached_journal *j, const struct step_ask *ask,
                      const struct redisReply *reply);

/* ---- offer.c ------------------------------------------------------------- */

/* How long an offer waits for a report to go along with, which saves a call. */
#define OFFER_PAUSE_MS 10

/* Tells the group the options of our functions. */
void call_declare_functions(struct worker *w, struct worker_group *g);
/* Finds out to which groups the limits belong that the group's tasks need. */
void call_limit_homes(struct worker_group *g);

void call_offer(struct worker *w, struct worker_group *g);
/* Tells Redis the worker's functions, and offers no slot. */
void call_offer_nothing(struct worker *w, struct worker_group *g);
/* Names the modules of our functions, unless the group knows them. Call it before
 * anything that may bring a task. */
void call_offer_modules(struct worker *w, struct worker_group *g);
void call_close_offer(struct worker *w, struct worker_group *g);
/* Opens an offer. Returns its number as the scripts take it. */
int64_t offer_begin(struct worker *w, struct worker_group *g);
/* Ends an offer that may or may not have reached Redis. */
void offer_forget(struct worker_group *g);
/* Reads a signal, whose text ends with a NUL. Returns 1 if it brings the task
 * for our last offer, so that no heartbeat has to ask what it means. */
int offer_hear(struct worker_group *g, const char *text, size_t len);

/* ---- Calls to the fleet: fleet_heartbeat.c ------------------------------- */

/* With `leave`, it is the last heartbeat to the fleet. */
void call_fleet_heartbeat(struct worker *w, int leave);
/* Sends one more on another connection, and ignores its reply. */
void call_fleet_renew(struct worker *w, struct script_caller *caller);
/* Call it with each answer to that heartbeat, and Redis's time in it, before
 * the fleet counts as known. `is_forgotten` says that Redis has lost the
 * heartbeat that the call asked about. */
void data_lost_check(struct worker *w, int is_forgotten, int64_t redis_ms);
/* record.c. Returns the worker's record as JSON, which the caller frees. */
char *record_write(const struct worker *w);
/* Returns the memory of this process, or 0 if that is not known. */
int64_t record_rss_kb(void);

/* namesakes.c. Looks at the fleet's modules if that is due, and sets or clears
 * the trouble. Returns the next deadline. */
int64_t namesakes_tick(struct worker *w, int64_t now_ms);

/* ---- Calls for drain: left_tasks.c --------------------------------------- */

/* Counts the group's tasks into g->count. */
void call_stats(struct worker *w, struct worker_group *g);
/* Begins to find out what the waiting tasks wait for. */
void awaited_begin(struct drain *d);
void awaited_close(struct drain *d);
/* Makes the next call for that. Returns 0 if none is left. */
int call_awaited(struct worker *w);

/* ---- groups.c ------------------------------------------------------------ */

/* Makes the groups of w->config. Errors: NOMEM. */
int groups_make(struct worker *w, struct stint_err *err);
/* Checks that there is room for the groups of another configuration. Errors:
 * TOO_BIG. */
int groups_fit(const struct worker *w, const struct config *c,
               struct stint_err *err);
/* Call it when w->config was replaced. It serves the groups of the new one, and
 * begins to leave the others. Errors: those of wakeups_follow. */
int groups_follow(struct worker *w, struct stint_err *err);
/* Notes a group that the fleet has. `text` is "main", or "main 8" if it has 8
 * parts. */
void groups_heard(struct worker *w, const char *text, size_t len);
/* Call it when Redis knows that we have left the group. */
void group_has_parted(struct worker_group *g);

/* ---- wakeups.c ----------------------------------------------------------- */

/* How long a deaf connection blocks, to test whether it works again. */
#define PROBE_MS 1000

/* Returns how long the worker's calls block at most. */
int64_t wakeups_block_ms(const struct worker *w);
/* Makes the connections that block. Errors: NOMEM, and those of
 * w->driver.open_wait. */
int wakeups_make(struct worker *w, int is_cluster, struct stint_err *err);
/* Has the connections also wait for the groups that were added. */
int wakeups_follow(struct worker *w, struct stint_err *err);
/* Writes a key of the hash slot in which it waits. Returns the key's length. */
int wait_key(const struct worker_wait *wait, const struct script_caller *c,
             char *key, size_t cap);
/* Call it with 1 when its connection is up, and with 0 when that is lost. */
void wait_on_state(struct worker_wait *wait, int connected);
/* Returns 1 if it has anything to wait for. We may have left its group. */
int wait_has_keys(const struct worker_wait *wait);
/* Ends its call, if one is under way, by making the connection anew. */
void wait_stop(struct worker_wait *wait);
/* Returns the connection for the group's markers or signals, or NULL. */
struct worker_wait *wakeups_find(const struct worker_group *g, int for_work);
/* Returns 1 if the signals of the group reach us. */
int wakeups_hear_signals(const struct worker_group *g);
/* These begin the waits that are due, and return the next deadline. */
int64_t wakeups_tick_work(struct worker *w, int64_t now_ms, int has_room);
int64_t wakeups_tick_signals(struct worker *w, int64_t now_ms);
/* Stops waiting for work, because a blocking call could take the marker that we
 * are about to pass on. */
void wakeups_stop(struct worker *w);

/* Makes the group hungry if its alarm is due. Returns the next deadline. */
int64_t wakeups_tick_alarm(struct worker_group *g, int64_t now_ms);

/* ---- slow_link.c --------------------------------------------------------- */

/* Call it with each reply to assign, and the time that it has taken. */
void slow_link_note(struct worker *w, const struct redisReply *reply,
                    int64_t took_ms);
/* Returns how many more tasks the link can carry in time, or INT_MAX. */
int slow_link_room(const struct worker *w);
/* Renews the leases whose heartbeats are held up. Returns the next deadline. */
int64_t slow_link_tick(struct worker *w, int64_t now_ms);

/* ---- unwoken.c ----------------------------------------------------------- */

/* Returns 1 if we know that this connection cannot wake us. */
int wait_is_deaf(const struct worker_wait *wait);
/* Notes that its blocking call has failed. */
void unwoken_note_failure(struct worker_wait *wait,
                          const struct stint_err *why);
/* Reads what the reply to a heartbeat says about the keys that we wait on. */
void unwoken_hear(struct worker_group *g, const char *words);
/* Sets or clears the trouble, and polls. Returns the next deadline. */
int64_t unwoken_tick(struct worker *w, int64_t now_ms);

#endif
