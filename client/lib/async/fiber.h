/* SPDX-License-Identifier: MIT */
/* A stack of its own, on which a function runs until it ends or yields; then
 * the one who resumed it goes on. There are no threads, and a fiber belongs to
 * one thread.
 *
 * Asynchronous calls run on fibers so that each call is written once: it is up
 * to a dozen round trips with retries, and callbacks would be a second
 * library. */
#ifndef STINT_LIB_FIBER_H
#define STINT_LIB_FIBER_H

struct fiber;

typedef void (*fiber_fn)(void *arg);

/* Makes a fiber without a function. NULL: out of memory. */
struct fiber *fiber_new(void);
/* If its function has not ended, what that has not freed is lost. NULL is
 * fine. */
void fiber_free(struct fiber *f);

/* Sets the function, which fiber_resume starts. The last one must have
 * ended. */
void fiber_start(struct fiber *f, fiber_fn fn, void *arg);
/* Runs the fiber until it yields (0) or its function ends (1). Do not call it
 * from the fiber itself. */
int fiber_resume(struct fiber *f);
/* Returns to the caller of fiber_resume. Call it from the fiber. */
void fiber_yield(struct fiber *f);

#endif
