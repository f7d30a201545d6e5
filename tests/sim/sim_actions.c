/* SPDX-License-Identifier: MIT */
/* What a course can do: a row each. Whoever adds one writes act_NAME.c. Each
 * row has dice of its own, so that without a feature the rest stays. */
#include "err.h"
#include "sim_client.h"

#define ALWAYS -1
#define FLOWS  -2        /* with --workflows */
#define WHOLE  INT64_MAX /* course */

static const struct action {
    int feature;       /* enum sim_feature_at, ALWAYS or FLOWS */
    int per_task;      /* of a thousand tasks to so many, */
    int per_end;       /* of a thousand that have ended to so many, at once; */
    int per_course;    /* and so many thousandths a course, on average */
    int64_t within_ms; /* so soon after a task's queueing, or the beginning */
    sim_client_fn fn;
} actions[] = {
    {ALWAYS, 70, 0, 0, 8000, act_stop},
    {FEATURE_REQUEUE_AT, 200, 100, 0, 10000, act_requeue},
    {FEATURE_DISABLE_AT, 200, 0, 0, 6000, act_disable},
    {FEATURE_DELETE_AT, 120, 50, 0, 8000, act_delete},
    {FEATURE_PREFER_AT, 250, 0, 0, 6000, act_run_now},
    {FEATURE_PREFER_AT, 400, 0, 0, 6000, act_priority},
    {FEATURE_FLEET_AT, 0, 0, 3500, WHOLE, act_command},
    {FEATURE_BULK_AT, 0, 0, 1000, WHOLE, act_bulk},
    {FEATURE_PAUSE_AT, 0, 0, 1000, WHOLE, act_pause},
    {FEATURE_PARTS_AT, 0, 0, 1500, 1500, act_parts},
    {FEATURE_LIMITS_AT, 0, 0, 4000, 500, act_limit},
    {FEATURE_LIMITS_AT, 0, 0, 2000, WHOLE, act_limit},
    {FEATURE_BREAKER_AT, 0, 0, 2000, 500, act_set_breaker},
    {FEATURE_BREAKER_AT, 0, 0, 1500, WHOLE, act_close_breaker},
    {FEATURE_STEPS_AT, 600, 0, 0, 4000, act_signal},
    {FEATURE_BATCH_AT, 0, 0, 2500, WHOLE, act_close_batch},
    {FEATURE_DECLARE_AT, 500, 0, 0, 4000, act_declare},
    {FEATURE_DECLARE_AT, 500, 0, 0, 4000, act_edit},
    {FEATURE_LIMITS_AT, 0, 0, 3000, WHOLE, act_change_limit},
    {FEATURE_BREAKER_AT, 0, 0, 700, WHOLE, act_change_breaker},
    {FEATURE_UNIQUE_AT, 500, 0, 0, 3000, act_replace},
    {FEATURE_SEAL_AT, 0, 0, 3000, WHOLE, act_rotate},
    {FEATURE_BULK_AT, 0, 0, 1500, WHOLE, act_bulk},
    {FEATURE_DECLARE_AT, 600, 0, 0, 6000, act_stop_run},
    {FLOWS, 700, 0, 0, 5000, act_signal_named},
    {FLOWS, 0, 400, 0, 0, act_requeue_from_step},
    {FLOWS, 150, 0, 0, 4000, act_stop},
    {FLOWS, 0, 250, 0, 0, act_requeue},
    {FEATURE_DECLARE_AT, 400, 0, 0, 4000, act_resume},
    {FEATURE_DELETE_AT, 0, 0, 6000, WHOLE, act_trim},
};
#define ACTIONS (sizeof(actions) / sizeof(*actions))

static int action_is_in(const struct sim *s, const struct action *a)
{
    if (a->feature == FLOWS)
        return s->has_flows;
    return a->feature == ALWAYS || s->features >> a->feature & 1;
}

/* Where the dice of a row begin, for the n-th thing it is drawn for. */
static uint64_t action_dice(const struct sim *s, const struct action *a,
                            uint64_t n)
{
    return s->seed * 0x9e3779b97f4a7c15u + ((uint64_t)(a - actions) << 40) +
           (n << 8);
}

static void action_start(struct sim *s, const struct action *a,
                         struct sim_task *t, int64_t at_ms, uint64_t dice)
{
    struct sim_client *c = sim_client_new(s, at_ms, a->fn, dice);
    c->tasks[0] = t;
    c->n = t != NULL;
}

void sim_actions_task(struct sim *s, struct sim_task *t, int64_t at_ms)
{
    for (const struct action *a = actions; a < actions + ACTIONS; a++) {
        uint64_t dice = action_dice(s, a, (uint64_t)(t - s->tasks));
        if (!action_is_in(s, a) || !dice_chance(&dice, a->per_task) ||
            (a->feature == FEATURE_DECLARE_AT && t->flow.caller != NULL))
            continue;
        int64_t after_ms = dice_between(&dice, 0, a->within_ms);
        action_start(s, a, t, at_ms + after_ms, dice);
    }
}

void sim_actions_ended(struct sim *s, struct sim_task *t)
{
    for (const struct action *a = actions; a < actions + ACTIONS; a++) {
        uint64_t dice = action_dice(s, a, 1000 + s->n_calls);
        if (!action_is_in(s, a) || s->ends_quietly ||
            !dice_chance(&dice, a->per_end))
            continue;
        action_start(s, a, t, s->now_ms + dice_between(&dice, 0, 5), dice);
    }
}

void sim_actions_course(struct sim *s)
{
    for (const struct action *a = actions; a < actions + ACTIONS; a++) {
        uint64_t dice = action_dice(s, a, 999);
        if (!action_is_in(s, a) || a->per_course == 0)
            continue;
        int64_t n = dice_between(&dice, 0, 2 * a->per_course);
        int64_t span_ms = s->end_ms - s->now_ms;
        if (a->within_ms < span_ms)
            span_ms = a->within_ms;
        for (n = (n + dice_between(&dice, 0, 999)) / 1000; n > 0; n--)
            action_start(s, a, NULL,
                         s->now_ms + dice_between(&dice, 0, span_ms), ~dice);
    }
}
