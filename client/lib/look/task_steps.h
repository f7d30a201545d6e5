/* SPDX-License-Identifier: MIT */
/* The steps that the dashboard shows. */
#ifndef STINT_LIB_TASK_STEPS_H
#define STINT_LIB_TASK_STEPS_H

#include <jansson.h>
#include <stint/workflows.h>

struct redisReply;

/* Works like stint_task_steps. `with_pending` adds the step that waits for its
 * limits, as WAITING, and the one that its worker has reported, as RUNNING. The
 * stored undos follow. These have the kind "undo", the name of their step, and
 * the name of their function as the result. A step that the workflow has left at
 * its end is then INTERRUPTED. */
STINT_API STINT_CHECKED int
stint_private_task_steps(stint *s, const char *group, const char *id,
                         int with_pending, stint_step_fn fn, void *arg,
                         struct stint_err *err);

struct steps_viewer {
    stint_step_fn fn;
    void *arg;
    /* This object gets the names of the steps whose large values are tagged. Pass
     * such a value through tagged_value_show before you show it. */
    json_t *tagged;
};

/* Works like stint_task_steps for a task of this part. `page` is a reply of
 * load_steps that has all steps, or NULL to read them. */
int steps_show(stint *s, const char *part, const char *id,
               const struct redisReply *page, const struct steps_viewer *viewer,
               struct stint_err *err);
/* Takes the JSON of a tagged value, and returns what may be shown of it, or NULL.
 * The caller frees it. */
char *tagged_value_show(char *text, struct stint_err *err);

#endif
