/* SPDX-License-Identifier: MIT */
/* The kinds of a QUEUED task. schema/queued.toml has the rule. */
#ifndef STINT_CORE_TASK_KIND_H
#define STINT_CORE_TASK_KIND_H

#include "task_state.h"

enum { TASK_KINDS = 7 };

/* The names, in the order in which they are shown. */
extern const char *const task_kinds[TASK_KINDS];

/* Returns the index of the kind that `len` bytes name, or -1. */
int task_kind_find(const char *name, size_t len);

/* Returns the kind of a task as a constant, or NULL if it is not QUEUED. */
const char *task_kind(const struct task_state *st, int64_t now_ms);

#endif
