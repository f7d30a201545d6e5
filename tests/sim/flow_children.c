/* SPDX-License-Identifier: MIT */
/* The children of workflows. A seed has spare tasks, which a call takes by its key,
 * as the packages make ids from it. So a call whose key changed would queue new
 * children.
 * - A child is queued once, unless somebody has deleted it.
 * - A child is stopped if its caller is stopped, expires, is deleted, starts
 *   over, gives up, completes or forgets the call, and for no other reason. One that
 *   is detached goes on.
 * - A caller that is stopped, expires or gives up waits for the children that it knows,
 *   before it undoes anything or ends.
 * - A child is deleted if a user deletes its caller, unless it is detached.
 * - A child stays while its caller needs it, and is pruned afterwards. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"

struct flow_call flow_children_of(struct sim *s, int64_t key, int n_wanted)
{
    struct flow_plan *p = &s->flows;
    for (int i = 0; i < p->n_calls; i++)
        if (p->calls[i].key == key)
            return p->calls[i];
    int first = p->first_spare + p->n_used, n_left = s->n_tasks - first;
    struct flow_call call = {key, &s->tasks[first],
                             n_wanted < n_left ? n_wanted : n_left};
    p->n_used += call.n;
    if (call.n > 0)
        p->calls[p->n_calls++] = call;
    return call;
}

void flow_child_queued(struct sim *s, struct sim_task *t, const char *rules)
{
    const char *word = strstr(rules, "caller=");
    char id[16];
    t->flow = (struct flow_task){.last_key = t->flow.last_key};
    if (word == NULL)
        return;
    if (t->n_lives > 1 && !t->is_reborn)
        sim_fail(s, "the child %s is queued twice", t->id);
    word = strchr(word, '/') + 1;
    snprintf(id, sizeof(id), "%.*s", (int)strcspn(word, "@"), word);
    t->flow.caller = sim_task_find(s, id);
    t->flow.is_doomed = 0;
    t->flow.life = strtoll(strchr(word, '@') + 1, NULL, 10);
    t->flow.is_cared_for = 1;
    t->acked = 1;
    if (!s->ends_quietly && t->n_lives == 1)
        sim_actions_task(s, t, s->now_ms);
}

/* ---- What has become of the caller --------------------------------------- */

static int has_status(const struct sim_task *t, const char *status)
{
    return strcmp(t->rec.status, status) == 0;
}

/* Is the caller there, in the life in which it called the task? */
static int has_caller(const struct sim_task *t)
{
    const struct sim_task *caller = t->flow.caller;
    return caller->exists && !caller->pruned &&
           sim_limits_value(caller->text, " life=") == t->flow.life;
}

/* Returns the step that has called the task, or NULL if the caller has forgotten it. */
static const struct flow_step *call_of(const struct sim *s,
                                       const struct sim_task *t)
{
    const struct flow_journal *j = &t->flow.caller->steps.journal;
    const struct flow_call *call = s->flows.calls;
    while (t >= call->children + call->n)
        call++;
    for (int i = 0; i < j->n; i++)
        if (j->steps[i].value == call->key)
            return &j->steps[i];
    return NULL;
}

static int is_abandoned(const struct sim *s, const struct sim_task *t)
{
    return !has_caller(t) || call_of(s, t) == NULL ||
           t->flow.caller->rec.is_ending ||
           strstr(t->flow.caller->text, " undone=") != NULL ||
           has_status(t->flow.caller, "STOPPED") ||
           has_status(t->flow.caller, "EXPIRED");
}

static int is_needed(const struct sim_task *t)
{
    return has_caller(t) && !has_status(t->flow.caller, "COMPLETED");
}

/* ---- Stopping ------------------------------------------------------------ */

static int may_delete(const struct sim_call_view *c)
{
    return strstr("delete_task settle deliver", c->verb) != NULL;
}

int flow_child_is_moved(struct sim *s, const struct sim_call_view *c,
                        struct sim_task *t)
{
    const struct task_state *was = &t->before, *is = &t->rec;
    int is_same = strcmp(was->status, is->status) == 0;
    if (is_same && ((is->waits < was->waits && was->joins) ||
                    flow_waits_is_cut_short(s, t)))
        return 1; /* A child has ended. */
    if (is_same && t->ended != NULL && t->flow.caller != NULL &&
        strcmp(c->verb, "deliver") == 0)
        return 1; /* Its caller has answered that it is not needed. */
    if (is_same && was->stopping && t->flow.is_doomed && may_delete(c))
        return 1; /* It is marked, and is deleted when its run ends. */
    int is_stopped = (is->stopping && !was->stopping) ||
                     (has_status(t, "STOPPED") && strchr("QA", *was->status));
    if (t->flow.caller == NULL || !is_stopped ||
        (strncmp(c->verb, "stop_", 5) == 0 && strcmp(c->argv[0], t->id) == 0))
        return 0;
    t->is_to_stop = 1;
    t->flow.stopped = s->n_calls;
    return 1;
}

int flow_child_is_stopped_too(const struct sim *s, struct sim_task *t)
{
    if (t->flow.caller == NULL || !has_status(t, "STOPPED"))
        return 0;
    t->is_to_stop = 1;
    t->flow.stopped = s->n_calls;
    return 1;
}

void flow_children_doom(struct sim *s, const struct sim_task *caller)
{
    for (struct sim_task *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        if (t->flow.caller == caller && has_caller(t) && !t->options.detached) {
            t->flow.is_doomed = 1;
            flow_children_doom(s, t);
        }
}

int flow_child_is_deleted(struct sim *s, const struct sim_call_view *c,
                          struct sim_task *t)
{
    if (!t->flow.is_doomed || strcmp(t->rec.status, "RUNNING") == 0 ||
        !may_delete(c))
        return 0;
    enum { STOPPED = 3 };
    s->n_ended[t->group][STOPPED] += t->ended == NULL;
    t->exists = t->acked = 0;
    t->deleted = t->is_reborn = 1;
    sim_family_ended(s, t, t->ended != NULL ? t->ended : "STOPPED");
    return 1;
}

int flow_is_all_told(struct sim *s)
{
    int64_t n = 0;
    for (int i = 0; i < SIM_GROUPS; i++) {
        redisReply *r =
            sim_redis_ask(s, "EXISTS {stint:%s}:messages {stint:%s}:endings",
                          sim_groups[i], sim_groups[i]);
        n += r->integer;
        sim_redis_free(s, r);
    }
    return n == 0;
}

static void awaited_check(struct sim *s, struct sim_task *t, int is_over)
{
    struct flow_task *f = &t->flow;
    const struct sim_task *caller = f->caller;
    int is_live =
        t->ended == NULL && !t->options.detached && has_caller(t) &&
        call_of(s, t) != NULL && s->back_at_ms == 0 &&
        (t->changed != s->n_calls || strchr("QAR", *t->before.status));
    f->is_awaited = is_live && is_over &&
                    (f->is_awaited || (f->is_known && f->is_cared_for));
    f->is_known = is_live && (f->is_known || flow_is_all_told(s));
    if (f->is_awaited && !caller->rec.joins)
        sim_fail(s, "%s does not wait for the end of its child %s: %s",
                 caller->id, t->id, caller->text);
}

static void stop_check(struct sim *s, const struct sim_call_view *c,
                       struct sim_task *t)
{
    struct flow_task *f = &t->flow;
    const struct sim_task *caller = f->caller;
    int is_over = is_abandoned(s, t);
    /* A run that has completed leaves its children alone. */
    int has_completed =
        caller->changed == s->n_calls && strcmp(c->verb, "report") == 0 &&
        sim_is_held(&caller->before) && !sim_is_held(&caller->rec) &&
        caller->reported != NULL && caller->reported->outcome == RUN_COMPLETED;
    /* A child that comes after its caller has completed is stopped, too. */
    f->may_stop |= is_over || !is_needed(t) || flow_has_given_up(caller);
    awaited_check(s, t, is_over);
    f->must_stop = is_over && (f->must_stop || f->is_cared_for) &&
                   !has_completed && !t->options.detached && t->ended == NULL &&
                   !t->rec.stopping && !t->rec.is_ending;
    /* That holds even if the caller is requeued from a later step. */
    f->is_left |= has_caller(t) && !is_needed(t);
    /* A child that is requeued while its caller is over runs by itself. */
    f->is_left |=
        is_over && t->changed == s->n_calls && t->rec.again != t->before.again;
    f->is_cared_for = !is_over && !f->is_left;
    if (s->back_at_ms != 0) /* Messages may tell of what Redis has forgotten. */
        return;
    if (f->stopped == s->n_calls && (!f->may_stop || t->options.detached))
        sim_fail(s, "%s has stopped %s, which its caller %s does not want",
                 c->verb, t->id, caller->id);
    if (f->must_stop && flow_is_all_told(s))
        sim_fail(s, "%s is over, but its child %s goes on: %s", caller->id,
                 t->id, t->text);
}

/* ---- Keeping ------------------------------------------------------------- */

/* Does an open call of the task's caller have it as a child? */
static int is_awaited(const struct sim *s, const struct sim_task *t)
{
    const struct flow_step *step = call_of(s, t);
    return step != NULL && step->status == FLOW_OPEN && is_needed(t) &&
           !t->flow.is_left;
}

int flow_child_lingers(const struct sim *s, const struct sim_task *t)
{
    double ttl_s = sim_counts_as_failed(&t->rec, t->text)
                       ? t->options.failed_ttl_s
                       : t->options.result_ttl_s;
    /* Few seeds wait for that, since prune asks the caller once a minute. */
    return s->seed % 4 == 1 && s->back_ms == 0 && t->flow.caller != NULL &&
           ttl_s < 60 && !is_needed(t) && sim_task_is_there(s, t);
}

void flow_children_look(struct sim *s, const struct sim_call_view *c)
{
    int is_prune = (!strcmp(c->verb, "prune") || !strcmp(c->verb, "trim")) &&
                   s->back_at_ms == 0;
    for (int i = 0; i < s->n_tasks && s->has_flows; i++) {
        struct sim_task *t = &s->tasks[i];
        flow_waits_look(s, t);
        if (t->flow.caller == NULL || !t->exists)
            continue;
        stop_check(s, c, t);
        if (is_prune && is_awaited(s, t) && !sim_task_is_there(s, t))
            sim_fail(s, "%s is pruned, but %s needs its result", t->id,
                     t->flow.caller->id);
    }
}

/* ---- The end ------------------------------------------------------------- */

int flow_children_rest(const struct sim *s, const struct sim_task *t)
{
    for (int i = s->flows.first_spare; i < s->n_tasks; i++) {
        const struct sim_task *child = &s->tasks[i];
        if (!child->exists || child->ended != NULL)
            continue;
        char ref[40];
        snprintf(ref, sizeof(ref), "%s/%s", sim_groups[child->group],
                 child->id);
        redisReply *r = sim_redis_ask(s, "SISMEMBER {stint:%s}:parents:%s %s",
                                      sim_groups[t->group], t->id, ref);
        int is_joined = r->integer != 0;
        sim_redis_free(s, r);
        if (is_joined && sim_check_is_settled(s, child))
            return 1;
    }
    return 0;
}

/* A set of children lasts no longer than the life of their workflow. */
void flow_children_end(struct sim *s)
{
    redisReply *r = sim_redis_ask(s, "KEYS {stint:*}:called:*");
    for (size_t i = 0; i < reply_n(r) && !s->is_news_late; i++) {
        const char *key = r->element[i]->str, *id = strrchr(key, ':') + 1;
        char name[16];
        snprintf(name, sizeof(name), "%.*s", (int)strcspn(id, "@"), id);
        struct sim_task child = {.flow.caller = sim_task_find(s, name),
                                 .flow.life = atoll(strchr(id, '@') + 1)};
        if (!has_caller(&child) || !sim_task_is_there(s, child.flow.caller))
            sim_fail(s, "all have left, but there is %s", key);
    }
    sim_redis_free(s, r);
}
