/* SPDX-License-Identifier: MIT */
/* Limits by key: whatever else happens, there are never more tasks with a slot than
 * the limit says, and all that run have one; nor do starts cost more than its rate.
 * Nothing starts during a hold. No task starves: others pass it a few times only.
 * Steps with limits count like tasks. sim_model.c checks the order, and
 * that no task waits without a reason. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "err.h"
#include "sim.h"

const char *const sim_limit_names[SIM_LIMITS] = {"one/a", SIM_KEY_STORED, "two",
                                                 "fast/x"};

int sim_limits_are_crowded(const struct sim *s)
{
    return (s->features & FEATURE_LIMITS) && !(s->features & FEATURE_PARTS) &&
           s->seed % 8 == 0;
}

int sim_limits_are_restless(const struct sim *s)
{
    return (s->features & FEATURE_LIMITS) && !(s->features & FEATURE_PARTS) &&
           s->seed % 8 == 2;
}

const char *sim_limits_draw(const struct sim *s, uint64_t *dice)
{
    static const char *const texts[] = {"[\"two\"]",
                                        "[\"fast/x\"]",
                                        "[\"fast/x\",\"two\"]",
                                        "[\"one/a\"]",
                                        "[\"" SIM_KEY_GIVEN "\"]",
                                        "[\"two\",\"one/a\"]",
                                        "[\"fast/x\",\"" SIM_KEY_GIVEN
                                        "\",\"two\"]",
                                        "[\"one/a\",\"" SIM_KEY_GIVEN "\"]"};
    if (sim_limits_are_crowded(s))
        return texts[dice_random(dice, 3)];
    return texts[dice_random(dice, sizeof(texts) / sizeof(*texts))];
}

void sim_limits_add_cost(stint_task *task)
{
    int cost = task->id[strlen(task->id) - 1] % (SIM_COST_MAX + 1);
    if (cost < 2 || strstr(task->rules, "limit=fast/x") == NULL)
        return;
    size_t cap = strlen(task->rules) + sizeof(" cost=fast:9");
    char *rules = malloc(cap);
    check(rules != NULL);
    snprintf(rules, cap, "%s cost=fast:%d", task->rules, cost);
    free(task->rules);
    task->rules = rules;
}

int64_t sim_limits_value(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at != NULL ? strtoll(at + strlen(name), NULL, 10) : 0;
}

int sim_limits_is_gate(const struct sim_task *t)
{
    return (strstr(t->text, " limits=") != NULL ||
            t->slots.wait_ended == t->changed) &&
           strcmp(t->before.status, "QUEUED") == 0 &&
           strcmp(t->rec.status, "QUEUED") == 0;
}

/* Returns the position of the limit among those of the task, from 1, or 0. It goes
 * by the record: a unique task may have taken over what another one names. */
static int position_of(const struct sim_task *t, const char *name)
{
    const char *at = strstr(t->text, " limits=");
    size_t len = strlen(name);
    int position = 1;
    if (at == NULL)
        return 0;
    at += strlen(" limits=");
    for (size_t n; *at != ' ' && *at != '\0'; at += n + (at[n] == '+')) {
        n = strcspn(at, "+ ");
        if (n == len && memcmp(at, name, len) == 0)
            return position;
        position++;
    }
    return 0;
}

int64_t sim_limits_cost(const struct sim_task *t, int limit)
{
    const char *at = strstr(t->text, " costs=");
    if (at == NULL)
        return 1;
    at = strchr(at, '=');
    for (int i = position_of(t, sim_limit_names[limit]); i > 1; i--)
        at = strchr(at + 1, ',');
    return strtoll(at + 1, NULL, 10);
}

/* What is set for it, as Redis has it: the values of the key come first. */
static void limit_read(struct sim *s, const char *key, const char *name,
                       char set[static 96])
{
    char first[16];
    snprintf(first, sizeof(first), "%.*s", (int)strcspn(name, "/"), name);
    redisReply *r = sim_redis_ask(s, "HMGET %s:limits %s %s", key, name, first);
    size_t len;
    snprintf(set, 96, "%s %s", reply_str(r, 0, &len), reply_str(r, 1, &len));
    sim_redis_free(s, r);
}

static int64_t hold_read(struct sim *s, const char *key, const char *name)
{
    int64_t ends_ms = 0;
    for (int i = 0; i < 2; i++) {
        redisReply *r = sim_redis_ask(s, "ZSCORE %s:holds %b", key, name,
                                      i ? strlen(name) : strcspn(name, "/"));
        if (r->type == REDIS_REPLY_STRING)
            ends_ms = MAX(ends_ms, strtoll(r->str, NULL, 10));
        sim_redis_free(s, r);
    }
    return ends_ms;
}

int64_t sim_limits_spent(const struct sim *s, const struct sim_limit *l)
{
    int64_t sum = 0, since_ms = s->now_ms - sim_limits_value(l->set, "per=");
    for (unsigned i = 0; i < l->n_starts && i < 64; i++)
        sum += l->starts[i].at_ms > since_ms ? l->starts[i].cost : 0;
    return sum;
}

int sim_limits_have_debt(const struct sim *s, const struct sim_limit *l)
{
    /* The period begins when the debt is paid, and may have changed since. */
    int64_t per_ms = sim_limits_value(l->set, "per=");
    for (unsigned i = 0; i < l->n_starts && i < 64; i++)
        if (l->starts[i].paid_ms != 0 &&
            s->now_ms <= l->starts[i].paid_ms + per_ms)
            return 1;
    return 0;
}

int sim_limits_may_stop(const struct sim *s, const struct sim_task *t)
{
    for (int i = 0; i < SIM_LIMITS; i++) {
        const struct sim_limit *l = &s->limits[t->group][i];
        int64_t running = sim_limits_value(l->set, "running="),
                rate = sim_limits_value(l->set, "rate=");
        if (position_of(t, sim_limit_names[i]) &&
            (l->held_ms > sim_redis_ms(s) || running == 1 ||
             (running > 0 && l->n_slots > running) || s->back_at_ms != 0 ||
             (rate > 0 &&
              (sim_limits_spent(s, l) + l->promised > rate ||
               sim_limits_have_debt(s, l) || s->faults & FAULT_CLOCK))))
            return 1;
    }
    return 0;
}

/* A run of this call has begun. Only a task that has its period to itself may cost
 * more than the rate. */
static void limit_started(struct sim *s, struct sim_limit *l, const char *name,
                          int64_t cost)
{
    int64_t rate = sim_limits_value(l->set, "rate="),
            before = sim_limits_spent(s, l);
    l->starts[l->n_starts % 64].at_ms = s->now_ms;
    l->starts[l->n_starts % 64].paid_ms =
        rate > 0 && cost > rate
            ? s->now_ms + 1 +
                  sim_limits_value(l->set, "per=") * (cost - rate) / rate
            : 0;
    l->starts[l->n_starts++ % 64].cost = cost;
    if (rate > 0 && before > 0 && cost > 0 && before + cost > rate &&
        s->now_ms - l->settled_ms >= sim_limits_value(l->set, "per=") &&
        s->back_at_ms == 0 && !(s->faults & FAULT_CLOCK))
        sim_fail(s, "starts of %s have cost %" PRId64 " within a period: %s",
                 name, before + cost, l->set);
}

/* Counts what the steps of the task have of the limit. Returns 1 if one of them has
 * begun in this call. */
static int steps_look(struct sim *s, const struct sim_task *t, int limit)
{
    struct sim_limit *l = &s->limits[t->group][limit];
    const struct flow_ask *ask = &t->slots.ask;
    l->n_steps += flow_limits_count(t, limit);
    if (t->slots.promise.names >> limit & 1) {
        l->n_doubled += t->slots.own >> limit & 1;
        l->promised += MAX(flow_wish_cost(&t->slots.promise, limit), 1);
    }
    if (ask->call != s->n_calls || !ask->is_granted ||
        !(ask->wish.names >> limit & 1))
        return 0;
    if (l->held_ms > sim_redis_ms(s))
        sim_fail(s, "a step of %s has begun during the hold of %s", t->id,
                 sim_limit_names[limit]);
    limit_started(s, l, sim_limit_names[limit],
                  flow_wish_cost(&ask->wish, limit));
    return 1;
}

static void limit_look(struct sim *s, const struct sim_call_view *c, int limit)
{
    struct sim_limit *l = &s->limits[c->group][limit];
    const char *name = sim_limit_names[limit];
    char set[96];
    int n = 0, n_running = 0, n_started = 0;
    l->promised = l->n_steps = l->n_doubled = 0;
    l->held_ms = hold_read(s, c->key, name);
    limit_read(s, c->key, name, set);
    if (strcmp(set, l->set) != 0) {
        strcpy(l->set, set);
        l->settled_ms = s->now_ms;
        memset(s->lines[c->group], 0, sizeof(s->lines[c->group]));
    }
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *t = &s->tasks[i];
        if (!t->exists || t->group != c->group)
            continue;
        int has_begun = steps_look(s, t, limit);
        if (!(sim_limits_named(t, c->group) >> limit & 1)) {
            n += t->slots.promise.names >> limit & 1;
            n_started += has_begun;
            continue;
        }
        int has_slot = strstr(t->text, " slot=") != NULL;
        int is_running = strcmp(t->rec.status, "RUNNING") == 0;
        if (sim_is_held(&t->rec) && !has_slot)
            sim_fail(s, "%s is held, but has no slot: %s", t->id, t->text);
        n += has_slot;
        n_running += is_running;
        if (has_slot && !is_running)
            l->promised += MAX(sim_limits_cost(t, limit), 1);
        if (t->changed != s->n_calls || !is_running ||
            strcmp(t->before.status, "RUNNING") == 0)
            continue;
        n_started++;
        if (!t->before.is_waking && t->slots.wait_ended != s->n_calls)
            limit_started(s, l, name, sim_limits_cost(t, limit));
    }
    n += l->n_steps;
    n_running += l->n_steps;
    int64_t running = sim_limits_value(set, "running=");
    if (running > 0 && s->back_at_ms == 0 &&
        ((n > running && n > l->n_slots) ||
         (n_running > running && n_started > 0)))
        sim_fail(s, "after %s %d tasks of %s have a slot, and %d run: %s",
                 c->verb, n, name, n_running, set);
    if (n_started > 0 && l->held_ms > sim_redis_ms(s))
        sim_fail(s, "a task of %s has started during its hold", name);
    l->n_slots = n;
    l->n_running = n_running;
}

/* ---- No task starves ---------------------------------------------------- */

unsigned sim_limits_named(const struct sim_task *t, int group)
{
    unsigned line = 0;
    if (!t->exists || t->pruned || t->group != group || t->ended != NULL)
        return 0;
    for (int i = 0; i < SIM_LIMITS; i++)
        line |= (unsigned)(position_of(t, sim_limit_names[i]) != 0) << i;
    return line;
}

unsigned sim_limits_claimed(const struct sim_task *t, int group)
{
    return sim_limits_named(t, group) |
           (t->exists && t->group == group ? t->slots.promise.names : 0);
}

/* Its line: a bit for each limit, and above them the field "keeps" of its record.
 * 0: it is not in this group. */
static unsigned line_of(const struct sim_task *t, int group)
{
    unsigned line = sim_limits_claimed(t, group);
    return line != 0 ? line | (unsigned)t->rec.keeps << SIM_LIMITS : 0;
}

/* The busy fleets check the turns of tasks that were left to other workers. */
static int is_in_line(const struct sim *s, const struct sim_task *t)
{
    return strstr(t->text, " slot=") == NULL && !sim_is_held(&t->rec) &&
           strstr(t->text, " for=") == NULL && !t->rec.disabled &&
           !t->rec.parked && t->rec.waits == 0 &&
           t->rec.next_ms <= sim_redis_ms(s);
}

/* A task of line `by` got its slots while `line` waited. It may do so once in each
 * round, or as often as its weight and its lower cost allow. A line waits a round
 * for a worker, and two at each of its limits until it is a senior. */
static void line_passed(struct sim *s, int group, unsigned line, unsigned by)
{
    int n_limits = __builtin_popcount(line % (1u << SIM_LIMITS)), each = 1;
    for (int i = 0; i < SIM_LIMITS; i++) {
        const struct sim_limit *l = &s->limits[group][i];
        if (line >> i & 1 && (sim_limits_value(l->set, "running=") == 1 ||
                              l->held_ms > sim_redis_ms(s)))
            return; /* All earlier tasks come first, or nobody starts. */
        if (by >> i & 1)
            each *= (int)MAX(sim_limits_value(l->set, "weight="), 1) *
                    (sim_limits_value(l->set, "rate=") > 0 ? SIM_COST_MAX : 1);
    }
    /* Only those count that take what the line waits for. */
    if (line & by & ((1u << SIM_LIMITS) - 1) &&
        ++s->lines[group][line].n_passed[by] >
            MIN((2 * n_limits + 2) * each, 250))
        sim_fail(s, "line %#x starves: %#x has passed it %d times", line, by,
                 s->lines[group][line].n_passed[by]);
}

static void lines_look(struct sim *s, const struct sim_call_view *c)
{
    uint64_t waiting = 0, passed = 0, doomed = 0; /* a bit a line */
    /* The lowest priority that has started in a line, and the highest that waits. */
    int started[SIM_LINES], best[SIM_LINES];
    for (unsigned line = 0; line < SIM_LINES; line++)
        best[line] = -(started[line] = INT_MAX);
    for (int i = 0; i < s->n_tasks; i++) {
        struct sim_task *t = &s->tasks[i];
        unsigned line = line_of(t, c->group);
        if (line == 0)
            continue;
        int64_t slot_ms = sim_limits_value(t->text, " slot=");
        if (slot_ms == 0 && t->slots.promise.names != 0)
            slot_ms = t->rec.start_ms;
        int priority = 2 * t->rec.priority + t->rec.immediate;
        int is_parked = t->changed == s->n_calls && t->rec.parked;
        if (t->slot_ms == 0 && (slot_ms != 0 || is_parked)) {
            unsigned by = sim_limits_claimed(t, c->group) | t->kept
                                                                << SIM_LIMITS;
            passed |= UINT64_C(1) << by;
            if (slot_ms != 0 && !t->before.is_waking) /* That takes no rate. */
                started[by] = MIN(started[by], priority);
        }
        if (is_in_line(s, t)) {
            waiting |= UINT64_C(1) << line;
            best[line] = MAX(best[line], priority);
        }
        doomed |= (uint64_t)sim_may_be_doomed(s, t) << line;
        t->slot_ms = slot_ms;
        t->kept = line >> SIM_LIMITS;
    }
    for (unsigned line = 1; line < SIM_LINES; line++) {
        if (!((waiting & ~passed & ~doomed) >> line & 1) ||
            s->back_at_ms != 0) {
            s->lines[c->group][line] = (struct sim_line){0};
            continue;
        }
        for (unsigned by = 1; by < SIM_LINES; by++)
            if (started[by] <= best[line])
                line_passed(s, c->group, line, by);
    }
}

void sim_limits_look(struct sim *s, const struct sim_call_view *c)
{
    if (sim_dice(s, FEATURE_LIMITS_AT) == NULL)
        return;
    for (int i = 0; i < SIM_LIMITS; i++)
        limit_look(s, c, i);
    lines_look(s, c);
    sim_model_look(s, c);
}
