/* SPDX-License-Identifier: MIT */
/* Which tasks of a busy fleet may start, and where they stand. This follows
 * "Which task starts next" in docs/guides/groups.md: a task's place is the time
 * when it became due. A task with limits has no place, but its line has turns. If it
 * is a suspect with the slot of a customer, its place is the time when it got that. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "busy.h"
#include "err.h"

#define RAMP_MS 20000 /* as in lua/features/limits/breaker.lua */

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

int busy_is_in_line(const struct busy_task *t)
{
    return t->limit != UNLIMITED && t->rec.status[0] == 'Q' && !t->has_slots;
}

int busy_is_rated(enum busy_limit limit)
{
    return limit == RATED || limit == GOLD;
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
    if (busy_is_in_line(t))
        t->place_ms = 0;
    else if (!busy_is_customer(t->limit))
        t->place_ms = t->due_ms;
    else if (t->place_ms == 0 && t->has_slots)
        t->place_ms = sim_redis_ms(s);
}

/* Returns 1 if the kind has more tasks in its line than a call can take. While
 * some wait for another worker, the rate is not all that decides its share. */
static int has_backlog(const struct sim *s, enum busy_limit limit)
{
    int n = 0;
    for (int i = 0; i < s->busy->n_tasks; i++) {
        const struct busy_task *t = &s->busy->tasks[i];
        if (t->limit == limit && t->is_left)
            return 0;
        n += t->limit == limit && busy_is_in_line(t) && !t->rec.parked &&
             t->priority == 0 && !t->rec.keeps && is_due(s, t);
    }
    return n > BUSY_RATE;
}

/* A task of the shared rate has left its line. */
static void weight_note(struct sim *s, const struct busy_task *t)
{
    int *n = s->busy->n_rated;
    if (!has_backlog(s, RATED) || !has_backlog(s, GOLD))
        n[0] = n[1] = 0;
    else if (t->priority == 0 && t->n_runs == 0)
        n[t->limit == GOLD]++;
    if (abs(n[1] - BUSY_WEIGHT * n[0]) > 3 * BUSY_WEIGHT)
        sim_fail(s, "weights: 1 : %d has given %d : %d turns", BUSY_WEIGHT,
                 n[0], n[1]);
}

static void rate_book(struct sim *s)
{
    int64_t *starts = s->busy->rated_ms;
    memmove(starts, starts + 1, (BUSY_RATE - 1) * sizeof(*starts));
    starts[BUSY_RATE - 1] = sim_redis_ms(s);
}

static void start_note(struct sim *s, const struct busy_task *t)
{
    if (s->busy->held_ms[t->limit] > sim_redis_ms(s))
        sim_fail(s, "%s starts, but its limit is held or not set", t->id);
    if (!busy_is_rated(t->limit))
        return;
    if (busy_rated_starts(s) == BUSY_RATE)
        sim_fail(s, "%s starts, but its rate is used up", t->id);
    rate_book(s);
}

/* The run that has begun at start_ms is reported. */
static void report_note(struct sim *s, const struct busy_task *t,
                        int64_t start_ms)
{
    struct busy *b = s->busy;
    if (t->holds)
        b->held_ms[t->limit] = sim_redis_ms(s) + BUSY_HOLD_MS;
    if (t->holds && (t->rec.status[0] != 'Q' || t->rec.times_failed > 0))
        sim_fail(s, "the hold of %s has cost an attempt", t->id);
    if (t->extra_cost > 0 &&
        (busy_rated_starts(s) == BUSY_RATE || b->debt_ms > sim_redis_ms(s)))
        b->debt_ms =
            MAX(b->debt_ms, sim_redis_ms(s) + BUSY_PER_MS) + BUSY_PER_MS;
    if (t->extra_cost > 0)
        rate_book(s);
    for (int i = 0; t->extra_cost < 0 && i < BUSY_RATE; i++) {
        if (b->rated_ms[i] == start_ms) {
            memmove(b->rated_ms + 1, b->rated_ms, (size_t)i * sizeof(start_ms));
            b->rated_ms[0] = 0;
            break;
        }
    }
}

/* ---- Following Redis ----------------------------------------------------- */

/* Returns 1 if the record has changed. */
static int record_follow(struct sim *s, const char *verb, struct busy_task *t,
                         const char *text, size_t len)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < len; i++)
        digest = digest * 31 + (unsigned char)text[i];
    if (digest == t->digest)
        return 0;
    char was = t->rec.status[0];
    int64_t start_ms = t->rec.start_ms;
    int was_in_line = busy_is_in_line(t) && !t->rec.parked;
    t->digest = digest;
    check(task_state_decode(&t->rec, text, len) == 0);
    t->has_slots = strstr(text, " slot=") != NULL;
    t->is_left = strstr(text, " for=") != NULL;
    t->was_parked |= t->rec.parked != 0;
    sim_trace(s, "  %s: %s", t->id, text);
    due_note(s, t);
    if (t->rec.status[0] != was) /* Each status has its own bound. */
        memset(t->n_passed, 0, sizeof(t->n_passed));
    if (t->rec.status[0] == 'R' && was != 'R')
        start_note(s, t);
    if (t->rec.status[0] != 'R' && was == 'R' && strcmp(verb, "report") == 0)
        report_note(s, t, start_ms);
    if (busy_is_rated(t->limit) && was_in_line &&
        (t->has_slots || t->rec.parked))
        weight_note(s, t);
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
    if (strcmp(c->verb, "set_limit") == 0 &&
        strcmp(c->argv[0], "customer") == 0)
        memset(s->busy->held_ms, 0, sizeof(s->busy->held_ms));
    sim_group_call(s, c);
    for (uint32_t at = 0; sim_look_record(look, &at, &id, &text, &len);) {
        struct busy_task *t = busy_find(s, id);
        if (strchr(id, '@') == NULL &&
            (text[0] != 'C' || t->rec.status[0] != 'C'))
            has_changed |= record_follow(s, c->verb, t, text, len);
    }
    return has_changed;
}

/* ---- Who may start ------------------------------------------------------- */

static int is_held(const struct sim *s, const struct busy_task *t)
{
    const struct busy *b = s->busy;
    return s->paused_ms[t->part] != 0 || t->function == NOBODY ||
           b->held_ms[t->limit] > sim_redis_ms(s) ||
           (busy_is_rated(t->limit) && b->debt_ms > sim_redis_ms(s)) ||
           t->function == BILLING ||
           (t->function == MAIL &&
            (b->fixed_ms == 0 || s->now_ms < b->fixed_ms + RAMP_MS));
}

/* Returns 1 if `a` leaves the line of its limit before `b`. */
static int is_earlier(const struct busy_task *a, const struct busy_task *b)
{
    return a->priority != b->priority ? a->priority > b->priority
                                      : a->rec.next_ms < b->rec.next_ms;
}

void busy_note_ready(struct sim *s)
{
    struct busy *b = s->busy;
    const struct busy_task *first[BUSY_LIMITS][BUSY_FUNCTIONS] = {0};
    int is_claimed[BUSY_LIMITS] = {0};
    int room[BUSY_LIMITS] = {[RATED] = BUSY_RATE - busy_rated_starts(s)};
    for (int k = BIG; k < BUSY_LIMITS; k++)
        room[k] = BUSY_RUNNING;
    for (int i = 0; i < b->n_tasks; i++) {
        struct busy_task *t = &b->tasks[i];
        const struct busy_task **its_first = &first[t->limit][t->function];
        due_note(s, t);
        if (t->is_left && busy_is_in_line(t))
            is_claimed[busy_is_rated(t->limit) ? RATED : t->limit] = 1;
        if (t->has_slots && t->rec.parked && !t->rec.lost)
            continue; /* Waiting for a worker must take no room. */
        if (t->has_slots && busy_is_rated(t->limit))
            room[RATED] -= busy_is_waiting(t); /* A run counts as a start. */
        else if (t->has_slots)
            room[t->limit]--;
        else if (is_due(s, t) &&
                 (*its_first == NULL || is_earlier(t, *its_first)))
            *its_first = t;
    }
    for (int k = 0; k < BUSY_LIMITS; k++)
        room[k] -= is_claimed[k]; /* One such line may keep its turn. */
    room[GOLD] = room[RATED];
    for (int i = 0; i < b->n_tasks; i++) {
        struct busy_task *t = &b->tasks[i];
        if (!is_due(s, t) || is_held(s, t) ||
            (busy_is_in_line(t) &&
             (t != first[t->limit][t->function] || room[t->limit] <= 0))) {
            t->ready_ms = 0;
        } else if (t->ready_ms == 0) {
            t->ready_ms = s->now_ms;
            memset(t->n_passed, 0, sizeof(t->n_passed));
            memset(t->n_before, 0, sizeof(t->n_before));
        }
    }
}
