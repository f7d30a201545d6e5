/* SPDX-License-Identifier: MIT */
/* Stint is a distributed task queue on Redis. This header includes all others
 * but <stint/testing.h>.
 *
 * Functions return 0, or -1 and fill *err. Those that return a pointer return
 * NULL instead of -1. A function that succeeds leaves *err as it is, and no
 * function reads it.
 *
 * Strings are UTF-8, and JSON is passed as text. The library borrows the
 * pointers that you pass for the time of the call, unless the function says
 * otherwise. It prints nothing, never exits, and installs no handlers of Unix
 * signals.
 *
 * A handle (stint, stint_async or stint_worker) belongs to one thread at a
 * time. Different threads may use different handles.
 *
 * These parameters may be NULL: `err`, `errors`, `arg`, `done`, options, an
 * `id` or a number that a function fills, and `group` where a function can look
 * at all groups. Any other NULL is refused with INVALID, unless the function
 * allows it.
 *
 * Structs may grow, so follow these rules to keep your program working with a
 * later library:
 *
 * - A struct that begins with `size` may get more members at its end.
 *   Initialize it with its INIT macro. Without its size it is INVALID.
 * - stint_status, stint_stats, stint_worker_status and stint_graph_node may
 *   also get more members. The library makes them. Use them through their
 *   pointer, and neither copy them nor take their size.
 * - All other structs stay as they are.
 *
 * C++ may include the headers. There, write `struct` before a type that shares
 * its name with a function, such as stint_why or stint_stats. */
#ifndef STINT_STINT_H
#define STINT_STINT_H

#include <stint/access.h>  /* sessions and the audit log of brokers */
#include <stint/async.h>   /* make calls on an event loop */
#include <stint/backlog.h> /* what holds the tasks that are due */
#include <stint/base.h>
#include <stint/batches.h>   /* tasks that are counted together */
#include <stint/breaker.h>   /* hold the tasks of a function that fails */
#include <stint/client.h>    /* queue tasks, look at them */
#include <stint/declare.h>   /* declare schedules, edit tasks */
#include <stint/duties.h>    /* be the reaper without running tasks */
#include <stint/events.h>    /* read what has happened to tasks */
#include <stint/failures.h>  /* failed tasks, grouped by error */
#include <stint/measures.h>  /* how long tasks wait and run */
#include <stint/memory.h>    /* deleting finished tasks when memory is short */
#include <stint/notify.h>    /* tell the service manager */
#include <stint/releases.h>  /* the versions of code that workers run */
#include <stint/schedules.h> /* watch and synchronize schedules */
#include <stint/troubles.h>  /* is anything wrong? */
#include <stint/worker.h>    /* run tasks */
#include <stint/workflows.h> /* see and steer the steps of workflows */

#endif
