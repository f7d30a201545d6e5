/* SPDX-License-Identifier: MIT */
/* A change of many tasks, page by page while workers run: it reaches every task
 * that matched throughout. If it stops or deletes them, no task runs or fails
 * meanwhile because it took away what that task was waiting for. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

struct removal_task {
    int is_due;   /* it has matched so far, and is not changed yet */
    int is_in;    /* it matched, was QUEUED, and is to be removed */
    int waited;   /* for its parents */
    int is_sent;  /* the change has asked to stop or delete it */
    int is_gone;  /* it is STOPPED or deleted */
    int is_ours;  /* by the change, and not by somebody else before */
    int is_swept; /* It was doomed, and STOPPED by the end of a parent. */
    int n_lives;
    int64_t edited;
    char text[SIM_RECORD_MAX]; /* its record */
};

struct sim_removal {
    struct sim_removal *next; /* of those under way */
    const struct stint_act_options *o;
    int64_t mark;     /* its token, or 0 */
    int64_t heard_ms; /* when Redis has run its last call, or 0 */
    int has_paused;   /* for so long that its lease may have ended */
    struct removal_task tasks[SIM_TASKS_MAX];
};

static int is_action(const struct sim_removal *r, const char *action)
{
    return strcmp(r->o->action, action) == 0;
}

/* May a deletion by kind leave the task? */
static int may_stay(const struct sim_task *t)
{
    return t->rec.has_children || t->rec.is_member || t->flow.caller != NULL ||
           t->rec.parents > 0 || t->rec.queued_ms != 0;
}

/* Is the task in a state that the change is for, and not as that makes it? */
static int is_due(const struct sim *s, const struct sim_removal *r,
                  const struct sim_task *t)
{
    int is_live = t->ended == NULL;
    if (!t->exists || t->pruned)
        return 0;
    const char *kind = r->o->filter->kind;
    if (kind != NULL && (strcmp(kind, sim_kind_of(s, t)) != 0 ||
                         (is_action(r, "delete") && may_stay(t))))
        return 0;
    if (is_action(r, "delete"))
        return !sim_is_held(&t->rec) && t->rec.undos == 0 &&
               (is_live || r->o->filter->status == NULL);
    /* A task that was requeued may fail with its parent in the same call. */
    if (is_action(r, "requeue"))
        return !is_live && t->flow.caller == NULL &&
               (r->o->filter->status != NULL ||
                strcmp(t->ended, "FAILED") == 0 ||
                strcmp(t->ended, "TIMEOUT") == 0) &&
               (r->mark == 0 || t->rec.again != r->mark);
    return is_live &&
           ((is_action(r, "stop") && !t->rec.stopping && !t->rec.is_ending) ||
            (is_action(r, "disable") && !t->rec.disabled) ||
            (is_action(r, "enable") && t->rec.disabled) ||
            (is_action(r, "priority") && t->rec.priority != r->o->priority));
}

struct sim_removal *sim_removal_begin(struct sim *s, int named,
                                      const struct stint_act_options *o)
{
    const char *function = o->filter->function;
    struct sim_removal *r = calloc(1, sizeof(*r));
    check(r != NULL);
    r->o = o;
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *t = &s->tasks[i];
        struct removal_task *m = &r->tasks[i];
        m->is_due = is_due(s, r, t) && (named < 0 || named == t->named) &&
                    (function == NULL || strcmp(function, t->function) == 0);
        m->is_in = m->is_due && strcmp(t->rec.status, "QUEUED") == 0 &&
                   (is_action(r, "stop") || is_action(r, "delete"));
        m->waited = t->rec.waits > 0 && !t->rec.joins;
        m->n_lives = t->n_lives;
        m->edited = t->rec.edited;
        memcpy(m->text, t->text, sizeof(m->text));
    }
    r->next = s->removals;
    s->removals = r;
    return r;
}

/* One that was requeued or declared since is there by somebody else's will. */
static int is_another_life(const struct removal_task *m,
                           const struct sim_task *t)
{
    const char *was = strstr(m->text, " again="),
               *is = strstr(t->text, " again=");
    return m->n_lives != t->n_lives || m->edited != t->rec.edited ||
           (is != NULL && (was == NULL || strcmp(was, is) != 0));
}

/* It waits no more because of what the removal took away. */
static int removal_freed(const struct sim *s, const struct sim_removal *r,
                         const struct sim_task *t)
{
    const struct removal_task *m = &r->tasks[t - s->tasks];
    if (r->has_paused || !m->is_in || !m->waited || is_another_life(m, t) ||
        t->rec.waits > 0)
        return 0;
    for (int i = 0; i < t->n_parents; i++) {
        const struct sim_task *p = t->parents[i];
        /* A doomed task is also STOPPED if its parent fails by itself. */
        const struct removal_task *of = &r->tasks[p - s->tasks];
        if (of->is_in && of->is_gone &&
            (of->is_swept ? removal_freed(s, r, p) : of->is_ours))
            return 1;
    }
    return 0;
}

void sim_removal_taken(struct sim *s, const struct sim_task *t)
{
    for (struct sim_removal *r = s->removals; r != NULL; r = r->next) {
        if (t->of == NULL && removal_freed(s, r, t))
            sim_fail(s,
                     "%s is to be removed with those it depends on, but "
                     "runs",
                     t->id);
        /* Its parents have ended by themselves, so it may run again, too. */
        if (t->of == NULL)
            r->tasks[t - s->tasks].waited = 0;
    }
}

void sim_removal_sends(struct sim_removal *r, int argc, const char *const *argv)
{
    for (int i = 0; i + 1 < argc; i++)
        if (strcmp(argv[i], "token") == 0)
            r->mark = strtoll(argv[i + 1], NULL, 10);
}

void sim_removal_hears(struct sim *s, int64_t token, const struct sim_task *t)
{
    for (struct sim_removal *r = s->removals; r != NULL; r = r->next) {
        if (r->mark != token)
            continue;
        r->heard_ms = sim_redis_ms(s);
        if (t != NULL)
            r->tasks[t - s->tasks].is_sent = 1;
    }
}

static void removal_follow(const struct sim *s, struct sim_removal *r,
                           struct removal_task *m, const struct sim_task *t)
{
    m->is_due = m->is_due && is_due(s, r, t);
    m->is_swept = m->is_gone ? m->is_swept
                             : !m->is_sent && t->before.waits > 0 &&
                                   t->before.doomed_ms == r->mark;
    m->is_ours = m->is_gone ? m->is_ours : m->is_sent;
    m->is_gone =
        t->deleted || (t->ended != NULL && strcmp(t->ended, "STOPPED") == 0);
}

void sim_removal_look(struct sim *s)
{
    for (struct sim_removal *r = s->removals; r != NULL; r = r->next) {
        r->has_paused |= r->heard_ms != 0 &&
                         llabs(sim_redis_ms(s) - r->heard_ms) > SIM_DOOM_MS / 4;
        for (int i = 0; i < s->n_tasks; i++)
            removal_follow(s, r, &r->tasks[i], &s->tasks[i]);
    }
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *t = &s->tasks[i];
        if (t->changed == s->n_calls && t->before.waits > 0 &&
            strcmp(t->rec.status, "FAILED") == 0 &&
            sim_is_doomed(s, t, t->before.doomed_ms))
            sim_fail(s, "%s was to be stopped, and is FAILED", t->id);
    }
}

void sim_removal_end(struct sim *s, struct sim_removal *r, int is_done)
{
    struct sim_removal **at = &s->removals;
    while (*at != r)
        at = &(*at)->next;
    *at = r->next;
    is_done &= s->back_at_ms == 0; /* else it may be forgotten */
    for (int i = 0; i < s->n_tasks && is_done; i++) {
        const struct sim_task *t = &s->tasks[i];
        const struct removal_task *m = &r->tasks[i];
        int is_left = m->is_in && t->exists && t->n_lives == m->n_lives &&
                      t->ended == NULL &&
                      strcmp(t->rec.status, "QUEUED") == 0 && !t->rec.is_ending;
        if (m->is_due || (is_left && removal_freed(s, r, t)))
            sim_fail(s, "%s has matched throughout, but %s has missed it",
                     t->id, r->o->action);
    }
    free(r);
}
