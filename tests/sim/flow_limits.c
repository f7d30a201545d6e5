/* SPDX-License-Identifier: MIT */
/* A model of the limits of steps, which --step-limits draws. It follows the calls
 * of a run, and sim_limits.c and sim_model.c count what it has beside the tasks:
 * - A step has its slots from take_slots until give_slots or the end of its run. It
 *   needs none of a limit that its workflow has.
 * - A rate counts a step when it begins, and not when its workflow wakes.
 * - A workflow waits for the limits of the first step that was refused, together
 *   with its own. Its next run has a promise of them, which such a step uses up. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "sim.h"

#define RATED 3 /* the limit in sim_limit_names at which steps have costs */

/* ---- What steps ask for -------------------------------------------------- */

struct flow_wish flow_wish_draw(struct sim *s, uint64_t *dice)
{
    struct flow_wish wish = {0};
    if (!s->has_step_limits || sim_dice(s, FEATURE_LIMITS_AT) == NULL ||
        sim_dice(s, FEATURE_PARTS_AT) != NULL || !dice_chance(dice, 800))
        return wish;
    do
        wish.names |=
            1u << dice_between(dice, sim_limits_are_crowded(s) ? 2 : 0, RATED);
    while (dice_chance(dice, 300));
    wish.cost = dice_between(dice, 0, SIM_COST_MAX);
    return wish;
}

void flow_wish_write(const struct flow_wish *wish, char rules[FLOW_RULES_CAP])
{
    size_t len = 0;
    for (int k = 0; k < SIM_LIMITS; k++)
        if (wish->names >> k & 1)
            len += (size_t)snprintf(rules + len, FLOW_RULES_CAP - len,
                                    "%slimit=%s", len > 0 ? " " : "",
                                    sim_limit_names[k]);
    if (wish->names >> RATED & 1)
        snprintf(rules + len, FLOW_RULES_CAP - len, " cost=fast:%" PRId64,
                 wish->cost);
}

static struct flow_wish wish_read(const char *rules)
{
    struct flow_wish wish = {.cost = sim_limits_value(rules, "cost=fast:")};
    for (int k = 0; k < SIM_LIMITS; k++)
        wish.names |= (unsigned)(strstr(rules, sim_limit_names[k]) != NULL)
                      << k;
    return wish;
}

int64_t flow_wish_cost(const struct flow_wish *wish, int limit)
{
    return limit == RATED ? wish->cost : 1;
}

/* ---- What a run has ------------------------------------------------------ */

/* A step and its undo are never at work in the same run. */
static int index_of(const char *step)
{
    check(*step >= 'a' && *step < 'a' + FLOW_STEPS_MAX);
    return *step - 'a';
}

int flow_limits_are_taken(const struct sim_task *t, const char *step)
{
    return t->slots.at_work[index_of(step)] != 0;
}

int flow_limits_count(const struct sim_task *t, int limit)
{
    int n = 0;
    for (int i = 0; i < FLOW_STEPS_MAX; i++)
        n += t->slots.at_work[i] >> limit & 1;
    return n > 0 && sim_limits_named(t, t->group) >> limit & 1 ? 0 : n;
}

int flow_limits_are_awaited(const struct sim_task *t)
{
    return strstr(t->text, " ownlimits=") != NULL;
}

static void on_take(struct sim *s, const struct sim_call_view *c,
                    struct sim_task *t, int is_granted)
{
    struct flow_slots *slots = &t->slots;
    struct flow_waits *w = &t->steps.journal.waits;
    struct flow_wish wish = wish_read(c->argv[3]);
    if (flow_limits_are_taken(t, c->argv[2])) {
        if (!is_granted)
            sim_fail(s, "%s of %s has lost its slots", c->argv[2], t->id);
        return;
    }
    slots->ask =
        (struct flow_ask){.wish = wish,
                          .call = s->n_calls,
                          .is_granted = is_granted,
                          .was_promised = slots->promise.names == wish.names};
    if (!is_granted && w->refused == 0) {
        w->refused = index_of(c->argv[2]) + 1;
        slots->wanted = wish;
    }
    if (!is_granted)
        return;
    if (w->refused == index_of(c->argv[2]) + 1)
        w->refused = 0; /* The worker has lost the first answer. */
    if (slots->ask.was_promised)
        slots->promise.names = 0;
    slots->at_work[index_of(c->argv[2])] = wish.names;
}

void flow_limits_call(struct sim *s, const struct sim_call_view *c)
{
    size_t len;
    int is_take = strcmp(c->verb, "take_slots") == 0;
    if ((!is_take && strcmp(c->verb, "give_slots") != 0) ||
        reply_n(c->reply) == 0)
        return;
    const struct sim_run *r = sim_run_find(s, c->argv[0], c->argv[1]);
    const char *word = reply_str(c->reply, 1, &len);
    /* Redis may have forgotten that the run has started. */
    int is_stale =
        r->fate != FATE_NONE || (is_take && *r->task->rec.status != 'R');
    if (is_stale != (strcmp(word, "STALE") == 0) ||
        strcmp(word, "IGNORED") == 0)
        sim_fail(s, "%s of %s is answered %s", c->verb, c->argv[0], word);
    if (is_stale)
        return;
    if (is_take)
        on_take(s, c, r->task, strcmp(word, "OK") == 0);
    else
        r->task->slots.at_work[index_of(c->argv[2])] = 0;
}

/* ---- The wait ------------------------------------------------------------ */

static void wait_check(struct sim *s, const struct sim_task *t)
{
    const struct flow_slots *slots = &t->slots;
    if (strchr("QA", *t->rec.status) == NULL ||
        sim_limits_named(t, t->group) != (slots->own | slots->wanted.names) ||
        (slots->wanted.names >> RATED & 1 &&
         sim_limits_cost(t, RATED) != slots->wanted.cost))
        sim_fail(s, "%s does not wait for the limits %#x of its step: %s",
                 t->id, slots->wanted.names, t->text);
}

void flow_limits_changed(struct sim *s, struct sim_task *t)
{
    struct flow_slots *slots = &t->slots;
    int is_running = strcmp(t->rec.status, "RUNNING") == 0;
    int has_taken = strstr(t->text, " took=") != NULL;
    int waits = flow_limits_are_awaited(t);
    if (!is_running) {
        memset(slots->at_work, 0, sizeof(slots->at_work));
        slots->promise.names = 0;
    }
    if (has_taken && !is_running)
        sim_fail(s, "the slots of a step outlast the run of %s: %s", t->id,
                 t->text);
    if (slots->waits && !waits)
        slots->wait_ended = s->n_calls;
    if (slots->waits && has_taken)
        slots->promise = slots->wanted;
    slots->waits = waits;
    if (waits)
        wait_check(s, t);
    else
        slots->own = sim_limits_named(t, t->group);
}
