/* SPDX-License-Identifier: MIT */
#include "first_cause.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/part.h"

enum { LOOKS_MAX = 100 };

struct search_for_cause {
    stint *s;
    struct first_cause *found;
    struct stint_err *err;
    char seen[LOOKS_MAX + 1]
             [CAUSE_REF_CAP]; /* PART/ID; the task itself first */
    size_t n_seen;
};

/* A task on the way from the first one. */
struct way {
    const char *ref;   /* PART/ID */
    const char *batch; /* of which it is a member, or "" */
    const struct way *from;
    int depth;
};

/* Returns 1 if the task is new, and there is room to look at it. */
static int seen_add(struct search_for_cause *q, const char *ref)
{
    for (size_t i = 0; i < q->n_seen; i++)
        if (strcmp(q->seen[i], ref) == 0)
            return 0;
    if (q->n_seen > LOOKS_MAX || strchr(ref, '/') == NULL)
        return 0;
    snprintf(q->seen[q->n_seen++], CAUSE_REF_CAP, "%s", ref);
    return 1;
}

static void cause_keep(struct first_cause *c, const struct way *at,
                       const char *phrase, int64_t weight,
                       const struct redisReply *r)
{
    size_t len;
    if (at->depth == 0 || (c->weight > 0 && c->weight >= weight))
        return;
    c->depth = at->depth;
    c->weight = weight;
    snprintf(c->phrase, sizeof(c->phrase), "%s", phrase);
    snprintf(c->function, sizeof(c->function), "%s", reply_str(r, 6, &len));
    snprintf(c->detail, sizeof(c->detail), "%s", reply_str(r, 7, &len));
    snprintf(c->first, sizeof(c->first), "%s", at->ref);
    while (at->depth > 1)
        at = at->from;
    snprintf(c->parent, sizeof(c->parent), "%s", at->ref);
    part_ref_fold(c->first);
    part_ref_fold(c->parent);
}

/* Returns 1, and keeps that as the cause, if the task waits for one on its way,
 * or for the batch of such a task. r: its reply. */
static int circle_keep(struct first_cause *c, const struct way *at,
                       const struct redisReply *r)
{
    size_t len;
    const struct redisReply *parents = reply_at(r, 3);
    const char *batch = reply_str(r, 4, &len);
    for (const struct way *t = at->from; t != NULL; t = t->from) {
        int is_task = 0;
        for (size_t i = 0; i < reply_n(parents); i++)
            is_task |= strcmp(reply_str(parents, i, &len), t->ref) == 0;
        if (!is_task && (*batch == '\0' || strcmp(batch, t->batch) != 0))
            continue;
        cause_keep(c, at,
                   is_task ? "caused_by_circle" : "caused_by_batch_circle",
                   INT64_MAX, r);
        snprintf(c->awaited, sizeof(c->awaited), "%s",
                 is_task ? t->ref : batch);
        if (is_task)
            part_ref_fold(c->awaited);
        return 1;
    }
    return 0;
}

/* Goes in depth, so that it reaches a cause even if tasks have many parents.
 * LOOKS_MAX bounds the recursion. */
static int task_look(struct search_for_cause *q, const char *ref,
                     const struct way *from)
{
    struct stint_err why = {0};
    group_name part;
    struct args a;
    size_t len;
    int rc = 0;
    if (!seen_add(q, ref))
        return 0;
    snprintf(part, sizeof(part), "%.*s", (int)strcspn(ref, "/"), ref);
    args_init(&a);
    args_add_str(&a, strchr(ref, '/') + 1);
    args_add_str(&a, "cause");
    struct redisReply *r = client_call(q->s, SCRIPT_WHY, part, &a, &why);
    args_close(&a);
    if (r == NULL && why.code == STINT_NOMEM)
        return err_set(q->err, why.code, "%s", why.text);
    if (r == NULL) {
        q->n_seen = LOOKS_MAX + 1; /* each further call might wait as long */
        return 0;
    }
    const struct way at = {ref, reply_str(r, 5, &len), from,
                           from != NULL ? from->depth + 1 : 0};
    cause_keep(q->found, &at, reply_str(r, 1, &len), reply_i64(r, 2), r);
    if (circle_keep(q->found, &at, r))
        q->n_seen = LOOKS_MAX + 1; /* no cause is heavier */
    const struct redisReply *parents = reply_at(r, 3);
    for (size_t i = 0; i < reply_n(parents) && rc == 0; i++)
        rc = task_look(q, reply_str(parents, i, &len), &at);
    client_reply_free(r);
    return rc;
}

int first_cause_find(stint *s, const char *part, const char *id,
                     struct first_cause *found, struct stint_err *err)
{
    char ref[CAUSE_REF_CAP];
    struct search_for_cause *q = malloc(sizeof(*q));
    if (q == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    q->s = s;
    q->found = found;
    q->err = err;
    q->n_seen = 0;
    *found = (struct first_cause){0};
    snprintf(ref, sizeof(ref), "%s/%s", part, id);
    int rc = task_look(q, ref, NULL);
    free(q);
    return rc;
}
