/* SPDX-License-Identifier: MIT */
/* The middle layer: calls to Redis, one function each; call_VERB calls
 * VERB.lua. A reply that does not come is an unknown outcome: reports
 * return to the outbox, and the group's next heartbeat lists what we hold, so
 * Redis finds out what became of an assign. */
#ifndef STINT_WORKER_CALLS_H
#define STINT_WORKER_CALLS_H

#include "held/held.h"
#include "state/worker.h"

#define BACK_OFF_MS 250  /* after a call that failed */
#define REFUSED_MS  1000 /* after one that our Redis user may not make */

/* ---- call.c -------------------------------------------------------------- */

/* The connection for calls is there (1), with our functions loaded, or lost
 * (0). 1 again: a part of Redis was away. Every group compares what we hold
 * then. */
void worker_on_connected(struct worker *w, int connected);
/* For replies: takes Redis's clock from the reply; or logs the failure and lets
 * the group rest for a while (g NULL: it was a call to the fleet). */
void call_heard(struct worker *w, struct worker_group *g,
                const struct redisReply *reply);
void call_failed(struct worker *w, struct worker_group *g,
                 const struct stint_err *err, const char *verb);

/* ---- Calls to a group ---------------------------------------------------- */

/* Takes up to n_run tasks to run and n_prefetch to hold. 0 and 0 passes our
 * marker on to another worker. */
void call_assign(struct worker *w, struct worker_group *g, int n_run,
                 int n_prefetch);
/* Asks for tasks of a gathering's function only, as many as it has room for. */
void call_assign_more(struct worker_group *g, struct gathering *gathering);
/* Reads id, record and task, from element i of a reply on. */
struct held_given assigned_read(const struct redisReply *reply, size_t i);
/* Takes a task in hand, and begins it if it is RUNNING. Returns whether it runs
 * a broadcast. */
int assigned_take(struct worker_group *g, struct config *config,
                  struct held_given given);
/* Tells Redis that up to n prefetched tasks begin, and begins them. */
void call_start(struct worker *w, struct worker_group *g, int n);
/* Send what is DONE: with a status, or without. with_offer: the report also
 * offers a slot. */
void call_report(struct worker *w, struct worker_group *g, int with_offer);
void call_release(struct worker *w, struct worker_group *g);
/* leave: it is the last one. */
void call_heartbeat(struct worker *w, struct worker_group *g, int64_t now_ms,
                    int leave);
/* Publishes output and progress of runs, where due. */
void call_progress(struct worker *w, struct worker_group *g, int64_t now_ms);
/* Asks for the results of a task's parents, then runs it. */
void call_task_status(struct worker *w, struct held *h);
/* Asks for the state and the signal of a task, then begins it. */
void call_load_state(struct worker *w, struct held *h);
/* Sends h->step.unsaved. */
void call_save_state(struct worker *w, struct held *h);

/* ---- The steps of workflows ---------------------------------------------- */

/* steps.c. Sends the calls that are due. Returns the next deadline. */
int64_t steps_tick(struct worker *w, int64_t now_ms);
/* May another call be sent before a reply has come? */
int steps_have_room(const struct worker *w);
/* Sends a call that is needed, and in no list. */
void call_step(struct worker *w, struct step_call *call);
/* steps_confirm.c. As steps_tick, for the calls that need replicas. */
int64_t steps_confirm_tick(struct worker *w, int64_t now_ms);
/* step_answer.c. Returns the answer for the run, a JSON object; free it. Notes
 * in the task a key that the worker lacks. */
char *step_answer_write(const struct worker *w, struct held *h, enum step_op op,
                        const struct redisReply *reply);

/* ---- offer.c ------------------------------------------------------------- */

/* An offer costs no call if it goes with a report: wait so long for one. */
#define OFFER_PAUSE_MS 10

void call_offer(struct worker *w, struct worker_group *g);
/* Only tells Redis the worker's functions. */
void call_offer_nothing(struct worker *w, struct worker_group *g);
void call_close_offer(struct worker *w, struct worker_group *g);
/* Opens an offer. Returns its number as the scripts take it. */
int64_t offer_begin(struct worker *w, struct worker_group *g);
/* Ends an offer of which we do not know whether Redis has it. */
void offer_forget(struct worker_group *g);
/* Reads a signal; text ends with NUL. Returns 1 if it was the task of our last
 * offer, so that no heartbeat has to ask what it meant. */
int offer_hear(struct worker_group *g, const char *text, size_t len);

/* ---- Calls to the fleet: fleet_heartbeat.c ------------------------------- */

/* leave: it is the last one. */
void call_fleet_heartbeat(struct worker *w, int leave);
/* Call it with each answer to that heartbeat, and Redis's time in it.
 * `is_forgotten` says that Redis had no record of this worker. */
void data_lost_check(struct worker *w, int is_forgotten, int64_t redis_ms);
/* record.c. The worker's record, JSON; free it. */
char *record_write(const struct worker *w);
/* Memory of this process; 0: unknown. */
int64_t record_rss_kb(void);

/* namesakes.c. Looks at the fleet's modules, where that is due, and sets or
 * clears the trouble. Returns the next deadline. */
int64_t namesakes_tick(struct worker *w, int64_t now_ms);

/* ---- Calls for drain: left_tasks.c --------------------------------------- */

/* Counts the group's tasks: g->count. */
void call_stats(struct worker *w, struct worker_group *g);
/* Begins to look for whom tasks wait. */
void awaited_begin(struct drain *d);
void awaited_close(struct drain *d);
/* Asks for the next of them. 0: that was all. */
int call_awaited(struct worker *w);

/* ---- groups.c ------------------------------------------------------------ */

/* Makes the groups of w->config. Errors: NOMEM. */
int groups_make(struct worker *w, struct stint_err *err);
/* Is there room for the groups of another configuration? Errors: TOO_BIG. */
int groups_fit(const struct worker *w, const struct config *c,
               struct stint_err *err);
/* Serves the groups of w->config, which is another one now, and begins to leave
 * the others. Errors: those of wakeups_follow. */
int groups_follow(struct worker *w, struct stint_err *err);
/* The fleet has a group: "main", or "main 8" in 8 parts. */
void groups_heard(struct worker *w, const char *text, size_t len);
/* Redis knows that we have left it. */
void group_has_parted(struct worker_group *g);

/* ---- wakeups.c ----------------------------------------------------------- */

#define PROBE_MS 1000 /* a deaf connection blocks so long, to try itself out */

/* How long the worker's calls block at most. */
int64_t wakeups_block_ms(const struct worker *w);
/* Makes the connections that block. Errors: NOMEM, and those of
 * w->driver.open_wait. */
int wakeups_make(struct worker *w, int is_cluster, struct stint_err *err);
/* There are more groups: waits for these, too. */
int wakeups_follow(struct worker *w, struct stint_err *err);
/* A key in the slot of the cluster that it waits in. Returns its length. */
int wait_key(const struct worker_wait *wait, const struct script_caller *c,
             char *key, size_t cap);
/* Its connection is there (1) or lost (0). */
void wait_on_state(struct worker_wait *wait, int connected);
/* Has it anything to wait for? Its group may be one that we left. */
int wait_has_keys(const struct worker_wait *wait);
/* Ends its call, if one is under way, by making the connection anew. */
void wait_stop(struct worker_wait *wait);
/* The connection for the group's markers or signals; NULL: there is none. */
struct worker_wait *wakeups_find(const struct worker_group *g, int for_work);
/* Do the signals of the group reach us? */
int wakeups_hear_signals(const struct worker_group *g);
/* Begin to wait, where that is due; return the next deadline. */
int64_t wakeups_tick_work(struct worker *w, int64_t now_ms, int has_room);
int64_t wakeups_tick_signals(struct worker *w, int64_t now_ms);
/* Waits for no work any more: a call that blocks could take the marker that we
 * are about to pass on. */
void wakeups_stop(struct worker *w);

/* ---- unwoken.c ----------------------------------------------------------- */

/* Is it known that this connection cannot wake us? */
int wait_is_deaf(const struct worker_wait *wait);
/* Notes that its blocking call has failed. */
void unwoken_note_failure(struct worker_wait *wait,
                          const struct stint_err *why);
/* Reads what a heartbeat says of the keys that we wait on. */
void unwoken_hear(struct worker_group *g, const char *words);
/* Sets or clears the trouble, and polls. Returns the next deadline. */
int64_t unwoken_tick(struct worker *w, int64_t now_ms);

#endif
