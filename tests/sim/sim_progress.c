/* SPDX-License-Identifier: MIT */
/* Progress: when faults and changes are over, every task that can run ends within a
 * bound, and afterwards nothing is left of limits, breakers and unique keys.
 *
 * In half of the seeds, limits and breakers stay as the last change left them. An
 * operator stops only what would hold up others for ever by a stated rule. When all else
 * has settled, the operator stops the rest. */
#include <stdio.h>
#include <string.h>

#include "../declared_keys.h"
#include "sim_client.h"

#define LOOK_MS 3000
/* One task may take so long, with its runs, retries and waits for a rate. */
#define TASK_MS 60000
/* Longer than a breaker's window, and than it takes to close. */
#define TIDY_MS 120000

int sim_progress_keeps_rules(const struct sim *s)
{
    uint64_t dice = s->seed;
    return s->features & (FEATURE_LIMITS | FEATURE_BREAKER) &&
           dice_chance(&dice, 500);
}

int64_t sim_progress_extra_ms(const struct sim *s)
{
    return sim_progress_keeps_rules(s) ? s->n_tasks * TASK_MS + TIDY_MS : 0;
}

static int is_live(const struct sim_task *t)
{
    return t->exists && !t->pruned && !t->deleted && t->ended == NULL;
}

static void progress_stop(struct sim *s, struct sim_task *t)
{
    struct sim_client *c = sim_client_new(s, s->now_ms, act_stop, s->seed);
    c->tasks[0] = t;
    c->n = 1;
}

/* Without the small bounds, a breaker tries a task that always fails for a day. */
static int never_ends(const struct sim *s, const struct sim_task *t)
{
    if ((t->place.keeps || t->place.stage == STAGE_PARKED) &&
        strncmp(t->function, SIM_NOBODY, strlen(SIM_NOBODY)) == 0)
        return 1;
    if (!sim_progress_keeps_rules(s))
        return 0;
    if (t->place.keeps && t->rec.awaits &&
        t->rec.next_ms > sim_redis_ms(s) + TASK_MS)
        return 1; /* It waits for a signal that nobody sends. */
    return sim_is_endless(t) || (!(s->features & FEATURE_SMALL) &&
                                 sim_limits_value(t->text, " spared=") >= 8);
}

static void progress_on_look(struct sim *s, void *arg)
{
    for (int i = 0; i < s->n_tasks && !s->is_leaving; i++) {
        struct sim_task *t = &s->tasks[i];
        if (is_live(t) && !t->is_to_stop &&
            (s->tidy_ms != 0 || never_ends(s, t)))
            progress_stop(s, t);
    }
    if (!s->is_leaving)
        sim_push(s, s->now_ms + LOOK_MS, progress_on_look, arg);
}

void sim_progress_begin(struct sim *s)
{
    if (s->features & (FEATURE_LIMITS | FEATURE_BREAKER))
        sim_push(s, s->end_ms, progress_on_look, NULL);
}

/* Returns 1 if the key must be gone some time after all tasks were stopped. */
static int is_untidy(const struct sim *s, const char *key)
{
    /* These may stay in general, but not with the simulator's settings. */
    static const char *const kinds[] = {":breakers", ":levels", ":unique",
                                        ":ready",    ":holds",  ":timers"};
    /* The last two wait for a clock that went back. */
    size_t n = sizeof(kinds) / sizeof(*kinds) - (s->back_ms > 0 ? 2 : 0);
    for (size_t i = 0; i < n; i++)
        if (strcmp(strchr(key, '}') + 1, kinds[i]) == 0)
            return 1;
    const struct declared_key *declared = declared_key(key);
    return declared != NULL && declared->lifetime == KEY_LIVE &&
           strcmp(declared->owner, "limit") == 0;
}

/* Writes the name of a key that should be gone; "": there is none. */
static void find_left(struct sim *s, char key[static 80])
{
    redisReply *r = sim_redis_ask(s, "KEYS {stint:*}:*");
    *key = '\0';
    for (size_t i = 0; i < reply_n(r); i++) { /* They come in any order. */
        const char *name = r->element[i]->str;
        if (is_untidy(s, name) && (!*key || strcmp(name, key) < 0))
            snprintf(key, 80, "%s", name);
    }
    sim_redis_free(s, r);
}

int sim_progress_is_tidy(struct sim *s)
{
    char left[80] = "";
    if (!sim_progress_keeps_rules(s))
        return 1;
    if (s->tidy_ms == 0)
        s->tidy_ms = s->now_ms;
    for (struct sim_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (is_live(t) && t->rec.is_ending && t->disabled && t->rec.undos > 0)
            return 1; /* Its undos are held, and so is what waits for it. */
        if (is_live(t))
            snprintf(left, sizeof(left), "%.79s", t->id);
    }
    if (!*left)
        find_left(s, left);
    if (*left && s->now_ms > s->tidy_ms + TIDY_MS)
        sim_fail(s, "all tasks were stopped, but %s is left", left);
    return !*left;
}
