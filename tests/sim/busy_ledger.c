/* SPDX-License-Identifier: MIT */
/* Which tasks of a busy fleet may start, and where they stand. This follows
 * "Which task starts next" in docs/guides/groups.md: a task's place is the time
 * when it became due or, for a customer with `running`, when it got its slot.
 * It keeps that place until a run has ended. */
#include <stdlib.h>
#include <string.h>

#include "busy.h"
#include "err.h"

#define RAMP_MS 20000 /* as in lua/features/breaker.lua */

struct busy_task *busy_find(const struct sim *s, const char *id)
{
    long i = strtol(id + 1, NULL, 10);
    check(i >= 0 && i < s->busy->n_tasks);
    return &s->busy->tasks[i];
}

int busy_is_waiting(const struct busy_task *t)
{
    return !t->is_broadcast &&
           (t->rec.status[0] == 'Q' || t->rec.status[0] == 'A');
}

int busy_is_customer(enum busy_limit limit)
{
    return limit >= BIG;
}

int busy_rated_starts(const struct sim *s)
{
    int n = 0;
    for (int i = 0; i < BUSY_RATE; i++)
        n += s->busy->rated_ms[i] > sim_redis_ms(s) - BUSY_PER_MS;
    return n;
}

int busy_may_precede(const struct busy_task *a, const struct busy_task *b)
{
    if (a->part != b->part || a->rec.lost > 0)
        return a->part == b->part;
    return a->priority != b->priority ? a->priority > b->priority
                                      : a->place_ms <= b->place_ms;
}

/* ---- Places -------------------------------------------------------------- */

static int is_due(const struct sim *s, const struct busy_task *t)
{
    return busy_is_waiting(t) && !t->rec.disabled && t->rec.waits == 0 &&
           t->rec.next_ms <= sim_redis_ms(s);
}

static void due_note(const struct sim *s, struct busy_task *t)
{
    if (t->due_ms == 0 && is_due(s, t))
        t->due_ms = t->rec.next_ms;
    if (!busy_is_customer(t->limit))
        t->place_ms = t->due_ms;
}

/* The task has got its slot. So the customer's earlier tasks must have one. */
static void slot_note(const struct sim *s, struct busy_task *t)
{
    t->place_ms = sim_redis_ms(s);
    t->has_passed = 1;
    for (int i = 0; i < s->busy->n_tasks && t->n_runs == 0; i++) {
        struct busy_task *o = &s->busy->tasks[i];
        if (o->limit == t->limit && o->place_ms == 0 && o->n_runs == 0 &&
            !o->rec.parked && is_due(s, o) && o->due_ms != 0 &&
            o->due_ms < t->due_ms)
            o->place_ms = t->place_ms;
    }
}

static void rate_note(struct sim *s, const struct busy_task *t)
{
    int64_t *starts = s->busy->rated_ms;
    if (busy_rated_starts(s) == BUSY_RATE)
        sim_fail(s, "%s starts, but its rate is used up", t->id);
    memmove(starts, starts + 1, (BUSY_RATE - 1) * sizeof(*starts));
    starts[BUSY_RATE - 1] = sim_redis_ms(s);
}

/* ---- Following Redis ----------------------------------------------------- */

/* Returns 1 if the record has changed. */
static int record_follow(struct sim *s, struct busy_task *t, const char *text,
                         size_t len)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < len; i++)
        digest = digest * 31 + (unsigned char)text[i];
    if (digest == t->digest)
        return 0;
    char was = t->rec.status[0];
    t->digest = digest;
    check(task_state_decode(&t->rec, text, len) == 0);
    t->has_slots = strstr(text, " slot=") != NULL;
    t->was_parked |= t->rec.parked != 0;
    sim_trace(s, "  %s: %s", t->id, text);
    due_note(s, t);
    if (t->rec.status[0] != was) /* Each status has its own bound. */
        memset(t->n_passed, 0, sizeof(t->n_passed));
    if (t->limit == RATED && t->rec.status[0] == 'R' && was != 'R')
        rate_note(s, t);
    if (busy_is_customer(t->limit) && !t->has_passed &&
        (t->has_slots || t->rec.parked))
        slot_note(s, t);
    /* A task that no worker can run gives up its slot, and its place. */
    if (busy_is_customer(t->limit) && t->rec.parked && !t->has_slots &&
        !busy_is_served(s))
        t->place_ms = t->has_passed = 0;
    return 1;
}

/* A plain task may have no record. */
static void queued_follow(struct sim *s, const struct sim_call_view *c)
{
    for (int i = 1; i < c->argc; i += 6) {
        struct busy_task *t = busy_find(s, c->argv[i]);
        if (t->rec.status[0] != '\0')
            continue;
        t->rec.status[0] = 'Q';
        t->rec.next_ms = sim_check_time(s, c->argv[i + 2]); /* its start time */
        t->part = c->group;
    }
}

int busy_follow(struct sim *s, const struct sim_call_view *c,
                const struct sim_look *look)
{
    const char *id, *text;
    size_t len;
    int has_changed = strcmp(c->verb, "queue_task") == 0;
    if (has_changed)
        queued_follow(s, c);
    sim_group_call(s, c);
    for (uint32_t at = 0; sim_look_record(look, &at, &id, &text, &len);) {
        struct busy_task *t = busy_find(s, id);
        if (strchr(id, '@') == NULL &&
            (text[0] != 'C' || t->rec.status[0] != 'C'))
            has_changed |= record_follow(s, t, text, len);
    }
    return has_changed;
}

/* ---- Who may start ------------------------------------------------------- */

static int is_held(const struct sim *s, const struct busy_task *t)
{
    const struct busy *b = s->busy;
    return s->paused_ms[t->part] != 0 || t->function == NOBODY ||
           t->function == BILLING ||
           (t->function == MAIL &&
            (b->fixed_ms == 0 || s->now_ms < b->fixed_ms + RAMP_MS));
}

/* The first due task of a line, and how many tasks have a slot of its limit. */
struct line {
    struct busy_task *first;
    int n_slots;
};

static void line_count(const struct sim *s, struct line *l, struct busy_task *t)
{
    if (t->has_slots) /* A rate counts a run that has begun as a start. */
        l->n_slots += t->limit != RATED || busy_is_waiting(t);
    else if (is_due(s, t) && (l->first == NULL || t->due_ms < l->first->due_ms))
        l->first = t;
}

void busy_note_ready(struct sim *s)
{
    struct busy *b = s->busy;
    struct line lines[BUSY_LIMITS] = {0};
    for (int i = 0; i < b->n_tasks; i++) {
        due_note(s, &b->tasks[i]);
        line_count(s, &lines[b->tasks[i].limit], &b->tasks[i]);
    }
    for (int k = BIG; k < BUSY_LIMITS; k++)
        if (lines[k].first != NULL && lines[k].first->place_ms == 0 &&
            lines[k].n_slots < BUSY_RUNNING && s->paused_ms[b->limited] == 0)
            lines[k].first->place_ms = sim_redis_ms(s);
    if (lines[RATED].n_slots + busy_rated_starts(s) >= BUSY_RATE)
        lines[RATED].first = NULL;
    for (int i = 0; i < b->n_tasks; i++) {
        struct busy_task *t = &b->tasks[i];
        if (!is_due(s, t) || t->place_ms == 0 || is_held(s, t) ||
            (t->limit == RATED && !t->has_slots && t != lines[RATED].first)) {
            t->ready_ms = 0;
        } else if (t->ready_ms == 0) {
            t->ready_ms = s->now_ms;
            memset(t->n_passed, 0, sizeof(t->n_passed));
            memset(t->n_before, 0, sizeof(t->n_before));
        }
    }
}
