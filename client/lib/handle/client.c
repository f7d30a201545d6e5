/* SPDX-License-Identifier: MIT */
/* Calls of the rules in Redis. Each may be repeated safely, so a call whose
 * reply got lost is made again, with growing pauses, until the handle's time is
 * up. A reply is copied in the store's callback: whoever gets it may make
 * further calls. */
#include "client.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "err.h"
#include "time/clock.h"

#define ANSWER_MS_MIN 1000 /* for a call, however little time is left */

void learnt_close(struct learnt *l)
{
    for (size_t i = 0; i < l->n_known; i++)
        free(l->known[i]);
    free(l->known);
    name_map_close(&l->by_name);
}

/* ---- Replies ------------------------------------------------------------ */

static int reply_fill(redisReply *to, const redisReply *from);

/* With malloc: hiredis's allocator may abort. Not for freeReplyObject. */
static redisReply *reply_copy(const redisReply *from)
{
    redisReply *to = calloc(1, sizeof(*to));
    if (to == NULL)
        return NULL;
    if (reply_fill(to, from)) {
        client_reply_free(to);
        return NULL;
    }
    return to;
}

/* What is copied so far can be freed at every step. */
static int reply_fill(redisReply *to, const redisReply *from)
{
    to->type = from->type;
    to->integer = from->integer;
    if (from->type != REDIS_REPLY_ARRAY) {
        if (from->str == NULL)
            return 0;
        to->str = malloc(from->len + 1);
        if (to->str == NULL)
            return -1;
        memcpy(to->str, from->str, from->len);
        to->str[from->len] = '\0';
        to->len = from->len;
        return 0;
    }
    if (from->elements == 0)
        return 0;
    to->element = calloc(from->elements, sizeof(*to->element));
    if (to->element == NULL)
        return -1;
    to->elements = from->elements;
    for (size_t i = 0; i < from->elements; i++) {
        to->element[i] = reply_copy(from->element[i]);
        if (to->element[i] == NULL)
            return -1;
    }
    return 0;
}

void client_reply_free(struct redisReply *reply)
{
    if (reply == NULL)
        return;
    for (size_t i = 0; i < reply->elements; i++)
        client_reply_free(reply->element[i]);
    free(reply->element);
    free(reply->str);
    free(reply);
}

void client_keep(const struct redisReply *reply, const struct stint_err *err,
                 void *arg)
{
    struct client_answer *a = arg;
    if (reply == NULL)
        a->err = *err;
    else if ((a->reply = reply_copy(reply)) == NULL)
        err_set(&a->err, STINT_UNKNOWN, "no memory for the reply");
}

/* ---- Calls -------------------------------------------------------------- */

int client_may_retry(enum stint_code code)
{
    return code == STINT_UNKNOWN || code == STINT_UNREACHABLE ||
           code == STINT_NOSCRIPT || code == STINT_LOADING ||
           code == STINT_BUSY || code == STINT_READONLY;
}

void client_sleep(struct stint *s, int64_t ms)
{
    if (s->store->ops->pause != NULL) {
        s->store->ops->pause(s->store, ms);
        return;
    }
    const struct timespec pause = {(time_t)(ms / 1000), ms % 1000 * 1000000};
    nanosleep(&pause, NULL);
}

int client_pause(struct stint *s, int tries, int64_t until_ms)
{
    int64_t ms = tries < 6 ? INT64_C(50) << (tries - 1) : 1000;
    int64_t left = until_ms - clock_mono_ms();
    if (left <= 0)
        return -1;
    ms = ms > 1000 ? 1000 : ms;
    ms = ms > left ? left : ms;
    client_sleep(s, ms);
    return 0;
}

void client_limit(struct stint *s, int64_t until_ms)
{
    s->until_ms = s->store->until_ms = until_ms;
}

/* When the tries of a call end. */
static int64_t call_until(struct stint *s)
{
    int64_t now_ms = clock_mono_ms(), until = now_ms + s->timeout_ms;
    if (now_ms < s->learnt->away_until_ms && s->learnt->away[0] == '\0')
        until = 0; /* one try */
    if (s->until_ms == 0)
        return until;
    s->store->until_ms = s->until_ms > now_ms + ANSWER_MS_MIN
                             ? s->until_ms
                             : now_ms + ANSWER_MS_MIN;
    return s->until_ms < until ? s->until_ms : until;
}

struct redisReply *client_call(struct stint *s, enum script_id id,
                               const char *group, const struct args *args,
                               struct stint_err *err)
{
    int64_t until = call_until(s);
    for (s->tries = 1;; s->tries++) {
        struct client_answer a = {0};
        script_call(&s->caller, id, group, args, client_keep, &a);
        s->store->ops->wait(s->store);
        if (a.reply != NULL)
            return a.reply;
        if (!client_may_retry(a.err.code) || client_pause(s, s->tries, until)) {
            err_set(err, a.err.code, "%s", a.err.text);
            return NULL;
        }
    }
}

struct redisReply *client_fleet(struct stint *s, const char *what,
                                const char *cursor, struct stint_err *err)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, what);
    args_add_str(&a, cursor);
    struct redisReply *r = client_call(s, SCRIPT_FLEET_LIST, NULL, &a, err);
    args_close(&a);
    return r;
}

int client_fleet_next(const struct redisReply *r, char cursor[static FLEET_AT])
{
    size_t len = 0, rows = reply_n(r) - 4 - (size_t)reply_i64(r, 3);
    /* Behind the groups, or the workers of three elements each. */
    const char *at = rows % 3 == 1 ? reply_str(r, reply_n(r) - 1, &len) : "";
    snprintf(cursor, FLEET_AT, "%s", at);
    return len > 0;
}

int64_t client_redis_now_ms(struct stint *s, struct stint_err *err)
{
    struct redisReply *r = client_fleet(s, "none", "", err);
    int64_t now_ms = r != NULL ? reply_i64(r, 0) / 1000 : -1;
    client_reply_free(r);
    return now_ms;
}
