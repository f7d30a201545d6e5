/* SPDX-License-Identifier: MIT */
/* The top layer decides what to take, start, stop and report. It makes no
 * system call and reads no clock: the time is an argument. Each x_tick does
 * what is due, and returns its next deadline on the monotonic clock. INT64_MAX
 * means that nothing is due until somebody asks for a tick. */
#ifndef STINT_WORKER_DECIDE_H
#define STINT_WORKER_DECIDE_H

#include "calls/calls.h"
#include "state/worker.h"

/* tick.c. Does all that is due. */
int64_t worker_tick(struct worker *w, int64_t now_mono_ms);

/* pace.c. Decides how many tasks to take beyond the slots, from how fast runs
 * end. */
void pace_tick(struct worker *w, int64_t now_ms);
/* Returns until when reports and assigns are held back, or 0 if they go now. */
int64_t pace_lull_end_ms(struct worker *w, int64_t now_ms);

/* share.c. Returns 1 if the group would take some of these free slots now. */
int share_wants(const struct worker_group *g, int slots);
/* Shares out the free slots and the room for prefetching to the groups that
 * want some, in g->share.slots and g->share.prefetch. */
void share_slots(struct worker *w, int slots, int prefetch);

/* rooms.c. Asks the executors what they can start. Fills w->rooms, and the room
 * of each function. */
void rooms_look(struct worker *w);
/* Has the function's pool prepare processes for n ASSIGNED tasks. */
void rooms_expect(const struct worker *w, const struct task_type *t, int n);
/* Returns how many tasks could begin at once, whatever their functions are. */
int rooms_for_any(const struct worker *w);
/* Returns 1 if the offers and assigns under way may fill the room of a
 * function. */
int rooms_are_asked_for(const struct worker *w);
/* Returns how many more tasks to prefetch. */
int rooms_prefetch(const struct worker *w);
/* Returns how many of these free slots the next assigns should ask for in
 * total. */
int rooms_choose(struct worker *w, int slots);
/* Calls assign for the functions that have room for `least` tasks. If it first
 * has to pass a marker on or to ask for broadcasts, the group stays hungry. */
void rooms_assign(struct worker *w, struct worker_group *g, int least, int n,
                  int n_prefetch);
/* Returns 1 if tasks may be parked that the worker will take when it has
 * room. */
int rooms_keep_tasks_waiting(const struct worker *w);

/* standing.c. Asks whether to stand back from functions, and times their
 * trials. */
int64_t standing_tick(struct worker *w, int64_t now_ms);
/* Lowers the function's room if the worker stands back from it, or is about to. */
void standing_limit_room(const struct worker *w, struct task_type *t);

/* assigned.c. Starts ASSIGNED tasks, has processes prepared for them, or
 * releases them. */
int64_t assigned_tick(struct worker *w, int64_t now_ms);

/* offers.c. Returns 1 if the group's next report is to offer a slot. */
int offer_fits_report(const struct worker_group *g);
int64_t offers_tick_open(struct worker *w, int64_t now_ms);
void offers_tick_close(struct worker *w, int64_t now_ms);

/* collect.c, drain.c, leave.c, stop.c */
int64_t collect_tick(struct worker *w, int64_t now_ms);
int64_t drain_tick(struct worker *w, int64_t now_ms);
int64_t leave_tick(struct worker *w, int64_t now_ms);
int64_t stop_tick(struct worker *w, int64_t now_ms);
/* These make the worker stop: the first if it has found nothing to do for long
 * enough, and the second if overstayed runs have all its slots. */
int64_t empty_tick(struct worker *w, int64_t now_ms);
void spent_tick(struct worker *w);

#endif
