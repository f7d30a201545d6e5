/* SPDX-License-Identifier: MIT */
#include "async_listen.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "look/watch.h"

#define LISTENERS_MAX 64 /* calls that wait in further parts pause and look */

struct listener {
    struct stint_async *a;
    struct store *net;
    group_name part;
    char name[WATCH_NAME_CAP];
    size_t n_calls;
    enum { LISTENER_NEW, LISTENER_READY, LISTENER_LOST } state;
    int is_blocked;
    struct listener *next;
};

static void listener_tell(struct listener *l, const struct redisReply *reply)
{
    for (struct stint_call *c = l->a->calls; c != NULL; c = c->next) {
        if (c->listener != l)
            continue;
        watch_hear(c->watch, reply);
        if (c->watch->state != WATCH_OPEN && c->state == CALL_TIME)
            async_wake(c);
    }
}

static void listener_block(struct listener *l);

static void listener_on_pop(const struct redisReply *reply,
                            const struct stint_err *err, void *arg)
{
    struct listener *l = arg;
    (void)err; /* each call's next look tells */
    l->is_blocked = 0;
    listener_tell(l, reply);
    if (reply != NULL && reply->type != REDIS_REPLY_ERROR)
        listener_block(l);
}

static void listener_block(struct listener *l)
{
    if (l->is_blocked || l->state != LISTENER_READY || l->n_calls == 0)
        return;
    l->is_blocked = 1;
    watch_pop(l->net, l->a->caller.base, l->part, l->name, WATCH_RENEW_MS,
              listener_on_pop, l);
}

static void listener_on_state(int connected, const struct stint_err *why,
                              void *arg)
{
    struct listener *l = arg;
    (void)why;
    l->state = connected ? LISTENER_READY : LISTENER_LOST;
    if (connected)
        listener_block(l);
    else
        listener_tell(l, NULL);
}

void async_listeners_sweep(struct stint_async *a)
{
    for (struct listener **at = &a->listeners, *l; (l = *at) != NULL;) {
        if (l->n_calls > 0) {
            at = &l->next;
            continue;
        }
        *at = l->next;
        a->n_listeners--;
        l->net->ops->close(l->net);
        free(l);
    }
}

static struct listener *listener_new(struct stint_async *a,
                                     const struct watch *w)
{
    struct stint_err ignored = {0};
    char key[3 * STINT_NAME_LEN];
    if (a->n_listeners == LISTENERS_MAX)
        async_listeners_sweep(a);
    struct listener *l =
        a->n_listeners < LISTENERS_MAX ? calloc(1, sizeof(*l)) : NULL;
    if (l == NULL)
        return NULL;
    l->a = a;
    memcpy(l->part, w->part, sizeof(l->part));
    memcpy(l->name, w->name, sizeof(l->name));
    script_written_key(&a->caller, key, sizeof(key), l->part);
    l->net = store_async_open_at(&a->conf, a->base,
                                 WATCH_RENEW_MS + CALL_DEADLINE_MS, key,
                                 listener_on_state, l, &ignored);
    if (l->net == NULL) {
        free(l);
        return NULL;
    }
    l->next = a->listeners;
    a->listeners = l;
    a->n_listeners++;
    return l;
}

int async_listen(struct stint *s, struct watch *w)
{
    struct stint_call *c = (struct stint_call *)s->store;
    struct listener *l = c->a->listeners;
    if (c->listener != NULL)
        c->listener->n_calls--;
    c->listener = NULL;
    c->watch = w;
    if (w == NULL)
        return 0;
    while (l != NULL && strcmp(l->part, w->part) != 0)
        l = l->next;
    if (l == NULL)
        l = listener_new(c->a, w);
    if (l == NULL || l->state == LISTENER_LOST)
        return -1;
    memcpy(w->name, l->name, sizeof(w->name));
    c->listener = l;
    l->n_calls++;
    listener_block(l);
    return 0;
}
