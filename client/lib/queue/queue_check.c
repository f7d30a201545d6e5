/* SPDX-License-Identifier: MIT */
/* The first step of queueing. Each task was checked by itself when it was made
 * (task/task_fields.c); this is what takes a look at Redis: can it keep the
 * durability that is asked for, and when does a cronline match first?
 *
 * Durability 2 is Redis's own work: with appendfsync always it answers when the
 * call is on its disk. In a cluster CONFIG GET goes to all primaries, which
 * must be set up alike. */
#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/ask.h"
#include "queue.h"

/* UNKNOWN would mean that the tasks may be queued. */
static int unanswered(const struct stint_err *why, struct stint_err *err)
{
    return err_set(err,
                   why->code == STINT_UNKNOWN ? STINT_UNREACHABLE : why->code,
                   "%s", why->text);
}

/* Refuses what INFO shows to be wrong. A user need not have the right to it. */
static int file_check(struct stint *s, struct stint_err *err)
{
    struct stint_err why = {0};
    struct redisReply *r = ask_server(s, "INFO", "persistence", NULL, &why);
    if (r == NULL && why.code != STINT_REDIS)
        return unanswered(&why, err);
    enum info_aof aof = info_aof(r != NULL && r->str != NULL ? r->str : "");
    client_reply_free(r);
    if (aof == INFO_AOF_OFF)
        return err_set(
            err, STINT_INVALID,
            "durability: Redis has no append-only file (appendonly no)");
    if (aof == INFO_AOF_WAITING)
        return err_set(
            err, STINT_INVALID,
            "durability: Redis's append-only file waits for a rewrite "
            "that has failed");
    return 0;
}

/* Reads a setting that `level` needs. Returns 1 if Redis hides it and the URL
 * states that level, so that there is nothing to check. -1: err. */
static int setting_get(struct stint *s, int level, const char *name,
                       char value[SETTING_CAP], struct stint_err *err)
{
    const struct url_facts *url = &s->learnt->url;
    struct stint_err why = {0};
    int rc = ask_setting(s, name, value, &why);
    if (rc != 0)
        return rc > 0 ? 0 : unanswered(&why, err);
    if (ask_differs(&why))
        return err_set(
            err, STINT_INVALID,
            "durability: Redis does not let us see its setting %s: %.150s",
            name, why.text);
    if (!url->states_level)
        return err_set(
            err, STINT_INVALID,
            "durability: Redis does not let us see its setting %s "
            "(CONFIG GET); state its level by server_durability in the URL",
            name);
    return url->level >= level
               ? 1
               : err_set(
                     err, STINT_INVALID,
                     "durability: server_durability states that Redis keeps "
                     "only level %d",
                     url->level);
}

static int disk_check(struct stint *s, struct stint_err *err)
{
    char value[SETTING_CAP];
    int rc =
        file_check(s, err) ? -1 : setting_get(s, 2, "appendonly", value, err);
    if (rc == 0 && strcmp(value, "yes") != 0)
        return err_set(err, STINT_INVALID,
                       "durability: Redis has no "
                       "append-only file (appendonly %.20s)",
                       value);
    if (rc == 0)
        rc = setting_get(s, 2, "appendfsync", value, err);
    if (rc == 0 && strcmp(value, "always") != 0)
        return err_set(err, STINT_INVALID,
                       "durability: Redis does not sync "
                       "each write (appendfsync is %.20s, not always)",
                       value);
    return rc < 0 ? -1 : 0;
}

static int durability_check(struct stint *s, const struct durability *d,
                            struct stint_err *err)
{
    char value[SETTING_CAP];
    if (d->level >= 2 && disk_check(s, err))
        return -1;
    if (d->level < 3)
        return 0;
    int rc = setting_get(s, 3, "min-replicas-to-write", value, err);
    if (rc == 0 && strtol(value, NULL, 10) < 1)
        return err_set(err, STINT_INVALID,
                       "durability: Redis takes writes "
                       "without replicas (min-replicas-to-write is 0)");
    return rc < 0 ? -1 : 0;
}

struct durability queue_durability(stint_task *const *tasks, size_t n)
{
    struct durability most = {1, 0};
    for (size_t i = 0; i < n; i++) {
        const struct durability *d = &tasks[i]->durability;
        most.level = d->level > most.level ? d->level : most.level;
        most.replicas =
            d->replicas > most.replicas ? d->replicas : most.replicas;
    }
    return most;
}

/* Sets the first run of tasks with a cronline. A declaration needs that only if it
 * changes something. */
static int first_runs_set(struct queueing *q, struct stint_err *err)
{
    int64_t now_ms = 0;
    for (size_t i = 0; i < q->n; i++) {
        if (q->tasks[i]->cronline == NULL || q->tasks[i]->is_declared)
            continue;
        if (now_ms == 0)
            now_ms = client_redis_now_ms(q->s, err);
        if (now_ms < 0 || task_cron_start(q->tasks[i], now_ms, err)) {
            q->is_refused = err->code == STINT_INVALID;
            q->bad = i;
            return -1;
        }
    }
    return 0;
}

int queue_check_durability(struct queueing *q, struct stint_err *err)
{
    q->durability = queue_durability(q->tasks, q->n);
    return durability_check(q->s, &q->durability, err);
}

int queue_check(struct queueing *q, struct stint_err *err)
{
    return queue_check_durability(q, err) ? -1 : first_runs_set(q, err);
}
