/* SPDX-License-Identifier: MIT */
/* Takes due tasks of a group. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#include "err.h"
#include "held/gathering.h"

/* ---- The reply ----------------------------------------------------------- */

/* An alarm is never put off, because Redis relies on it. */
static void due_set(struct worker_group *g, int64_t due_ms)
{
    int is_later = due_ms > g->heard_us / 1000;
    int64_t mono_ms = worker_group_mono_ms(g, due_ms);
    g->due_mono_ms = due_ms > 0 && !is_later ? mono_ms : INT64_MAX;
    if (is_later && (g->alarm.redis_ms == 0 || mono_ms < g->alarm.mono_ms)) {
        g->alarm.is_shared &= due_ms == g->alarm.redis_ms;
        g->alarm.redis_ms = due_ms;
        g->alarm.mono_ms = mono_ms;
    }
}

struct held_given assigned_read(const struct redisReply *reply, size_t i)
{
    struct held_given given;
    given.id = reply_str(reply, i, &given.id_len);
    given.record = reply_str(reply, i + 1, &given.record_len);
    given.task = reply_str(reply, i + 2, &given.task_len);
    return given;
}

int assigned_take(struct worker_group *g, struct config *config,
                  struct held_given given)
{
    struct worker *w = g->worker;
    struct held *h = held_new(w, g, config, &given);
    if (h == NULL) {
        char id[STINT_ID_LEN + 1];
        snprintf(id, sizeof(id), "%.*s", (int)given.id_len, given.id);
        log_error(w->log, log_event("assign"), log_text("id", id),
                  log_text("group", g->name),
                  log_text("error", "the task cannot be read"));
        g->must_list = 1; /* Redis takes back what the list lacks */
        return 0;
    }
    /* Read it now: the task may be freed when held_begin returns. */
    int is_cast = h->is_cast;
    h->lacks_zone = zones_lack(w, h);
    if (h->lacks_zone || (h->state == HELD_ASSIGNED && w->is_disabled))
        /* It has no status, so it is released. */
        held_move(&w->held, h, HELD_DONE);
    else if (h->state == HELD_STARTING)
        held_begin(w, h);
    else
        h->run_mono_ms = w->clock.mono_ms();
    return is_cast;
}

/* Counts n tasks against the group's share: see decide/share.c. */
static void share_count(struct worker_group *g, int n)
{
    if (n == 0)
        return;
    g->head->share.used += group_share_cost(g, n);
    g->head->share.turn = g->share.part_turn = ++g->worker->groups.n_turns;
}

/* A prefetched task goes back if it is changed, or has waited too long behind
 * others. If we prefetched it again, that could happen again and again, and we
 * would never start it. So we prefetch nothing until we have asked its group for a
 * task to start at once. */
void assigned_lose(struct worker_group *g)
{
    struct served_groups *groups = &g->worker->groups;
    g->head->share.used -= group_share_cost(g, 1);
    groups->used = MIN(groups->used, g->head->share.used);
    g->lost_prefetched = g->is_hungry = 1;
}

static void on_assign(const struct redisReply *reply,
                      const struct stint_err *err, void *arg)
{
    struct worker_group *g = arg;
    struct worker *w = g->worker;
    struct config *config = g->asks[0].config;
    struct gathering *gathering = g->asks[0].gathering;
    int casts = g->asks[0].casts, n_casts = 0;
    int64_t took_ms = w->clock.mono_ms() - g->asks[0].sent_mono_ms;
    g->assigning--;
    config->n_uses--; /* Only the loop frees unused configurations. */
    w->held.casts -= casts;
    memmove(g->asks, g->asks + 1, sizeof(g->asks) - sizeof(g->asks[0]));
    if (reply == NULL) {
        g->is_hungry = 1;
        g->has_more = 0;
        if (err->code == STINT_LEASE)
            g->has_lease = 0; /* A heartbeat must come first. */
        call_failed(w, g, err, "assign");
        if (gathering != NULL)
            gathering_on_reply(w, gathering, 0);
        return;
    }
    call_heard(w, g, reply);
    slow_link_note(w, reply, took_ms);
    /* An assign for a gathering has not looked at all functions. */
    if (gathering == NULL) {
        due_set(g, reply_i64(reply, 1));
        g->has_more = reply_i64(reply, 2) == 1 && reply_n(reply) > 3;
    }
    g->is_hungry |= reply_i64(reply, 2) == 1;
    for (size_t i = 3; i + 2 < reply_n(reply); i += 3)
        n_casts += assigned_take(g, config, assigned_read(reply, i));
    g->has_casts |= casts > 0 && n_casts == casts; /* there may be more */
    w->rooms.took_wide &= reply_n(reply) > 3;
    if (gathering != NULL)
        gathering_on_reply(w, gathering, reply_n(reply) > 3);
    else
        share_count(g, (int)(reply_n(reply) / 3) - 1 - n_casts);
    worker_wake(w);
}

/* ---- The call ------------------------------------------------------------ */

/* Writes the random part of the tickets. It is needed because Redis may give
 * out a fence twice after a failover. */
static void token_write(const struct worker *w, char *text, size_t cap)
{
    uint64_t token;
    if (getrandom(&token, sizeof(token), 0) != (ssize_t)sizeof(token))
        token = (uint64_t)w->clock.mono_ms() * 2654435761u;
    snprintf(text, cap, "%012" PRIx64, token & 0xffffffffffff);
}

char *args_add_functions(struct args *a, const struct worker_group *g,
                         const struct task_type *types, int n_types, int least)
{
    for (int i = 0; i < n_types; i++)
        if (type_room(&types[i], g) >= least)
            args_add_str(a, types[i].name);
    char *sealed = sealed_names(g->worker, types, n_types);
    int at = 0; /* For each key, the names go through all functions in order. */
    for (char *name = sealed; name && *name; name += strlen(name) + 1)
        if (type_room(&types[at++ % n_types], g) >= least)
            args_add_str(a, name);
    return sealed;
}

/* Does what args_add_functions does, by the difference to our list in Redis. That
 * has the functions whose room is at least 0. The caller frees the result. */
static char *args_add_list(struct args *a, const struct worker_group *g,
                           int least)
{
    const struct worker *w = g->worker;
    const struct config *c = w->config;
    struct buf words;
    int n = c->n_types, differs = 0;
    for (int i = 0; i < n; i++)
        differs |= (type_room(&c->types[i], g) >= least) !=
                   (type_room(&c->types[i], g) >= 0);
    char *sealed = differs ? sealed_names(w, c->types, n) : NULL;
    buf_init(&words, (size_t)FUNCTION_NAMES_MAX * 2 * STINT_NAME_LEN);
    check(buf_printf(&words, "!list:%s ", group_list(g)) == 0);
    const char *name = sealed;
    for (int at = 0; differs && (at < n || (name && *name)); at++) {
        const struct task_type *t = &c->types[at % n];
        if ((type_room(t, g) >= least) != (type_room(t, g) >= 0))
            check(buf_printf(&words, "%s%s ",
                             type_room(t, g) >= 0 ? "!not:" : "",
                             at < n ? t->name : name) == 0);
        if (at >= n)
            name += strlen(name) + 1;
    }
    for (const char *at = words.data; *at != '\0'; at += strcspn(at, " ") + 1)
        args_add(a, at, strcspn(at, " "));
    free(sealed);
    return words.data;
}

/* Returns 1 if the assign names most of our functions. */
static int names_most(const struct worker_group *g, int least)
{
    const struct config *c = g->worker->config;
    int n = 0;
    for (int i = 0; i < c->n_types; i++)
        n += type_room(&c->types[i], g) >= least;
    return 2 * n > c->n_types;
}

static int type_must_wait(const struct task_type *t, int n)
{
    return t->may_grow && t->ready < n;
}

/* If not all of the n tasks to run could begin at once, adds the words that say
 * how many could. Beyond these, Redis leaves a task ASSIGNED if it depends on the
 * moment of its start, or needs a further process. The caller frees the result. */
static char *args_add_ready(struct args *a, const struct worker_group *g, int n,
                            int n_prefetch, int least)
{
    const struct worker *w = g->worker;
    const struct config *c = w->config;
    int asked = worker_asked_slots(w) - n - n_prefetch; /* by earlier calls */
    int ready = c->concurrency - worker_used_slots(w) - worker_surplus(w);
    size_t cap = sizeof("!ready:2147483647");
    int all_wait = 1;
    for (const struct task_type *t = c->types; t < c->types + c->n_types; t++) {
        if (type_room(t, g) >= least && c->n_pools > 0)
            ready = MIN(ready, t->ready);
        all_wait &= type_room(t, g) < least || type_must_wait(t, n + asked);
        if (type_room(t, g) >= least && t->may_grow)
            cap += sizeof("!wait:") + strlen(t->name);
    }
    if (n == 0 || ready - asked >= n)
        return NULL;
    char *words = malloc(cap), *at = words;
    check(words != NULL);
    if (all_wait)
        args_add_str(a, "!wait:*");
    for (const struct task_type *t = c->types; t < c->types + c->n_types; t++)
        if (!all_wait && type_room(t, g) >= least &&
            type_must_wait(t, n + asked)) {
            int len =
                snprintf(at, cap - (size_t)(at - words), "!wait:%s", t->name);
            args_add_str(a, at);
            at += len + 1;
        }
    snprintf(at, cap - (size_t)(at - words), "!ready:%d",
             MAX(ready - asked, 0));
    args_add_str(a, at);
    return words;
}

/* Sends the assign that the last of g->asks describes. It leaves out functions
 * with less room than `least`. */
static void assign_send(struct worker_group *g, const char *slots,
                        int n_prefetch, const struct task_type *types,
                        int n_types, int least)
{
    struct worker *w = g->worker;
    struct args a;
    char token[20];
    call_offer_modules(w, g);
    token_write(w, token, sizeof(token));
    args_init(&a);
    args_add_str(&a, w->name);
    args_add_str(&a, token);
    args_add_str(&a, slots);
    args_add_i64(&a, n_prefetch);
    int collects = g->asks[g->assigning - 1].gathering != NULL;
    char *names = !collects && group_list(g) && names_most(g, least)
                      ? args_add_list(&a, g, least)
                      : args_add_functions(&a, g, types, n_types, least);
    if (zones_are_avoided(w))
        args_add_str(&a, "!zone");
    char *ready = NULL;
    if (w->link.most > 0 && !collects) { /* No task runs before it is here. */
        args_add_str(&a, "!wait:*");
        args_add_str(&a, "!ready:0");
    } else {
        ready = args_add_ready(&a, g, g->asks[g->assigning - 1].n - n_prefetch,
                               n_prefetch, least);
    }
    g->asks[g->assigning - 1].sent_mono_ms = w->clock.mono_ms();
    script_call(w->redis.caller, SCRIPT_ASSIGN, g->name, &a, on_assign, g);
    args_close(&a);
    free(ready);
    free(names);
}

void call_assign(struct worker *w, struct worker_group *g, int n_run,
                 int n_prefetch)
{
    char slots[32];
    /* Then it only passes its marker on. */
    int rests = worker_rests(w) || g->stay != GROUP_SERVED;
    int least = w->rooms.is_tight && !rests ? w->rooms.least : ROOM_DOWN;
    /* Redis skips a broadcast whose function is left out. That is right only
     * for a function that is down. */
    int may_cast = least == ROOM_BACK ||
                   (least == 0 && w->config->standings.n_back == 0) ||
                   (least == ROOM_DOWN && w->rooms.n_down == 0);
    int casts = rests || !g->has_casts || !may_cast ? 0 : worker_free_casts(w);
    /* Take one suspect at a time, so that no other is blamed if it ends the
     * worker. */
    int may_be_suspect = w->held.suspects == 0 &&
                         !(g->assigning > 0 && g->asks[0].may_be_suspect);
    snprintf(slots, sizeof(slots), "%d %s%sl %d", n_run,
             may_be_suspect ? "" : "s", rests ? "r" : "", casts);
    check(g->assigning < ASSIGNING_MAX);
    g->asks[g->assigning].n = n_run + n_prefetch;
    g->asks[g->assigning].config = w->config;
    g->asks[g->assigning].casts = casts;
    g->asks[g->assigning].may_be_suspect = may_be_suspect;
    g->asks[g->assigning].gathering = NULL;
    g->assigning++;
    w->held.casts += casts;
    w->config->n_uses++;
    g->has_marker = g->has_function_marker = 0;
    g->has_casts &= casts == 0;
    g->is_hungry = 0;
    g->lost_prefetched &= n_run == 0;
    assign_send(g, slots, n_prefetch, w->config->types, w->config->n_types,
                least);
}

/* This assign takes no slot, no suspect and no broadcast, and we keep our
 * marker. */
void call_assign_more(struct worker_group *g, struct gathering *gathering)
{
    char slots[32];
    int n = gathering->type->collect.tasks - gathering->n;
    snprintf(slots, sizeof(slots), "%d so 0",
             n < CHUNK_TASKS_MAX ? n : CHUNK_TASKS_MAX);
    check(g->assigning < ASSIGNING_MAX);
    memset(&g->asks[g->assigning], 0, sizeof(g->asks[0]));
    g->asks[g->assigning].config = gathering->config;
    g->asks[g->assigning].gathering = gathering;
    g->assigning++;
    gathering->config->n_uses++;
    gathering->is_asking = 1;
    assign_send(g, slots, 0, gathering->type, 1, ROOM_DOWN);
}
