/* SPDX-License-Identifier: MIT */
/* Looks at batches and changes them: lua/features/links/batches.lua has the
 * rules. No key lists the members, so a change searches the groups of the
 * batch. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "change_matching.h"
#include "err.h"
#include "handle/audit.h"
#include "handle/parts.h"
#include "links/batch_join.h"
#include "links/parents.h"
#include "redis/part.h"
#include "time/clock.h"

#define FIRST_PART  4 /* in what batches.lua says of a batch */
#define STOP_PASSES 3 /* runs may add members until they are stopped */

/* name and word may be NULL. */
static struct redisReply *batch_call(stint *s, enum script_id id,
                                     const char *part, const char *name,
                                     const char *word, struct stint_err *err)
{
    struct stint_err why = {0};
    struct args a;
    args_init(&a);
    if (name != NULL)
        args_add_str(&a, name);
    if (word != NULL)
        args_add_str(&a, word);
    struct redisReply *r = client_call(s, id, part, &a, &why);
    args_close(&a);
    if (r == NULL && name != NULL && why.code == STINT_NOT_FOUND)
        err_set(err, why.code, "there is no batch %.64s", name);
    else if (r == NULL)
        err_set(err, why.code, "%s", why.text);
    return r;
}

/* Carries the news of the parts in r to the home, then its questions and their
 * answers. A reaper would do it a little later. */
static void batch_deliver(stint *s, const struct redisReply *r, size_t first)
{
    size_t len;
    for (int round = 0; round < 2; round++) {
        for (size_t i = first; i < reply_n(r); i++)
            parents_deliver(s, reply_str(r, i, &len));
        parents_deliver(s, BATCH_HOME);
    }
}

/* ---- Looking ------------------------------------------------------------- */

static void batch_add(struct stint_batch *b, const struct redisReply *r)
{
    int64_t *const counts[] = {&b->pending, &b->completed, &b->failed,
                               &b->timeout, &b->stopped,   &b->expired,
                               &b->deleted};
    for (size_t i = 0; i < sizeof(counts) / sizeof(*counts); i++) {
        *counts[i] += reply_i64(r, i + 1);
        b->total += reply_i64(r, i + 1);
    }
    b->rate += (double)reply_i64(r, 8) / 86400;
}

/* Returns the home's reply, from which *b borrows. NULL: err. */
static struct redisReply *batch_read(stint *s, const char *name,
                                     struct stint_batch *b,
                                     struct stint_err *err)
{
    size_t len;
    struct redisReply *home =
        batch_call(s, SCRIPT_BATCHES, BATCH_HOME, name, NULL, err);
    const char *life = reply_str(home, 2, &len);
    *b = (struct stint_batch){.name = name,
                              .status = reply_str(home, 1, &len),
                              .created_ms = reply_i64(home, 2) / 1000,
                              .ended_ms = reply_i64(home, 3)};
    for (size_t i = FIRST_PART; i < reply_n(home); i++) {
        struct redisReply *r = batch_call(
            s, SCRIPT_BATCHES, reply_str(home, i, &len), name, life, err);
        if (r == NULL) {
            client_reply_free(home);
            return NULL;
        }
        batch_add(b, r);
        client_reply_free(r);
    }
    if (b->pending > 0 && b->ended_ms != 0) { /* requeued just now */
        b->status = "closed";
        b->ended_ms = 0;
    }
    b->remaining_s = b->pending == 0 ? 0
                     : b->rate > 0   ? (double)b->pending / b->rate
                                     : -1;
    return home;
}

/* 1: fn wants no more. */
static int batch_tell(stint *s, const char *name, stint_batch_fn fn, void *arg,
                      struct stint_err *err)
{
    struct stint_batch b;
    struct redisReply *home = batch_read(s, name, &b, err);
    if (home != NULL && b.pending == 0 && b.ended_ms == 0 &&
        strcmp(b.status, "open") != 0) { /* the last worker may have left */
        batch_deliver(s, home, FIRST_PART);
        client_reply_free(home);
        home = batch_read(s, name, &b, err);
    }
    int rc = home != NULL ? fn(&b, arg) != 0 : -1;
    client_reply_free(home);
    return rc;
}

int stint_batches(stint *s, const char *name, stint_batch_fn fn, void *arg,
                  struct stint_err *err)
{
    ERR_OWN(err);
    size_t len;
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    if (name != NULL)
        return batch_tell(s, name, fn, arg, err) < 0 ? -1 : 0;
    struct redisReply *r =
        batch_call(s, SCRIPT_BATCHES, BATCH_HOME, NULL, NULL, err);
    int rc = r != NULL ? 0 : -1;
    for (size_t i = 1; rc == 0 && i < reply_n(r); i++) {
        struct stint_err why = {0};
        rc = batch_tell(s, reply_str(r, i, &len), fn, arg, &why);
        if (rc < 0 && why.code == STINT_NOT_FOUND)
            rc = 0; /* deleted meanwhile */
        else if (rc < 0)
            err_set(err, why.code, "%s", why.text);
    }
    client_reply_free(r);
    return rc < 0 ? -1 : 0;
}

/* ---- Changing ------------------------------------------------------------ */

static int home_change(stint *s, const char *name, const char *action,
                       struct stint_err *err)
{
    struct redisReply *r =
        batch_call(s, SCRIPT_CHANGE_BATCH, BATCH_HOME, name, action, err);
    if (r == NULL)
        return -1;
    batch_deliver(s, r, 1);
    client_reply_free(r);
    return 0;
}

/* Keeps the first error but those of tasks that have changed meanwhile. */
static void member_on_change(const char *group, const char *id,
                             const struct stint_err *why, void *arg)
{
    (void)group;
    if (why != NULL && why->code != STINT_STATE && why->code != STINT_NOT_FOUND)
        err_set(arg, why->code, "%.90s: %.100s", id, why->text);
}

/* Lists the groups of the parts in the home's reply. The caller frees the names,
 * also after an error. */
static int groups_read(stint *s, const struct redisReply *home,
                       struct group_list *groups, struct stint_err *err)
{
    size_t len;
    groups->names = calloc(reply_n(home), sizeof(*groups->names));
    if (groups->names == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    for (size_t i = FIRST_PART; i < reply_n(home); i++) {
        const char *part = reply_str(home, i, &len);
        char *group = groups->names[groups->n];
        size_t k = 0;
        snprintf(group, sizeof(group_name), "%.*s", (int)part_group_len(part),
                 part);
        while (strcmp(groups->names[k], group) != 0)
            k++;
        if (k == groups->n && parts_refresh(s, group, err) < 0)
            return -1;
        groups->n += k == groups->n;
    }
    return 0;
}

/* Changes all groups in one go. Otherwise stopping a member would release one in
 * a later group that waits for it. */
static int groups_change(stint *s, const struct group_list *groups,
                         const char *name, const char *action,
                         struct stint_err *refused, struct stint_err *err)
{
    struct stint_search_options filter = STINT_SEARCH_OPTIONS_INIT;
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor = NULL;
    int rc;
    filter.batch = name;
    o.action = action;
    o.filter = &filter;
    o.on_task = member_on_change;
    o.arg = refused;
    do {
        char *last = cursor;
        o.cursor = last;
        rc = act_in_groups(s, &o, groups, NULL, &cursor, err);
        free(last);
    } while (rc == 0 && cursor != NULL);
    free(cursor);
    return rc;
}

/* Does the action to all members. Returns 1 if some had not ended before. */
static int members_change(stint *s, const char *name, const char *action,
                          struct stint_err *err)
{
    struct stint_err refused = {0};
    struct stint_batch b;
    struct group_list groups = {0};
    struct redisReply *home = batch_read(s, name, &b, err);
    int rc = home != NULL ? 0 : -1;
    if (rc == 0 && (b.pending > 0 || strcmp(action, "stop") != 0))
        rc = groups_read(s, home, &groups, err);
    if (rc == 0 && groups.n > 0)
        rc = groups_change(s, &groups, name, action, &refused, err);
    free(groups.names);
    if (rc == 0)
        batch_deliver(s, home, FIRST_PART);
    client_reply_free(home);
    if (rc == 0 && refused.code != STINT_OK)
        return err_set(err, refused.code, "%s", refused.text);
    return rc ? -1 : b.pending > 0;
}

/* Returns 1 if members may still run. */
static int batch_stop(stint *s, const char *name, struct stint_err *err)
{
    int rc = home_change(s, name, "stop", err) ? -1 : 1;
    for (int i = 0; rc > 0 && i < STOP_PASSES; i++)
        rc = members_change(s, name, "stop", err);
    return rc;
}

static int batch_delete(stint *s, const char *name, struct stint_err *err)
{
    struct stint_err why = {0};
    int rc = batch_stop(s, name, err);
    int64_t until_ms = clock_mono_ms() + s->timeout_ms;
    for (int tries = 1; rc > 0; tries++) {
        if (client_pause(s, tries, until_ms))
            return err_set(err, STINT_STATE,
                           "tasks of batch %.64s are still being stopped: try "
                           "again",
                           name);
        rc = members_change(s, name, "stop", err);
    }
    if (rc < 0 || members_change(s, name, "delete", err) < 0)
        return -1;
    if (home_change(s, name, "delete", &why) && why.code != STINT_NOT_FOUND)
        return err_set(err, why.code, "%s", why.text);
    return 0;
}

int stint_change_batch(stint *s, const char *name, const char *action,
                       struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || name == NULL || action == NULL)
        return err_null(err, "s, name, action");
    if (strcmp(action, "close") == 0) /* It is a part of queueing. */
        return home_change(s, name, action, err);
    int rc;
    if (strcmp(action, "stop") == 0)
        rc = batch_stop(s, name, err);
    else if (strcmp(action, "requeue") == 0)
        rc = members_change(s, name, action, err);
    else if (strcmp(action, "delete") == 0)
        rc = batch_delete(s, name, err);
    else
        rc = err_set(err, STINT_INVALID,
                     "action: must be close, stop, requeue or delete");
    return audit_change(s, rc < 0 ? -1 : 0,
                        (struct audited){action, "batches", .name = name});
}
