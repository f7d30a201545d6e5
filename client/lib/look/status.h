/* SPDX-License-Identifier: MIT */
/* Makes a struct stint_status from a reply, for all calls that look at
 * tasks. */
#ifndef STINT_LIB_STATUS_H
#define STINT_LIB_STATUS_H

#include "handle/client.h"
#include "task/task.h"

struct box_text;

/* A status and the memory of its strings. Zero it before use. */
struct status_box {
    /* The caller gets this member, so it must be the first. */
    struct stint_status pub;
    struct stint_run_status *runs;
    struct box_text *texts;
    int failed; /* out of memory */
};
void status_box_clear(struct status_box *b);

/* Reads a reply that has the record at element i, the task at i + 1, and the
 * due time at i + 2. Decodes the record into *st, and fills b with all but runs
 * and reason. Returns -1 without memory. */
int status_fill(struct status_box *b, struct task_state *st, const char *group,
                const char *id, const struct redisReply *r, size_t i);
/* Reads the outcome of a run: its result, output, error and evidence. */
void run_outcome(struct status_box *b, struct stint_run_status *run,
                 const char *payload, size_t len);
/* Sets the status's error from the payload of a run. */
void status_error(struct status_box *b, const char *payload, size_t len);
/* Returns in a few words why the task is in its state, or "" if there is
 * nothing to say. */
const char *status_reason(struct status_box *b, const struct task_state *st,
                          int64_t now_ms);

int status_has_ended(const char *status);

/* Calls the verb task_status for n ids of a group, at most CHUNK_TASKS_MAX. The
 * reply has five elements for each task, from element 1 on. task_status.lua
 * describes `how`. */
struct redisReply *status_call(struct stint *s, const char *group,
                               const char *how, const char *const *ids,
                               size_t n, struct stint_err *err);

/* Makes the status of a task of the part `in` from the reply to "runs 0".
 * Returns NULL after an error. */
struct stint_status *status_of_reply(struct stint *s, const char *in,
                                     const char *id, unsigned flags,
                                     const struct redisReply *r,
                                     struct stint_err *err);

/* Puts the task's large result into its status, if it has one. */
int status_load_result(struct stint *s, struct stint_status *t,
                       struct stint_err *err);
/* Returns the JSON of a task's large result, or NULL. The caller frees it. This
 * function is in large_result.c. */
char *large_result_load(struct stint *s, const char *part, const char *id,
                        struct stint_err *err);
/* Does the same for the step with the name `place`. */
char *large_value_load(struct stint *s, const char *part, const char *id,
                       const char *place, struct stint_err *err);

/* Returns 1 if the task at element i of a reply exists, and is not pruned. */
int status_is_there(const struct redisReply *r, size_t i);

/* Finds the part of `group` that would have the task. If group is NULL, it
 * finds the one group that has the task. This function is in locate.c.
 *
 * Errors: NOT_FOUND, after which the caller should call parts_look_again.
 * INVALID if several groups have the id, and the text names two of them. */
int status_locate(struct stint *s, const char *group, const char *id,
                  group_name found, struct stint_err *err);

/* A further flag of stint_task_status: of failed runs, it reads only the errors. */
enum { STATUS_ERRORS_ONLY = 0x100 };

/* Finds the part that has the task. Errors: NOT_FOUND, and those above. */
int status_find(struct stint *s, const char *group, const char *id,
                group_name part, struct stint_err *err);

/* Returns how many groups have the id, and the first two in `holders`, or -1
 * after an error. With `kept`, it also counts ids that are kept after their
 * task is gone. If some groups of a cluster are away but another has the id,
 * that is no error. */
int status_holders(struct stint *s, const char *id, int kept,
                   group_name holders[2], struct stint_err *err);

#endif
