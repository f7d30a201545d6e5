/* SPDX-License-Identifier: MIT */
/* Limits by key: whatever else happens, there are never more tasks with a slot than
 * the limit says, and all that run have one; nor do more start within its time.
 * No task starves: others pass it a few times only, and tasks never wait for each
 * other. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

static const char *const names[SIM_LIMITS] = {"one/a", "one/b", "two",
                                              "fast/x"};

int sim_limits_are_crowded(const struct sim *s)
{
    return (s->features & FEATURE_LIMITS) && !(s->features & FEATURE_PARTS) &&
           s->seed % 8 == 0;
}

const char *sim_limits_draw(const struct sim *s, uint64_t *dice)
{
    static const char *const texts[] = {"[\"two\"]",
                                        "[\"fast/x\"]",
                                        "[\"fast/x\",\"two\"]",
                                        "[\"one/a\"]",
                                        "[\"one/b\"]",
                                        "[\"two\",\"one/a\"]",
                                        "[\"fast/x\",\"one/b\",\"two\"]"};
    if (sim_limits_are_crowded(s))
        return texts[dice_random(dice, 3)];
    return texts[dice_random(dice, sizeof(texts) / sizeof(*texts))];
}

static int64_t value_of(const char *set, const char *name)
{
    const char *at = strstr(set, name);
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

/* What is set for it, as Redis has it. */
static void limit_read(struct sim *s, const char *key, const char *name,
                       char set[static 96])
{
    char first[16]; /* values of a key are never set */
    snprintf(first, sizeof(first), "%.*s", (int)strcspn(name, "/"), name);
    redisReply *r = sim_redis_ask(s, "HGET %s:limits %s", key, first);
    snprintf(set, 96, "%s", r->type == REDIS_REPLY_STRING ? r->str : "");
    sim_redis_free(s, r);
}

/* Starts of this call; the last ones are kept. */
static void limit_started(struct sim *s, struct sim_limit *l, const char *name)
{
    int64_t rate = value_of(l->set, "rate="), per_ms = value_of(l->set, "per=");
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

/* It waits for its next try. Its slots of other limits it has given back. */
static int is_kept(struct sim *s, const char *key, const char *name,
                   const struct sim_task *t)
{
    if (strstr(t->text, " keeps=") == NULL)
        return 0;
    redisReply *r = sim_redis_ask(s, "ZSCORE %s:slots:%s %s", key, name, t->id);
    int is_there = r->type == REDIS_REPLY_STRING;
    sim_redis_free(s, r);
    return is_there;
}

static void limit_look(struct sim *s, const struct sim_call_view *c,
                       struct sim_limit *l, const char *name)
{
    char set[96];
    int n = 0, n_ready = 0;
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
        n += has_slot || is_kept(s, c->key, name, t);
        n_ready += has_slot && strcmp(t->rec.status, "RUNNING") != 0;
        if (t->changed == s->n_calls && strcmp(t->rec.status, "RUNNING") == 0 &&
            strcmp(t->before.status, "RUNNING") != 0)
            limit_started(s, l, name);
    }
    int64_t running = value_of(set, "running=");
    if (running > 0 && n > running && n > l->n_slots && s->back_at_ms == 0)
        sim_fail(s, "after %s %d tasks of %s have a slot: %s", c->verb, n, name,
                 set);
    l->n_slots = n;
    if (l->settled_ms == 0 && n_ready == 0)
        l->settled_ms = s->now_ms;
}

/* ---- No task starves ---------------------------------------------------- */

#define RETRIES (1u << SIM_LIMITS)

/* Its line: a bit for each limit, and RETRIES. 0: it is not in this group. */
static unsigned line_of(const struct sim_task *t, int group)
{
    unsigned line = 0;
    if (!t->exists || t->pruned || t->group != group || t->ended != NULL)
        return 0;
    for (int i = 0; i < SIM_LIMITS; i++)
        line |= (unsigned)is_named(t, names[i]) << i;
    return strstr(t->text, " keeps=") != NULL ? line | RETRIES : line;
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
        if (value_of(set, "running=") == 1)
            return; /* all earlier tasks come first */
        if (value_of(set, "running=") > 0 || value_of(set, "rate=") > 0)
            limiting |= 1u << i;
    }
    if (l->passed_by >> by & 1)
        l->passed_at |= by & limiting;
    l->passed_by |= 1u << by;
    if (limiting == 0 || l->passed_at != limiting)
        return;
    l->passed_at = 0;
    if (++l->n_rounds >= 2 * __builtin_popcount(limiting))
        sim_fail(s, "line %#x starves: it has lost %d rounds, the last to %#x",
                 line, l->n_rounds, by);
}

/* Tasks wait and none has a slot: then only time can make room. */
static void gates_look(struct sim *s, const struct sim_call_view *c)
{
    redisReply *r = sim_redis_ask(s, "ZCARD %s:gates", c->key);
    int is_stuck = r->type == REDIS_REPLY_INTEGER && r->integer == 0;
    sim_redis_free(s, r);
    if (is_stuck)
        sim_fail(s, "after %s tasks wait for their limits for ever", c->verb);
}

static void lines_look(struct sim *s, const struct sim_call_view *c)
{
    uint32_t waiting = 0, passed = 0; /* a bit a line */
    int n_slots = 0;
    for (int i = 0; i < s->n_tasks; i++) {
        struct sim_task *t = &s->tasks[i];
        unsigned line = line_of(t, c->group);
        if (line == 0)
            continue;
        int64_t slot_ms = value_of(t->text, " slot=");
        if (slot_ms != 0 && slot_ms != t->slot_ms)
            passed |= 1u << (t->was_retry ? line | RETRIES : line);
        waiting |= (uint32_t)is_at_gate(s, t) << line;
        n_slots += slot_ms != 0 || /* or it keeps one until its trial */
                   (t->rec.parked == PARKED_BY_BREAKER && line >= RETRIES);
        t->slot_ms = slot_ms;
        t->was_retry = line >= RETRIES;
    }
    for (unsigned line = 1; line < SIM_LINES; line++) {
        if (!((waiting & ~passed) >> line & 1) || s->back_at_ms != 0) {
            s->lines[c->group][line] = (struct sim_line){0};
            continue;
        }
        for (unsigned by = 1; by < SIM_LINES; by++)
            if (passed >> by & 1)
                line_passed(s, c->group, line, by);
    }
    if (waiting != 0 && n_slots == 0)
        gates_look(s, c);
}

void sim_limits_look(struct sim *s, const struct sim_call_view *c)
{
    if (sim_dice(s, FEATURE_LIMITS_AT) == NULL)
        return;
    for (int i = 0; i < SIM_LIMITS; i++)
        limit_look(s, c, &s->limits[c->group][i], names[i]);
    lines_look(s, c);
}
