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

static void cause_keep(struct first_cause *c, const struct redisReply *r,
                       const char *ref, const char *parent, int depth)
{
    size_t len;
    if (c->weight > 0 && c->weight >= reply_i64(r, 2))
        return;
    c->depth = depth;
    c->weight = reply_i64(r, 2);
    snprintf(c->phrase, sizeof(c->phrase), "%s", reply_str(r, 1, &len));
    snprintf(c->first, sizeof(c->first), "%s", ref);
    snprintf(c->parent, sizeof(c->parent), "%s", parent);
    part_ref_fold(c->first);
    part_ref_fold(c->parent);
}

/* Goes in depth, so that it reaches a cause even if tasks have many parents.
 * LOOKS_MAX bounds the recursion. */
static int task_look(struct search_for_cause *q, const char *ref,
                     const char *parent, int depth)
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
    if (depth > 0)
        cause_keep(q->found, r, ref, parent, depth);
    const struct redisReply *parents = reply_at(r, 3);
    for (size_t i = 0; i < reply_n(parents) && rc == 0; i++) {
        const char *next = reply_str(parents, i, &len);
        rc = task_look(q, next, depth == 0 ? next : parent, depth + 1);
    }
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
    int rc = task_look(q, ref, "", 0);
    free(q);
    return rc;
}
