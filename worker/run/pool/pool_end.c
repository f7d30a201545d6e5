/* SPDX-License-Identifier: MIT */
/* Runs that are cancelled, or that leave something behind. The rule: a run that
 * did not complete is reported only when nothing of it goes on, as its retry
 * must not run beside it.
 *
 * - Programs that a cancelled run has started are signalled. The process may
 *   have kept them for other runs, so that disturbs it, and it is retired.
 * - What cannot be ended by itself lingers: a run that ignores its cancel, a
 *   thread, a program that may be a neighbour's. The process is retired, its
 *   other runs finish, it ends, and then the run is reported. Workflows finish
 *   only the steps that are under way.
 * - An attached process is never ended. See pool_overstay.c. */
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "err.h"
#include "pools.h"
#include "run/process/offspring.h"
#include "text/log.h"
#include "time/clock.h"

#define LOOK_MS        2 /* between two looks, because SIGKILL takes a moment */
#define LOOKS_MAX      500
#define PASSES_MAX     3
#define PROGRAMS_ENDED "programs of a run had to be ended"

static int is_attached(const struct pool_run *e)
{
    return resident_is_attached(&e->entry->resident);
}

void pool_run_set_due(struct pool_run *e, int64_t due_ms)
{
    e->due_ms = due_ms;
    e->is_late = 0;
    entry_look_at(e->entry, due_ms);
}

/* ---- Its programs -------------------------------------------------------- */

/* Signals the programs that a run has started. The orphans of an attached process
 * go to a parent that we do not know, so it looks at all processes then. */
static struct offspring programs_signal(struct pool_run *e, int signal_number)
{
    struct resident *r = &e->entry->resident;
    struct offspring found = {.root = r->kid.pid,
                              .brand = r->kid.brand,
                              .is_adopted =
                                  children_are_adopted(r->home->children),
                              .run = e->name,
                              .age_ms = clock_mono_ms() - e->came_ms,
                              .is_alone = !e->had_company && !is_attached(e)};
    if (is_attached(e))
        found.root = e->has_programs ? 0 : r->peer;
    else if (resident_has_ended(r))
        return found; /* children.c kills them all */
    offspring_signal(&found, signal_number);
    r->is_childless = found.has_none;
    if (found.n_own > 0 && signal_number != 0) {
        e->has_programs = 1;
        entry_disturb(e->entry, PROGRAMS_ENDED, e);
        entry_retire(e->entry, PROGRAMS_ENDED);
    }
    return found;
}

/* A script may start its next program before it is killed itself. */
static void orphans_end(const struct pool_run *e, const char *name)
{
    struct offspring found = {.run = name, .n_own = 1};
    for (int i = 0; i < PASSES_MAX && found.n_own > 0; i++) {
        found.age_ms = clock_mono_ms() - e->came_ms;
        offspring_signal(&found, SIGKILL);
    }
}

void entry_kill_orphans(const struct pool_run *e)
{
    char kept[sizeof(e->name) + sizeof(" kept")];
    snprintf(kept, sizeof(kept), "%s kept", e->name);
    orphans_end(e, e->name);
    orphans_end(e, kept);
}

/* ---- Runs that linger ---------------------------------------------------- */

void entry_review(struct entry *p)
{
    int all_have_answered = 1;
    if (p->state != ENTRY_BUSY || !p->is_retired)
        return;
    for (const struct pool_run *e = p->run; e != NULL; e = e->next) {
        if (!e->lingers)
            return;
        all_have_answered &= e->answer != NULL;
    }
    if (all_have_answered)
        entry_dismiss(p);
    else
        entry_kill(p);
}

/* Tells the log and the task's status how the run has ended, since its report
 * may have to wait long. */
static void linger_tell(struct pool_run *e)
{
    static const struct {
        const char *word, *text;
    } ends[] = {[RUN_COMPLETED] = {"failure", "has failed"},
                [RUN_TIMEOUT] = {"timeout", "has timed out"},
                [RUN_STOPPED] = {"cancel", "was cancelled"}};
    char text[PROGRESS_BYTES_MAX + 1];
    snprintf(
        text, sizeof(text),
        "The run %s, but some of its work goes on. It is reported when "
        "that work has ended, or else when the other runs of process %d have.",
        ends[e->ending].text, (int)e->entry->resident.kid.pid);
    log_warn(e->pool->pools->o.log, log_event("linger"),
             log_text("id", e->run->id), log_text("function", e->run->function),
             log_text("text", text),
             log_text("risk", "that work keeps its locks, so runs that need "
                              "them may time out"));
    pool_run_say_wait(e, ends[e->ending].word, text);
}

static void run_linger(struct pool_run *e, const char *why)
{
    if (e->waits == NULL) {
        linger_tell(e);
        for (struct pool_run *o = e->entry->run; o != NULL; o = o->next)
            pools_leave(NULL, o->run);
    }
    e->lingers = 1;
    e->due_ms = INT64_MAX;
    entry_retire(e->entry, why);
    entry_review(e->entry);
}

/* ---- Answers ------------------------------------------------------------- */

enum leftover { LEFT_NOTHING, LEFT_DYING, LEFT_ALIVE };

/* Kills the programs of a cancelled run, and waits for those that exit. */
static enum leftover cancelled_look(struct pool_run *e)
{
    struct offspring found = programs_signal(e, SIGKILL);
    if (found.n_own + found.n_ending > 0 && e->n_looks++ < LOOKS_MAX)
        return LEFT_DYING;
    return found.n_own + found.n_unclear > 0 && !is_attached(e) ? LEFT_ALIVE
                                                                : LEFT_NOTHING;
}

/* Programs of a run that has failed by itself get no signal: its neighbours may
 * use them. */
static enum leftover leftover_find(struct pool_run *e, const json_t *frame)
{
    const char *type = json_string_value(json_object_get(frame, "type"));
    int is_cancelled = e->ending != RUN_COMPLETED;
    int has_failed = strcmp(type, "failed") == 0;
    enum leftover left = is_cancelled ? cancelled_look(e) : LEFT_NOTHING;
    if (is_attached(e))
        return left;
    if (json_is_true(json_object_get(frame, "lingers")))
        return LEFT_ALIVE;
    if ((is_cancelled || has_failed) && resident_has_ended(&e->entry->resident))
        return LEFT_ALIVE;
    if (has_failed && !is_cancelled && !e->entry->resident.is_childless &&
        offspring_may_exist(e->came_ms) && programs_signal(e, 0).n_own > 0)
        return LEFT_ALIVE;
    return left;
}

/* Reports a run whose answer was kept, or has it wait for what is left. */
static void answer_wait(struct pool_run *e, enum leftover left)
{
    e->lingers = 0;
    if (left == LEFT_NOTHING)
        entry_hear_kept(e);
    else if (left == LEFT_ALIVE)
        run_linger(e, "something of a run goes on");
    else
        pool_run_set_due(e, clock_mono_ms() + LOOK_MS);
}

int entry_keeps_answer(struct pool_run *e, const json_t *frame,
                       const char *json)
{
    enum leftover left = leftover_find(e, frame);
    if (left == LEFT_NOTHING)
        return 0;
    e->answer = strndup(json, e->entry->resident.frame_len);
    check(e->answer != NULL);
    answer_wait(e, left);
    return 1;
}

void entry_settle(struct pool_run *e)
{
    if (e == NULL || !e->lingers || e->answer == NULL ||
        e->entry->state != ENTRY_BUSY)
        return;
    if (e->ending != RUN_COMPLETED ? cancelled_look(e) == LEFT_NOTHING
                                   : programs_signal(e, 0).n_own == 0)
        entry_hear_kept(e);
}

/* ---- Cancelling ---------------------------------------------------------- */

void entry_cancel(struct pool_run *e, enum run_outcome why, int64_t now_ms)
{
    /* An application may end a program as soon as it reads the cancel. The
     * orphans of that program are then no longer among its descendants. */
    int has_programs = is_attached(e) && programs_signal(e, 0).n_own > 0;
    pool_run_set_due(e, now_ms + run_grace_ms(e->run, &e->pool->pools->o));
    pool_run_cancel(e, why);
    (void)programs_signal(e, SIGTERM);
    e->has_programs |= has_programs;
    if (is_attached(e) && e->has_steps)
        entry_ping(e->entry, now_ms); /* for overstay_begin */
}

void entry_cut(struct pool_run *e, int64_t now_ms)
{
    if (!is_attached(e)) {
        if (e->ending == RUN_COMPLETED && e->answer == NULL)
            e->ending = RUN_STOPPED;
        entry_kill(e->entry);
        return;
    }
    if (e->ending == RUN_COMPLETED)
        entry_cancel(e, RUN_STOPPED, now_ms);
    pool_run_set_due(e, now_ms);
}

/* Returns how long the event loop may stand still once this run has to end. */
static int64_t stall_patience_ms(const struct pool_run *e)
{
    return MAX(run_grace_ms(e->run, &e->pool->pools->o), 2 * STALL_MS);
}

/* Call it when a run's grace period is over. The other runs in its process may
 * finish, unless the event loop stands still. A stall can begin at any time, so
 * this is called repeatedly. */
static void run_overdue(struct pool_run *e, int64_t now_ms)
{
    struct entry *p = e->entry;
    if (is_attached(e) && cancelled_look(e) == LEFT_DYING) {
        e->due_ms = now_ms + LOOK_MS;
    } else if (is_attached(e)) {
        overstay_begin(e, now_ms);
    } else if (!e->had_company || (p->is_stalled && now_ms - p->pinged_ms >=
                                                        stall_patience_ms(e))) {
        entry_kill(p);
    } else {
        if (!e->lingers)
            (void)programs_signal(e, SIGKILL);
        run_linger(e, "a run does not end within its grace period");
        e->due_ms = now_ms + stall_patience_ms(e);
    }
}

/* Call it when a run's time is up. If it shares an event loop, its result may
 * only be held up by another run. So it is cancelled when that loop has
 * answered a ping. */
static void run_time_out(struct pool_run *e, int64_t now_ms)
{
    if (!e->had_company) {
        entry_cancel(e, RUN_TIMEOUT, now_ms);
    } else if (!e->is_late) {
        e->is_late = 1;
        e->due_ms = now_ms + stall_patience_ms(e);
        entry_ping(e->entry, now_ms);
    } else {
        entry_cancel(e, RUN_TIMEOUT, now_ms);
        run_overdue(e, now_ms);
    }
}

void entry_cancel_late(struct entry *p, int64_t now_ms)
{
    for (struct pool_run *e = p->run; e != NULL; e = e->next)
        if (e->is_late && e->answer == NULL && e->ending == RUN_COMPLETED)
            entry_cancel(e, RUN_TIMEOUT, now_ms);
}

/* Runs that join during this loop go to the front of the list, so it skips
 * them. */
void entry_runs_due(struct entry *p, int64_t now_ms)
{
    struct pool_run *e, *next;
    stall_look(p, now_ms);
    for (e = p->run; e != NULL && p->state == ENTRY_BUSY; e = next) {
        next = e->next;
        if (e->due_ms > now_ms)
            continue;
        if (e->answer != NULL)
            answer_wait(e, cancelled_look(e));
        else if (e->ending == RUN_COMPLETED)
            run_time_out(e, now_ms);
        else
            run_overdue(e, now_ms);
    }
    entry_look_at(p, p->watch_ms);
    for (e = p->run; e != NULL; e = e->next)
        entry_look_at(p, e->due_ms);
}
