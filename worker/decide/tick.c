/* SPDX-License-Identifier: MIT */
/* One tick looks at everything and does what is due: first heartbeats, then
 * reports and assigns (written together, so they travel in one packet), then
 * the wait for more work. Results gather while calls are under way: so chunks
 * grow with the load, and a lone task waits for nobody. */
#include <sys/param.h>

#include "decide/decide.h"

#define SENDING_MAX 2 /* reports under way at once */

/* ---- Heartbeats ---------------------------------------------------------- */

/* Call it when our lease has run out. What we hold may have been given to other
 * workers. */
static void lease_lose(struct worker_group *g)
{
    struct worker *w = g->worker;
    log_warn(w->log, log_event("lease"), log_text("group", g->name),
             log_text("text", "it has ended"));
    w->record.leases_lost += g->had_lease;
    g->had_lease = 0; /* Do not count this loss twice. */
    g->has_lease = 0;
    g->must_list |= w->held.n > 0;
    offer_forget(g);
}

static int64_t group_tick_heartbeat(struct worker_group *g, int64_t now_ms)
{
    const struct worker_times *times = &g->worker->times;
    if (g->has_lease && now_ms - g->leased_mono_ms > times->lease_ms)
        lease_lose(g);
    if (g->is_beating)
        return INT64_MAX;
    if (now_ms < g->pause_mono_ms)
        return g->pause_mono_ms;
    if (g->has_lease && !g->functions.are_sent && g->functions.n_calls == 0)
        call_declare_functions(g->worker, g);
    int64_t due_ms = g->leased_mono_ms + times->heartbeat_ms;
    if (g->has_lease && !g->must_list && !g->is_nudged && now_ms < due_ms)
        return due_ms;
    /* A heartbeat that lists what we hold must not overlap with calls that
     * change it. */
    if (!g->must_list || (!g->assigning && !g->sending))
        call_heartbeat(g->worker, g, now_ms, 0);
    return INT64_MAX; /* a reply will ask for a tick */
}

static int64_t tick_heartbeats(struct worker *w, int64_t now_ms)
{
    struct worker_fleet *fleet = &w->fleet;
    int64_t next = INT64_MAX;
    if (!fleet->is_beating && now_ms >= fleet->due_mono_ms) {
        call_fleet_heartbeat(w, 0);
        fleet->due_mono_ms = now_ms + w->times.heartbeat_ms;
    }
    if (!fleet->is_beating || fleet->due_mono_ms > now_ms)
        next = fleet->due_mono_ms;
    if (w->config->awaits_functions)
        return next; /* It serves no group yet. */
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].stay != GROUP_GONE)
            next = sooner(next, group_tick_heartbeat(&w->groups.at[i], now_ms));
    return next;
}

/* ---- Reports ------------------------------------------------------------- */

static int may_send(const struct worker *w)
{
    return w->held.in[HELD_DONE].n > 0 && w->redis.sending < SENDING_MAX;
}

/* The groups take turns. With many parts, the first ones would otherwise use up
 * all reports.
 *
 * The end of a run may make other tasks of its group due. A worker with a backlog
 * does not wait for markers, so it asks that group again. */
static void tick_reports(struct worker *w)
{
    int first = w->groups.report_turn;
    for (int i = 0; i < w->groups.n; i++) {
        int at = (first + i) % w->groups.n, sending = w->redis.sending;
        struct worker_group *g = &w->groups.at[at];
        if (g->must_list || g->is_listing)
            continue;
        if (may_send(w))
            call_report(w, g, offer_fits_report(g));
        if (may_send(w))
            call_release(w, g);
        if (w->redis.sending > sending) {
            w->groups.report_turn = at + 1;
            g->is_hungry |= !g->has_more && worker_has_backlog(w);
        }
    }
}

static int64_t tick_live_output(struct worker *w, int64_t now_ms)
{
    int64_t next = INT64_MAX;
    if ((w->held.n_live == 0 && w->held.in[HELD_OVERSTAYED].n == 0) ||
        w->redis.publishing > 0)
        return next;
    for (int i = 0; i < w->groups.n; i++)
        call_progress(w, &w->groups.at[i], now_ms);
    for (struct held *h = w->held.in[HELD_RUNNING].first; h; h = h->next)
        if (h->live_ms > 0)
            next = sooner(next, h->live_mono_ms);
    return next;
}

static int64_t tick_saves(struct worker *w, int64_t now_ms)
{
    if (w->held.n_unsaved == 0)
        return INT64_MAX;
    if (now_ms < w->redis.parents_mono_ms)
        return w->redis.parents_mono_ms;
    for (int in = HELD_RUNNING; in <= HELD_DONE; in++)
        for (struct held *h = w->held.in[in].first; h; h = h->next)
            if (h->step.unsaved != NULL && !h->step.is_saving &&
                !held_has_unstored_values(h, h->step.n_before_save))
                call_save_state(w, h);
    return INT64_MAX;
}

/* ---- Starts -------------------------------------------------------------- */

/* Loads the states and the parents' results that STARTING tasks wait for. */
static int64_t tick_parents(struct worker *w, int64_t now_ms)
{
    struct held *next;
    for (struct held *h = w->held.in[HELD_STARTING].first; h; h = next) {
        next = h->next;
        if (h->parents.stage != PARENTS_WANTED ||
            (h->follows_lost_run &&
             (w->stop.n_asked > 0 || held_follows_lost_run(w, h))))
            continue;
        if (h->follows_lost_run) {
            h->parents.stage = PARENTS_KNOWN;
            held_begin(w, h);
            return now_ms; /* The run has deadlines, and the list may change. */
        }
        if (now_ms < w->redis.parents_mono_ms)
            return w->redis.parents_mono_ms;
        if (held_lacks_step(h))
            call_load_state(w, h);
        else
            call_task_status(w, h);
    }
    return INT64_MAX;
}

/* ---- Taking tasks -------------------------------------------------------- */

/* Notes which groups may have due tasks. Returns when the next are due. */
static int64_t groups_look(struct worker *w, int64_t now_ms)
{
    int64_t next = INT64_MAX;
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        if (now_ms >= g->due_mono_ms) {
            g->due_mono_ms = INT64_MAX;
            g->is_hungry = 1;
        }
        next = sooner(next, wakeups_tick_alarm(g, now_ms));
        /* Its broadcasts wait for room, and there is some. */
        g->is_hungry |=
            g->has_casts && !w->is_disabled && worker_free_casts(w) > 0;
        next = sooner(next, g->due_mono_ms);
    }
    return next;
}

static int groups_want(const struct worker *w, int slots)
{
    for (int i = 0; i < w->groups.n; i++)
        if (share_wants(&w->groups.at[i], slots))
            return 1;
    return 0;
}

static void tick_assigns(struct worker *w)
{
    int free_slots = w->is_disabled ? 0 : worker_free_slots(w);
    int prefetch = rooms_prefetch(w);
    if (!groups_want(w, free_slots))
        return;
    if ((free_slots == 0 && worker_offered_slots(w) > 0) ||
        rooms_are_asked_for(w))
        return; /* The offers are being closed, or a reply will come. */
    int carried = slow_link_room(w);
    if (carried == 0)
        return; /* A reply will come. */
    free_slots = MIN(rooms_choose(w, free_slots), carried);
    prefetch = MIN(prefetch, carried - free_slots);
    const int all = free_slots, first = w->groups.cast_turn;
    const int least = all + worker_asked_slots(w);
    share_slots(w, free_slots, prefetch);
    for (int i = 0; i < w->groups.n; i++) {
        int at = (first + i) % w->groups.n;
        struct worker_group *g = &w->groups.at[at];
        if (!share_wants(g, all))
            continue;
        int casts = g->has_casts && !w->is_disabled && worker_free_casts(w) > 0;
        if (casts)
            /* All groups share the room for broadcasts. */
            w->groups.cast_turn = at + 1;
        int n = g->share.slots, p = g->share.prefetch;
        /* Without a free slot it still calls to pass our marker on, and for
         * broadcasts, which need none. */
        if (n + p > 0 || g->has_marker || casts) {
            rooms_assign(w, g, least, n, p);
            if (n + p == 0)
                g->is_hungry = 1;
        }
    }
}

static int64_t tick_wait(struct worker *w, int64_t now_ms)
{
    int has_room = !w->is_disabled &&
                   (worker_free_slots(w) + worker_offered_slots(w) > 0 ||
                    rooms_prefetch(w) > 0);
    return wakeups_tick_work(w, now_ms, has_room);
}

/* ---- All ----------------------------------------------------------------- */

static int64_t tick_executors(struct worker *w, int64_t now_ms)
{
    int64_t next = INT64_MAX;
    for (int i = 0; i < EXECUTOR_N; i++) {
        struct executor *e = w->config->executors[i];
        if (e != NULL)
            next = sooner(next, e->ops->tick(e, now_ms));
    }
    return next;
}

/* Does the part of a tick that needs Redis. */
static int64_t tick_connected(struct worker *w, int64_t now_ms)
{
    /* Runs wait for saves and steps, so these go out even in a lull. */
    int64_t next = tick_saves(w, now_ms);
    next = sooner(next, steps_tick(w, now_ms));
    next = sooner(next, emit_tick(w, now_ms));
    next = sooner(next, step_clock_tick(w, now_ms));
    int64_t lull_ms = pace_lull_end_ms(w, now_ms);
    if (lull_ms > 0 && w->slots.gathers_long) /* Runs wait for these, too. */
        next = sooner(next, tick_parents(w, now_ms));
    if (lull_ms > 0)
        return sooner(next, lull_ms);
    next = sooner(next, groups_look(w, now_ms));
    next = sooner(next, unwoken_tick(w, now_ms));
    next = sooner(next, standing_tick(w, now_ms));
    rooms_look(w);
    /* This comes before a heartbeat lists what we hold. */
    offers_tick_close(w, now_ms);
    next = sooner(next, tick_heartbeats(w, now_ms));
    next = sooner(next, slow_link_tick(w, now_ms));
    tick_reports(w);
    next = sooner(next, tick_parents(w, now_ms));
    next = sooner(next, tick_live_output(w, now_ms));
    if (w->stop.phase == WORKER_ACTIVE && w->stop.n_asked == 0 &&
        !w->config->awaits_functions) {
        next = sooner(next, leave_tick(w, now_ms));
        next = sooner(next, assigned_tick(w, now_ms));
        tick_assigns(w);
        next = sooner(next, offers_tick_open(w, now_ms));
        next = sooner(next, tick_wait(w, now_ms));
        next = sooner(next, namesakes_tick(w, now_ms));
        next = sooner(next, drain_tick(w, now_ms));
        next = sooner(next, empty_tick(w, now_ms));
    }
    next = sooner(next, wakeups_tick_signals(w, now_ms));
    if (w->fleet.is_leader)
        next = sooner(next, reaper_tick(&w->reaper, now_ms));
    return next;
}

int64_t worker_tick(struct worker *w, int64_t now_ms)
{
    int64_t next = tick_executors(w, now_ms);
    pace_tick(w, now_ms);
    spent_tick(w);
    next = sooner(next, held_tick_undated(w, now_ms, 0));
    next = sooner(next, zones_tick(w, now_ms));
    next = sooner(next, common_signal_tick(w, now_ms));
    next = sooner(next, collect_tick(w, now_ms));
    if (w->redis.is_connected && w->stop.phase != WORKER_LEAVING)
        next = sooner(next, tick_connected(w, now_ms));
    return sooner(next, stop_tick(w, now_ms));
}
