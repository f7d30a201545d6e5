/* SPDX-License-Identifier: MIT */
/* Which tasks a seed holds: of all kinds, over its first part. For each a
 * second life is drawn, too, should its id be used again: another task. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"

/* Dice of what every task has, and of the features. */
struct draw {
    struct sim *s;
    uint64_t *random;
    uint64_t *dice; /* SIM_FEATURES_N */
};

/* NULL: the seed has not that feature. */
static uint64_t *draw_dice(const struct draw *d, enum sim_feature_at feature)
{
    return sim_dice(d->s, feature) != NULL ? &d->dice[feature] : NULL;
}

/* Some seeds queue many tasks one by one, most of them due at once: those are
 * handed to idle workers. */
static int is_lone(const struct sim *s)
{
    return s->seed % 8 == 5;
}

/* ---- One task ----------------------------------------------------------- */

static void draw_time(char text[static 24], int64_t ms)
{
    snprintf(text, 24, "%s%" PRId64 ".%03ds", ms < 0 ? "-" : "+",
             (ms < 0 ? -ms : ms) / 1000, (int)((ms < 0 ? -ms : ms) % 1000));
}

/* The model reads a task's options, so these have the defaults in them. */
static struct stint_task_options options_with_defaults(void)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    o.period_s = 60;
    o.retry_failed = 0;
    o.retry_backoff = 1;
    o.retry_max_delay_s = 3600;
    o.result_ttl_s = 86400;
    o.failed_ttl_s = 1209600;
    o.discard_results = 0;
    return o;
}

#define UNSET_DEFAULT(member)                                                  \
    if (!(o.member < usual.member || o.member > usual.member))                 \
    o.member = STINT_UNSET

stint_task *sim_task_new(struct sim *s,
                         const struct stint_task_options *options,
                         struct stint_errors *errors, struct stint_err *err)
{
    struct stint_task_options o = *options, usual = options_with_defaults();
    UNSET_DEFAULT(period_s);
    UNSET_DEFAULT(retry_failed);
    UNSET_DEFAULT(retry_backoff);
    UNSET_DEFAULT(retry_max_delay_s);
    UNSET_DEFAULT(result_ttl_s);
    UNSET_DEFAULT(failed_ttl_s);
    UNSET_DEFAULT(discard_results);
    sim_functions_inherit(s, &o, options->retry_failed);
    stint_task *task = stint_task_new(&o, errors, err);
    if (task != NULL)
        sim_limits_add_cost(task);
    return task;
}

static void draw_rules(uint64_t *dice, struct stint_task_options *o)
{
    if (dice_chance(dice, 400))
        o->repeats = dice_between(dice, 0, 5);
    if (dice_chance(dice, 500))
        o->retry_failed = dice_between(dice, -1, 3);
    if (o->repeats != 1 || o->retry_failed != 0 || dice_chance(dice, 500))
        o->period_s = (double)dice_between(dice, 0, 40) / 10;
    o->prevent_drift = dice_chance(dice, 250);
    if (dice_chance(dice, 300))
        o->retry_delay_s = (double)dice_between(dice, 0, 30) / 10;
    if (dice_chance(dice, 200))
        o->retry_backoff = (double)dice_between(dice, 10, 30) / 10;
    if (dice_chance(dice, 300))
        o->retry_max_delay_s = (double)dice_between(dice, 1, 50) / 10;
    if (dice_chance(dice, 300))
        o->priority = (int)dice_between(dice, -2, 2);
    o->immediate = dice_chance(dice, 100);
    o->disabled = dice_chance(dice, 40);
    o->discard_results = dice_chance(dice, 100);
    if (dice_chance(dice, 200))
        o->result_ttl_s = (double)dice_between(dice, 0, 20);
    /* It draws no dice, so that the seeds of rare courses stay what they are. */
    if (o->result_ttl_s < 15)
        o->failed_ttl_s = 14 - o->result_ttl_s;
    if (dice_chance(dice, 150))
        o->timeout_s = (double)dice_between(dice, 1, 20) / 10;
}

/* Tasks planned shortly before it, in its own group or in the other. */
static void draw_parents(const struct draw *d, struct sim_task *t,
                         struct sim_kind *k)
{
    uint64_t *dice = draw_dice(d, FEATURE_PARENTS_AT);
    int at = (int)(t - d->s->tasks);
    if (dice == NULL || at == 0 || !dice_chance(dice, 300))
        return;
    for (int want = (int)dice_between(dice, 1, SIM_PARENTS_MAX); want > 0;
         want--) {
        struct sim_task *p = t - dice_between(dice, 1, at < 8 ? at : 8);
        if (at % 8 != 0 && dice_chance(dice, 400))
            p = t - at % 8; /* it has many children */
        const struct sim_kind *of = d->s->kinds[p - d->s->tasks];
        int i = 0;
        while (i < k->n_parents && k->parents[i] != p)
            i++;
        if (i == k->n_parents && !of[0].options.unique && !of[1].options.unique)
            k->parents[k->n_parents++] = p;
    }
    k->anyway = dice_chance(dice, 250);
}

static void draw_cron(const struct draw *d, struct sim_kind *k, int per_mille)
{
    static const char *const lines[] = {"* * * * *",
                                        "* * * * *",
                                        "*/2 * * * *",
                                        "@hourly",
                                        "14-16,0,1,30 * * * *",
                                        "15 1-3 * * sun",
                                        "0 0 L * *"};
    static const char *const zones[] = {"Europe/Berlin", "America/New_York",
                                        "Australia/Lord_Howe",
                                        "Asia/Kathmandu"};
    uint64_t *dice = draw_dice(d, FEATURE_CRON_AT);
    if (dice == NULL || !dice_chance(dice, per_mille))
        return;
    k->cronline = lines[dice_random(dice, 7)];
    k->timezone = dice_chance(dice, 500) ? zones[dice_random(dice, 4)] : NULL;
    k->options.repeats =
        dice_chance(dice, 300) ? STINT_UNSET : dice_between(dice, 1, 2);
    k->options.prevent_drift = 0;
    dice = draw_dice(d, FEATURE_MISSED_AT);
    if (dice != NULL && !k->options.broadcast)
        k->options.missed = dice_chance(dice, 500) ? "all" : "none";
    if (k->options.missed != NULL && dice_chance(dice, 700))
        draw_time(k->start, -200000);
}

/* Each function that nobody knows waits apart, and so does each priority. */
static void draw_nobody(const struct draw *d, struct sim_kind *k)
{
    static const char *const names[] = {SIM_NOBODY, SIM_NOBODY "-1",
                                        SIM_NOBODY "-2", SIM_NOBODY "-3"};
    uint64_t *dice = draw_dice(d, FEATURE_NOBODY_AT);
    if (dice == NULL || !dice_chance(dice, 400))
        return;
    k->function = names[dice_random(dice, 4)];
    k->options.priority = (int)dice_between(dice, -3, 3);
}

/* Returns a key for each function. One of them is so long that its stored form
 * goes on in a further field of the record. */
static const char *unique_of(const char *function)
{
    if (strcmp(function, "alpha") == 0)
        return "Müller & Söhne, Großhändler für Öle, Käse und Gewürze in "
               "Köln-Mülheim, Düsseldorf und Tübingen";
    return strcmp(function, "beta") == 0 ? "a b=%" : function;
}

/* The key follows from the function, so that what replaces a task is of the same. In a group
 * with parts the simulator's ids would not fit to the keys: main may have some. */
static void draw_unique(const struct draw *d, const struct sim_task *t,
                        struct sim_kind *k)
{
    uint64_t *dice = draw_dice(d, FEATURE_UNIQUE_AT);
    int is_back = (d->s->faults & (FAULT_ROLLBACK | FAULT_FAILOVER)) != 0;
    if (dice == NULL || !dice_chance(dice, 600) || is_back || t->named == 0 ||
        k->n_parents > 0 || k->options.broadcast || k->cronline != NULL)
        return;
    k->options.unique = unique_of(k->function);
    k->options.on_duplicate = dice_chance(dice, 600) ? "replace" : NULL;
}

/* What is special about some. */
static void draw_features(const struct draw *d, struct sim_task *t,
                          struct sim_kind *k)
{
    struct stint_task_options *o = &k->options;
    uint64_t *dice = draw_dice(d, FEATURE_CAST_AT);
    draw_parents(d, t, k);
    draw_nobody(d, k);
    /* Of a clock that only jumps they have to take notice, too. */
    if (dice != NULL &&
        dice_chance(dice, d->s->faults == FAULT_CLOCK ? 400 : 80)) {
        o->broadcast = 1;
        o->retry_failed = dice_between(dice, 0, 2);
        o->repeats = dice_chance(dice, 200) ? 0 : dice_between(dice, 1, 3);
        o->period_s = (double)dice_between(dice, 0, 40) / 10;
    }
    draw_cron(d, k, o->broadcast ? 300 : 100);
    dice = draw_dice(d, FEATURE_ONWARD_AT);
    if (dice != NULL && dice_chance(dice, 700)) {
        int is_series =
            k->cronline != NULL || o->repeats == 0 || o->repeats > 1;
        o->on_failure = is_series && dice_chance(dice, 700) ? "next" : "end";
    }
    dice = draw_dice(d, FEATURE_LIMITS_AT);
    if (dice != NULL && sim_dice(d->s, FEATURE_PARTS_AT) == NULL &&
        !o->broadcast && dice_chance(dice, d->s->has_step_limits ? 350 : 700))
        o->limits = sim_limits_draw(d->s, dice);
    if (o->limits != NULL && sim_limits_are_restless(d->s) &&
        o->retry_failed == 0 && dice_chance(dice, 700)) {
        o->retry_failed = 2;
        o->retry_delay_s = (double)dice_between(dice, 0, 30) / 10;
    }
    dice = draw_dice(d, FEATURE_OUTPUT_AT);
    if (dice != NULL && dice_chance(dice, 200))
        o->sync_output_s = (double)dice_between(dice, 1, 10) / 10;
    dice = draw_dice(d, FEATURE_CRASHES_AT);
    if (dice != NULL && dice_chance(dice, 300))
        o->max_crashes = dice_chance(dice, 500) ? dice_between(dice, 1, 2) : -1;
    draw_unique(d, t, k);
    sim_batch_draw(draw_dice(d, FEATURE_BATCH_AT), k);
}

static void draw_kind(const struct draw *d, struct sim_task *t,
                      struct sim_kind *k)
{
    static const char *const functions[] = {"alpha", "alpha", "beta", "gamma"};
    uint64_t *dice = d->random;
    int64_t start_ms = 0;
    k->options = options_with_defaults();
    k->function =
        dice_chance(dice, 30) ? SIM_NOBODY : functions[dice_random(dice, 4)];
    if (dice_chance(dice, is_lone(d->s) ? 100 : 500)) {
        start_ms =
            dice_chance(dice, 30) ? 3600000 : dice_between(dice, -20000, 15000);
        draw_time(k->start, start_ms);
    }
    if (dice_chance(dice, 150))
        draw_time(k->stop, start_ms + dice_between(dice, 0, 30000));
    if (dice_chance(dice, 650))
        draw_rules(dice, &k->options);
    draw_features(d, t, k);
    sim_functions_draw(d->s, dice, k);
    int64_t repeats = k->options.repeats;
    k->repeats = repeats >= 0 ? repeats : k->cronline != NULL ? 0 : 1;
}

/* Another task, of dice that nothing else has. */
static void draw_second(struct sim *s, struct sim_task *t, struct sim_kind *k)
{
    uint64_t dice[SIM_FEATURES_N + 1];
    for (int i = 0; i <= SIM_FEATURES_N; i++)
        dice[i] = (s->seed << 12) + (uint64_t)(t - s->tasks) * 64 + (uint64_t)i;
    struct draw d = {s, &dice[SIM_FEATURES_N], dice};
    draw_kind(&d, t, k);
}

static void draw_task(struct sim *s, struct sim_task *t, int named)
{
    struct sim_kind *kinds = s->kinds[s->n_tasks];
    struct draw d = {s, &s->random, s->dice};
    snprintf(t->id, sizeof(t->id), "t%02d", s->n_tasks++);
    t->named = named;
    t->group = named;
    draw_kind(&d, t, &kinds[0]);
    draw_second(s, t, &kinds[1]);
    sim_task_become(t, &kinds[0]);
}

/* A task for a workflow to call. It depends on no other, and comes to an end. Until
 * it is called, it counts as deleted. */
static void draw_spare(struct sim *s)
{
    struct sim_kind *k = s->kinds[s->n_tasks];
    struct sim_task *t = &s->tasks[s->n_tasks];
    struct stint_task_options *o = &k->options;
    draw_task(s, t, s->groups == 2 || (s->groups == 3 && sim_chance(s, 400)));
    *k =
        (struct sim_kind){.function = k->function, .options = *o, .repeats = 1};
    o->repeats = 1;
    o->retry_failed = sim_between(s, 0, 2);
    o->retry_delay_s = 0.5;
    o->broadcast = 0;
    o->unique = o->on_duplicate = o->on_failure = o->missed = NULL;
    o->batch = o->after_batch = NULL;
    o->detached = sim_chance(s, 150);
    if (sim_chance(s, 400))
        o->result_ttl_s = 0;
    if (sim_chance(s, 400))
        draw_time(k->start, sim_between(s, 0, 4000));
    k[1] = k[0];
    sim_task_become(t, k);
    t->deleted = 1;
}

const struct sim_kind *sim_task_kind(const struct sim *s,
                                     const struct sim_task *t)
{
    return &s->kinds[t - s->tasks][t->n_lives > 0];
}

void sim_task_become(struct sim_task *t, const struct sim_kind *k)
{
    t->function = k->function;
    t->options = k->options;
    t->repeats = k->repeats;
    t->cronline = k->cronline;
    t->timezone = k->timezone;
    t->anyway = k->anyway;
}

/* ---- The end ------------------------------------------------------------ */

static void draw_stop(struct sim *s, struct sim_task *t, int64_t at_ms)
{
    struct sim_client *c = sim_client_new(s, at_ms, act_stop, s->seed);
    c->tasks[0] = t;
    c->n = 1;
}

/* A broadcast must not be under way when all leave, also if it began another
 * life since. */
static void draw_on_casts(struct sim *s, void *arg)
{
    for (int i = 0; i < s->n_tasks; i++) {
        struct sim_task *t = &s->tasks[i];
        if (sim_is_endless(t) && t->options.broadcast && t->acked &&
            t->ended == NULL && !t->is_to_stop)
            draw_stop(s, t, s->now_ms);
    }
    if (!s->is_leaving)
        sim_push(s, s->now_ms + 3000, draw_on_casts, arg);
}

/* At the end, what would repeat for ever is stopped, or left so. */
static void draw_on_end(struct sim *s, void *arg)
{
    (void)arg;
    for (int i = 0; i < s->n_tasks; i++)
        if (sim_is_endless(&s->tasks[i]) && sim_chance(s, 500))
            draw_stop(s, &s->tasks[i], s->now_ms + sim_between(s, 0, 2000));
}

/* ---- The plan ----------------------------------------------------------- */

/* Those that are queued in one call: the other way round than their ids. */
static void draw_turn_round(struct sim_client *c)
{
    for (int i = 0; i < c->n / 2; i++) {
        struct sim_task *t = c->tasks[i];
        c->tasks[i] = c->tasks[c->n - 1 - i];
        c->tasks[c->n - 1 - i] = t;
    }
}

void sim_draw_plan(struct sim *s)
{
    int64_t span_ms = (s->end_ms - s->now_ms) * 2 / 3;
    int n = s->is_large || is_lone(s) || sim_limits_are_crowded(s) ||
                    sim_limits_are_restless(s)
                ? (int)sim_between(s, 20, 50)
            : s->has_step_limits ? (int)sim_between(s, 6, 16)
                                 : (int)sim_between(s, 2, 8);
    while (s->n_tasks < n) {
        int named = s->groups == 2 || (s->groups == 3 && sim_chance(s, 300));
        int size = is_lone(s) ? 1 : (int)sim_between(s, 1, BATCH_MAX);
        int64_t at_ms = s->now_ms + sim_between(s, 0, span_ms);
        struct sim_client *c = sim_client_new(s, at_ms, act_queue, s->random);
        for (; c->n < size && s->n_tasks < n; c->n++) {
            struct sim_task *t = &s->tasks[s->n_tasks];
            draw_task(s, t, named);
            c->tasks[c->n] = t;
            sim_actions_task(s, t, at_ms);
        }
        if (s->n_tasks % 2 == 1)
            draw_turn_round(c);
    }
    s->flows.first_spare = s->n_tasks;
    for (int i = 0; i < FLOW_SPARE_MAX && s->has_flows; i++)
        draw_spare(s);
    sim_actions_course(s);
    act_group_end(s);
    sim_progress_begin(s);
    sim_push(s, s->end_ms, draw_on_end, NULL);
    if (sim_dice(s, FEATURE_CAST_AT) != NULL)
        sim_push(s, s->end_ms + 100, draw_on_casts, NULL);
}
