/* SPDX-License-Identifier: MIT */
/* Asks whether the worker may stand back from a function (held/standing.c). It
 * asks each part of all its groups, and each decides for itself. */
#include "calls/calls.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "err.h"
#include "held/standing.h"

struct question {
    struct worker_group *group;
    struct config *config;
    struct task_type *type;
};

static bool is_asked(const struct worker_group *g)
{
    return g->stay == GROUP_SERVED && g->has_lease;
}

/* Nothing depends on these calls as it does on an assign, so the worker neither
 * pauses the group nor lists its tasks after a failure. */
static void failure_log(const struct worker_group *g,
                        const struct stint_err *err)
{
    log_at(g->worker->log,
           call_is_refused(err->code) ? STINT_LOG_WARN : STINT_LOG_DEBUG,
           log_event("call"), log_text("verb", "stand_back"),
           log_text("group", g->name), log_text("error", err->text));
}

static void question_send(struct worker_group *g, const char *name,
                          const char *digest, int64_t ms, script_done_fn fn,
                          void *arg)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, g->worker->name);
    args_add_str(&a, name);
    args_add_str(&a, digest);
    args_add_i64(&a, ms);
    script_call(g->worker->redis.caller, SCRIPT_STAND_BACK, g->name, &a, fn,
                arg);
    args_close(&a);
}

/* The last answer ends the question. */
static void answer_count(struct worker *w, const struct config *config,
                         struct task_type *t)
{
    if (--t->standing.n_calls == 0 && config == w->config)
        standing_hear(w, t);
    worker_wake(w);
}

static void on_stand_back(const struct redisReply *reply,
                          const struct stint_err *err, void *arg)
{
    struct question *q = arg;
    struct standing *s = &q->type->standing;
    if (reply == NULL) {
        failure_log(q->group, err);
        s->answers.n_lost++;
    } else {
        standing_hear_part(q->group, q->type, reply_i64(reply, 1) == 1);
    }
    s->answers.completed += reply_i64(reply, 2);
    answer_count(q->group->worker, q->config, q->type);
    q->config->n_uses--; /* Only the loop frees unused configurations. */
    free(q);
}

void call_stand_back(struct worker *w, struct task_type *t)
{
    struct standing *s = &t->standing;
    char name[STINT_NAME_LEN + 24];
    /* A worker that must not stand back only tells of its row. */
    int64_t ms =
        s->stalled_mono_ms != 0 ? 0 : w->times.heartbeat_ms + w->times.lease_ms;
    if (s->key != 0)
        snprintf(name, sizeof(name), "%s@%" PRId64, t->name, s->key);
    else
        snprintf(name, sizeof(name), "%s", t->name);
    s->must_ask = false;
    s->answers = (struct standing_answers){};
    s->n_calls = 1; /* A call may fail before the next one is sent. */
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        if (!is_asked(g)) {
            s->answers.n_lost += g->stay == GROUP_SERVED;
            continue;
        }
        struct question *q = malloc(sizeof(*q));
        check(q != NULL);
        *q = (struct question){g, w->config, t};
        w->config->n_uses++;
        s->n_calls++;
        question_send(g, name, s->digest, ms, on_stand_back, q);
    }
    answer_count(w, w->config, t);
}

static void on_end(const struct redisReply *reply, const struct stint_err *err,
                   void *arg)
{
    if (reply == NULL)
        failure_log(arg, err);
}

void call_stand_back_end(struct worker *w, struct task_type *t)
{
    t->standing.is_listed = false;
    for (int i = 0; i < w->groups.n; i++)
        if (is_asked(&w->groups.at[i]))
            question_send(&w->groups.at[i], t->name, "-", 0, on_end,
                          &w->groups.at[i]);
}

void stand_back_forget(struct worker *w)
{
    for (int i = 0; w->config->standings.has_rows && i < w->config->n_types;
         i++) {
        struct task_type *t = &w->config->types[i];
        standing_end(w, t, "the worker has reloaded");
        if (w->redis.is_connected &&
            (t->standing.is_listed || t->standing.n_calls > 0))
            call_stand_back_end(w, t);
    }
}
