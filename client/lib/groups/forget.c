/* SPDX-License-Identifier: MIT */
/* Forgetting a group: `prune` is told a time at which every retention is over.
 * It only ever removes what has ended, so live tasks are safe whatever the
 * time. What is no task of the group's is left for last, and is such that
 * losing it to somebody who queues just then does no harm: counts, the marker
 * (the reaper puts it back) and the name (workers and queueing write it).
 *
 * Once its name is gone nobody delivers what it has to tell tasks of other groups:
 * that these wait no longer. So all is delivered first. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/client.h"
#include "handle/parts.h"
#include "links/parents.h"
#include "redis/part.h"
#include "task/task.h"

/* In ms, and its µs are below 2^53 as Lua needs it: in the year 2255. */
#define END_OF_TIME INT64_C(9007199254740)
/* Others are looked at for what they have to tell the group, if they are not more:
 * their clients and reapers tell it, too. */
#define OTHERS_MAX 100

/* Sends one command; -1: err. *n (may be NULL): the number it answers with. */
static int forget_ask(struct stint *s, const struct args *a, int64_t *n,
                      struct stint_err *err)
{
    struct client_answer answer = {0};
    script_command(&s->caller, a, client_keep, &answer);
    s->store->ops->wait(s->store);
    if (answer.reply == NULL)
        return err_set(err, answer.err.code, "%s", answer.err.text);
    if (answer.reply->type == REDIS_REPLY_ERROR) {
        err_from_reply(err, answer.reply->str, answer.reply->len);
        client_reply_free(answer.reply);
        return -1;
    }
    if (n != NULL)
        *n = answer.reply->integer;
    client_reply_free(answer.reply);
    return 0;
}

/* Calls prune once on the part `name`, at the end of time. */
static int forget_step(struct stint *s, const char *name, int64_t *moved,
                       int *more, struct stint_err *err)
{
    struct client_answer answer = {0};
    struct args a;
    args_init(&a);
    args_add_i64(&a, REAP_TASKS_MAX);
    args_add_str(&a, "0"); /* ended tasks to be kept */
    script_call_at(&s->caller, SCRIPT_PRUNE, name, END_OF_TIME, &a, client_keep,
                   &answer);
    s->store->ops->wait(s->store);
    args_close(&a);
    if (answer.reply == NULL)
        return err_set(err, answer.err.code, "%s", answer.err.text);
    *moved = reply_i64(answer.reply, 1);
    *more = reply_i64(answer.reply, 2) == 1;
    client_reply_free(answer.reply);
    return 0;
}

struct forgotten {
    int64_t retained, in_use;
};

static int forget_see(const struct stint_stats *t, void *arg)
{
    struct forgotten *f = arg;
    f->retained = t->retained;
    f->in_use = t->queued + t->unknown + t->disabled + t->assigned +
                t->running + t->waiting + t->broadcasts + t->workers;
    return 0;
}

/* `name`: of the part. */
static int forget_rest(struct stint *s, const char *name, const char *base,
                       struct stint_err *err)
{
    static const char *const kinds[] = {
        "ended",     "large",        "events",      "settings",
        "measures",  "history:hour", "history:day", "history:month",
        "functions", "breakers",     "failures"};
    enum { KINDS_N = sizeof(kinds) / sizeof(kinds[0]) };
    char key[KINDS_N][2 * STINT_NAME_LEN + 24], wake[2 * STINT_NAME_LEN + 24];
    struct args a;
    script_wake_key(&s->caller, wake, sizeof(wake), name, NULL);
    args_init(&a);
    args_add_str(&a, "UNLINK");
    args_add_str(&a, wake);
    for (int i = 0; i < KINDS_N; i++) {
        snprintf(key[i], sizeof(key[i]), "%s:%s", base, kinds[i]);
        args_add_str(&a, key[i]);
    }
    int rc = forget_ask(s, &a, NULL, err);
    args_close(&a);
    return rc;
}

/* The fleet forgets the name; who queues to it registers it anew. */
static int forget_name(struct stint *s, const char *group,
                       struct stint_err *err)
{
    char groups[STINT_NAME_LEN + 24];
    struct args a;
    struct group_known *row = parts_row(s, group);
    snprintf(groups, sizeof(groups), "{%s}:groups", s->caller.base);
    args_init(&a);
    args_add_str(&a, "ZREM");
    args_add_str(&a, groups);
    args_add_str(&a, group);
    int rc = forget_ask(s, &a, NULL, err);
    args_close(&a);
    if (row != NULL)
        row->registered = 0;
    return rc;
}

/* Ended tasks of a part, in bounded steps; all of them are added to *n. */
static int forget_part(struct stint *s, const char *name, int64_t retained,
                       uint64_t *n, struct stint_err *err)
{
    int64_t moved = 0;
    int more = 1;
    s->caller.lacks[SCRIPT_PRUNE] = 1; /* forget_step does not try again */
    /* Ids kept without a task are not among `retained`. */
    for (int64_t steps = 4 * retained / REAP_TASKS_MAX + 4000;
         more && steps > 0; steps--) {
        if (forget_step(s, name, &moved, &more, err))
            return -1;
        *n += (uint64_t)moved;
    }
    return 0;
}

/* Of each of `parts` parts: what has ended, or (`rest`) what is no task. */
static int forget_parts(struct stint *s, const char *group, int parts, int rest,
                        int64_t retained, uint64_t *n, struct stint_err *err)
{
    char name[STINT_NAME_LEN + 1], base[2 * STINT_NAME_LEN + 16];
    int rc = 0;
    for (int k = 0; k < parts && rc == 0; k++) {
        part_name(name, group, k);
        snprintf(base, sizeof(base), "{%s:%s}", s->caller.base, name);
        rc = rest ? forget_rest(s, name, base, err)
                  : forget_part(s, name, retained, n, err);
    }
    return rc;
}

/* ---- News -------------------------------------------------------------------- */

static void group_deliver(struct stint *s, const char *group)
{
    for (int k = 0; k < parts_of(s, group); k++) {
        group_name part;
        part_name(part, group, k);
        parents_deliver(s, part);
    }
}

/* 1: a part has still to tell somebody something, or (with_batches) may have to
 * for a batch; 0, or -1 and err. */
static int group_is_telling(struct stint *s, const char *group,
                            int with_batches, struct stint_err *err)
{
    int64_t n = 0;
    for (int k = 0; k < parts_of(s, group) && n == 0; k++) {
        static const char *const kinds[] = {"messages", "endings", "batches",
                                            "batched"};
        char key[4][2 * STINT_NAME_LEN + 24];
        group_name part;
        struct args a;
        part_name(part, group, k);
        args_init(&a);
        args_add_str(&a, "EXISTS");
        for (int i = 0; i < (with_batches ? 4 : 2); i++) {
            snprintf(key[i], sizeof(key[i]), "{%s:%s}:%s", s->caller.base, part,
                     kinds[i]);
            args_add_str(&a, key[i]);
        }
        int rc = forget_ask(s, &a, &n, err);
        args_close(&a);
        if (rc)
            return -1;
    }
    return n > 0;
}

/* What others have to tell it comes first: it may have to answer. */
static int forget_news(struct stint *s, const char *group,
                       struct stint_err *err)
{
    size_t n = 0;
    group_name *groups = client_groups(s, &n, err);
    if (groups == NULL)
        return -1;
    for (size_t i = 0; i < n && n <= OTHERS_MAX; i++)
        if (strcmp(groups[i], group) != 0)
            group_deliver(s, groups[i]);
    free(groups);
    group_deliver(s, group);
    int is = group_is_telling(s, group, 0, err);
    return is <= 0
               ? is
               : err_set(
                     err, STINT_STATE,
                     "group %.60s has yet to tell children how their parents "
                     "ended: try again when a worker or the broker has done so",
                     group);
}

int stint_forget_group(stint *s, const char *group, uint64_t *n,
                       struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    struct forgotten f = {0};
    uint64_t total = 0;
    if (group == NULL || !task_group_is_valid(group, strlen(group)))
        return err_set(err, STINT_INVALID,
                       "that is not a valid name of a group");
    if (parts_refresh(s, group, err) < 0 || forget_news(s, group, err) ||
        stint_stats(s, group, forget_see, &f, err) ||
        forget_parts(s, group, parts_of(s, group), 0, f.retained, &total, err))
        return -1;
    if (n != NULL)
        *n = total;
    if (stint_stats(s, group, forget_see, &f, err))
        return -1;
    if (f.in_use > 0 || f.retained > 0)
        return 0;
    int is_telling = group_is_telling(s, group, 1, err);
    if (is_telling != 0)
        return is_telling < 0 ? -1 : 0;
    /* Those that it had before have counted, too. It may hold messages: then it
     * keeps its parts. */
    int parts = parts_counted(s, group, err);
    struct stint_err held = {0};
    if (parts_of(s, group) > 1 && stint_set_parts(s, group, 1, &held) &&
        held.code != STINT_STATE)
        return err_set(err, held.code, "%s", held.text);
    return parts < 0 || forget_parts(s, group, parts, 1, 0, NULL, err) ||
                   forget_name(s, group, err)
               ? -1
               : 0;
}
