/* SPDX-License-Identifier: MIT */
/* Has executors run the held tasks, and hears from them how runs end. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/gathering.h"
#include "held/held.h"
#include "held/standing.h"
#include "run/result.h"
#include "task/task_run_text.h"
#include "text/json_text.h"

#define MISSED_MS 60000 /* A cron run that begins later is missed. */

static struct executor *held_executor(const struct held *h)
{
    return h->config->executors[h->type->runs_on];
}

/* ---- Starting ------------------------------------------------------------ */

/* Returns the text of the whole task, and keeps it parsed. Returns NULL if it
 * is no JSON. */
static char *held_parse(struct held *h)
{
    h->run.task = task_run_json(h->run.id, h->group->shown, h->queued,
                                strlen(h->queued), &h->record);
    if (h->run.task == NULL)
        return NULL;
    int has_large = h->parents.large != NULL && json_is_object(h->run.parents);
    if (h->run.parents != NULL && !has_large)
        json_object_set(h->run.task, "parents", h->run.parents);
    if (h->step.given != NULL)
        json_object_set(h->run.task, "step", h->step.given);
    char *json = json_write(h->run.task, JSON_COMPACT);
    check(json != NULL);
    if (has_large)
        json = held_add_parents(h, json);
    held_forget_large(h);
    return json;
}

/* Writes the task as JSON for the run. Processes get the whole task, and a C
 * function asks for what it needs. */
static int held_describe(struct held *h)
{
    if (h->type->runs_on != EXECUTOR_PROGRAM && h->run.parents == NULL &&
        h->step.given == NULL)
        h->json = task_run_text(h->run.id, h->group->shown, h->queued,
                                strlen(h->queued), &h->record);
    if (h->json == NULL && (h->json = held_parse(h)) == NULL)
        return -1;
    h->run.json = h->json;
    h->run.json_len = strlen(h->json);
    return 0;
}

/* Ends a run that no executor has. */
static void held_end(struct worker *w, struct held *h, enum run_outcome outcome,
                     const char *why)
{
    struct run_result result = {.outcome = outcome, .error = why};
    held_on_done(&h->run, &result, w);
}

int held_follows_lost_run(const struct worker *w, const struct held *h)
{
    static const enum held_state lists[] = {HELD_RUNNING, HELD_OVERSTAYED};
    /* Only the answer to our list tells which runs are lost. */
    int is_in_doubt = h->group->must_list || h->group->is_listing;
    if (h->is_stopping || (w->held.n_lost == 0 && !is_in_doubt))
        return 0;
    for (int i = 0; i < 2; i++)
        for (const struct held *o = w->held.in [lists[i]].first; o; o = o->next)
            if ((o->is_lost || is_in_doubt) && o->group == h->group &&
                strcmp(o->run.id, h->run.id) == 0)
                return 1;
    return 0;
}

void held_begin(struct worker *w, struct held *h)
{
    h->follows_lost_run = held_follows_lost_run(w, h);
    if (h->follows_lost_run || held_lacks_step(h) ||
        (h->record.parents > 0 && h->run.parents == NULL)) {
        h->parents.stage = PARENTS_WANTED;
        worker_wake(w);
    } else {
        held_run(w, h);
    }
}

void held_run(struct worker *w, struct held *h)
{
    h->run.deadline_wall_ms = worker_redis_ms(w) + h->run.timeout_ms;
    held_move(&w->held, h, HELD_RUNNING);
    h->has_begun = 1;
    h->run_mono_ms = w->clock.mono_ms();
    h->live_mono_ms = h->run_mono_ms + h->live_ms;
    w->held.n_live += h->live_ms > 0;
    if (h->is_stopping) {
        held_end(w, h, RUN_STOPPED, "stopped");
        return;
    }
    if (task_run_is_dropped(&h->record)) {
        h->is_missed = 1;
        held_end(w, h, RUN_STOPPED,
                 h->record.next_ms < h->record.begin_ms
                     ? "skipped: the worker only had to find the first match"
                     : "skipped, because it was stopped or cut off");
        return;
    }
    h->is_missed = h->record.missed == MISSED_NONE &&
                   h->record.planned_ms == 0 &&
                   worker_redis_ms(w) - h->record.next_ms > MISSED_MS;
    if (h->is_missed) {
        held_end(w, h, RUN_STOPPED, "missed: it is over a minute late");
        return;
    }
    standing_note_begin(w, h);
    if (h->locked != NULL || h->lacked_key != 0) {
        held_end(w, h, RUN_FAILED, h->locked);
        return;
    }
    if (h->record.is_ending)
        log_info(w->log, log_event("undo"), log_text("id", h->run.id),
                 log_text("function", h->run.function),
                 log_text("group", h->group->shown));
    if (w->log_runs)
        log_debug(w->log, log_event("start"), log_text("id", h->run.id),
                  log_text("function", h->run.function),
                  log_text("group", h->group->shown),
                  log_n("attempt", h->run.attempt),
                  log_n("fence", (int64_t)h->run.fence),
                  log_text("traceparent", h->run.traceparent));
    if ((h->type->runs_on != EXECUTOR_THREAD || h->step.given != NULL) &&
        held_describe(h) < 0) {
        held_end(w, h, RUN_FAILED, "the task is not JSON");
        return;
    }
    struct executor *e = held_executor(h);
    h->run.must_leave = w->stop.n_asked > 0;
    h->run.is_alone = h->record.unshared != 0;
    h->run.is_cast = h->is_cast;
    h->run.may_go_back = !h->is_cast && !h->run.is_alone;
    if (h->type->collect.tasks == 0)
        e->ops->start(e, &h->run);
    else if (h->type->runs_on == EXECUTOR_PROGRAM &&
             json_is_string(h->run.parents)) /* see stdin_watch in program.c */
        held_end(w, h, RUN_FAILED, json_string_value(h->run.parents));
    else
        gathering_join(w, h);
}

/* ---- Ending -------------------------------------------------------------- */

/* Ends a RUNNING task early. It may have ended when this returns. */
static void held_halt(struct worker *w, struct held *h, int at_once)
{
    struct executor *e = held_executor(h);
    if (h->gathered.in != NULL)
        gathering_stop(w, h, at_once);
    else
        e->ops->stop(e, &h->run, at_once);
}

void held_drop(struct worker *w, struct held *h)
{
    int is_starting = h->state == HELD_STARTING;
    if (h->state == HELD_RUNNING) {
        h->is_lost = 1;
        w->held.n_lost++;
        held_halt(w, h, 0);
    } else if (h->state == HELD_ASSIGNED || h->state == HELD_DONE ||
               (is_starting && h->parents.stage == PARENTS_WANTED)) {
        if (h->awaited != NULL && !h->awaited->is_lost) {
            h->awaited->is_lost = 1;
            w->held.n_lost++;
        }
        held_free(w, h);
    } else if (is_starting && h->parents.stage == PARENTS_ASKED) {
        h->is_lost = 1;
    } /* Otherwise the reply that is under way says the same. */
}

void held_stop(struct worker *w, struct held *h)
{
    if (h->is_stopping)
        return;
    h->is_stopping = 1; /* A task that is STARTING ends in held_run. */
    if (h->state == HELD_RUNNING) {
        log_info(w->log, log_event("stop_task"), log_text("id", h->run.id),
                 log_text("function", h->run.function));
        held_halt(w, h, 0);
    }
}

int64_t held_recall_all(struct worker *w)
{
    int64_t longest_ms = 0;
    struct held *next;
    for (struct held *h = w->held.in[HELD_RUNNING].first; h; h = next) {
        int64_t grace_ms = h->run.settings.grace_ms > 0
                               ? h->run.settings.grace_ms
                               : w->times.grace_ms;
        next = h->next;
        if (h->run.is_recalled)
            continue;
        longest_ms = grace_ms > longest_ms ? grace_ms : longest_ms;
        h->run.is_recalled = 1;
        held_halt(w, h, 0);
    }
    return longest_ms;
}

void held_kill_all(struct worker *w)
{
    struct held *next;
    for (struct held *h = w->held.in[HELD_RUNNING].first; h; h = next) {
        next = h->next;
        if (!h->is_killed) {
            h->is_killed = h->run.is_recalled = 1;
            held_halt(w, h, 1);
        }
    }
}

/* ---- What executors say -------------------------------------------------- */

/* Releases a task whose run may have suffered from another one. */
static void held_try_alone(const struct worker *w, struct held *h,
                           const char *disturbance)
{
    log_warn(w->log, log_event("release"), log_text("id", h->run.id),
             log_text("function", h->run.function),
             log_text("cause", disturbance),
             log_text("text", "its process was disturbed, so it loses no "
                              "attempt and runs alone next time"));
    snprintf(h->release, sizeof(h->release), "%s disturbed", h->record.ticket);
    h->is_released = 1;
}

/* Counts the end of a run that is reported, and not released. */
static void held_count_end(struct worker *w, struct held *h,
                           const struct run_result *result)
{
    struct step_end end;
    result = step_end_amend(w, h, result, &end);
    /* Its child has skipped the run: nobody else has stopped it. */
    if (result->outcome == RUN_STOPPED && result->retry == RETRY_NEVER &&
        !h->is_stopping)
        h->is_missed = h->record.cron || h->record.repeats != 1;
    held_set_outcome(w, h, result);
    if (h->doubt == NULL) {
        held_note_end(w, h, result);
        step_end_blame(w, h, result);
    }
    free(end.payload);
}

/* Returns 1 if Redis would have the task run again after this report. */
static int held_runs_again(const struct held *h)
{
    int has_failed = h->status[0] == 'F' || h->status[0] == 'T';
    return h->status[0] == '\0' || h->record.cron || h->record.repeats != 1 ||
           (has_failed && !task_attempt_is_last(&h->record));
}

/* A worker that is about to end cannot wait any longer. */
int held_awaits_return(const struct worker *w, const struct held *h)
{
    return h->awaited != NULL && !h->is_stopping && held_runs_again(h) &&
           (w->stop.n_asked == 0 || w->held.in[HELD_RUNNING].n > 0);
}

void held_on_done(struct run *run, const struct run_result *result, void *arg)
{
    struct worker *w = arg;
    if (run->collection != NULL) {
        gathering_on_done(w, run->collection, result);
        return;
    }
    struct held *h = (struct held *)run; /* The run is the first member. */
    static const struct run_result unheard = {
        .outcome = RUN_FAILED, .error = "a broadcast takes no signals"};
    if (h->is_cast && result->outcome == RUN_CONTINUED &&
        result->again.for_signal)
        result = &unheard;
    if (result->overstays) {
        struct held *overstayed = h;
        h = held_overstay(&w->held, h);
        h->awaited = overstayed;
        log_warn(w->log, log_event("overstay"), log_text("id", h->run.id),
                 log_text("function", h->run.function),
                 log_n("lost", w->held.in[HELD_OVERSTAYED].n),
                 log_n("concurrency", w->config->concurrency),
                 log_text("text", "its function does not return"));
    }
    int64_t took_ms = w->clock.mono_ms() - h->run_mono_ms;
    w->slots.n_ended += !result->is_unrun;
    w->slots.n_brief += !result->is_unrun && took_ms < WAIT_MS / 2;
    if (took_ms < WAIT_MS)
        w->slots.are_slow = 0;
    w->record.n_runs += !result->is_unrun;
    w->held.n_live -= h->live_ms > 0;
    h->live_ms = 0;
    if (h->is_lost) {
        held_free(w, h);
    } else {
        char told[RESULT_UNRUN_CAP];
        /* With any other outcome, it had ended before the shutdown came. */
        h->is_released |= h->run.is_recalled && result->outcome == RUN_STOPPED;
        if (result->disturbance != NULL && !h->is_released &&
            !common_signal_is_certain(w, h, result))
            held_try_alone(w, h, result->disturbance);
        if (result->is_unrun && !h->is_released)
            log_warn(
                w->log, log_event("release"), log_text("id", h->run.id),
                log_text("function", h->run.function),
                log_text("error", h->run.is_secret
                                      ? result_unrun_public(result->error, told)
                                      : result->error),
                log_text("text", "it did not reach its function"));
        if (result->is_unrun && !h->is_released)
            snprintf(h->release, sizeof(h->release), "%s unrun",
                     h->record.ticket);
        h->is_released |= result->is_unrun;
        held_await_key(w, h, result);
        if (!h->is_released)
            h->is_released = common_signal_judge(w, h, result);
        step_end_keep_progress(w, h, result);
        if (!h->is_released)
            held_count_end(w, h, result);
        held_move(&w->held, h, HELD_DONE);
    }
    worker_wake(w);
}

/* Progress is published even if the task did not ask for live output. */
void held_on_progress(struct run *run, void *arg)
{
    struct worker *w = arg;
    if (run->collection != NULL) {
        gathering_on_progress(w, run->collection);
        return;
    }
    struct held *h = (struct held *)run;
    if (h->state != HELD_RUNNING || h->live_ms > 0)
        return;
    h->live_ms = PROGRESS_MS;
    h->live_mono_ms = w->clock.mono_ms();
    w->held.n_live++;
    worker_wake(w);
}

void held_on_return(struct run *run, void *arg)
{
    struct worker *w = arg;
    if (run->collection != NULL) {
        gathering_on_return(w, run->collection);
        return;
    }
    struct held *h = (struct held *)run;
    log_warn(w->log, log_event("return"), log_text("id", h->run.id),
             log_text("function", h->run.function),
             log_text("text", "the worker no longer waits for its function"));
    for (int in = HELD_DONE; in <= HELD_SENT; in++)
        for (struct held *o = w->held.in[in].first; o != NULL; o = o->next)
            o->awaited = o->awaited == h ? NULL : o->awaited;
    held_free(w, h);
    worker_wake(w);
}
