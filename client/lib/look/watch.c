/* SPDX-License-Identifier: MIT */
#include "watch.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "names/task_name.h"
#include "time/clock.h"

#define LATE_MS 500 /* Redis ends a block at its next tick */

void watch_init(struct watch *w, struct stint *s)
{
    char id[STINT_ID_LEN + 1];
    uint64_t number = 0;
    *w = (struct watch){.s = s, .pause_ms = 5};
    task_id_make(id);
    for (const char *p = id; *p != '\0'; p++)
        number = number * 131 + (unsigned char)*p;
    snprintf(w->name, sizeof(w->name), "%020" PRIu64, number);
}

void watch_pop(struct store *store, const char *name_space, const char *part,
               const char *name, int64_t ms, store_reply_fn fn, void *arg)
{
    char key[3 * STINT_NAME_LEN], seconds[32];
    snprintf(key, sizeof(key), "{%s:%s}:inbox:%s", name_space, part, name);
    snprintf(seconds, sizeof(seconds), "%d.%03d5", (int)(ms / 1000),
             (int)(ms % 1000)); /* rounded down to 0 it would be for ever */
    const char *argv[] = {"BZPOPMIN", key, seconds};
    const size_t len[] = {8, strlen(key), strlen(seconds)};
    store_call(store, 3, argv, len, fn, arg);
}

void watch_hear(struct watch *w, const struct redisReply *reply)
{
    if (reply == NULL || reply->type == REDIS_REPLY_ERROR) {
        if (reply != NULL && strncmp(reply->str, "NOPERM", 6) == 0)
            w->s->learnt->may_not_watch = 1;
        w->state = WATCH_FAILED;
        return;
    }
    size_t len;
    const char *id = reply_str(reply, 1, &len);
    len = strcspn(id, "\n");
    for (size_t i = 0; i < w->n; i++)
        if (strncmp(w->ids[i], id, len) == 0 && w->ids[i][len] == '\0') {
            w->state = WATCH_HEARD;
            w->wakes_others |= reply_i64(reply, 2) == 1;
        }
}

static void watch_on_pop(const struct redisReply *reply,
                         const struct stint_err *err, void *arg)
{
    (void)err; /* the caller's next look tells */
    watch_hear(arg, reply);
}

static void watch_on_reply(const struct redisReply *reply,
                           const struct stint_err *err, void *arg)
{
    struct watch *w = arg;
    size_t len;
    if (reply == NULL) {
        w->s->learnt->may_not_watch |= err->code == STINT_AUTH;
        w->state = WATCH_FAILED;
    } else if (strcmp(reply_str(reply, 1, &len), "OK") == 0) {
        w->n_ended = 0;
    } else { /* a damaged task may seem to have ended for ever */
        w->state = ++w->n_ended > 2 ? WATCH_FAILED : WATCH_HEARD;
    }
}

static void watch_call(struct watch *w)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, w->name);
    args_add_str(&a, w->follows ? "change" : "end");
    for (size_t i = 0; i < w->n; i++)
        args_add_str(&a, w->ids[i]);
    script_call(&w->s->caller, SCRIPT_WATCH, w->part, &a, watch_on_reply, w);
    w->s->store->ops->wait(w->s->store);
    args_close(&a);
}

int watch_open(struct watch *w)
{
    struct stint *s = w->s;
    w->state = WATCH_OPEN;
    w->wakes_others = 0;
    if (s->learnt->may_not_watch || (s->listen != NULL && s->listen(s, w)))
        w->state = WATCH_FAILED;
    return w->state == WATCH_OPEN;
}

void watch_begin(struct watch *w)
{
    if (watch_open(w))
        watch_call(w);
}

static void watch_block(struct watch *w, int64_t ms)
{
    struct store *store = w->s->store;
    int64_t until_ms = clock_mono_ms() + ms;
    store->until_ms = until_ms + LATE_MS;
    store->block_ms = ms + LATE_MS;
    for (; ms > 0 && w->state == WATCH_OPEN; ms = until_ms - clock_mono_ms()) {
        watch_pop(store, w->s->caller.base, w->part, w->name, ms, watch_on_pop,
                  w);
        store->ops->wait(store);
    }
    store->until_ms = store->block_ms = 0;
}

void watch_sleep(struct watch *w, int64_t ms)
{
    struct stint *s = w->s;
    int64_t until_ms = clock_mono_ms() + ms;
    if (s->listen == NULL && s->store->ops->pause == NULL)
        watch_block(w, ms);
    else if (w->state == WATCH_OPEN && ms > 0)
        client_sleep(s, ms); /* the listener ends it */
    if (s->listen != NULL)
        s->listen(s, NULL);
    ms = until_ms - clock_mono_ms();
    if (w->state == WATCH_FAILED && ms > 0) {
        client_sleep(s, ms < w->pause_ms ? ms : w->pause_ms);
        w->pause_ms += w->pause_ms / 2;
        if (w->pause_ms > WATCH_PAUSE_MS)
            w->pause_ms = WATCH_PAUSE_MS;
    }
    if (w->wakes_others)
        watch_call(w);
}
