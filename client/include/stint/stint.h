/* SPDX-License-Identifier: MIT */
/* Stint: a distributed task queue on Redis. Include this one; the others say
 * what there is.
 *
 * A handle (stint, stint_async, stint_worker) belongs to one thread at a time;
 * different handles may be used by different threads. The library prints
 * nothing, never exits and installs no signal handlers. Strings are UTF-8, JSON
 * is passed as text. Pointers passed in are borrowed for the call unless a
 * comment says otherwise. Functions return 0, or -1 with *err filled;
 * constructors return NULL instead of -1. What succeeds leaves *err as it is, and
 * nothing looks at what it holds.
 *
 * May be NULL: `err`, `errors`, `arg`, `done`, the `id` and the numbers that a
 * function fills, a `group` where all are meant then, options, and what a comment
 * says so of. Any other pointer that is NULL is INVALID.
 *
 * How structs grow, so that a program goes on to work with a later library:
 * - Those that begin with their size get fields at their end. Set them by their
 *   INIT macro; one without its size is INVALID.
 * - stint_status, stint_stats, stint_worker_status and stint_graph_node get
 *   fields at their end, too. The library makes them: use them by their pointer,
 *   and neither copy them nor take their size.
 * - All others stay as they are. What there is to add comes in a struct of its
 *   own, with its size.
 *
 * C++ may include it; `struct` is written there before the types that share the
 * name of a function (stint_why, stint_stats and the like). */
#ifndef STINT_STINT_H
#define STINT_STINT_H

#include <stint/access.h> /* sessions and the audit log of brokers */
#include <stint/async.h>  /* the same on an event loop */
#include <stint/base.h>
#include <stint/batches.h>  /* tasks that are counted together */
#include <stint/breaker.h>  /* hold the tasks of a function that fails */
#include <stint/client.h>   /* queue tasks, look at them */
#include <stint/declare.h>  /* declare schedules, edit tasks */
#include <stint/duties.h>   /* keep the fleet's time without running tasks */
#include <stint/events.h>   /* what happened to them */
#include <stint/failures.h> /* failed tasks, grouped by error */
#include <stint/measures.h> /* how long they wait and run */
#include <stint/notify.h>   /* tell the service manager */
#include <stint/worker.h>   /* run tasks */

#endif
