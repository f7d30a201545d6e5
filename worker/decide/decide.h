/* SPDX-License-Identifier: MIT */
/* The top layer decides: what to take, start, stop and report. It makes no
 * system call and reads no clock; the time is an argument. Each x_tick does
 * what is due, and returns when to come again (mono ms; INT64_MAX: only when
 * somebody asks for a tick). */
#ifndef STINT_WORKER_DECIDE_H
#define STINT_WORKER_DECIDE_H

#include "calls/calls.h"
#include "state/worker.h"

/* tick.c. All that is due. */
int64_t worker_tick(struct worker *w, int64_t now_mono_ms);

/* share.c. Would the group take some of so many free slots now? */
int share_wants(const struct worker_group *g, int slots);
/* Shares out free slots to the groups that want some: g->share.slots. */
void share_slots(struct worker *w, int slots);

/* rooms.c. Asks the executors what they can start: w->rooms, and the room of
 * each function. */
void rooms_look(struct worker *w);
/* How many tasks could start, whatever their functions are. */
int rooms_for_any(const struct worker *w);
/* May offers and assigns under way fill the room of a function? */
int rooms_are_asked_for(const struct worker *w);
/* How many more tasks to prefetch. */
int rooms_prefetch(const struct worker *w);
/* How many of so many free slots the next assigns ask for together. */
int rooms_choose(struct worker *w, int slots);
/* call_assign, for the functions with room for `least` tasks. It may first pass
 * a marker on, or ask for broadcasts; the group stays hungry then. */
void rooms_assign(struct worker *w, struct worker_group *g, int least, int n,
                  int n_prefetch);
/* May tasks have been set aside that it will take when it has room? */
int rooms_keep_tasks_waiting(const struct worker *w);

/* offers.c. Is the group's next report to offer a slot? */
int offer_fits_report(const struct worker_group *g);
int64_t offers_tick_open(struct worker *w, int64_t now_ms);
void offers_tick_close(struct worker *w, int64_t now_ms);

/* collect.c, drain.c, leave.c, stop.c */
int64_t collect_tick(struct worker *w, int64_t now_ms);
int64_t drain_tick(struct worker *w, int64_t now_ms);
int64_t leave_tick(struct worker *w, int64_t now_ms);
int64_t stop_tick(struct worker *w, int64_t now_ms);
/* Asks for the end of a worker that found nothing to do for long enough, or
 * whose slots are all lost. */
int64_t empty_tick(struct worker *w, int64_t now_ms);
void spent_tick(struct worker *w);

#endif
