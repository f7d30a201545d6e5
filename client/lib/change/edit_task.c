/* SPDX-License-Identifier: MIT */
/* Changes some options of a task. It reads the task, edits it, and writes it
 * back. If somebody else has changed the task in between, it begins again. */
#include <string.h>

#include "change_task.h"
#include "err.h"
#include "handle/audit.h"
#include "handle/parts.h"
#include "look/status.h"
#include "names/task_name.h"
#include "task/task_edit.h"
#include "task/unique_key.h"
#include "time/clock.h"

enum { EDIT_UNCHANGED, EDIT_CHANGED, EDIT_STALE };

struct edit {
    struct stint *s;
    const char *id;
    group_name part; /* the part that has the task */
    json_t *changes;
    struct stint_errors *errors;
};

/* Calls the verb edit_task, and closes the arguments. */
static struct redisReply *edit_call(const struct edit *e, struct args *args,
                                    struct stint_err *err)
{
    struct stint_err why = {0};
    struct redisReply *r =
        client_call(e->s, SCRIPT_EDIT_TASK, e->part, args, &why);
    args_close(args);
    if (r == NULL && why.code == STINT_NOT_FOUND)
        err_set(err, why.code, "there is no task %.128s", e->id);
    else if (r == NULL)
        err_set(err, why.code, "%s", why.text);
    return r;
}

static int edit_write(const struct edit *e, const char *version,
                      const stint_task *t, struct stint_err *err)
{
    char mark[CHANGE_MARK_CAP];
    struct args args;
    size_t len;
    change_mark(mark);
    args_init(&args);
    args_add_str(&args, e->id);
    args_add_str(&args, version);
    args_add_str(&args, mark);
    args_add_i64(&args, json_object_get(e->changes, "start_time") != NULL);
    args_add_str(&args, t->start);
    args_add_str(&args, t->stop);
    args_add_str(&args, t->rules);
    args_add(&args, t->text, t->text_len);
    struct redisReply *r = edit_call(e, &args, err);
    if (r == NULL)
        return -1;
    const char *word = reply_str(r, 1, &len);
    int rc = strcmp(word, "STALE") == 0     ? EDIT_STALE
             : strcmp(word, "CHANGED") == 0 ? EDIT_CHANGED
                                            : EDIT_UNCHANGED;
    client_reply_free(r);
    return rc;
}

/* If the unique key was made from the arguments, this makes it anew from the
 * edited ones. r has the task as it was read. */
static int edit_follow_key(const struct edit *e, const struct redisReply *r,
                           stint_task *t, struct stint_err *err)
{
    char key[41];
    size_t len;
    const char *old = strstr(reply_str(r, 2, &len), " unique=");
    if (old == NULL || (json_object_get(e->changes, "args") == NULL &&
                        json_object_get(e->changes, "vars") == NULL))
        return 0;
    int rc = unique_key_follow(key, old + strlen(" unique="),
                               reply_str(r, 3, &len), t->text, err);
    return rc > 0 ? task_note_key(t, key, err) : rc;
}

static int edit_try(const struct edit *e, struct stint_err *err)
{
    struct args args;
    size_t len;
    int rc = -1;
    args_init(&args);
    args_add_str(&args, e->id);
    struct redisReply *r = edit_call(e, &args, err);
    if (r == NULL)
        return -1;
    stint_task *t =
        task_edit(e->id, reply_str(r, 2, &len), reply_str(r, 3, &len),
                  e->changes, e->errors, err);
    if (t != NULL) {
        /* The start is computed as for a declared task: the next match of its
         * cronline. */
        t->is_declared = 1;
        if (task_cron_start(t, reply_i64(r, 0) / 1000, err) == 0 &&
            edit_follow_key(e, r, t, err) == 0)
            rc = edit_write(e, reply_str(r, 1, &len), t, err);
    }
    stint_task_free(t);
    client_reply_free(r);
    return rc;
}

static int edit_run(struct edit *e, const char *group, struct stint_err *err)
{
    int64_t until_ms = clock_mono_ms() + e->s->timeout_ms;
    if (status_locate(e->s, group, e->id, e->part, err))
        return -1;
    for (int tries = 1;; tries++) {
        int rc = edit_try(e, err);
        if (rc != EDIT_STALE)
            return rc;
        if (client_pause(e->s, tries, until_ms))
            return err_set(err, STINT_BUSY,
                           "other clients keep changing the task");
    }
}

int stint_edit_task(stint *s, const char *group, const char *id,
                    const char *json, struct stint_errors *errors,
                    struct stint_err *err)
{
    ERR_OWN(err);
    struct stint_errors own;
    struct edit e = {.s = s, .id = id, .errors = errors ? errors : &own};
    e.errors->n = 0;
    if (s == NULL || id == NULL || json == NULL)
        return err_null(err, "s, id, json");
    group_name named;
    task_ref_split(&group, &e.id, named);
    e.changes = task_edit_read(json, e.errors, err);
    if (e.changes == NULL)
        return -1;
    int rc = edit_run(&e, group, err);
    if (rc < 0 && parts_look_again(s, group, err))
        rc = edit_run(&e, group, err);
    json_decref(e.changes);
    if (rc > 0)
        audit_change(
            s, rc,
            (struct audited){"edit", "tasks", e.id, e.part, .n_tasks = 1});
    return rc;
}
