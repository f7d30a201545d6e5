/* SPDX-License-Identifier: MIT */
/* Sends a signal to a task. Each signal has a key, so that a repeated call
 * does not signal twice. */
#include <stdlib.h>
#include <string.h>

#include "change_task.h"
#include "err.h"
#include "handle/parts.h"
#include "look/status.h"
#include "task/step_value.h"

static int signal_send(stint *s, const char *group, const char *id,
                       const struct args *args, struct stint_err *err)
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
    client_reply_free(r);
    return what;
}

int stint_signal_task(stint *s, const char *group, const char *id,
                      const char *data, const char *key, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL)
        return err_null(err, "s, id");
    if (data != NULL && step_value_check(STEP_SIGNAL, data, strlen(data), err))
        return -1;
    if (data == NULL || data[strspn(data, " \t\r\n")] == 'n')
        data = "true"; /* to a run, null means that no signal came */
    struct keyring keys;
    if (task_keys_load(&keys, err))
        return -1;
    char *text = step_value_encode(&keys, STEP_SIGNAL, id, data, strlen(data));
    keyring_close(&keys);
    if (text == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    struct change_order random;
    struct args args;
    change_mark(&random);
    args_init(&args);
    args_add_str(&args, id);
    args_add_str(&args, key != NULL ? key : random.mark);
    args_add_str(&args, text);
    int rc = signal_send(s, group, id, &args, err);
    if (rc < 0 && parts_look_again(s, group, err))
        rc = signal_send(s, group, id, &args, err);
    args_close(&args);
    free(text);
    return rc;
}
