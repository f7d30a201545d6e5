/* SPDX-License-Identifier: MIT */
/* One batch, with members in all groups. Its counts agree with the tasks after
 * every call. A callback goes on once a life, and only after a moment at which the batch
 * was closed and all its members had ended. */
#include <stdio.h>
#include <string.h>

#include "sim_client.h"

enum { PENDING, COMPLETED, DELETED = SIM_BATCH_COUNTS - 1 };
static const char *const counts[SIM_BATCH_COUNTS] = {
    "pending", "COMPLETED", "FAILED", "TIMEOUT",
    "STOPPED", "EXPIRED",   "deleted"};

void sim_batch_draw(uint64_t *dice, struct sim_kind *k)
{
    if (dice == NULL)
        return;
    if (dice_chance(dice, 400)) {
        k->options.batch = "b";
    } else if (k->n_parents == 0 && k->options.unique == NULL &&
               dice_chance(dice, 500)) {
        k->options.after_batch = "b";
        k->anyway = dice_chance(dice, 500);
    }
}

void act_close_batch(struct sim_client *c)
{
    struct stint_err err = {0};
    while (stint_change_batch(&c->s, "b", "close", &err) &&
           sim_client_again(c, &err))
        continue;
}

void sim_batch_queued(struct sim_task *t, const char *rules)
{
    struct sim_batched *b = &t->batched;
    b->is_member = strstr(rules, "batch=b") != NULL;
    b->waits = strstr(rules, "behind=b") != NULL;
    b->saw_good = b->saw_bad = b->is_lenient = 0;
    b->at = PENDING;
    b->n[PENDING] += b->is_member;
}

static void member_count(struct sim_task *t)
{
    struct sim_batched *b = &t->batched;
    int at = t->exists ? PENDING : DELETED;
    for (int i = COMPLETED; t->ended != NULL && i < DELETED; i++)
        at = strcmp(t->ended, counts[i]) == 0 ? i : at;
    b->n[b->at]--;
    b->n[at]++;
    b->at = at;
}

static void counts_check(struct sim *s, const int *want)
{
    int is[SIM_BATCH_COUNTS] = {0};
    for (int g = 0; g < SIM_GROUPS; g++) {
        int n[SIM_BATCH_COUNTS] = {0};
        redisReply *r =
            sim_redis_ask(s, "HGET {stint:%s}:batched b", sim_groups[g]);
        if (r->type == REDIS_REPLY_STRING &&
            sscanf(r->str, "%*s %*s %*s %d %d %d %d %d %d %d", &n[0], &n[1],
                   &n[2], &n[3], &n[4], &n[5], &n[6]) != SIM_BATCH_COUNTS)
            sim_fail(s, "the counts of the batch are %s", r->str);
        sim_redis_free(s, r);
        for (int i = 0; i < SIM_BATCH_COUNTS; i++)
            is[i] += n[i];
    }
    for (int i = 0; i < SIM_BATCH_COUNTS; i++)
        if (is[i] != want[i])
            sim_fail(s, "%d members are %s, but the batch says %d", want[i],
                     counts[i], is[i]);
}

static void callback_check(struct sim *s, struct sim_task *t)
{
    struct sim_batched *b = &t->batched;
    if (!b->waits && t->rec.waits > 0 && !t->rec.joins)
        sim_fail(s, "%s waits for its batch a second time", t->id);
    if (!b->waits || t->rec.waits > 0)
        return;
    b->waits = 0;
    if (t->ended == NULL && !b->saw_good &&
        !((t->anyway || b->is_lenient) && b->saw_bad))
        sim_fail(s, "%s goes on, but its batch has not ended so", t->id);
    if (strcmp(t->rec.status, "FAILED") == 0 && (t->anyway || !b->saw_bad))
        sim_fail(s, "%s is FAILED, but its batch has not", t->id);
}

void sim_batch_look(struct sim *s)
{
    int want[SIM_BATCH_COUNTS] = {0}, n_bad = 0;
    if (sim_dice(s, FEATURE_BATCH_AT) == NULL)
        return;
    for (struct sim_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->batched.is_member)
            member_count(t);
        for (int i = 0; i < SIM_BATCH_COUNTS; i++) {
            want[i] += t->batched.n[i];
            n_bad += i > COMPLETED ? t->batched.n[i] : 0;
        }
    }
    counts_check(s, want);
    redisReply *r = sim_redis_ask(s, "HGET {stint:main}:batch:b closed");
    s->is_batch_closed = r->type == REDIS_REPLY_STRING;
    sim_redis_free(s, r);
    s->is_news_late |= s->is_leaving; /* a member may end, the home may ask */
    int is_over = s->is_batch_closed && want[PENDING] == 0;
    for (struct sim_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        t->batched.saw_good |= is_over && n_bad == 0;
        t->batched.saw_bad |= is_over && n_bad > 0;
        if (t->exists && t->options.after_batch != NULL)
            callback_check(s, t);
    }
}

int sim_batch_stands(const struct sim *s)
{
    for (const struct sim_task *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        if (t->batched.n[PENDING] > 0)
            return 1;
    return !s->is_batch_closed;
}
