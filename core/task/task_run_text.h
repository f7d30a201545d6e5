/* SPDX-License-Identifier: MIT */
/* Writes the task that a run gets, without parsing what was queued. */
#ifndef STINT_CORE_TASK_RUN_TEXT_H
#define STINT_CORE_TASK_RUN_TEXT_H

#include <stddef.h>

struct task_state;

/* Returns the text that json_write makes of task_run_json; free() it. NULL: the
 * task is not plain (text/json_plain.h), or there is no memory. Then call
 * task_run_json. */
char *task_run_text(const char *id, const char *group, const char *task,
                    size_t task_len, const struct task_state *st);

#endif
