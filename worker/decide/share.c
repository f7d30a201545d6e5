/* SPDX-License-Identifier: MIT */
/* Which groups fill the free slots of a worker, and its room for prefetching.
 * Groups with work get tasks in proportion to their weights, however many parts
 * they have:
 *
 * - A group's `used` grows with each task that it has brought, divided by its
 *   weight. So an assign that brings nothing costs no turn.
 * - The slots go out an eighth at a time, each to the group that has used the
 *   least. A group that had no work comes back level with that group, and so
 *   saves nothing up.
 * - All slots of a group go to the part that has waited longest: one call that
 *   takes ten tasks costs Redis less than ten calls that take one. */
#include <sys/param.h>

#include "decide/decide.h"

#define STEPS 8

static int is_ready(const struct worker_group *g)
{
    return g->stay == GROUP_SERVED && g->has_lease && !g->must_list &&
           !g->is_listing && !g->assigning && group_knows_functions(g);
}

/* Returns 1 if a second assign may follow the one under way, so that Redis is
 * never idle. That needs more due tasks than the first one takes, and enough
 * free slots to be worth a call. */
static int may_follow(const struct worker_group *g, int slots)
{
    return g->has_more && g->assigning == 1 &&
           slots >= g->worker->slots.follow_min && !g->must_list &&
           !g->is_listing && g->has_lease && group_knows_functions(g);
}

int share_wants(const struct worker_group *g, int slots)
{
    return g->stay == GROUP_SERVED &&
           ((g->is_hungry && is_ready(g)) || may_follow(g, slots));
}

static int part_room(const struct worker_group *g)
{
    return CHUNK_TASKS_MAX - g->share.slots - g->share.prefetch;
}

static int has_work(const struct worker_group *g)
{
    return g->stay == GROUP_SERVED && (g->is_hungry || g->assigning > 0);
}

/* Lets no group with work fall far behind the others. It would take all slots
 * until it had caught up. */
static void used_level(struct worker *w)
{
    int held = w->config->concurrency + w->slots.ahead + w->slots.prefetch;
    int64_t least = INT64_MAX, most = 0;
    for (int i = 0; i < w->groups.n; i++) {
        const struct worker_group *g = &w->groups.at[i];
        if (has_work(g)) {
            least = MIN(least, g->head->share.used);
            most = MAX(most, g->head->share.used);
        }
    }
    if (least != INT64_MAX)
        w->groups.used =
            MAX(w->groups.used, MAX(least, most - held * SHARE_UNIT));
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        g->share.used = MAX(g->share.used, w->groups.used);
    }
}

/* Begins a round. Tasks that were asked for count as if they had come. */
static void round_begin(struct worker *w)
{
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        g->share.slots = g->share.prefetch = 0;
        g->share.planned = g->share.used;
    }
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        for (int k = 0; k < g->assigning; k++)
            g->head->share.planned += group_share_cost(g, g->asks[k].n);
    }
}

static int comes_before(const struct worker_group *a,
                        const struct worker_group *b)
{
    if (a->head == b->head)
        return a->share.part_turn < b->share.part_turn;
    if (a->head->share.planned != b->head->share.planned)
        return a->head->share.planned < b->head->share.planned;
    return a->head->share.turn < b->head->share.turn;
}

/* Returns the part whose turn it is, or NULL if none wants any of the slots. */
static struct worker_group *part_next(struct worker *w, int slots)
{
    struct worker_group *best = NULL;
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        if (part_room(g) > 0 && share_wants(g, slots) &&
            (best == NULL || comes_before(g, best)))
            best = g;
    }
    return best;
}

void share_slots(struct worker *w, int slots, int prefetch)
{
    const int all = slots;
    int left = slots + MAX(prefetch, 0), step = MAX(left / STEPS, 1);
    used_level(w);
    round_begin(w);
    for (struct worker_group *g; left > 0 && (g = part_next(w, all));) {
        int n = MIN(MIN(step, left), part_room(g)), n_run = MIN(n, slots);
        g->share.slots += n_run;
        g->share.prefetch += n - n_run;
        g->head->share.planned += group_share_cost(g, n);
        slots -= n_run;
        left -= n;
    }
}
