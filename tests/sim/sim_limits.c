/* SPDX-License-Identifier: MIT */
/* Limits by key: whatever else happens, there are never more tasks with a slot than
 * the limit says, and all that run have one; nor do more start within its time.
 * No task starves: others pass it a few times only. sim_model.c checks the order, and
 * that no task waits without a reason. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

int64_t sim_limits_value(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at != NULL ? strtoll(at + strlen(name), NULL, 10) : 0;
}

int sim_limits_is_gate(const struct sim_task *t)
{
    return strstr(t->text, " limits=") != NULL &&
           strcmp(t->before.status, "QUEUED") == 0 &&
           strcmp(t->rec.status, "QUEUED") == 0;
}

/* By its record: a unique task may have taken over what another one names. */
static int is_named(const struct sim_task *t, const char *name)
{
    const char *at = strstr(t->text, " limits=");
    size_t len = strlen(name);
    if (at == NULL)
        return 0;
    at += strlen(" limits=");
    for (size_t n; *at != ' ' && *at != '\0'; at += n + (at[n] == '+')) {
        n = strcspn(at, "+ ");
        if (n == len && memcmp(at, name, len) == 0)
            return 1;
    }
    return 0;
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

/* 0 is no limit. */
static int is_lower(int64_t value, int64_t was)
{
    return value != 0 && (was == 0 || value < was);
}

int sim_limits_are_tightened(struct sim *s, const char *key,
                             const struct sim_task *t)
{
    const char *names = strstr(t->text, " limits=");
    const char *under = strstr(t->text, " under=");
    int is_tightened = 0;
    names = names != NULL ? strchr(names, '=') : "";
    under = under != NULL ? strchr(under, '=') : NULL;
    for (size_t n; *names == '=' || *names == '+'; names += n + 1) {
        char name[32], set[96], *end;
        int64_t was[4] = {0}; /* running, rate, per, burst */
        n = strcspn(names + 1, "+ ");
        snprintf(name, sizeof(name), "%.*s", (int)n, names + 1);
        limit_read(s, key, name, set);
        for (int i = 0; i < 4 && under != NULL; i++, under = end)
            was[i] = strtoll(under + 1, &end, 10);
        int64_t rate = sim_limits_value(set, "rate=");
        is_tightened |=
            is_lower(sim_limits_value(set, "running="), was[0]) ||
            is_lower(rate, was[1]) ||
            (rate != 0 && (sim_limits_value(set, "per=") > was[2] ||
                           is_lower(sim_limits_value(set, "burst="), was[3])));
    }
    return is_tightened;
}

/* Starts of this call; the last ones are kept. */
static void limit_started(struct sim *s, struct sim_limit *l, const char *name)
{
    int64_t rate = sim_limits_value(l->set, "rate="),
            per_ms = sim_limits_value(l->set, "per=");
    l->starts_ms[l->n_starts++ % 64] = s->now_ms;
    if (rate == 0 || l->n_starts <= (unsigned)rate || l->settled_ms == 0 ||
        s->now_ms - l->settled_ms < per_ms || s->back_at_ms != 0 ||
        (s->faults & FAULT_CLOCK))
        return;
    int64_t first_ms = l->starts_ms[(l->n_starts - 1 - (unsigned)rate) % 64];
    if (s->now_ms - first_ms < per_ms)
        sim_fail(s, "%" PRId64 " tasks of %s began within %" PRId64 " ms: %s",
                 rate + 1, name, s->now_ms - first_ms, l->set);
}

static void limit_look(struct sim *s, const struct sim_call_view *c,
                       struct sim_limit *l, const char *name)
{
    char set[96];
    int n = 0, n_ready = 0;
    l->n_reserved = 0;
    limit_read(s, c->key, name, set);
    if (strcmp(set, l->set) != 0) {
        strcpy(l->set, set);
        l->settled_ms = 0;
        memset(s->lines[c->group], 0, sizeof(s->lines[c->group]));
    }
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *t = &s->tasks[i];
        if (!t->exists || t->pruned || t->group != c->group ||
            t->ended != NULL || !is_named(t, name))
            continue;
        int has_slot = strstr(t->text, " slot=") != NULL;
        if (sim_is_held(&t->rec) && !has_slot)
            sim_fail(s, "%s is held, but has no slot: %s", t->id, t->text);
        n += has_slot;
        n_ready += has_slot && strcmp(t->rec.status, "RUNNING") != 0;
        l->n_reserved += has_slot && strcmp(t->rec.status, "RUNNING") != 0 &&
                         !t->rec.is_waking;
        if (t->changed == s->n_calls && strcmp(t->rec.status, "RUNNING") == 0 &&
            strcmp(t->before.status, "RUNNING") != 0 && !t->before.is_waking)
            limit_started(s, l, name);
    }
    int64_t running = sim_limits_value(set, "running=");
    if (running > 0 && n > running && n > l->n_slots && s->back_at_ms == 0)
        sim_fail(s, "after %s %d tasks of %s have a slot: %s", c->verb, n, name,
                 set);
    l->n_slots = n;
    if (l->settled_ms == 0 && n_ready == 0)
        l->settled_ms = s->now_ms;
}

/* ---- No task starves ---------------------------------------------------- */

unsigned sim_limits_named(const struct sim_task *t, int group)
{
    unsigned line = 0;
    if (!t->exists || t->pruned || t->group != group || t->ended != NULL)
        return 0;
    for (int i = 0; i < SIM_LIMITS; i++)
        line |= (unsigned)is_named(t, sim_limit_names[i]) << i;
    return line;
}

/* Its line: a bit for each limit, and above them the field "keeps" of its record.
 * 0: it is not in this group. */
static unsigned line_of(const struct sim_task *t, int group)
{
    unsigned line = sim_limits_named(t, group);
    return line != 0 ? line | (unsigned)t->rec.keeps << SIM_LIMITS : 0;
}

static int is_at_gate(const struct sim *s, const struct sim_task *t)
{
    return strstr(t->text, " slot=") == NULL && !t->rec.disabled &&
           !t->rec.parked && t->rec.waits == 0 &&
           t->rec.next_ms <= sim_redis_ms(s);
}

/* A task of line `by` got its slots while `line` waited. Each line may do so once.
 * Beyond that, a round is lost when it has happened at each limit of `line`. */
static void line_passed(struct sim *s, int group, unsigned line, unsigned by)
{
    struct sim_line *l = &s->lines[group][line];
    unsigned limiting = 0;
    for (int i = 0; i < SIM_LIMITS; i++) {
        const char *set = s->limits[group][i].set;
        if (!(line >> i & 1))
            continue;
        if (sim_limits_value(set, "running=") == 1)
            return; /* all earlier tasks come first */
        if (sim_limits_value(set, "running=") > 0 ||
            sim_limits_value(set, "rate=") > 0)
            limiting |= 1u << i;
    }
    if (l->passed_by >> by & 1)
        l->passed_at |= by & limiting;
    l->passed_by |= UINT64_C(1) << by;
    if (limiting == 0 || l->passed_at != limiting)
        return;
    l->passed_at = 0;
    if (++l->n_rounds >= 2 * __builtin_popcount(limiting))
        sim_fail(s, "line %#x starves: it has lost %d rounds, the last to %#x",
                 line, l->n_rounds, by);
}

/* Returns 1 if a rate of the line is used up. A workflow that wakes does not wait
 * for a rate, and it takes nothing that this line could use. */
static int lacks_rate(const struct sim *s, int group, unsigned line)
{
    for (int i = 0; i < SIM_LIMITS; i++) {
        const struct sim_limit *l = &s->limits[group][i];
        int64_t rate = sim_limits_value(l->set, "rate="), n = l->n_reserved;
        int64_t since_ms = s->now_ms - sim_limits_value(l->set, "per=");
        for (unsigned k = 0; k < l->n_starts && k < 64; k++)
            n += l->starts_ms[k] > since_ms;
        if (line >> i & 1 && rate > 0 && n >= rate)
            return 1;
    }
    return 0;
}

static void lines_look(struct sim *s, const struct sim_call_view *c)
{
    uint64_t waiting = 0, passed = 0, doomed = 0; /* a bit a line */
    uint64_t started = 0; /* those of `passed` whose task has not just woken */
    for (int i = 0; i < s->n_tasks; i++) {
        struct sim_task *t = &s->tasks[i];
        unsigned line = line_of(t, c->group);
        if (line == 0)
            continue;
        int64_t slot_ms = sim_limits_value(t->text, " slot=");
        /* One call may let it pass, and park it. */
        int is_through = t->changed == s->n_calls && t->slot_ms == 0 &&
                         t->rec.parked && !t->before.parked;
        if ((slot_ms != 0 && slot_ms != t->slot_ms) || is_through) {
            unsigned by = sim_limits_named(t, c->group) | t->kept << SIM_LIMITS;
            passed |= UINT64_C(1) << by;
            if (!t->rec.is_waking && !t->before.is_waking)
                started |= UINT64_C(1) << by;
        }
        waiting |= (uint64_t)is_at_gate(s, t) << line;
        doomed |= (uint64_t)(t->rec.doomed_ms > sim_redis_ms(s)) << line;
        if (slot_ms != t->slot_ms)
            t->passed_ms = sim_redis_ms(s);
        t->slot_ms = slot_ms;
        t->kept = line >> SIM_LIMITS;
    }
    for (unsigned line = 1; line < SIM_LINES; line++) {
        if (!((waiting & ~passed & ~doomed) >> line & 1) ||
            s->back_at_ms != 0) {
            s->lines[c->group][line] = (struct sim_line){0};
            continue;
        }
        uint64_t rivals = lacks_rate(s, c->group, line) ? started : passed;
        for (unsigned by = 1; by < SIM_LINES; by++)
            if (rivals >> by & 1)
                line_passed(s, c->group, line, by);
    }
}

void sim_limits_look(struct sim *s, const struct sim_call_view *c)
{
    if (sim_dice(s, FEATURE_LIMITS_AT) == NULL)
        return;
    for (int i = 0; i < SIM_LIMITS; i++)
        limit_look(s, c, &s->limits[c->group][i], sim_limit_names[i]);
    lines_look(s, c);
    sim_model_look(s, c);
}
