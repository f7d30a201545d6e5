/* SPDX-License-Identifier: MIT */
/* One record that changed: the change must be one that the verb may make, by
 * whom it may be made, when it may be made. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

#define LATE_MS_MAX 500

/* ---- What a verb may do ------------------------------------------------- */

enum {
    S_QUEUED = 1,
    S_ASSIGNED = 2,
    S_RUNNING = 4,
    S_COMPLETED = 8,
    S_FAILED = 16,
    S_TIMEOUT = 32,
    S_STOPPED = 64,
    S_EXPIRED = 128
};
#define S_HELD  (S_ASSIGNED | S_RUNNING)
#define S_ENDED (S_COMPLETED | S_FAILED | S_TIMEOUT | S_STOPPED | S_EXPIRED)

static const char *const status_words[] = {"QUEUED",    "ASSIGNED", "RUNNING",
                                           "COMPLETED", "FAILED",   "TIMEOUT",
                                           "STOPPED",   "EXPIRED"};

static const struct {
    const char *verb;
    int from, to; /* sets */
} moves[] = {
    {"queue_task", S_QUEUED, S_QUEUED | S_FAILED},  /* by its parents */
    {"queue_task", S_QUEUED, S_RUNNING},            /* handed over */
    {"queue_task", S_ASSIGNED | S_ENDED, S_QUEUED}, /* declared */
    {"edit_task", S_QUEUED | S_ASSIGNED, S_QUEUED},
    {"offer", 0, 0},
    {"close_offer", 0, 0},
    {"assign", S_QUEUED, S_QUEUED | S_HELD | S_EXPIRED},
    {"assign", S_ASSIGNED, S_EXPIRED},
    {"start", S_ASSIGNED, S_RUNNING | S_EXPIRED | S_QUEUED},
    {"report", S_RUNNING, S_QUEUED | S_ENDED},
    {"release", S_HELD, S_QUEUED | S_STOPPED},
    {"release", S_RUNNING, S_FAILED}, /* max_crashes=1 */
    {"heartbeat", S_HELD, S_QUEUED | S_STOPPED},
    {"expire", S_QUEUED | S_ASSIGNED, S_EXPIRED},
    {"recover", S_HELD, S_QUEUED | S_FAILED | S_STOPPED},
    {"rewind", S_QUEUED, S_QUEUED},
    {"stop_task", S_QUEUED | S_ASSIGNED, S_STOPPED},
    {"stop_task", S_RUNNING, S_RUNNING}, /* marked */
    {"stop_run", S_RUNNING, S_RUNNING},
    {"requeue_task", S_ENDED, S_QUEUED},
    {"resume_task", S_STOPPED, S_QUEUED},
    {"deliver", 0, 0},
    {"settle", 0, 0},
    {"messages", 0, 0},
    {"fire", S_QUEUED, S_QUEUED}, /* parts that are new */
    {"disable_task", S_ASSIGNED, S_QUEUED},
    {"enable_task", 0, 0},
    {"delete_task", 0, 0},
    {"run_now", S_QUEUED, S_QUEUED},
    {"set_priority", 0, 0},
    {"signal_task", 0, 0},
    {"save_state", 0, 0},
    {"load_state", 0, 0},
    {"wake", 0, 0},
    {"prune", 0, 0},
    {"stats", 0, 0},
    {"list", 0, 0},
    {"task_status", 0, 0},
    {"fsck", 0, 0},
    {"fsck_keys", 0, 0},
    {"progress", S_RUNNING, S_RUNNING},
};

static int status_bit(const char *word)
{
    for (int i = 0; i < 8; i++)
        if (strcmp(word, status_words[i]) == 0)
            return 1 << i;
    return 0;
}

/* These change records of tasks that stay what they are. */
static int leaves_status(const char *verb)
{
    static const char *const verbs[] = {
        "queue_task",   "deliver",     "disable_task", "enable_task",
        "set_priority", "signal_task", "save_state",   "requeue_task"};
    for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
        if (strcmp(verb, verbs[i]) == 0)
            return 1;
    return 0;
}

static void check_move(struct sim *s, const struct sim_call_view *c,
                       const struct sim_task *t)
{
    const char *from = t->before.status, *to = t->rec.status;
    int is_known = 0;
    if (sim_limits_is_gate(t) ||
        (t->before.doomed_ms != t->rec.doomed_ms && strcmp(from, to) == 0))
        return;
    /* A declaration gives a new key or an owner also to a task that has ended. It
     * changes a stopped schedule, which stays so. */
    if (leaves_status(c->verb) && strcmp(from, to) == 0 &&
        (t->ended == NULL || (strcmp(c->verb, "queue_task") == 0 &&
                              (t->rec.seal != t->before.seal ||
                               strcmp(c->argv[0], "stopped") == 0 ||
                               strstr(t->text, " owner=") != NULL))))
        return;
    for (size_t i = 0; i < sizeof(moves) / sizeof(*moves); i++) {
        if (strcmp(moves[i].verb, c->verb) != 0)
            continue;
        is_known = 1;
        if ((moves[i].from & status_bit(from)) &&
            (moves[i].to & status_bit(to)))
            return;
    }
    if (is_known)
        sim_fail(s, "%s took %s from %s to %s", c->verb, t->id, from, to);
}

/* Whoever ends a task may also change what waits for it: sim_family.c knows
 * whether rightly. */
static int is_family(const struct sim_call_view *c, const struct sim_task *t)
{
    return t->before.waits > 0 && strcmp(t->before.status, "QUEUED") == 0 &&
           (strcmp(t->rec.status, "QUEUED") == 0 ||
            strcmp(t->rec.status, "FAILED") == 0 ||
            (strcmp(t->rec.status, "STOPPED") == 0 &&
             (t->before.doomed_ms != 0 || c->may_doom)));
}

/* A requeued task fails at once if a parent that was requeued with it has ended
 * again, and not as COMPLETED. */
static int fails_with_parent(const struct sim_call_view *c,
                             const struct sim_task *t)
{
    if (strcmp(c->verb, "requeue_task") != 0 || t->anyway ||
        strcmp(t->rec.status, "FAILED") != 0)
        return 0;
    for (int i = 0; i < t->n_parents; i++) {
        const struct task_state *p = &t->parents[i]->rec;
        if (p->again == t->rec.again &&
            (status_bit(p->status) & S_ENDED & ~S_COMPLETED))
            return 1;
    }
    return 0;
}

/* And what ends a part may end a broadcast: sim_cast.c. */
static int is_cast(const struct sim_task *t)
{
    return t->options.broadcast && (strcmp(t->before.status, "RUNNING") == 0 ||
                                    strcmp(t->rec.status, "RUNNING") == 0);
}

/* ---- One record that changed -------------------------------------------- */

int sim_is_held(const struct task_state *st)
{
    return (status_bit(st->status) & S_HELD) != 0;
}

static int is_excused(const struct sim *s, const struct sim_life *life)
{
    return life->dead || s->now_ms <= life->excuse_ms ||
           s->now_ms <= s->excuse_ms;
}

/* Without faults, nothing that is due waits while a worker that could run it
 * waits, too: a lost marker shows here, long before the reaper mends it. */
static void check_late(struct sim *s, const struct sim_task *t, int64_t due_ms)
{
    int64_t late_ms = sim_redis_ms(s) - due_ms;
    if (s->faults != 0 || s->is_leaving || late_ms < LATE_MS_MAX ||
        t->of != NULL || sim_breaker_holds(s, t))
        return;
    for (int i = 0; i < s->n_workers; i++) {
        const struct sim_life *life = s->workers[i];
        if (life == NULL || life->idle_ms == 0 ||
            s->now_ms - life->idle_ms < LATE_MS_MAX ||
            life->lease_ms[t->group] == 0 || !sim_seal_may_run(life, t))
            continue;
        sim_fail(s, "%s is %" PRId64 " ms late, but %s was idle", t->id,
                 late_ms, life->worker.name);
    }
}

/* A worker that says it is disabled takes nothing. What a dead connection
 * brings late it gives back. */
static void check_says(struct sim *s, const struct sim_task *t,
                       const struct sim_life *life)
{
    if (life->says_disabled && !s->from_dead)
        sim_fail(s, "%s was taken by %s, which is disabled", t->id,
                 life->worker.name);
}

void sim_check_fence(struct sim *s, const struct sim_task *t)
{
    /* Redis and its clock both went back: its token tells the two apart. */
    int is_twice_back = s->back_at_ms != 0 && s->back_ms > 0;
    if (t->rec.fence <= t->fence && !t->is_reborn && !is_twice_back)
        sim_fail(s, "the fence of %s went from %" PRIu64 " to %" PRIu64, t->id,
                 t->fence, t->rec.fence);
}

static int64_t record_number(const struct sim_task *t, const char *key)
{
    const char *at = strstr(t->text, key);
    return at != NULL ? strtoll(at + strlen(key), NULL, 10) : 0;
}

/* A new fence: was it time, and the worker's to take? */
static void check_taken(struct sim *s, const struct sim_call_view *c,
                        struct sim_task *t, const struct task_state *before)
{
    struct sim_life *life = sim_worker_find(s, t->rec.worker);
    int64_t now_ms = sim_redis_ms(s);
    struct sim_run *last = t->last;
    int is_handed = strcmp(c->verb, "queue_task") == 0 && t->made == s->n_calls;
    if (strcmp(c->verb, "assign") != 0 && !is_handed)
        sim_fail(s, "%s gave %s a new fence", c->verb, t->id);
    sim_check_fence(s, t);
    if (sim_is_held(before) || (last != NULL && last->fate == FATE_NONE))
        sim_fail(s, "%s has a second live fence", t->id);
    if (life == NULL || (!is_handed && strcmp(c->argv[0], t->rec.worker) != 0))
        sim_fail(s, "%s was given to %s, which did not ask", t->id,
                 t->rec.worker);
    /* After its first run the clock may have jumped back before its begin. */
    int64_t due_ms = t->fence == 0 && !t->is_requeued && !t->is_early &&
                             t->begin_ms > before->next_ms
                         ? t->begin_ms
                         : before->next_ms;
    /* A part that has not begun waits for its worker only. */
    if (due_ms > now_ms && (t->of == NULL || before->fence != 0))
        sim_fail(s, "%s was taken %" PRId64 " ms before it is due", t->id,
                 due_ms - now_ms);
    int64_t since_ms = s->resumed_ms[t->group];
    if (strstr(t->text, " limits=") != NULL ||
        t->slots.wait_ended == s->n_calls)
        since_ms = now_ms; /* sim_model.c checks its wait. */
    since_ms = t->changed_ms > since_ms ? t->changed_ms : since_ms;
    check_late(s, t, since_ms > due_ms ? since_ms : due_ms);
    if (sim_is_too_late(t, now_ms))
        sim_fail(s, "%s was taken after its stop_time", t->id);
    if (before->disabled || t->disabled)
        sim_fail(s, "%s was taken, but is disabled", t->id);
    if (!sim_family_is_ready(t) && !t->rec.is_ending)
        sim_fail(s, "%s was taken, but waits for others", t->id);
    if (t->of != NULL && life != t->caster)
        sim_fail(s, "%s is not a part for %s", t->id, life->worker.name);
    if (!is_handed || s->faults == 0) /* a fault may leave an offer behind */
        check_says(s, t, life);
    sim_group_taken(s, t);
    sim_removal_taken(s, t);
    /* Parked ones come as they come, and so does what was asked for by a
     * connection that is dead. */
    t->is_suspect = before->lost > 0 && !before->parked && !s->from_dead;
    if (!sim_seal_may_run(life, t) && !life->dead)
        sim_fail(s, "%s was given to a worker that does not know %s", t->id,
                 t->function);
    if (life->lease_ms[t->group] < now_ms)
        sim_fail(s, "%s was given to %s, which has no lease", t->id,
                 life->worker.name);
    t->fence = t->rec.fence;
    t->last = sim_run_note(s, t, life);
}

/* One assign may hand out a child, and then stop it because it has expired the
 * caller. The worker's start is answered STALE, as after any other stop. */
static void check_taken_back(struct sim *s, const struct sim_call_view *c,
                             struct sim_task *t)
{
    if (strcmp(c->verb, "assign") != 0 || t->flow.stopped != s->n_calls)
        sim_fail(s, "%s changed the fence of %s", c->verb, t->id);
    sim_check_fence(s, t);
    t->fence = t->rec.fence;
}

/* Begun, and had the time to end it. */
static int is_unfinished(const struct sim *s, const struct sim_life *life,
                         const struct task_state *before)
{
    const struct worker *w = &life->worker;
    return w->stop.n_asked == 1 && strcmp(before->status, "RUNNING") == 0 &&
           s->now_ms < w->stop.mono_ms + w->times.shutdown_ms;
}

int64_t sim_times_lost(const struct sim_task *t)
{
    return t->rec.lost + record_number(t, " away=");
}

/* It is blamed if its worker vanished within a minute of its start. ends_ms: the
 * worker's lease, 0: it left, or nobody knows any more. */
static void fate_lost(struct sim *s, struct sim_task *t,
                      const struct task_state *before, int64_t ends_ms)
{
    int64_t ran_ms = ends_ms - before->start_ms;
    t->n_lost++;
    if (t->of != NULL || (uint64_t)record_number(t, " spent=") == before->fence)
        return;
    int64_t calm = record_number(t, " calm=") - t->n_calm;
    int is_blamed = ran_ms >= 0 && ran_ms < 60000;
    if (calm < 0 || calm > 1 || (ends_ms != 0 && calm == is_blamed))
        sim_fail(s, "%s was lost %" PRId64 " ms after its start: %s", t->id,
                 ran_ms, t->text);
    t->n_calm += calm;
}

/* Is the newest line of the task's history that of this run, as LOST? */
static int history_has_loss(struct sim *s, const struct sim_task *t,
                            const struct task_state *run)
{
    char line[40];
    int len = snprintf(line, sizeof(line), "LOST %" PRIu64 " ", run->fence);
    redisReply *r = sim_redis_ask(s, "LINDEX {stint:%s}:run:%s 0",
                                  sim_groups[t->group], t->id);
    int has = r->type == REDIS_REPLY_STRING &&
              strncmp(r->str, line, (size_t)len) == 0;
    sim_redis_free(s, r);
    return has;
}

/* Does the recovered task count a run as lost? Not one that was handed over and
 * still waited for its worker to read it. A task that starts over has no start in
 * its record either way, so its history has to tell. */
static int has_lost_run(struct sim *s, const struct sim_task *t,
                        const struct task_state *before)
{
    return strcmp(before->status, "RUNNING") == 0 &&
           (strchr(before->ticket, 'h') == NULL || t->rec.start_ms != 0 ||
            (t->redo_ms != 0 && history_has_loss(s, t, before)));
}

void sim_check_fate(struct sim *s, const struct sim_call_view *c,
                    struct sim_task *t, const struct task_state *before)
{
    struct sim_run *r = sim_run_find(s, t->id, before->ticket);
    if (r == NULL)
        sim_fail(s, "%s was held under a fence that nobody gave", t->id);
    struct sim_life *life = r->life;
    if (before->status[0] == 'A' && t->flow.stopped == s->n_calls) {
        r->fate = FATE_OTHER; /* The call has ended its caller. */
    } else if (strcmp(c->verb, "report") == 0) {
        r->fate = FATE_REPORTED;
    } else if (strcmp(c->verb, "recover") == 0) {
        r->fate = FATE_RECOVERED;
        s->n_recovered++;
        if (life->lease_ms[t->group] >= sim_redis_ms(s))
            sim_fail(s, "%s was taken from %s, whose lease has not ended",
                     t->id, life->worker.name);
        if (!is_excused(s, life))
            sim_fail(s, "%s was taken from %s, which did nothing wrong", t->id,
                     life->worker.name);
        if (has_lost_run(s, t, before))
            fate_lost(s, t, before, life->lease_ms[t->group]);
        else if (before->status[0] == 'R' && r->start_ms != 0 &&
                 s->back_at_ms == 0)
            sim_fail(s, "%s ran, but its run is not counted", t->id);
    } else if (strcmp(c->verb, "release") == 0) {
        r->fate = FATE_RELEASED;
        if (r->is_parted || (r->start_ms == 0 && life->worker.keys.n < 2 &&
                             s->features & FEATURE_SEAL))
            return;
        if (r->start_ms != 0 && r->signal == 0 &&
            is_unfinished(s, life, before))
            sim_fail(s, "%s released %s, which it should have finished",
                     life->worker.name, t->id);
        /* A worker that has lost the reply to start takes it for ASSIGNED. */
        int is_waiting = before->status[0] == 'A' ||
                         (r->start_ms == 0 && is_excused(s, life));
        if (is_waiting && s->now_ms >= r->given_ms + WAIT_MS)
            return; /* It has waited too long in the worker. */
        if (is_waiting && sim_stands_back(life, t->function, t->group))
            return; /* It would wait there until that is over. */
        if (life->worker.stop.n_asked == 0 && life->n_commands == 0)
            sim_fail(s, "%s released %s, but stays", life->worker.name, t->id);
    } else if (strcmp(c->verb, "heartbeat") == 0) {
        r->fate = FATE_GIVEN_BACK;
        if (r->start_ms != 0 && !(s->faults & FAULT_LATE) && s->back_at_ms == 0)
            sim_fail(s, "%s was given back, but %s ran it", t->id,
                     life->worker.name);
        if (!is_excused(s, life))
            sim_fail(s, "%s was given back by %s, which did nothing wrong",
                     t->id, life->worker.name);
    } else {
        r->fate = FATE_OTHER;
    }
}

void sim_check_counters(struct sim *s, const struct sim_call_view *c,
                        const struct sim_task *t)
{
    if (t->rec.times_run != t->n_run || t->rec.times_failed != t->n_failed ||
        (t->of == NULL && sim_times_lost(t) != t->n_lost))
        sim_fail(s,
                 "after %s %s has run=%" PRId64 " failed=%" PRId64
                 " lost=%" PRId64 ", but should have %" PRId64 ", %" PRId64
                 " and %" PRId64,
                 c->verb, t->id, t->rec.times_run, t->rec.times_failed,
                 sim_times_lost(t), t->n_run, t->n_failed, t->n_lost);
    if (t->rec.times_past != t->n_past)
        sim_fail(s,
                 "after %s of %s's failures %" PRId64 " should be of earlier "
                 "runs: %s",
                 c->verb, t->id, t->n_past, t->text);
    if (t->repeats > 0 && !t->is_requeued && t->rec.times_run > t->repeats)
        sim_fail(s, "%s ran more often than wanted", t->id);
}

int sim_is_too_late(const struct sim_task *t, int64_t now_ms)
{
    int64_t stop_ms = t->is_late ? t->rec.late_stop_ms : t->expire_ms;
    return stop_ms != 0 && stop_ms < now_ms && !t->rec.is_ending;
}

/* Too often is what somebody has set; else, three times by its own doing, of which
 * ten others count as one. */
const char *sim_lost_status(const struct sim_task *t)
{
    int64_t crashes = t->options.max_crashes, n = t->n_lost;
    if (crashes == STINT_UNSET)
        return n + t->n_calm / 10 - t->n_calm >= 3 ? "FAILED" : "QUEUED";
    return crashes >= 0 && n >= crashes ? "FAILED" : "QUEUED";
}

/* Returns 1 if the task's last run must not be repeated, once it has begun. */
static int is_once(const struct sim_task *t)
{
    return t->options.max_crashes == 1 && t->of == NULL && !t->was_stopping &&
           !t->is_renewed && !task_run_is_dropped(&t->before);
}

static int has_gone_on(const struct sim_task *t)
{
    return (uint64_t)record_number(t, " spent=") == t->before.fence;
}

/* A run that is given up counts as a failure of its schedule, which goes on. */
static void check_cut_off(struct sim *s, const struct sim_call_view *c,
                          struct sim_task *t)
{
    const struct sim_run *r = sim_run_find(s, t->id, t->before.ticket);
    int has_failed = strcmp(t->rec.status, "FAILED") == 0;
    int is_release = strcmp(c->verb, "release") == 0;
    if ((has_gone_on(t) || (is_release && has_failed)) && !is_once(t))
        sim_fail(s, "%s has given up a run of %s", c->verb, t->id);
    if (is_release && is_once(t) && r->start_ms != 0 && t->redo_ms == 0 &&
        !has_failed && !has_gone_on(t) && !strstr(t->text, " asked="))
        sim_fail(s, "%s is repeated after a release: %s", t->id, t->text);
    if (!has_gone_on(t))
        return;
    if (!sim_goes_on(t))
        sim_fail(s, "%s goes on after a failure: %s", t->id, t->text);
    t->n_past = ++t->n_failed;
    t->n_lost = t->n_calm = 0;
    sim_steps_restart(t);
    sim_steps_end_round(t);
}

static void check_lost(struct sim *s, struct sim_task *t)
{
    int is_running = has_lost_run(s, t, &t->before) && !has_gone_on(t) &&
                     (t->options.max_crashes != 1 || is_once(t));
    const char *status = t->redo_ms != 0 || t->was_stopping_run ? "QUEUED"
                         : t->was_stopping                      ? "STOPPED"
                         : is_running ? sim_lost_status(t)
                                      : "QUEUED";
    if (strcmp(t->rec.status, status) != 0 &&
        !(*status == 'Q' && flow_child_is_stopped_too(s, t)))
        sim_fail(s, "%s was lost %" PRId64 " times and is %s; it should be %s",
                 t->id, t->n_lost, t->rec.status, status);
}

static void check_started(struct sim *s, const struct sim_task *t)
{
    const struct sim_life *life = sim_worker_find(s, t->rec.worker);
    if (sim_is_too_late(t, sim_redis_ms(s)))
        sim_fail(s, "%s was started after its stop_time", t->id);
    if (t->disabled)
        sim_fail(s, "%s was started, but is disabled", t->id);
    check_says(s, t, life);
}

/* It stays where it is, but for what the verb says. */
static void check_ended(struct sim *s, struct sim_task *t)
{
    int bit = status_bit(t->rec.status), was = status_bit(t->before.status);
    for (int i = 3; i < 8 && (bit & S_ENDED); i++)
        if (bit == 1 << i)
            t->ended = status_words[i];
    /* A parent that has failed may end a new life in the call that begins it. */
    int is_new_life = t->rec.again != t->before.again && t->rec.again != 0;
    if ((bit & S_ENDED) && (!(was & S_ENDED) || is_new_life)) {
        for (int i = 3; i < 8; i++)
            s->n_ended[t->group][i - 3] += bit == 1 << i;
        sim_family_ended(s, t, t->ended);
        if (t->of == NULL)
            sim_actions_ended(s, t);
    }
    if (bit != S_RUNNING && strstr(t->text, " live=") != NULL)
        sim_fail(s, "%s is %s, but has output of a run: %s", t->id,
                 t->rec.status, t->text);
    if (t->rec.disabled != t->disabled)
        sim_fail(s, "%s should be %s: %s", t->id,
                 t->disabled ? "disabled" : "enabled", t->text);
}

static void check_early(struct sim *s, const struct sim_call_view *c,
                        const struct sim_task *t)
{
    if (strcmp(c->verb, "run_now") == 0 &&
        (t->rec.next_ms > sim_redis_ms(s) || t->disabled || t->rec.waits > 0))
        sim_fail(s, "%s was to run now, but is not due: %s", t->id, t->text);
}

static void check_judged(struct sim *s, const struct sim_call_view *c,
                         struct sim_task *t)
{
    if (strcmp(c->verb, "report") == 0 && t->judged == NULL &&
        !is_family(c, t) && !flow_child_is_moved(s, c, t) && !is_cast(t) &&
        !sim_limits_is_gate(t))
        sim_fail(s, "a report that was refused changed %s", t->id);
    if (t->judged != NULL)
        sim_judge_report(s, t, &t->before, t->judged, 0);
    if (t->judged != NULL && t->of != NULL)
        t->of->n_lines++; /* a try of a part that comes back */
    t->judged = NULL;
}

/* The schedule goes on after a run that was stopped, and the failures of that run
 * count no more. But only a report knows the next match of a cronline, and without
 * that the next worker skips the run. */
static void follow_stopped_run(const struct sim_call_view *c,
                               struct sim_task *t)
{
    if (!t->was_stopping_run || strcmp(t->rec.status, "QUEUED") != 0)
        return;
    sim_steps_restart(t);
    sim_steps_end_round(t);
    if (strcmp(c->verb, "report") == 0 || t->cronline == NULL ||
        t->moved_ms != 0)
        t->n_failed = t->n_past;
}

/* An ended task gets its first child: kids=1 is all that its record gains. */
static int is_late_parent(const struct sim_call_view *c,
                          const struct sim_task *t, const char *text)
{
    const char *at = strstr(text, " kids=1");
    return at != NULL && (status_bit(t->before.status) & S_ENDED) &&
           (strcmp(c->verb, "queue_task") == 0 ||
            strcmp(c->verb, "requeue_task") == 0 ||
            strcmp(c->verb, "deliver") == 0) &&
           strncmp(text, t->text, (size_t)(at - text)) == 0 &&
           strcmp(at + strlen(" kids=1"), t->text + (at - text)) == 0;
}

/* Returns 1 if the record has only gained the flag of cut outcomes. */
static int is_only_cut(const char *was, const char *text)
{
    static const char flag[] = " brief=1";
    return strstr(text, flag) != NULL && strstr(was, flag) == NULL &&
           strlen(text) == strlen(was) + strlen(flag);
}

/* Returns 1 for a move that flow_undo.c and flow_children.c judge. */
static int is_late_end(const struct sim_task *t, const char *text)
{
    return t->before.is_ending || flow_is_ending(&t->rec) ||
           (*t->before.status == 'Q' && *t->rec.status == 'Q' &&
            (strstr(t->text, " clears=") || strstr(text, " clears=")));
}

void sim_record_check(struct sim *s, const struct sim_call_view *c,
                      struct sim_task *t, const char *text, size_t len)
{
    const struct task_state *before = &t->before;
    if (strcmp(c->verb, "trim") == 0 && len < sizeof(t->text) &&
        is_only_cut(t->text, text)) {
        memcpy(t->text, text, len + 1);
        return;
    }
    t->before = t->rec;
    if (len >= sizeof(t->text) || task_state_decode(&t->rec, text, len) < 0)
        sim_fail(s, "the record of %s cannot be read: %s", t->id, text);
    t->was_stopping = strstr(t->text, " stopping=") != NULL;
    t->was_stopping_run = strstr(t->text, " skip=") != NULL;
    t->changed = s->n_calls;
    t->starves_ms = 0;
    sim_breaker_record(s, t, text);
    if (t->ended != NULL && t->flow.caller != NULL && flow_is_ending(&t->rec))
        sim_words_undoes(s, t); /* Its caller has stopped it. */
    flow_undo_disguise(t, text);
    int stays = is_late_parent(c, t, text) || is_late_end(t, text) ||
                flow_child_is_moved(s, c, t);
    memcpy(t->text, text, len + 1);
    flow_phase_check(s, t);
    flow_limits_changed(s, t);
    if (!stays && !is_family(c, t) && !is_cast(t) && !fails_with_parent(c, t))
        check_move(s, c, t);
    check_early(s, c, t);
    if (is_cast(t))
        (void)0; /* sim_cast.c looks when all records are read */
    else if (sim_is_held(&t->rec) && t->rec.fence != before->fence)
        check_taken(s, c, t, before);
    else if (t->rec.fence != before->fence)
        check_taken_back(s, c, t);
    if (!is_cast(t) && sim_is_held(before) && !sim_is_held(&t->rec)) {
        sim_check_fate(s, c, t, before);
        if (strcmp(c->verb, "recover") == 0 && !before->is_ending)
            check_lost(s, t);
        if (!before->is_ending)
            check_cut_off(s, c, t);
    }
    if (strcmp(before->status, "ASSIGNED") == 0 &&
        strcmp(t->rec.status, "RUNNING") == 0)
        check_started(s, t);
    if (before->is_ending || (stays && t->judged == NULL))
        t->judged = NULL;
    else
        check_judged(s, c, t);
    flow_undo_changed(s, t);
    if (t->is_late && t->of == NULL && strcmp(c->verb, "report") == 0 &&
        strcmp(t->rec.status, "QUEUED") == 0 &&
        t->rec.times_failed > before->times_failed && !t->rec.cast &&
        t->rec.late && t->rec.late_stop_ms == 0 && !t->rec.is_ending)
        sim_fail(s, "%s is retried after its stop_time without a deadline",
                 t->id);
    follow_stopped_run(c, t);
    sim_declare_changed(s, t);
    sim_steps_changed(s, t);
    flow_journal_changed(s, c, t);
    t->is_renewed = t->is_renewed && sim_is_held(&t->rec);
    /* Within a ms, turns count only among tasks that came with one priority. */
    if (strcmp(c->verb, "set_priority") == 0 &&
        t->before.priority != t->rec.priority)
        t->turn = 0;
    t->moved_ms = sim_is_held(&t->rec) ? t->moved_ms : 0;
    t->changed_ms = sim_redis_ms(s);
    if (!is_cast(t))
        sim_check_counters(s, c, t);
    check_ended(s, t);
}
