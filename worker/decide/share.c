/* SPDX-License-Identifier: MIT */
/* Which groups fill the free slots of a worker. Over time each group gets slots
 * in proportion to its weight, however many parts it has:
 *
 * - The slots go out an eighth at a time. Each goes to the group with the most
 *   credit, which pays for it to the others.
 * - All slots of a group go to one of its parts, in turns: one call that takes
 *   ten tasks costs Redis less than ten calls that take one. */
#include "decide/decide.h"

#define STEPS 8

static int is_ready(const struct worker_group *g)
{
    return g->stay == GROUP_SERVED && g->has_lease && !g->must_list &&
           !g->is_listing && !g->assigning;
}

/* Returns 1 if a second assign may follow the one under way, so that Redis is
 * never idle. That needs more due tasks than the first one takes, and enough
 * free slots to be worth a call. */
static int may_follow(const struct worker_group *g, int slots)
{
    return g->has_more && g->assigning == 1 &&
           slots >= g->worker->slots.follow_min && !g->must_list &&
           !g->is_listing && g->has_lease;
}

int share_wants(const struct worker_group *g, int slots)
{
    return g->stay == GROUP_SERVED &&
           ((g->is_hungry && is_ready(g)) || may_follow(g, slots));
}

static int part_wants(const struct worker_group *g, int slots)
{
    return g->share.slots < CHUNK_TASKS_MAX && share_wants(g, slots);
}

/* Counts the parts of each group that want slots. */
static void parts_count(struct worker *w, int slots)
{
    for (int i = 0; i < w->groups.n; i++) {
        w->groups.at[i].share.slots = 0;
        w->groups.at[i].share.n_parts = 0;
    }
    for (int i = 0; i < w->groups.n; i++) {
        const struct worker_group *g = &w->groups.at[i];
        g->head->share.n_parts += part_wants(g, slots);
    }
}

/* Returns part 0 of the group that gets the next n slots, or NULL if no group
 * wants any. */
static struct worker_group *group_next(struct worker *w, int n)
{
    struct worker_group *best = NULL;
    int total = 0;
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        if (g->share.n_parts == 0)
            continue;
        g->share.credit += n * g->share.weight;
        total += n * g->share.weight;
        if (best == NULL || g->share.credit > best->share.credit)
            best = g;
    }
    if (best != NULL)
        best->share.credit -= total;
    return best;
}

/* Returns the part whose turn it is: the first one from share.turn on that
 * wants slots. */
static struct worker_group *part_next(struct worker *w,
                                      struct worker_group *head, int slots)
{
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g =
            &w->groups.at[(head->share.turn + i) % w->groups.n];
        if (g->head != head || !part_wants(g, slots))
            continue;
        head->share.turn = (int)(g - w->groups.at);
        return g;
    }
    return NULL;
}

void share_slots(struct worker *w, int slots)
{
    const int all = slots, step = all < STEPS ? 1 : all / STEPS;
    parts_count(w, all);
    while (slots > 0) {
        int n = step < slots ? step : slots;
        struct worker_group *head = group_next(w, n);
        struct worker_group *g = head != NULL ? part_next(w, head, all) : NULL;
        if (g == NULL)
            break;
        if (n > CHUNK_TASKS_MAX - g->share.slots)
            n = CHUNK_TASKS_MAX - g->share.slots;
        g->share.slots += n;
        slots -= n;
        if (g->share.slots == CHUNK_TASKS_MAX)
            head->share.n_parts--;
    }
    /* The next round begins with another part. */
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].share.slots > 0)
            w->groups.at[i].head->share.turn = i + 1;
}
