/* SPDX-License-Identifier: MIT */
/* The filters waits_for and limit_key of a search. No I/O. */
#ifndef STINT_LIB_SEARCH_WAITS_H
#define STINT_LIB_SEARCH_WAITS_H

#include "task/task.h"

/* Returns the word of the verb search for a value of waits_for, or NULL if
 * there is no such value. */
const char *search_waits_word(const char *waits_for);

/* Returns that word for what a task waits for, or "" if none fits. */
const char *search_waits_of(const struct task_state *st, int64_t now_ms);

/* Returns 1 if the task names the limit, with any key if `limit` has none.
 * Otherwise returns 0, or -1 without memory. */
int search_names_limit(const struct stint_status *t, const char *limit);

#endif
