/* SPDX-License-Identifier: MIT */
/* How a worker ends. Asked once, it takes nothing new, and has shutdown_ms to
 * finish its runs. After the command "terminate", that time has no limit. Then
 * it cancels them, kills them after their grace period, and releases their
 * tasks. Asked twice, it kills them at once. It leaves when all is reported. */
#include "decide/decide.h"

/* How much longer the worker waits at its end for C functions, which cannot be
 * killed. */
#define THREADS_WAIT_MS 5000
/* Times can be added to it without overflow. */
#define NEVER_MS (INT64_MAX / 2)
/* How long a worker that could not load waits for Redis, to leave its error. */
#define CONNECT_MS 1000
#define AGAIN_MS   50 /* between two ticks while replies are awaited */

/* ---- Reasons to end ------------------------------------------------------ */

int64_t empty_tick(struct worker *w, int64_t now_ms)
{
    struct worker_empty *e = &w->empty;
    if (e->max == 0)
        return INT64_MAX;
    if (w->held.n > 0 || w->record.n_runs != e->n_runs || e->mono_ms == 0 ||
        e->was_loading || w->rooms.n_starting > 0) {
        e->was_loading = w->rooms.n_starting > 0;
        e->n_runs = w->record.n_runs;
        e->n = 0;
        e->mono_ms = now_ms + w->times.heartbeat_ms;
    }
    if (now_ms < e->mono_ms)
        return e->mono_ms;
    e->mono_ms = now_ms + w->times.heartbeat_ms;
    if (++e->n >= e->max) {
        log_info(w->log, log_event("empty"), log_n("looks", e->n));
        w->stop.n_asked = 1;
    }
    return w->stop.n_asked > 0 ? now_ms : e->mono_ms;
}

static void overstays_show(struct worker *w)
{
    const struct held *h = w->held.in[HELD_OVERSTAYED].first;
    int n = worker_overstays(w);
    if (n == 0)
        trouble_clear(w, "overstay");
    else
        trouble_set(w, "overstay",
                    "%d %s not returned after a timeout or a stop, and only a "
                    "restart can end %s%s%s",
                    n, n == 1 ? "function has" : "functions have",
                    n == 1 ? "it" : "them", h != NULL ? "; the oldest is " : "",
                    h != NULL ? h->run.function : "");
}

/* Shows the functions that do not return as a problem. Ends the worker if they
 * have all its slots, because only a new process can help then. */
void spent_tick(struct worker *w)
{
    overstays_show(w);
    if (w->stop.is_spent || w->stop.n_asked > 0 ||
        w->held.in[HELD_OVERSTAYED].n < w->config->concurrency)
        return;
    log_error(w->log, log_event("overstay"),
              log_n("concurrency", w->config->concurrency),
              log_text("error", "all slots are lost to functions that do not "
                                "return: the worker ends"));
    w->stop.is_spent = 1;
    w->stop.n_asked = 1;
}

/* ---- The end ------------------------------------------------------------- */

static void stop_begin(struct worker *w, int64_t now_ms)
{
    log_info(w->log, log_event("worker"), log_text("status", worker_status(w)),
             log_n("running", w->held.in[HELD_RUNNING].n));
    w->stop.phase = WORKER_TERMINATING;
    w->stop.mono_ms = now_ms;
    w->fleet.due_mono_ms = 0; /* Show the new status at once. */
    for (int i = 0; i < w->groups.n; i++)
        /* Tell Redis, so that broadcasts leave us out. */
        w->groups.at[i].is_nudged = 1;
    wakeups_stop(w);
    held_leave_steps(w);
}

/* Releases the tasks that have not begun. */
static void waiting_release(struct held_tasks *tasks)
{
    for (struct held *h = tasks->in[HELD_STARTING].first, *next; h; h = next) {
        next = h->next;
        if (h->parents.stage == PARENTS_WANTED)
            held_move(tasks, h, HELD_DONE);
    }
    held_release_assigned(tasks, NULL);
}

/* Passes our markers on as soon as Redis knows that we do not wait for any. Our
 * runs may go on for long, and until they end no other worker would hear of the
 * next tasks. Returns the next deadline, or INT64_MAX if this is done or Redis
 * is away. */
static int64_t markers_pass_on(struct worker *w, int64_t now_ms)
{
    if (w->stop.has_passed_on || !w->redis.is_connected ||
        w->stop.phase != WORKER_TERMINATING)
        return INT64_MAX;
    if (now_ms < w->stop.mono_ms + UNBLOCK_MS)
        return w->stop.mono_ms + UNBLOCK_MS;
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].assigning)
            /* Its reply may bring another due time. */
            return now_ms + AGAIN_MS;
    w->stop.has_passed_on = 1;
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].has_lease)
            call_assign(w, &w->groups.at[i], 0, 0);
    return INT64_MAX;
}

static void worker_leave(struct worker *w, int64_t now_ms)
{
    w->stop.phase = WORKER_LEAVING;
    for (int i = 0; i < w->groups.n; i++)
        if (w->groups.at[i].stay != GROUP_GONE)
            call_heartbeat(w, &w->groups.at[i], now_ms, 1);
    call_fleet_heartbeat(w, 1);
}

static void worker_gone(struct worker *w)
{
    w->stop.phase = WORKER_GONE;
    log_at(w->log, w->held.n > 0 ? STINT_LOG_WARN : STINT_LOG_INFO,
           log_event("worker"), log_text("status", "GONE"),
           log_text("worker", w->name), log_n("held", w->held.n),
           log_text("text", w->held.n > 0 ? "left with tasks in hand: their "
                                            "lease ends by itself"
                                          : NULL));
    log_settle(w->log, 1);
}

/* Returns 1 if the worker must stay for its tasks, or for replies. */
static int is_busy(const struct worker *w, int64_t now_ms, int64_t limit_ms,
                   int at_once)
{
    /* Runs that never end are left to Redis, as those of a lost worker. */
    int n_left = w->stop.is_deserted ? w->held.in[HELD_RUNNING].n : 0;
    int busy = w->held.n > n_left || w->redis.sending > 0;
    if (now_ms >= limit_ms + w->stop.grace_ms + THREADS_WAIT_MS)
        busy = 0;
    if (at_once && !w->redis.is_connected &&
        w->held.in[HELD_RUNNING].n == n_left)
        busy = 0; /* Redis is away: the lease will end */
    for (int i = 0; i < w->groups.n; i++)
        busy |= w->groups.at[i].assigning ||
                w->groups.at[i].offer.stage != OFFER_NONE;
    return busy;
}

static int is_beating(const struct worker *w)
{
    int beating = w->fleet.is_beating;
    for (int i = 0; i < w->groups.n; i++)
        beating |= w->groups.at[i].is_beating;
    return beating;
}

/* Ends the runs, because the time for the shutdown is over. */
static void runs_end(struct worker *w, int64_t now_ms, int64_t limit_ms)
{
    if (w->stop.n_asked == 1) {
        int64_t grace_ms = held_recall_all(w);
        if (grace_ms > w->stop.grace_ms)
            w->stop.grace_ms = grace_ms;
    }
    if (w->stop.n_asked > 1 || now_ms >= limit_ms + w->stop.grace_ms)
        held_kill_all(w);
    (void)held_tick_undated(w, now_ms, 1); /* the next tick reports them */
}

int64_t stop_tick(struct worker *w, int64_t now_ms)
{
    if (w->stop.n_asked == 0)
        return INT64_MAX;
    if (w->stop.phase == WORKER_ACTIVE)
        stop_begin(w, now_ms);
    waiting_release(&w->held);
    if (w->stop.is_patient && w->stop.n_asked > 1) {
        w->stop.is_patient = 0;
        w->stop.mono_ms = now_ms;
    }
    int64_t limit_ms =
        w->stop.is_patient ? NEVER_MS : w->stop.mono_ms + w->times.shutdown_ms;
    int at_once = w->stop.n_asked > 1 || now_ms >= limit_ms;
    if (at_once)
        runs_end(w, now_ms, limit_ms);
    int64_t pass_ms = markers_pass_on(w, now_ms);
    if (is_busy(w, now_ms, limit_ms, at_once))
        return sooner(pass_ms, at_once ? now_ms + AGAIN_MS
                                       : sooner(limit_ms, now_ms + 1000));
    if (!w->redis.is_connected) {
        if (*w->record.load_error == '\0' || w->stop.is_deserted ||
            now_ms >= w->stop.mono_ms + CONNECT_MS)
            worker_gone(w);
    } else if (w->stop.phase == WORKER_TERMINATING) {
        if (!w->stop.has_passed_on)
            return pass_ms;
        /* An earlier heartbeat must not arrive after the last one. */
        if (at_once || !is_beating(w))
            worker_leave(w, now_ms);
    } else if (!is_beating(w)) {
        worker_gone(w);
    }
    return now_ms + AGAIN_MS;
}
