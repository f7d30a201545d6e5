/* SPDX-License-Identifier: MIT */
#include "queue_audit.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "look/status.h"
#include "task/audit_entry.h"
#include "text/json_text.h"
#include "text/sha1.h"
#include "text/time_text.h"

/* ---- The options of a task ------------------------------------------------ */

/* The log says only whether arguments differ, so a digest stands for them. */
static int digest_put(json_t *o, const char *name, const json_t *v)
{
    char digest[41];
    char *text =
        v != NULL ? json_write(v, JSON_SORT_KEYS | JSON_ENCODE_ANY) : NULL;
    if (text == NULL)
        return v != NULL;
    sha1_hex(text, strlen(text), digest);
    free(text);
    return json_object_set_new(o, name, json_string(digest));
}

static int time_put(json_t *o, const char *name, int64_t ms)
{
    char text[TIME_TEXT_LEN];
    return ms != 0 &&
           json_object_set_new(o, name, json_string(time_text_write(ms, text)));
}

static int member_copy(json_t *o, const char *name, const json_t *from)
{
    json_t *v = json_object_get(from, name);
    return v != NULL && json_object_set(o, name, v);
}

/* NULL: out of memory. */
static json_t *options_make(const char *group, const json_t *task,
                            const struct task_state *st, const char *record)
{
    json_error_t why;
    const json_t *sealed = json_object_get(task, "sealed");
    char *text = task_options_write(task, st, record, strlen(record));
    json_t *o = text != NULL ? json_read(text, strlen(text), 0, &why) : NULL;
    free(text);
    if (o == NULL || member_copy(o, "function", task) ||
        member_copy(o, "task_name", task) ||
        json_object_set_new(o, "group_name", json_string(group)) ||
        json_object_set_new(o, "status", json_string(st->status)) ||
        digest_put(o, "args",
                   sealed ? sealed : json_object_get(task, "args")) ||
        digest_put(o, "vars", json_object_get(task, "vars")) ||
        time_put(o, "start_time", st->begin_ms) ||
        time_put(o, "stop_time", st->expire_ms) ||
        time_put(o, "next_run_time", st->next_ms)) {
        json_decref(o);
        return NULL;
    }
    return o;
}

int queue_audit_read(stint *s, const char *group, const char *id,
                     json_t **options, struct stint_err *err)
{
    struct task_state st;
    size_t len, record_len;
    *options = NULL;
    if (s->learnt->audit_as[0] == '\0')
        return 0;
    struct redisReply *r = queue_stored_read(s, group, id, err);
    if (r == NULL)
        return -1;
    const char *record = reply_str(r, 1, &record_len);
    const char *text = reply_str(r, 2, &len);
    json_t *task = task_text_load(text, len);
    *options = task != NULL && task_state_decode(&st, record, record_len) == 0
                   ? options_make(group, task, &st, record)
                   : json_object();
    json_decref(task);
    client_reply_free(r);
    return *options != NULL ? 0 : err_set(err, STINT_NOMEM, "out of memory");
}

/* ---- Recording ------------------------------------------------------------ */

void queue_audit_record(stint *s, const char *action, const char *group,
                        const char *id, json_t *old, int is_gone)
{
    char path[STINT_ID_LEN + 8];
    struct stint_err ignored = {0};
    json_t *now = NULL;
    if (old == NULL)
        return;
    if (is_gone)
        now = json_object();
    else if (queue_audit_read(s, group, id, &now, &ignored))
        return;
    snprintf(path, sizeof(path), "/tasks/%s", id);
    json_t *entry = audit_entry_new(s->learnt->audit_as, action, path, group);
    json_object_set_new(entry, "tasks", json_integer(1));
    audit_entry_put_changes(entry, old, now, NULL, NULL);
    char *text = entry != NULL ? json_dumps(entry, JSON_COMPACT) : NULL;
    int rc = text != NULL ? stint_add_audit(s, text, &ignored) : -1;
    (void)rc;
    free(text);
    json_decref(entry);
    json_decref(now);
}

int queue_audited(struct queueing *q, struct stint_err *err)
{
    json_t **old = calloc(q->n, sizeof(json_t *));
    int rc = old != NULL ? 0 : err_set(err, STINT_NOMEM, "out of memory");
    for (size_t i = 0; i < q->n && rc == 0; i++)
        if (q->tasks[i]->is_declared)
            rc = queue_audit_read(q->s, q->tasks[i]->group, q->tasks[i]->id,
                                  &old[i], err);
    if (rc == 0)
        rc = queue_tasks(q, err);
    for (size_t i = 0; old != NULL && i < q->n; i++) {
        const stint_task *t = q->tasks[i];
        if (old[i] != NULL && (rc >= 0 || i < q->done) &&
            strcmp(stint_task_declared(t), "unchanged") != 0)
            queue_audit_record(q->s, "declare", t->group, t->id, old[i], 0);
        json_decref(old[i]);
    }
    free(old);
    return rc;
}
