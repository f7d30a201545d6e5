/* SPDX-License-Identifier: MIT */
#include "inquiry.h"

#include <stdio.h>
#include <string.h>

#include "err.h"
#include "handle/missing.h"

enum { CALLS_MAX = 10000 }; /* of one inquiry */

struct inquiry {
    stint *s;
    const char *part, *wanted;
    char ref[CAUSE_REF_CAP];
};

/* Calls the task's own part. `looks` is NULL in the first call. Otherwise the
 * call that was to go on with them has failed. */
static struct redisReply *home_call(const struct inquiry *q, const char *looks,
                                    struct stint_err *err)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, q->ref);
    args_add_str(&a, q->wanted);
    if (looks != NULL) {
        args_add_str(&a, looks);
        args_add_str(&a, "away");
    }
    struct redisReply *r = client_call(q->s, SCRIPT_WHY, q->part, &a, err);
    args_close(&a);
    return r;
}

/* Returns 1 if the cluster's node with the workers is away. */
static int fleet_call(stint *s, const struct args *a, struct redisReply **r,
                      struct stint_err *err)
{
    struct stint_err away = {0};
    struct missing m;
    missing_init(&m, s, 1);
    *r = client_call(s, SCRIPT_FLEET_LIST, NULL, a, err);
    missing_note(&m, "fleet", *r == NULL ? -1 : 0, err);
    return missing_end(&m, 0, &away) < 0;
}

/* Makes the call that a reply NEXT names. */
static struct redisReply *next_call(const struct inquiry *q,
                                    const struct redisReply *next,
                                    struct stint_err *err)
{
    struct stint_err why = {0};
    struct redisReply *r;
    struct args a;
    size_t len;
    int is_away;
    const char *to = reply_str(next, 3, &len), *looks = "";
    args_init(&a);
    for (size_t i = 0; i < reply_n(reply_at(next, 4)); i++) {
        looks = reply_str(reply_at(next, 4), i, &len);
        args_add_str(&a, looks);
    }
    if (*to == '\0') {
        is_away = fleet_call(q->s, &a, &r, &why);
    } else {
        r = client_call(q->s, SCRIPT_WHY, to, &a, &why);
        is_away =
            r == NULL && why.code != STINT_NOMEM && strcmp(to, q->part) != 0;
    }
    args_close(&a);
    if (r == NULL && !is_away)
        err_set(err, why.code, "%s", why.text);
    return is_away ? home_call(q, looks, err) : r;
}

/* `tag` is the word with which the answer to `wanted` begins. */
static struct redisReply *inquire(stint *s, const char *part, const char *id,
                                  const char *wanted, const char *tag,
                                  struct stint_err *err)
{
    size_t len;
    struct inquiry q = {s, part, wanted, ""};
    snprintf(q.ref, sizeof(q.ref), "%s/%s", part, id);
    struct redisReply *r = home_call(&q, NULL, err);
    for (int i = 0; i < CALLS_MAX && !strcmp(reply_str(r, 1, &len), "NEXT");
         i++) {
        struct redisReply *next = r;
        r = next_call(&q, next, err);
        client_reply_free(next);
    }
    if (r == NULL || strcmp(reply_str(r, 1, &len), tag) == 0)
        return r;
    client_reply_free(r);
    err_set(err, STINT_PROTOCOL,
            "Stint's functions in Redis give no reasons: run stint "
            "library load");
    return NULL;
}

struct redisReply *inquiry_text(stint *s, const char *part, const char *id,
                                struct stint_err *err)
{
    return inquire(s, part, id, "text", "TEXT", err);
}

int first_cause_find(stint *s, const char *part, const char *id,
                     struct first_cause *found, struct stint_err *err)
{
    struct stint_err why = {0};
    size_t len;
    struct redisReply *r = inquire(s, part, id, "first", "FIRST", &why);
    snprintf(found->first, sizeof(found->first), "%s", reply_str(r, 2, &len));
    snprintf(found->phrase, sizeof(found->phrase), "%s", reply_str(r, 3, &len));
    snprintf(found->sentence, sizeof(found->sentence), "%s",
             reply_str(r, 4, &len));
    client_reply_free(r);
    return why.code == STINT_NOMEM ? err_set(err, why.code, "%s", why.text) : 0;
}
