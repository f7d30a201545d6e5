/* SPDX-License-Identifier: MIT */
/* Records declarations in the audit log, with the old and the new options. It
 * reads them before and after the change. Recording never fails, because the
 * change is done, and not every user of Redis may write the log. */
#ifndef STINT_LIB_QUEUE_AUDIT_H
#define STINT_LIB_QUEUE_AUDIT_H

#include <jansson.h>

#include "queue.h"

/* Sets *options to a new object, which is empty if there is no such task. It is
 * NULL if the handle records nothing. Errors: NOMEM, or of the call. */
int queue_audit_read(stint *s, const char *group, const char *id,
                     json_t **options, struct stint_err *err);

/* Records that `action` has changed a task whose options were `old`. With
 * `is_gone`, the task has no new options. */
void queue_audit_record(stint *s, const char *action, const char *group,
                        const char *id, json_t *old, int is_gone);

/* Calls queue_tasks, and records each declaration that has changed something. */
int queue_audited(struct queueing *q, struct stint_err *err);

#endif
