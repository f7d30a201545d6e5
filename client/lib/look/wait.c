/* SPDX-License-Identifier: MIT */
/* Waits for tasks to end. It looks at those that have not ended, watches the
 * last of them, and sleeps until one of these ends. Once the group of a task is
 * known, it is looked for only there. All groups are asked for the first chunk
 * of ids, because several may have the same id. For all ids that would take too
 * long, so the first group that has a later one counts. */
#include "wait.h"

#include <hiredis/hiredis.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "names/task_name.h"
#include "redis/part.h"
#include "status.h"
#include "time/clock.h"

#define LOOK_MS 1000
/* The longest time until on_end hears of a task that is not watched. */
#define UNWATCHED_MS 5000
#define WAIT_S_MAX   1e12 /* A longer timeout means no limit. */

enum { WAIT_LOST = -1, WAIT_ENDED = -2 };

static const char GONE[] = "GONE"; /* the status of a task deleted meanwhile */

struct waiting {
    stint *s;
    struct watch *watch;
    const char *const *ids;
    size_t n, ended, not_completed;
    /* For each task, the index of its group, or WAIT_LOST or WAIT_ENDED. */
    int *where;
    /* As `where` for the first n_checked ids, but it stays when the task has
     * ended. */
    int holder[CHUNK_TASKS_MAX];
    size_t n_checked;
    size_t twice; /* The index plus 1 of an id that two groups have, or 0. */
    int second;
    unsigned short *slots; /* part_slot of each */
    group_name *groups;
    size_t n_groups;
    /* A plain ID is looked for only in the first n_common groups. */
    size_t n_common;
    int *named;          /* index of the GROUP of GROUP/ID, or -1 */
    stint_end_fn on_end; /* may be NULL */
    void *arg;
    group_name *parts; /* It gets the part of each task, and may be NULL. */
    const char *lost;  /* a missing id, at which `n` was cut, or NULL */
    int64_t limit_ms;  /* The time limit of a look: see client_limit. */
};

static void wait_end(struct waiting *w, size_t id, const char *status)
{
    if (w->parts != NULL)
        parts_route(w->s, w->groups[w->where[id]], w->ids[id], w->parts[id]);
    w->where[id] = WAIT_ENDED;
    w->ended++;
    w->not_completed += strcmp(status, "COMPLETED") != 0;
    if (w->on_end != NULL)
        w->on_end(id, status, w->arg);
}

static void wait_hear(struct waiting *w, size_t id, int group,
                      const struct redisReply *r, size_t at)
{
    struct task_state st;
    size_t len, task_len;
    const char *text = reply_str(r, at, &len);
    reply_str(r, at + 1, &task_len);
    if (task_len == 0 && (w->where[id] == WAIT_LOST ||
                          (id < w->n_checked && w->holder[id] != group)))
        return;
    if (id < w->n_checked && w->holder[id] != WAIT_LOST &&
        w->holder[id] != group) {
        w->twice = id + 1;
        w->second = group;
        return;
    }
    if (id < w->n_checked)
        w->holder[id] = group;
    w->where[id] = group;
    if (task_len == 0)
        wait_end(w, id, GONE);
    else if (task_state_decode(&st, text, len) == 0 &&
             status_has_ended(st.status))
        wait_end(w, id, st.status);
}

/* Asks one part of a group, which has `parts` parts, about its ids whose
 * `where` is `from`. */
static int wait_ask_part(struct waiting *w, int group, int part, int parts,
                         int from, struct stint_err *err)
{
    const char *ids[CHUNK_TASKS_MAX];
    size_t which[CHUNK_TASKS_MAX], n = 0;
    group_name base;
    part_name(base, w->groups[group], part);
    for (size_t i = 0; i < w->n; i++) {
        int is_asked =
            w->where[i] == from || (from == WAIT_LOST && i < w->n_checked);
        int may_be_here = w->named[i] < 0 ? (size_t)group < w->n_common
                                          : w->named[i] == group;
        if (is_asked && may_be_here && w->slots[i] % parts == part) {
            ids[n] = w->ids[i];
            which[n++] = i;
        }
        if (n == 0 || (n < CHUNK_TASKS_MAX && i + 1 < w->n))
            continue;
        struct redisReply *r = status_call(w->s, base, "there", ids, n, err);
        if (r == NULL)
            return -1;
        for (size_t k = 0; k < n; k++)
            wait_hear(w, which[k], group, r, 1 + 5 * k);
        client_reply_free(r);
        n = 0;
    }
    return 0;
}

/* Asks the group about all ids whose `where` is `from`. */
static int wait_ask(struct waiting *w, int group, int from,
                    struct stint_err *err)
{
    int parts = parts_of(w->s, w->groups[group]), rc = 0;
    client_limit(w->s, w->limit_ms);
    for (int k = 0; k < parts && rc == 0; k++)
        rc = wait_ask_part(w, group, k, parts, from, err);
    /* Calls that fn makes have a time limit of their own. */
    client_limit(w->s, 0);
    return rc;
}

static int wait_not_found(const char *id, struct stint_err *err)
{
    return err_set(err, STINT_NOT_FOUND, "there is no task %.100s" ERR_WHY_GONE,
                   id);
}

/* Goes on only with the tasks before ids[lost]. */
static void wait_cut(struct waiting *w, size_t lost)
{
    w->lost = w->ids[lost];
    while (w->n > lost)
        w->ended -= w->where[--w->n] == WAIT_ENDED;
}

/* Finds the group of each task. Groups that are away matter only if a task is
 * in none of the others. */
static int wait_locate(struct waiting *w, struct stint_err *err)
{
    struct missing m;
    struct stint_err away = {0};
    int rc = 0;
    missing_init(&m, w->s, w->n_groups > 1);
    for (size_t g = 0; g < w->n_groups && rc == 0; g++)
        rc = missing_note(&m, w->groups[g], wait_ask(w, (int)g, WAIT_LOST, err),
                          err);
    (void)missing_end(&m, 0, &away);
    if (rc < 0)
        return -1;
    if (w->twice > 0)
        return err_set(err, STINT_INVALID,
                       "groups %.50s and %.50s have a task "
                       "%.40s: say which one is meant (--group)",
                       w->groups[w->holder[w->twice - 1]], w->groups[w->second],
                       w->ids[w->twice - 1]);
    for (size_t i = 0; i < w->n; i++)
        if (w->where[i] == WAIT_LOST && away.code != STINT_OK)
            return err_set(err, away.code, "%s", away.text);
        else if (w->where[i] == WAIT_LOST && w->parts == NULL)
            return wait_not_found(w->ids[i], err);
        else if (w->where[i] == WAIT_LOST)
            wait_cut(w, i);
    return 0;
}

/* Picks the tasks to watch: the last unfinished ones of one part, because they
 * usually end last. Watching all tasks would slow down their workers. */
static void wait_pick(struct waiting *w)
{
    struct watch *watch = w->watch;
    size_t i = w->n;
    while (w->where[i - 1] == WAIT_ENDED)
        i--;
    int group = w->where[i - 1], parts = parts_of(w->s, w->groups[group]);
    int part = w->slots[i - 1] % parts;
    part_name(watch->part, w->groups[group], part);
    for (watch->n = 0; i-- > 0 && watch->n < WATCH_IDS_MAX;)
        if (w->where[i] == group && w->slots[i] % parts == part)
            watch->ids[watch->n++] = w->ids[i];
}

/* Sleeps until it is worth looking again, for ms at most. */
static void wait_sleep(struct waiting *w, int64_t ms)
{
    size_t n_open = w->n - w->ended;
    /* A look at many tasks costs more, so pause first to let several of them
     * end. */
    int64_t rest_ms =
        n_open / 8 < WATCH_PAUSE_MS ? (int64_t)(n_open / 8) : WATCH_PAUSE_MS;
    wait_pick(w);
    if (w->on_end != NULL && w->watch->n < n_open && ms > UNWATCHED_MS)
        ms = UNWATCHED_MS;
    if (rest_ms > 0)
        client_sleep(w->s, rest_ms < ms ? rest_ms : ms);
    if (rest_ms >= ms)
        return;
    client_limit(w->s, w->limit_ms);
    watch_begin(w->watch);
    client_limit(w->s, 0);
    watch_sleep(w->watch, ms - rest_ms);
}

/* An until_ms of 0 means no limit. */
static int wait_loop(struct waiting *w, int64_t until_ms, stint_progress_fn fn,
                     struct stint_err *err)
{
    int64_t most_ms = fn != NULL ? WATCH_PAUSE_MS : WATCH_RENEW_MS;
    if (wait_locate(w, err))
        return -1;
    for (;;) {
        if (fn != NULL)
            fn(w->ended, w->n, w->arg);
        if (w->ended == w->n)
            return w->lost != NULL ? wait_not_found(w->lost, err) : 0;
        int64_t left = until_ms - clock_mono_ms();
        if (until_ms != 0 && left <= 0)
            return err_set(err, STINT_TIMEOUT, "%zu of %zu have not ended",
                           w->n - w->ended, w->n);
        wait_sleep(w, until_ms != 0 && left < most_ms ? left : most_ms);
        for (size_t g = 0; g < w->n_groups; g++)
            if (wait_ask(w, (int)g, (int)g, err))
                return -1;
    }
}

/* Returns the deadline of the wait, or 0 if it has none. */
static int64_t wait_until(const struct stint *s, double timeout_s)
{
    if (s->memory.server != NULL)
        /* Nothing happens in the in-memory Redis while we wait. */
        timeout_s = 0;
    return timeout_s >= 0 && timeout_s < WAIT_S_MAX
               ? clock_mono_ms() + (int64_t)(timeout_s * 1000)
               : 0;
}

/* Returns the deadline for calls to Redis. It leaves time for one look, even if
 * the wait's timeout is shorter. */
static int64_t wait_limit(int64_t until_ms)
{
    int64_t least_ms = clock_mono_ms() + LOOK_MS;
    return until_ms == 0 || until_ms > least_ms ? until_ms : least_ms;
}

/* Turns the error into TIMEOUT if Redis was away until the time was up. Returns
 * -1. */
static int wait_in_vain(const struct waiting *w, int64_t until_ms,
                        struct stint_err *err)
{
    struct stint_err why = *err;
    if (until_ms == 0 || clock_mono_ms() < until_ms ||
        !client_may_retry(why.code))
        return -1;
    *err = (struct stint_err){0};
    return err_set(err, STINT_TIMEOUT,
                   "%zu of %zu have not ended, as far as is "
                   "known: %.130s",
                   w->n - w->ended, w->n, why.text);
}

/* Returns the index of the group, which it adds if need be. Returns -1 after an
 * error. */
static int wait_group(struct waiting *w, const char *group,
                      struct stint_err *err)
{
    size_t n;
    for (size_t g = 0; g < w->n_groups; g++)
        if (strcmp(w->groups[g], group) == 0)
            return (int)g;
    group_name *all = realloc(w->groups, (w->n_groups + 1) * sizeof(*all));
    if (all == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    w->groups = all;
    group_name *one = client_groups_wanted(w->s, group, &n, err);
    if (one == NULL)
        return -1;
    memcpy(all[w->n_groups], one, sizeof(*one));
    free(one);
    return (int)w->n_groups++;
}

/* Finds the groups to look in, and turns each GROUP/ID of `ids` into ID. */
static int wait_read(struct waiting *w, const char *group, const char **ids,
                     struct stint_err *err)
{
    w->groups = client_groups_wanted(w->s, group, &w->n_groups, err);
    w->n_common = w->n_groups;
    for (size_t i = 0; w->groups != NULL && i < w->n; i++) {
        const char *own = NULL;
        group_name room;
        task_ref_split(&own, &ids[i], room);
        w->named[i] = own != NULL ? wait_group(w, own, err) : -1;
        if (own != NULL && w->named[i] < 0)
            return -1;
        w->where[i] = WAIT_LOST;
        w->slots[i] = (unsigned short)part_slot(ids[i]);
    }
    while (w->n_groups > 1 && w->n_checked < w->n &&
           w->n_checked < CHUNK_TASKS_MAX)
        w->holder[w->n_checked++] = WAIT_LOST;
    return w->groups != NULL ? 0 : -1;
}

static int wait_all(stint *s, const char *group, const char *const *ids,
                    size_t n, double timeout_s, stint_end_fn on_end,
                    stint_progress_fn fn, void *arg, size_t *n_not_completed,
                    group_name *parts, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || has_null(ids, n))
        return err_null(err, "s, ids");
    struct watch watch;
    watch_init(&watch, s);
    struct waiting w = {.s = s,
                        .watch = &watch,
                        .n = n,
                        .on_end = on_end,
                        .arg = arg,
                        .parts = parts};
    if (isnan(timeout_s))
        return err_set(err, STINT_INVALID, "timeout_s is not a number");
    int64_t until_ms = wait_until(s, timeout_s);
    w.limit_ms = wait_limit(until_ms);
    const char **bare = calloc(n + 1, sizeof(*bare));
    w.ids = bare;
    w.where = calloc(n + 1, sizeof(*w.where));
    w.named = calloc(n + 1, sizeof(*w.named));
    w.slots = calloc(n + 1, sizeof(*w.slots));
    for (size_t i = 0; bare != NULL && i < n; i++)
        bare[i] = ids[i];
    client_limit(s, w.limit_ms);
    int rc = bare && w.where && w.named && w.slots
                 ? wait_read(&w, group, bare, err)
                 : err_set(err, STINT_NOMEM, "out of memory");
    client_limit(s, 0);
    if (rc == 0)
        rc = wait_loop(&w, until_ms, fn, err);
    if (rc && parts != NULL && err->code != STINT_TIMEOUT &&
        err->code != STINT_NOT_FOUND)
        *parts[0] = '\0';
    if (rc)
        rc = wait_in_vain(&w, until_ms, err);
    if (n_not_completed != NULL)
        *n_not_completed = w.not_completed;
    free(bare);
    free(w.groups);
    free(w.named);
    free(w.where);
    free(w.slots);
    return rc;
}

int wait_queued(struct watch *watch, const char *group, const char *id,
                double timeout_s, struct stint_err *err)
{
    group_name in;
    int where = WAIT_LOST, named = 0;
    unsigned short slot = (unsigned short)part_slot(id);
    int64_t until_ms = wait_until(watch->s, timeout_s);
    struct waiting w = {.s = watch->s,
                        .watch = watch,
                        .ids = &id,
                        .n = 1,
                        .where = &where,
                        .named = &named,
                        .slots = &slot,
                        .groups = &in,
                        .n_groups = 1,
                        .limit_ms = wait_limit(until_ms)};
    snprintf(in, sizeof(in), "%s", group);
    return wait_loop(&w, until_ms, NULL, err) ? wait_in_vain(&w, until_ms, err)
                                              : 0;
}

int stint_wait(stint *s, const char *group, const char *const *ids, size_t n,
               double timeout_s, stint_progress_fn fn, void *arg,
               size_t *n_not_completed, struct stint_err *err)
{
    return wait_all(s, group, ids, n, timeout_s, NULL, fn, arg, n_not_completed,
                    NULL, err);
}

int stint_wait_each(stint *s, const char *group, const char *const *ids,
                    size_t n, double timeout_s, stint_end_fn on_end,
                    stint_progress_fn fn, void *arg, struct stint_err *err)
{
    return wait_all(s, group, ids, n, timeout_s, on_end, fn, arg, NULL, NULL,
                    err);
}

int wait_locating(stint *s, const char *group, const char *const *ids, size_t n,
                  double timeout_s, group_name *parts, struct stint_err *err)
{
    return wait_all(s, group, ids, n, timeout_s, NULL, NULL, NULL, NULL, parts,
                    err);
}
