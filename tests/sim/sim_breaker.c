/* SPDX-License-Identifier: MIT */
/* Circuit breakers: while one is open, only trials of its function begin, at most
 * one a second, and the first failures of a task cost no attempt.
 * When none is open, each does. A final error opens none. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"

static const char *const functions[SIM_BREAKERS] = {"alpha", "beta", "gamma"};

/* ---- What operators do ---------------------------------------------------- */

/* function NULL: sets the breaker; else closes that of the function. */
static void breaker_change(struct sim_client *c, const char *function,
                           int64_t failures)
{
    for (int i = 0; i < SIM_NAMED; i++) {
        struct stint_err err = {0};
        int rc;
        if (!(c->sim->groups >> i & 1))
            continue;
        do
            rc = function != NULL
                     ? stint_close_breaker(&c->s, sim_groups[i], function, &err)
                     : stint_set_breaker(&c->s, sim_groups[i], failures,
                                         (double)dice_between(&c->dice, 5, 30),
                                         &err);
        while (rc != 0 && sim_client_again(c, &err));
    }
}

void act_set_breaker(struct sim_client *c)
{
    breaker_change(c, NULL, dice_between(&c->dice, 1, 2));
}

void act_close_breaker(struct sim_client *c)
{
    breaker_change(c, functions[dice_random(&c->dice, SIM_BREAKERS)], 0);
}

void act_change_breaker(struct sim_client *c)
{
    breaker_change(c, NULL, dice_between(&c->dice, 0, 3));
}

static void act_no_breaker(struct sim_client *c)
{
    breaker_change(c, NULL, 0);
}

/* A task that always fails would be held for ever. */
void sim_breaker_on_end(struct sim *s, void *arg)
{
    int n = 0;
    if (s->is_leaving)
        return;
    for (int i = 0; i < SIM_GROUPS; i++) {
        redisReply *r =
            sim_redis_ask(s, "HGET {stint:%s}:settings breaker", sim_groups[i]);
        n += r->type == REDIS_REPLY_STRING && strcmp(r->str, "0") != 0;
        sim_redis_free(s, r);
    }
    if (n > 0)
        sim_client_new(s, s->now_ms, act_no_breaker, s->seed);
    sim_push(s, s->now_ms + 3000, sim_breaker_on_end, arg);
}

/* ---- What must hold ------------------------------------------------------- */

static int function_index(const struct sim_task *t)
{
    for (int i = 0; i < SIM_BREAKERS; i++)
        if (strcmp(t->function, functions[i]) == 0)
            return t->of == NULL && !t->options.broadcast ? i : -1;
    return -1;
}

/* Does every run of the task fail? With the small bounds only, or its trials would
 * take a day. */
static int is_bad(const struct sim *s, const struct sim_task *t)
{
    return s->features & FEATURE_BREAKER && s->features & FEATURE_SMALL &&
           function_index(t) >= 0 &&
           (s->seed + (uint64_t)(t - s->tasks)) % 5 == 0;
}

void sim_breaker_start(struct sim *s, struct sim_run *r)
{
    uint64_t *dice = sim_dice(s, FEATURE_BREAKER_AT);
    if (dice == NULL || function_index(r->task) < 0)
        return;
    if (is_bad(s, r->task))
        r->outcome = RUN_FAILED;
    else
        r->is_final = r->outcome == RUN_FAILED && dice_chance(dice, 200);
}

static int is_final(const char *status)
{
    return strstr(status, "!never") != NULL || strstr(status, "!final") != NULL;
}

/* Does the report tell of a failure that counts? */
static int has_failure(const struct sim_call_view *c)
{
    for (int i = 3; strcmp(c->verb, "report") == 0 && i < c->argc; i += 4)
        if (strstr(c->argv[i], " #") != NULL && !is_final(c->argv[i]))
            return 1;
    return 0;
}

static int has_final_error(const struct sim_call_view *c)
{
    for (int i = 3; strcmp(c->verb, "report") == 0 && i < c->argc; i += 4)
        if (is_final(c->argv[i]))
            return 1;
    return 0;
}

void sim_breaker_look(struct sim *s, const struct sim_call_view *c)
{
    for (int i = 0; i < SIM_BREAKERS && sim_dice(s, FEATURE_BREAKER_AT); i++) {
        struct sim_breaker *b = &s->breakers[c->group][i];
        redisReply *r =
            sim_redis_ask(s, "HGET %s:breakers %s", c->key, functions[i]);
        const char *text = r->type == REDIS_REPLY_STRING ? r->str : "";
        int64_t since_ms = strtoll(text + strcspn(text, " "), NULL, 10);
        b->is_steady = since_ms == b->since_ms &&
                       b->is_open == (*text == 'o') &&
                       since_ms != sim_redis_ms(s);
        if (*text == 'o' && !b->is_open && s->back_at_ms == 0 &&
            !has_failure(c))
            sim_fail(s, "%s has opened the breaker of %s", c->verb,
                     functions[i]);
        b->has_spare |= has_final_error(c);
        b->is_open = *text == 'o';
        b->since_ms = since_ms;
        if (*text != '\0')
            b->until_ms = b->is_open ? INT64_MAX : since_ms + 20000;
        else if (b->until_ms == INT64_MAX) /* Redis went back */
            b->until_ms = 0;
        sim_redis_free(s, r);
    }
}

int sim_breaker_holds(const struct sim *s, const struct sim_task *t)
{
    int i = function_index(t);
    return i >= 0 && sim_redis_ms(s) - 500 < s->breakers[t->group][i].until_ms;
}

void sim_breaker_record(struct sim *s, const struct sim_task *t,
                        const char *text)
{
    char mark[40];
    int i = function_index(t);
    if (i < 0 || !s->breakers[t->group][i].is_open)
        return;
    struct sim_breaker *b = &s->breakers[t->group][i];
    snprintf(mark, sizeof(mark), " trial=%" PRId64, b->since_ms);
    /* A trial that has run its last undo ends as after a final error. */
    b->has_spare |= t->before.undos > 0 && t->rec.undos == 0 &&
                    strstr(t->text, mark) != NULL;
    if (strstr(text, mark) == NULL) {
        if (sim_is_held(&t->rec) && !sim_is_held(&t->before))
            sim_fail(s, "%s was taken, but its breaker is open", t->id);
    } else if (strstr(t->text, mark) == NULL && b->has_spare) {
        b->has_spare = 0;
    } else if (strstr(t->text, mark) == NULL) {
        if (b->trial_ms != 0 && s->now_ms - b->trial_ms < 1000 &&
            s->back_at_ms == 0 && !(s->faults & FAULT_CLOCK))
            sim_fail(s, "%s is the second trial within a second", t->id);
        b->trial_ms = s->now_ms;
    }
}

int sim_breaker_spares(const struct sim *s, const struct sim_task *t)
{
    int i = function_index(t);
    if (i < 0 || !(s->features & FEATURE_BREAKER))
        return 0;
    const struct sim_breaker *b = &s->breakers[t->group][i];
    /* A task that begins anew has paid, but its count is cleared. */
    int is_anew = t->redo_ms != 0 && t->rec.start_ms == 0;
    int has_paid = is_anew || t->rec.times_failed != t->n_failed;
    /* It depends on the order within the call that opens or closes it. */
    if (!b->is_steady)
        return !has_paid;
    /* After its first failures, a task may have to pay. */
    int may_pay = t->rec.times_past > t->n_past || /* that clears the count */
                  sim_limits_value(t->text, " spared=") >
                      (s->features & FEATURE_SMALL ? 1 : 3);
    /* A series that has paid and goes on counts from 0 again. */
    may_pay |= t->rec.times_past > t->n_past;
    return b->is_open && (!may_pay || !has_paid);
}
