/* SPDX-License-Identifier: MIT */
/* Fills the template of a program ("exec") with the values of a task. */
#ifndef STINT_WORKER_TEMPLATE_H
#define STINT_WORKER_TEMPLATE_H

#include <stint/stint.h>

struct confine;
struct run;
struct program;

/* Makes the argv of a run; free it by string_list_free. NULL: err is set.
 * Parses run->json into run->task if a placeholder needs it.
 *
 * {args} alone becomes one element for each argument. Strings go in as they
 * are, other values as JSON; a parent without a result is null. It is an error
 * if a value is missing or null, or would become an option. */
char **template_fill(const struct program *p, struct run *run,
                     struct stint_err *err);
/* Returns whether a task's values go into the name of the program. */
int template_lets_task_choose(const struct program *p);

#endif
