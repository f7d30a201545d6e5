/* SPDX-License-Identifier: MIT */
#include "batch_join.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "parents.h"
#include "redis/url/conf.h"
#include "task/task.h"
#include "time/clock.h"

#define HOME_NAMED_MS 1000

/* A unique key may look like a rule, but no blank is in front of it. */
const char *batch_rule(const char *rules, const char *key)
{
    const char *at = strstr(rules, key);
    while (at != NULL && at > rules && at[-1] != ' ')
        at = strstr(at + 1, key);
    return at;
}

/* Reapers visit the groups that the fleet knows. A Redis that lost writes may
 * have forgotten the home of batches, and no worker need serve that group. */
static int home_register(struct stint *s, struct stint_err *err)
{
    struct group_known *row = parts_row(s, BATCH_HOME);
    if (row == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (clock_mono_ms() >= s->learnt->home_until_ms) {
        s->learnt->home_until_ms = clock_mono_ms() + HOME_NAMED_MS;
        row->registered = 0;
    }
    return client_register(s, BATCH_HOME, err);
}

static struct redisReply *join_call(struct stint *s, const struct args *a,
                                    struct stint_err *err)
{
    size_t len;
    if (home_register(s, err))
        return NULL;
    struct redisReply *r =
        client_call(s, SCRIPT_JOIN_BATCH, BATCH_HOME, a, err);
    if (r != NULL && home_register(s, err)) { /* it may have waited for Redis */
        client_reply_free(r);
        return NULL;
    }
    if (reply_n(r) <= 2)
        return r;
    for (size_t i = 2; i < reply_n(r); i++)
        parents_deliver(s, reply_str(r, i, &len));
    client_reply_free(r);
    return client_call(s, SCRIPT_JOIN_BATCH, BATCH_HOME, a, err);
}

int batch_join(struct stint *s, const char *part,
               const stint_task *const *tasks, size_t n, const char *head,
               char **tickets, struct stint_err *err)
{
    struct args a;
    size_t n_named = 0, len;
    *tickets = NULL;
    args_init(&a);
    for (size_t i = 0; i < n; i++) {
        const char *rules = tasks[i]->rules;
        if (i > 0 && strcmp(rules, tasks[i - 1]->rules) == 0)
            continue;
        for (int k = 0; k < 2; k++) {
            const char *rule = batch_rule(rules, k ? "behind=" : "batch=");
            if (rule != NULL && n_named++ == 0) {
                args_add_str(&a, part);
                args_add_i64(&a, s->is_run || conf_is_of_run());
            }
            if (rule != NULL)
                args_add(&a, rule, strcspn(rule, " "));
        }
    }
    struct redisReply *r = n_named > 0 ? join_call(s, &a, err) : NULL;
    args_close(&a);
    if (r == NULL)
        return n_named > 0 ? -1 : 0;
    const char *text = reply_str(r, 1, &len);
    len += strlen(head) + 1;
    *tickets = malloc(len);
    if (*tickets != NULL)
        snprintf(*tickets, len, "%s%s", head, text);
    client_reply_free(r);
    return *tickets != NULL ? 0 : err_set(err, STINT_NOMEM, "out of memory");
}
