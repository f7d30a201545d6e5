/* SPDX-License-Identifier: MIT */
/* Writes the checked options of a task as the script queue_task takes them: some
 * as rules, and the others as members of the task's JSON. */
#ifndef STINT_CORE_TASK_ENCODE_H
#define STINT_CORE_TASK_ENCODE_H

#include "task_fields.h"

/* A text of the form "key=value key=value". The caller makes room for it. */
struct rules {
    char *text;
    size_t len, cap;
};

void rules_add(struct rules *r, const char *key, const char *value);
/* Adds nothing if the value is the usual one. */
void rules_add_count(struct rules *r, const char *key, int64_t value,
                     int64_t usual);
/* Adds the rules of all options. f->unique must be the key itself, or NULL. */
void rules_add_options(struct rules *r, const struct task_fields *f);
/* Adds the rules by which a task refuses options of its function. */
void rules_add_declined(struct rules *r, const struct task_fields *f);

/* Adds the options that the JSON holds to `object`. -1: out of memory. */
int task_members_add(json_t *object, const struct task_fields *f);

#endif
