/* SPDX-License-Identifier: MIT */
#include "requeue_children.h"

#include <stdio.h>
#include <string.h>

#include "err.h"

enum {
    CALLER_CAP = TASK_REF_CAP + 32, /* PART/ID@LIFE.CALL */
    DEPTH_MAX = 100                 /* workflows above one child */
};

/* Appends the value that follows `key` in the record. */
static void field_append(char to[static CALLER_CAP], const char *record,
                         const char *key)
{
    const char *at = strstr(record, key), *value = at ? at + strlen(key) : "";
    size_t len = strlen(to);
    snprintf(to + len, CALLER_CAP - len, "%.*s", (int)strcspn(value, " "),
             value);
}

/* Returns what one workflow says of its call, and replaces `caller` by the one to
 * ask next. */
static int workflow_ask(stint *s, char caller[static CALLER_CAP],
                        struct stint_err *err)
{
    group_name part, group;
    struct args args;
    size_t len;
    char *call = strchr(caller, '@');
    *call++ = '\0';
    args_init(&args);
    args_add_str(&args, requeue_split(caller, part, group));
    args_add_str(&args, "child");
    args_add_str(&args, call);
    struct redisReply *r = client_call(s, SCRIPT_WHY, part, &args, err);
    args_close(&args);
    if (r == NULL)
        return -1;
    int fate = strcmp(reply_str(r, 1, &len), "LONE") ? CHILD_OPEN : CHILD_LONE;
    snprintf(caller, CALLER_CAP, "%s", reply_str(r, 2, &len));
    client_reply_free(r);
    return fate;
}

static int fate_find(const struct requeueing *q, char caller[static CALLER_CAP],
                     int is_completed, int is_detached, struct stint_err *err)
{
    int restarts =
        q->order->reset || is_completed ? requeue_restarts(q, caller, err) : 0;
    if (restarts != 0)
        return restarts < 0 ? -1 : CHILD_REPLACED;
    if (is_completed || is_detached)
        return CHILD_OPEN;
    int fate = CHILD_OPEN;
    for (int i = 0; i < DEPTH_MAX && fate == CHILD_OPEN && strchr(caller, '@');
         i++)
        fate = workflow_ask(q->s, caller, err);
    return fate;
}

int requeue_child_fate(const struct requeueing *q, const char *record,
                       struct stint_err *err)
{
    char caller[CALLER_CAP] = "", key[CALLER_CAP + 16];
    field_append(caller, record, " caller=");
    field_append(caller, record, " callrest=");
    if (*caller == '\0')
        return CHILD_OPEN;
    int is_completed = record_is_completed(record);
    int is_detached = strstr(record, " detached=") != NULL;
    snprintf(key, sizeof(key), "%d%d %s", is_completed, is_detached, caller);
    const json_t *known = json_object_get(q->fates, key);
    if (known != NULL)
        return (int)json_integer_value(known);
    int fate = fate_find(q, caller, is_completed, is_detached, err);
    if (fate >= 0 &&
        json_object_set_new_nocheck(q->fates, key, json_integer(fate)))
        return err_set(err, STINT_NOMEM, "out of memory");
    return fate;
}
