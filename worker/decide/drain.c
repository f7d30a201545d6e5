/* SPDX-License-Identifier: MIT */
/* When a worker with the option `drain` ends: when nothing can become due any
 * more in its groups.
 *
 * First it counts what is queued and what workers hold. If that is nothing,
 * tasks may still wait for others: for tasks whose end is being delivered, or
 * that another worker runs in another group. So it asks for whom they wait, and
 * for whom these wait, until it finds a task that may end, or none. It does not
 * wait for what takes a person: disabled tasks, functions that no worker knows,
 * groups without a worker, signals without a deadline, code that has a patch.
 *
 * Groups answer one after the other, while tasks and messages may go from one
 * to the next. So two looks in a row must find nothing, and no task may have
 * ended between them. While tasks wait, the looks go on for a whole lease: the
 * worker that they need may be starting, or starting again. */
#include "decide/decide.h"

#define LOOK_MS 200 /* from one look to the next while there is work */

/* Of all groups. */
struct sum {
    int n_groups;
    int64_t left, waiting, ended, unknown;
};

/* May calls under way, or about to be made, bring tasks? */
static int is_busy(const struct worker *w)
{
    if (!w->fleet.is_known)
        return 1; /* our groups may have more parts */
    if (w->rooms.is_growing)
        return 1; /* a process that starts may relay an outbox */
    if (rooms_keep_tasks_waiting(w))
        return 1;
    for (int i = 0; i < w->groups.n; i++) {
        const struct worker_group *g = &w->groups.at[i];
        if (g->stay == GROUP_SERVED &&
            (g->assigning || g->is_hungry || !g->has_lease))
            return 1;
    }
    return 0;
}

static int64_t look_again(struct worker *w, int64_t at_ms)
{
    w->drain.stage = DRAIN_RESTS;
    w->drain.next_mono_ms = at_ms;
    return at_ms;
}

static void count_begin(struct worker *w)
{
    w->drain.stage = DRAIN_COUNTS;
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        if (g->stay == GROUP_SERVED && !g->count.is_asked)
            call_stats(w, g);
    }
}

/* 0: not all groups have answered. */
static int count_add(const struct worker *w, struct sum *sum)
{
    *sum = (struct sum){0};
    for (int i = 0; i < w->groups.n; i++) {
        const struct worker_group *g = &w->groups.at[i];
        if (g->stay != GROUP_SERVED)
            continue;
        if (g->count.is_asked)
            return 0;
        sum->n_groups++;
        sum->left += g->count.left < 0 ? 1 : g->count.left;
        sum->waiting += g->count.waiting;
        sum->ended += g->count.ended;
        sum->unknown += g->count.unknown;
    }
    return 1;
}

static int64_t worker_end(struct worker *w, const struct sum *sum,
                          int64_t now_ms)
{
    int is_left = sum->unknown > 0 || sum->waiting > 0;
    log_at(w->log, is_left ? STINT_LOG_WARN : STINT_LOG_INFO,
           log_event("drain"), log_n("runs", w->record.n_runs),
           log_n("failed", w->record.n_failed), log_n("unknown", sum->unknown),
           log_n_if(sum->waiting > 0, "waiting", sum->waiting),
           log_text("text", sum->unknown > 0
                                ? "tasks are left of functions that this "
                                  "worker does not know"
                                  ", or with keys that it lacks"
                            : sum->waiting > 0
                                ? "tasks are left that wait for others, which "
                                  "nobody will run"
                                : NULL));
    w->stop.n_asked = 1;
    return now_ms;
}

/* A look has found nothing that may become due. */
static int64_t nothing_found(struct worker *w, const struct sum *sum,
                             int64_t now_ms)
{
    struct drain *d = &w->drain;
    /* A function from which we stand back counts as unknown if its other workers
     * have left. We take it again after our next question. */
    int may_go_on = sum->waiting > 0 ||
                    (sum->unknown > 0 && w->config->standings.n_back > 0);
    if (sum->n_groups == 1 && !may_go_on)
        return worker_end(w, sum, now_ms);
    if (d->quiet_mono_ms == 0 || d->ended != sum->ended) {
        d->quiet_mono_ms = now_ms;
        d->ended = sum->ended;
        return look_again(w, now_ms);
    }
    if (may_go_on && now_ms - d->quiet_mono_ms < w->times.lease_ms)
        return look_again(w, now_ms + LOOK_MS);
    return worker_end(w, sum, now_ms);
}

int64_t drain_tick(struct worker *w, int64_t now_ms)
{
    struct drain *d = &w->drain;
    struct sum sum;
    if (!d->is_wanted)
        return INT64_MAX;
    if (w->held.n > 0 || is_busy(w)) {
        d->quiet_mono_ms = 0;
        look_again(w, now_ms);
        return w->held.n > 0 ? INT64_MAX : now_ms + LOOK_MS;
    }
    if (d->is_asking || (d->stage != DRAIN_RESTS && !count_add(w, &sum)))
        return INT64_MAX; /* a reply will ask for a tick */
    if (d->stage == DRAIN_RESTS && now_ms < d->next_mono_ms)
        return d->next_mono_ms;
    if (d->stage == DRAIN_RESTS) {
        count_begin(w);
        return INT64_MAX;
    }
    if (d->stage == DRAIN_COUNTS && sum.left == 0 && sum.waiting > 0 &&
        !d->is_denied) {
        d->stage = DRAIN_LOOKS;
        awaited_begin(d);
    }
    if (sum.left > 0 || (d->stage == DRAIN_LOOKS && d->has_moving)) {
        d->quiet_mono_ms = 0;
        return look_again(w, now_ms + LOOK_MS);
    }
    if (d->stage == DRAIN_LOOKS && call_awaited(w))
        return INT64_MAX;
    return nothing_found(w, &sum, now_ms);
}
