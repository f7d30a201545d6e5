/* SPDX-License-Identifier: MIT */
/* Finds the group that has a task, if only the id is known. It asks all groups
 * at once. An id is unique only within a group, so taking the first match could
 * change the wrong task. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "names/task_name.h"
#include "status.h"
#include "task/task.h"
#include "time/clock.h"

#define FLIGHT 250 /* groups asked at once */

/* Some groups of a cluster may be away. We wait for them for MISSING_MS, or for
 * FOUND_MS once another group has the task. */
#define MISSING_MS 3000
#define FOUND_MS   500

struct locating {
    struct stint *s;
    const char *id;
    int kept;
    const group_name *groups;
    unsigned char *heard; /* 1 for each group that has answered */
    size_t n, n_heard;
    group_name *holders; /* room for two */
    int n_holders;
    struct stint_err away;   /* an error that is worth another try */
    struct stint_err denied; /* why a group has refused to answer */
};

static void group_send(struct locating *l, size_t i, struct client_answer *to)
{
    group_name part;
    struct args a;
    parts_route(l->s, l->groups[i], l->id, part);
    args_init(&a);
    args_add_str(&a, "there");
    args_add_str(&a, l->id);
    script_call(&l->s->caller, SCRIPT_TASK_STATUS, part, &a, client_keep, to);
    args_close(&a);
}

static void group_hear(struct locating *l, size_t i,
                       const struct client_answer *a)
{
    size_t len = 0;
    if (a->reply == NULL && client_may_retry(a->err.code)) {
        l->away = a->err;
        return;
    }
    l->heard[i] = 1;
    l->n_heard++;
    if (a->reply == NULL) {
        l->denied = a->err;
        return;
    }
    reply_str(a->reply, 2, &len);
    if (l->kept ? len == 0 : !status_is_there(a->reply, 2))
        return;
    if (l->n_holders < 2)
        memcpy(l->holders[l->n_holders], l->groups[i], sizeof(group_name));
    l->n_holders++;
}

/* Asks all groups that have not answered yet. */
static void groups_ask(struct locating *l)
{
    l->away = (struct stint_err){0};
    for (size_t i = 0; i < l->n;) {
        struct client_answer answers[FLIGHT] = {0};
        size_t which[FLIGHT], n = 0;
        for (; i < l->n && n < FLIGHT; i++)
            if (!l->heard[i])
                which[n++] = i;
        for (size_t k = 0; k < n; k++)
            group_send(l, which[k], &answers[k]);
        l->s->store->ops->wait(l->s->store);
        for (size_t k = 0; k < n; k++) {
            group_hear(l, which[k], &answers[k]);
            client_reply_free(answers[k].reply);
        }
    }
}

static void locate_run(struct locating *l)
{
    int64_t begun_ms = clock_mono_ms(), wait_ms = l->s->timeout_ms;
    int cluster = store_is_cluster(l->s->store), tries = 0;
    store_hurry(l->s->store, FOUND_MS);
    do {
        groups_ask(l);
        if (cluster && wait_ms > MISSING_MS)
            wait_ms = MISSING_MS;
        if (cluster && l->n_holders > 0 && wait_ms > FOUND_MS)
            wait_ms = FOUND_MS;
    } while (l->n_heard < l->n && l->n_holders < 2 &&
             client_pause(l->s, ++tries, begun_ms + wait_ms) == 0);
    store_hurry(l->s->store, 0);
}

int status_holders(struct stint *s, const char *id, int kept,
                   group_name holders[2], struct stint_err *err)
{
    struct locating l = {.s = s, .id = id, .kept = kept, .holders = holders};
    group_name *groups = client_groups(s, &l.n, err);
    if (groups == NULL)
        return -1;
    l.groups = (const group_name *)groups;
    l.heard = calloc(l.n + 1, 1);
    if (l.heard != NULL)
        locate_run(&l);
    else
        err_set(&l.denied, STINT_NOMEM, "out of memory");
    free(l.heard);
    free(groups);
    const struct stint_err *why = l.away.code ? &l.away : &l.denied;
    int is_unsure = l.denied.code == STINT_NOMEM ||
                    (l.away.code != STINT_OK && !store_is_cluster(s->store));
    if (why->code != STINT_OK && (l.n_holders == 0 || is_unsure))
        return err_set(err, why->code, "%s", why->text);
    return l.n_holders;
}

int status_locate(struct stint *s, const char *group, const char *id,
                  group_name found, struct stint_err *err)
{
    group_name holders[2];
    if (group != NULL && !task_group_is_valid(group, strlen(group)))
        return err_set(err, STINT_NOT_FOUND, "there is no task %.128s", id);
    if (group != NULL) {
        parts_route(s, group, id, found);
        return 0;
    }
    int n = status_holders(s, id, 0, holders, err);
    if (n < 0)
        return -1;
    if (n == 0)
        return err_set(err, STINT_NOT_FOUND, "there is no task %.128s", id);
    if (n > 1)
        return err_set(err, STINT_INVALID,
                       "groups %.50s and %.50s%s have a "
                       "task %.40s: say which one is meant (--group)",
                       holders[0], holders[1], n > 2 ? " and others" : "", id);
    parts_route(s, holders[0], id, found);
    return 0;
}

static int task_find(stint *s, const char *group, const char *id,
                     group_name part, struct stint_err *err)
{
    if (status_locate(s, group, id, part, err))
        return -1;
    struct redisReply *r = status_call(s, part, "there", &id, 1, err);
    if (r == NULL)
        return -1;
    int is_there = status_is_there(r, 2);
    client_reply_free(r);
    return is_there
               ? 0
               : err_set(err, STINT_NOT_FOUND, "there is no task %.128s", id);
}

int status_find(struct stint *s, const char *group, const char *id,
                group_name part, struct stint_err *err)
{
    int rc = task_find(s, group, id, part, err);
    if (rc && parts_look_again(s, group, err))
        rc = task_find(s, group, id, part, err);
    return rc;
}
