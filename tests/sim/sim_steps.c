/* SPDX-License-Identifier: MIT */
/* Steps: a run gets the last state that a live run left. Each signal ends one
 * wait, in the order in which they came, however often its call is made. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"
#include "task/seal.h"

/* ---- What runs and clients do -------------------------------------------- */

static size_t state_draw(struct sim_run *r, uint64_t *dice)
{
    return (size_t)snprintf(r->state, sizeof(r->state), "%" PRId64,
                            dice_between(dice, 1, 1000000));
}

static void run_on_save(struct sim *s, void *arg)
{
    struct sim_run *r = arg;
    char state[24];
    if (r->run == NULL || sim_worker_defers(r->life, run_on_save, r))
        return;
    snprintf(state, sizeof(state), "%" PRId64, s->now_ms + 1);
    held_on_save(r->run, state, strlen(state), &r->life->worker);
}

void sim_steps_start(struct sim *s, struct sim_run *r, int64_t length_ms)
{
    uint64_t *dice = sim_dice(s, FEATURE_STEPS_AT);
    const struct sim_task *t = r->task;
    const json_t *step = json_object_get(r->run->task, "step");
    int64_t state = json_integer_value(json_object_get(step, "state"));
    int64_t data = json_integer_value(json_object_get(step, "signal"));
    if (r->fate == FATE_NONE &&
        (state != t->steps.state || data != t->steps.data))
        sim_fail(s,
                 "%s gets state %" PRId64 " and signal %" PRId64
                 ", not %" PRId64 " and %" PRId64,
                 t->id, state, data, t->steps.state, t->steps.data);
    if (dice == NULL)
        return;
    while (dice_chance(dice, 400))
        sim_push(s, s->now_ms + dice_between(dice, 0, length_ms), run_on_save,
                 r);
    if (r->outcome != RUN_COMPLETED || s->ends_quietly ||
        dice_chance(dice, 500))
        return;
    r->outcome = RUN_CONTINUED;
    r->again.after_ms = dice_between(dice, 0, 5000);
    r->again.for_signal = t->of == NULL && dice_chance(dice, 600);
    if (dice_chance(dice, 700)) {
        r->again.state = r->state;
        r->again.state_len = state_draw(r, dice);
    }
}

void act_signal(struct sim_client *c)
{
    const struct sim_task *t = c->tasks[0];
    for (int i = 1; i <= SIM_SIGNALS_MAX; i++) {
        const char data[] = {(char)('0' + i), '\0'};
        struct stint_err err = {0};
        while (stint_signal_task(&c->s, sim_groups[t->named], t->id, data, data,
                                 &err) < 0 &&
               sim_client_again(c, &err))
            continue;
        sim_client_sleep(c, 0, 3000);
    }
}

/* ---- What must come of it ------------------------------------------------ */

int64_t sim_steps_value(const char *json)
{
    char why[KEYRING_WHY];
    json_t *o = json_loads(json, 0, NULL);
    check(seal_open(NULL, "", o, why) == 0);
    json_object_del(o, "signal_name");
    json_object_del(o, "signals");
    int64_t n = json_integer_value(json_object_iter_value(json_object_iter(o)));
    json_decref(o);
    return n;
}

static void steps_hear(struct sim_steps *st)
{
    if (st->awaits && st->n_heard < st->n_sent) {
        st->data = st->signals[st->n_heard++];
        st->awaits = 0;
    }
}

static const char *steps_signal(struct sim_steps *st, int64_t data)
{
    const char *word = st->awaits ? "WOKEN" : "KEPT";
    for (int i = 0; i < st->n_sent; i++)
        if (st->signals[i] == data)
            return "AGAIN";
    check(st->n_sent < SIM_SIGNALS_MAX);
    st->signals[st->n_sent++] = data;
    steps_hear(st);
    return word;
}

static const char *steps_save(struct sim *s, const char *const *argv)
{
    const struct sim_run *r = sim_run_find(s, argv[0], argv[1]);
    struct sim_steps *st = &r->task->steps;
    int64_t n = strtoll(argv[2], NULL, 10);
    if (r->fate != FATE_NONE)
        return "STALE";
    if (st->saver == r && n <= st->n_saves)
        return "AGAIN";
    st->saver = r;
    st->n_saves = n;
    st->state = sim_steps_value(argv[3]);
    return "OK";
}

int sim_steps_is_named(const struct sim_call_view *c)
{
    return strcmp(c->verb, "signal_task") == 0 && c->argc > 3 &&
           *c->argv[3] != '\0';
}

void sim_steps_call(struct sim *s, const struct sim_call_view *c)
{
    const char *word = NULL;
    size_t len;
    if (reply_n(c->reply) == 0)
        return;
    if (strcmp(c->verb, "save_state") == 0)
        word = steps_save(s, c->argv);
    if (strcmp(c->verb, "signal_task") == 0 && !sim_steps_is_named(c))
        word = steps_signal(&sim_task_find(s, c->argv[0])->steps,
                            sim_steps_value(c->argv[2]));
    if (word != NULL && strcmp(word, reply_str(c->reply, 1, &len)) != 0)
        sim_fail(s, "%s of %s is not answered %s", c->verb, c->argv[0], word);
}

int64_t sim_steps_continued(struct sim *s, struct sim_task *t)
{
    const struct run_again *again = &t->reported->again;
    if (again->starts_over && t->redo_ms == 0)
        sim_steps_restart(t);
    else if (again->state != NULL && !again->starts_over)
        t->steps.state = strtoll(again->state, NULL, 10);
    if (again->has_left && !t->is_outdated &&
        t->before.next_ms < sim_redis_ms(s))
        return t->before.next_ms; /* It keeps its place. */
    if (t->is_outdated || again->starts_over || again->has_left)
        return sim_redis_ms(s);
    if (again->is_pause)
        return flow_waits_paused(s, t);
    t->steps.data = 0;
    t->steps.awaits = again->for_signal;
    steps_hear(&t->steps);
    return sim_redis_ms(s) + (t->steps.data != 0 ? 0 : again->after_ms);
}

void sim_steps_restart(struct sim_task *t)
{
    t->steps.state = t->steps.data = t->steps.awaits = 0;
    t->steps.journal.is_void = 1;
}

void sim_steps_end_round(struct sim_task *t)
{
    if (t->cronline == NULL && t->repeats == 1)
        return;
    t->steps.n_heard = t->steps.n_sent;
    t->steps.named.n = 0;
}

void sim_steps_changed(struct sim *s, struct sim_task *t)
{
    if (sim_is_held(&t->rec))
        t->steps.awaits = 0;
    if (t->steps.awaits && t->before.status[0] != 'Q' &&
        t->rec.status[0] == 'Q' && !sim_is_held(&t->before) &&
        t->rec.next_ms < t->before.next_ms)
        sim_fail(s, "%s is requeued, and does not wait for its signal", t->id);
    if ((t->is_renewed || t->is_outdated) && !sim_is_held(&t->rec))
        sim_steps_restart(t);
    t->is_outdated = t->is_outdated && sim_is_held(&t->rec);
    /* A new start_time, declared during the run, comes first. And stop-run
     * ends the run that has got the signal, so the next one is due as planned. */
    if (t->rec.heard > t->before.heard && t->steps.data != 0 &&
        t->rec.next_ms > sim_redis_ms(s) && t->rec.next_ms != t->moved_ms &&
        !t->was_stopping_run)
        sim_fail(s, "%s has its signal, but is not due: %s", t->id, t->text);
}
