/* SPDX-License-Identifier: MIT */
#include "outbox.h"

#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/client.h"
#include "handle/parts.h"

enum { PAUSED = 1, FIRST_ROW = 2, ROW = 3 };

static int group_report(stint *s, const char *group, outbox_report_fn fn,
                        void *arg, struct stint_err *err)
{
    struct args a;
    args_init(&a);
    struct redisReply *r = client_call(s, SCRIPT_OUTBOXES, group, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    size_t len;
    for (size_t i = FIRST_ROW; i + ROW <= reply_n(r); i += ROW)
        fn(&(struct outbox_report){.group = group,
                                   .is_paused = reply_i64(r, PAUSED) != 0,
                                   .is_relayed = reply_i64(r, i) != 0,
                                   .keys = reply_str(r, i + 1, &len),
                                   .error = reply_str(r, i + 2, &len)},
           arg);
    client_reply_free(r);
    return 0;
}

int stint_private_outboxes(stint *s, const char *group, outbox_report_fn fn,
                           void *arg, struct stint_err *err)
{
    size_t n = 0;
    group_name *groups = client_groups_wanted(s, group, &n, err);
    int rc = groups != NULL ? 0 : -1;
    for (size_t i = 0; rc == 0 && i < n; i++)
        rc = group_report(s, groups[i], fn, arg, err);
    free(groups);
    return rc;
}

static void report_count(const struct outbox_report *o, void *n)
{
    (void)o;
    ++*(size_t *)n;
}

/* Adds to *n_found how many databases the group has. */
static int group_change(stint *s, const char *group, const char *change,
                        size_t *n_found, struct stint_err *err)
{
    size_t before = *n_found;
    if (group_report(s, group, report_count, n_found, err))
        return -1;
    if (*n_found == before)
        return 0;
    struct args a;
    args_init(&a);
    args_add_str(&a, change);
    struct redisReply *r = client_call(s, SCRIPT_CHANGE_OUTBOX, group, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    client_reply_free(r);
    return 0;
}

/* Forgets which databases have got rows, and adds their number to *n_found. */
static int databases_forget(stint *s, size_t *n_found, struct stint_err *err)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, "forget");
    args_add_str(&a, "outbox");
    struct redisReply *r = client_call(s, SCRIPT_FLEET_NOTICE, NULL, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    *n_found += (size_t)reply_i64(r, 1);
    client_reply_free(r);
    return 0;
}

int stint_private_change_outbox(stint *s, const char *group, const char *change,
                                struct stint_err *err)
{
    size_t n = 0, n_found = 0;
    group_name *groups = client_groups_wanted(s, group, &n, err);
    int rc = groups != NULL ? 0 : -1;
    for (size_t i = 0; rc == 0 && i < n; i++)
        rc = group_change(s, groups[i], change, &n_found, err);
    free(groups);
    if (rc == 0 && strcmp(change, "forget") == 0)
        rc = databases_forget(s, &n_found, err);
    if (rc == 0 && n_found == 0)
        return err_set(err, STINT_NOT_FOUND,
                       "no worker has reported an outbox");
    return rc;
}
