/* SPDX-License-Identifier: MIT */
/* Sends a signal to a task. Each signal has a key, so that a repeated call
 * does not signal twice. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "change_named.h"
#include "change_task.h"
#include "err.h"
#include "handle/audit.h"
#include "handle/parts.h"
#include "look/status.h"
#include "names/task_name.h"
#include "task/journal.h"
#include "task/step_value.h"

static int signal_send(stint *s, const char *group, const char *id,
                       const struct args *args, char *awaited,
                       struct stint_err *err)
{
    group_name in;
    struct stint_err why = {0};
    size_t len;
    if (status_locate(s, group, id, in, err))
        return -1;
    struct redisReply *r = client_call(s, SCRIPT_SIGNAL_TASK, in, args, &why);
    if (r == NULL && why.code == STINT_NOT_FOUND)
        return err_set(err, why.code, "there is no task %.128s", id);
    if (r == NULL)
        return err_set(err, why.code, "%s", why.text);
    const char *word = reply_str(r, 1, &len);
    int what = strcmp(word, "WOKEN") == 0  ? STINT_SIGNAL_WOKEN
               : strcmp(word, "KEPT") == 0 ? STINT_SIGNAL_KEPT
                                           : STINT_SIGNAL_AGAIN;
    snprintf(awaited, STINT_STEP_NAME_LEN + 1, "%s", reply_str(r, 2, &len));
    client_reply_free(r);
    if (what != STINT_SIGNAL_AGAIN)
        audit_change(s, 0,
                     (struct audited){"signal", "tasks", id, in, .n_tasks = 1});
    return what;
}

/* Returns the data as Redis keeps it. The caller frees it. */
static char *data_encode(const char *id, const char *data,
                         struct stint_err *err)
{
    struct keyring keys;
    if (data != NULL && step_value_check(STEP_SIGNAL, data, strlen(data), err))
        return NULL;
    if (data == NULL)
        data = "true";
    if (task_keys_load(&keys, err))
        return NULL;
    char *text = step_value_encode(&keys, STEP_SIGNAL, id, data, strlen(data));
    keyring_close(&keys);
    if (text == NULL)
        err_set(err, STINT_NOMEM, "out of memory");
    return text;
}

int stint_private_signal(stint *s, const char *group, const char *id,
                         const char *name, const char *step, const char *data,
                         const char *key, char *awaited, struct stint_err *err)
{
    ERR_OWN(err);
    char other[STINT_STEP_NAME_LEN + 1] = "";
    if (s == NULL || id == NULL)
        return err_null(err, "s, id");
    group_name named;
    task_ref_split(&group, &id, named);
    if (name != NULL &&
        (!journal_name_is_valid(name, strlen(name)) ||
         strlen(name) > STEP_NAME_BYTES_MAX || strchr(name, '#')))
        return err_set(err, STINT_INVALID,
                       "name: must be 1 to %d bytes without # and control "
                       "characters",
                       STEP_NAME_BYTES_MAX);
    char *text = data_encode(id, data, err);
    if (text == NULL)
        return -1;
    char mark[CHANGE_MARK_CAP];
    struct args args;
    change_mark(mark);
    args_init(&args);
    args_add_str(&args, id);
    args_add_str(&args, key != NULL ? key : mark);
    args_add_str(&args, text);
    args_add_str(&args, name != NULL ? name : "");
    if (step != NULL)
        args_add_str(&args, step);
    int rc = signal_send(s, group, id, &args, other, err);
    if (rc < 0 && parts_look_again(s, group, err))
        rc = signal_send(s, group, id, &args, other, err);
    args_close(&args);
    free(text);
    if (awaited != NULL)
        snprintf(awaited, sizeof(other), "%s",
                 name == NULL || strcmp(name, other) != 0 ? other : "");
    return rc;
}

int stint_signal_named(stint *s, const char *group, const char *id,
                       const char *name, const char *data, const char *key,
                       char *awaited, struct stint_err *err)
{
    return stint_private_signal(s, group, id, name, NULL, data, key, awaited,
                                err);
}

int stint_signal_task(stint *s, const char *group, const char *id,
                      const char *data, const char *key, struct stint_err *err)
{
    return stint_signal_named(s, group, id, NULL, data, key, NULL, err);
}
