/* SPDX-License-Identifier: MIT */
/* Carries the procedure of an action on many tasks: see lua/acting/action.lua. */
#ifndef STINT_LIB_CHANGE_MATCHING_H
#define STINT_LIB_CHANGE_MATCHING_H

#include "change_named.h"
#include "change_task.h"
#include "look/search.h"

/* The elements of a row `task` of the verb change_tasks. */
enum {
    TOLD_PART = 1,
    TOLD_ID,
    TOLD_INDEX,
    TOLD_ROLE,
    TOLD_CODE,
    TOLD_WORD,
    TOLD_KIND,
    TOLD_KEPT,
    TOLD_FORGOTTEN,
    TOLD_WARNING
};

struct acting {
    struct tour t;
    struct stint_act_options o;
    struct stint_search_options filter;
    struct stint_acted sum;
    char token[CHANGE_MARK_CAP];
    json_t *refs;          /* borrowed: PART/ID of the named tasks, or NULL */
    json_t *seen;          /* borrowed: the status that each must have, or "" */
    const char *from_step; /* may be NULL */
    /* It gets each row `task`, and may be NULL. `why` is NULL unless the task
     * was refused. */
    void (*on_row)(struct acting *a, const struct redisReply *row,
                   const char *group, const struct stint_err *why);
    effect_fn on_effect; /* may be NULL */
    void *arg;
    int is_stopped; /* on_row may set it to end the action. */
};

/* Does the whole action to a->refs. The caller has set o, refs and the members
 * after that. */
int act_on_refs(stint *s, struct acting *a, struct stint_err *err);

/* Works like stint_act, but changes only tasks of `groups`, unless that is NULL. */
int act_in_groups(stint *s, const struct stint_act_options *o,
                  const struct group_list *groups, struct stint_acted *acted,
                  char **cursor, struct stint_err *err);

#endif
