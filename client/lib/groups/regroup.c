/* SPDX-License-Identifier: MIT */
/* Changes over how many parts a group is spread. No script sees two parts, so a
 * task could not move from one to another in one step, and the number changes
 * only while the group is empty:
 *
 * 1. The fleet is told of the larger number, so that each part has workers.
 * 2. All parts are closed. A part that holds tasks refuses that.
 * 3. All take over the group's settings.
 * 4. All are opened with the new number, part 0 first.
 *
 * Two open parts never have different numbers: to open one, a caller must have
 * closed all, and nobody else may have closed it since. If a caller dies on the
 * way, parts stay closed until the next caller takes them over. */
#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/audit.h"
#include "handle/parts.h"
#include "links/parents.h"
#include "redis/part.h"
#include "settings.h"
#include "task/task.h"
#include "time/clock.h"

/* Workers are told of all groups in parts with each heartbeat. */
#define FLEET_PARTS_MAX 4000

struct regroup {
    stint *s;
    const char *group;
    char token[STINT_ID_LEN + 1];
    int want;
    int reach;  /* parts that somebody may have touched */
    int number; /* that the last part called has, or was closed with */
    int closed; /* it is */
    int64_t tasks, ended, ids; /* it holds */
    int has_begun;
    int is_pending;  /* all that is in the way are messages */
    const char *has; /* what it has to have: its settings to be opened, the last
                        change to be closed; NULL: any */
    char last[STINT_ID_LEN + 1]; /* that change, as the part told */
};

/* One call to a part. word: what it answered. */
static int part_call(struct regroup *g, int part, const char *verb,
                     char word[static 8], struct stint_err *err)
{
    group_name base;
    struct args a;
    size_t len;
    part_name(base, g->group, part);
    args_init(&a);
    args_add_str(&a, verb);
    args_add_str(&a, g->token);
    args_add_i64(&a, g->want);
    args_add_i64(&a, g->reach);
    if (g->has != NULL)
        args_add_str(&a, g->has);
    struct redisReply *r = client_call(g->s, SCRIPT_SET_PARTS, base, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    snprintf(word, 8, "%s", reply_str(r, 1, &len));
    g->number = (int)reply_i64(r, 2);
    g->closed = reply_i64(r, 3) == 1;
    if (part == 0 && reply_i64(r, 4) > g->reach && reply_i64(r, 4) <= PARTS_MAX)
        g->reach = (int)reply_i64(r, 4);
    g->tasks = reply_i64(r, 5);
    g->ended = reply_i64(r, 6);
    g->ids = reply_i64(r, 7);
    if (strcmp(verb, "see") == 0)
        snprintf(g->last, sizeof(g->last), "%s", reply_str(r, 8, &len));
    client_reply_free(r);
    return 0;
}

/* Tells the fleet: "8 TOKEN", at least so many; "=8 TOKEN", exactly, unless
 * somebody else has come. */
static int fleet_tell(struct regroup *g, const char *sign, int n,
                      struct stint_err *err)
{
    char text[STINT_NAME_LEN + STINT_ID_LEN + 16];
    struct args a;
    snprintf(text, sizeof(text), "%s %s%d %s", g->group, sign, n, g->token);
    args_init(&a);
    args_add_str(&a, "");
    args_add_str(&a, "{}");
    args_add_str(&a, "0");
    args_add_str(&a, text);
    struct redisReply *r =
        client_call(g->s, SCRIPT_FLEET_HEARTBEAT, NULL, &a, err);
    args_close(&a);
    client_reply_free(r);
    return r != NULL ? 0 : -1;
}

/* Opens part 0, when the others of n parts have its settings. If somebody has
 * changed them meanwhile, again. */
static int first_open(struct regroup *g, int n, char word[static 8],
                      struct stint_err *err)
{
    char text[SETTINGS_CAP];
    int rc;
    do {
        rc = settings_see(g->s, g->group, text, err);
        for (int k = 1; k < n && k < g->want && rc == 0; k++)
            rc = settings_give(g->s, g->group, k, text, err);
        g->has = text;
        if (rc == 0)
            rc = part_call(g, 0, "open", word, err);
        g->has = NULL;
    } while (rc == 0 && strcmp(word, "CHANGED") == 0);
    return rc;
}

/* Opens the first n parts with g->want. 1: they are another's now. */
static int parts_open(struct regroup *g, int n, struct stint_err *err)
{
    char word[8];
    if (first_open(g, n, word, err))
        return -1;
    int is_first_taken = strcmp(word, "TAKEN") == 0, taken = is_first_taken;
    for (int k = 1; k < n && !is_first_taken; k++) {
        if (part_call(g, k, "open", word, err))
            return -1;
        taken |= strcmp(word, "TAKEN") == 0;
    }
    if (!taken || g->closed)
        return taken;
    g->want = g->number; /* part 0 is open: what is still ours joins it */
    for (int k = 1; k < n; k++)
        if (part_call(g, k, "open", word, err))
            return -1;
    return 1;
}

/* A part could not be reached: opens the first n again, and the one behind them,
 * each as it was. One that is open is told, too: our call to close it may be on its
 * way still. What goes wrong here is as if we had died. */
static void parts_reopen(struct regroup *g, int n)
{
    struct stint_err ignored = {0};
    char word[8];
    for (int k = 0; k <= n; k++) {
        if (part_call(g, k, "see", word, &ignored))
            continue;
        g->want = g->number;
        (void)part_call(g, k, "open", word, &ignored);
    }
}

static int taken_tell(const struct regroup *g, struct stint_err *err)
{
    return err_set(err, STINT_BUSY,
                   "somebody else changes the parts of group %.60s, too: look, "
                   "and run it again",
                   g->group);
}

/* Unless somebody else has changed it since we looked. */
static int part_close(struct regroup *g, int part, char word[static 8],
                      struct stint_err *err)
{
    if (part_call(g, part, "see", word, err))
        return -1;
    g->has = g->last;
    int rc = part_call(g, part, "close", word, err);
    g->has = NULL;
    return rc;
}

/* Closes all parts. Returns how many are closed: fewer than g->reach if one
 * holds tasks; g->number is theirs then. -1: err. */
static int parts_close(struct regroup *g, struct stint_err *err)
{
    char word[8];
    int k = 0, was_closed = 0;
    for (; k < g->reach; k++) {
        if (part_close(g, k, word, err)) {
            /* What somebody else had closed may have several numbers. */
            if (!was_closed)
                parts_reopen(g, k);
            return -1;
        }
        if (strcmp(word, "TAKEN") ==
            0) /* by one who takes over the others, too */
            return taken_tell(g, err);
        if (strcmp(word, "OK") != 0)
            break;
        was_closed |= g->closed;
    }
    return k;
}

/* Says how many tasks are in the way; or that these are gone, and others have
 * yet to hear of it. */
static int held_tell(struct regroup *g, int parts, int want,
                     struct stint_err *err)
{
    char word[8];
    int64_t tasks = 0, ended = 0, ids = 0;
    for (int k = 0; k < parts; k++) {
        if (part_call(g, k, "see", word, err))
            return -1;
        tasks += g->tasks;
        ended += g->ended;
        ids += g->ids;
    }
    g->is_pending = tasks == 0;
    if (g->is_pending)
        return err_set(err, STINT_STATE,
                       "group %.60s holds no tasks, but "
                       "messages about those it had are still to be delivered: "
                       "a worker or a broker does that; run it again then",
                       g->group);
    return err_set(err, STINT_STATE,
                   "group %.60s has %d part%s and holds "
                   "%" PRId64 " task%s (%" PRId64 " ended, %" PRId64
                   " of which only the id is kept): it can get %d only while "
                   "it is empty",
                   g->group, parts, parts == 1 ? "" : "s", tasks,
                   tasks == 1 ? "" : "s", ended, ids, want);
}

static int regroup_run(struct regroup *g, struct stint_err *err)
{
    int want = g->want, held = 0;
    int n = parts_close(g, err);
    if (n < 0)
        return -1;
    if (n < g->reach) {
        held = g->number;
        if (g->closed && held > 0) { /* somebody died on the way: first that */
            g->want = held;
            n = parts_close(g, err);
            if (n < 0)
                return -1;
        }
        g->want = held;
    }
    int taken = n > 0 ? parts_open(g, n, err) : 0;
    if (taken < 0 || (!taken && fleet_tell(g, "=", g->want, err)))
        return -1;
    if (taken)
        return taken_tell(g, err);
    return held > 0 ? held_tell(g, held, want, err) : 0;
}

/* Groups in several parts are to stay few enough, with the new one. */
static int fleet_check(stint *s, const char *group, int parts,
                       struct stint_err *err)
{
    size_t n = 0;
    int64_t all = parts;
    if (parts == 1)
        return 0;
    group_name *groups = client_groups(s, &n, err);
    if (groups == NULL)
        return -1;
    for (size_t i = 0; i < n; i++) {
        int its = parts_of(s, groups[i]);
        all += its > 1 && strcmp(groups[i], group) != 0 ? its : 0;
    }
    free(groups);
    return all <= FLEET_PARTS_MAX
               ? 0
               : err_set(err, STINT_TOO_BIG,
                         "all groups in parts together would have "
                         "%" PRId64 " of them; %d are the most",
                         all, FLEET_PARTS_MAX);
}

static int regroup_once(struct regroup *g, stint *s, const char *group,
                        int parts, struct stint_err *err)
{
    char word[8];
    *g =
        (struct regroup){.s = s, .group = group, .want = parts, .reach = parts};
    task_id_make(g->token);
    if (part_call(g, 0, "see", word, err))
        return -1;
    /* A part with settings of a key refuses this before anything changes. */
    int number = g->number;
    for (int k = 1; k < number && number != parts; k++)
        if (part_call(g, k, "see", word, err))
            return -1;
    if (fleet_tell(g, "", number > parts ? number : parts, err))
        return -1;
    g->has_begun = 1;
    return regroup_run(g, err);
}

/* Messages of deleted tasks are soon delivered. We help, and wait for whoever
 * does what we may not. */
static int regroup_patiently(struct regroup *g, stint *s, const char *group,
                             int parts, struct stint_err *err)
{
    int64_t until_ms = clock_mono_ms() + s->timeout_ms;
    for (int tries = 1;; tries++) {
        struct stint_err why = {0};
        if (regroup_once(g, s, group, parts, &why) == 0)
            return 0;
        for (int k = 0; g->is_pending && k < g->number; k++) {
            group_name part;
            part_name(part, group, k);
            parents_deliver(s, part);
        }
        if (!g->is_pending || client_pause(s, tries, until_ms))
            return err_set(err, why.code, "%s", why.text);
    }
}

int stint_set_parts(stint *s, const char *group, int parts,
                    struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || group == NULL)
        return err_null(err, "s, group");
    struct regroup g;
    if (!task_group_is_valid(group, strlen(group)))
        return err_set(err, STINT_INVALID, "%.100s is not a name of a group",
                       group);
    if (parts < 1 || parts > PARTS_MAX)
        return err_set(err, STINT_INVALID, "parts must be from 1 to %d",
                       PARTS_MAX);
    if (parts > 1 && strlen(group) > STINT_NAME_LEN - PARTS_SUFFIX_MAX)
        return err_set(err, STINT_INVALID,
                       "the name of a group in parts must "
                       "be up to %d characters",
                       STINT_NAME_LEN - PARTS_SUFFIX_MAX);
    if (fleet_check(s, group, parts, err))
        return -1;
    int rc = regroup_patiently(&g, s, group, parts, err);
    if (!g.has_begun)
        return -1;
    struct stint_err why = {0};
    (void)parts_refresh(s, group, &why); /* only what the handle knows */
    why = (struct stint_err){0};
    if (settings_spread(s, group, &why) && rc == 0) /* parts that were open */
        rc = err_set(err, why.code, "%s", why.text);
    return audit_change(
        s, rc,
        (struct audited){"parts", "groups", group,
                         .details = json_pack("{s:i}", "parts", parts)});
}
