/* SPDX-License-Identifier: MIT */
/* Runs that are cancelled, or that leave something behind. The rule: a run that
 * did not complete is reported only when nothing of it goes on, as its retry
 * must not run beside it.
 *
 * - Programs that a cancelled run has started are signalled. The process may
 *   have kept them for later runs, so it is retired. Its other runs may share
 *   them, so they are exposed: see pool_sharing.c.
 * - What cannot be ended by itself lingers: a run that ignores its cancel, a
 *   thread, a program that may be a neighbour's. The process is retired, its
 *   other runs finish, it ends, and then the run is reported.
 * - An attached process is never ended. Such a run overstays there. */
#include <jansson.h>
#include <signal.h>
#include <string.h>

#include "err.h"
#include "pools.h"
#include "run/process/offspring.h"
#include "time/clock.h"

#define LOOK_MS   2 /* SIGKILL takes a moment */
#define LOOKS_MAX 500
#define WATCH_MS  10000 /* for each pong of a process with a lingering run */

static int is_attached(const struct pool_run *e)
{
    return resident_is_attached(&e->place->resident);
}

void pool_run_set_due(struct pool_run *e, struct place *p, int64_t due_ms)
{
    e->due_ms = due_ms;
    if (p->state == PLACE_BUSY && (p->n_held == 1 || due_ms < p->due_ms))
        place_set_due(p, due_ms);
}

/* ---- Its programs -------------------------------------------------------- */

/* Orphans of an attached process go to a parent that we do not know. */
static struct offspring programs_signal(struct pool_run *e, int signal_number)
{
    struct resident *r = &e->place->resident;
    struct offspring found = {.root = r->kid.pid,
                              .mark = r->kid.mark,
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
    if (found.n_own > 0 && signal_number != 0) {
        e->has_programs = 1;
        for (struct pool_run *n = e->place->run; n != NULL; n = n->next)
            n->is_exposed |= n != e && n->ending == RUN_COMPLETED;
        place_retire(e->place, "programs of a run had to be ended");
    }
    return found;
}

/* ---- Runs that linger ---------------------------------------------------- */

void place_review(struct place *p)
{
    int all_have_answered = 1;
    if (p->state != PLACE_BUSY || !p->is_retired)
        return;
    for (const struct pool_run *e = p->run; e != NULL; e = e->next) {
        if (!e->lingers)
            return;
        all_have_answered &= e->answer != NULL;
    }
    if (all_have_answered)
        place_dismiss(p);
    else
        place_kill(p);
}

static void run_linger(struct pool_run *e, const char *why)
{
    e->lingers = 1;
    e->due_ms = INT64_MAX;
    place_retire(e->place, why);
    place_review(e->place);
}

/* ---- Answers ------------------------------------------------------------- */

enum leftover { LEFT_NOTHING, LEFT_DYING, LEFT_ALIVE };

/* Kills the programs of a cancelled run. */
static enum leftover cancelled_look(struct pool_run *e)
{
    struct offspring found = programs_signal(e, SIGKILL);
    if (found.n_own > 0 && e->n_looks++ < LOOKS_MAX)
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
    if ((is_cancelled || has_failed) && resident_has_ended(&e->place->resident))
        return LEFT_ALIVE;
    if (has_failed && !is_cancelled && programs_signal(e, 0).n_own > 0)
        return LEFT_ALIVE;
    return left;
}

static void answer_wait(struct pool_run *e, enum leftover left)
{
    e->lingers = 0;
    if (left == LEFT_ALIVE)
        run_linger(e, "something of a run goes on");
    else
        pool_run_set_due(e, e->place, clock_mono_ms() + LOOK_MS);
}

int place_keeps_answer(struct pool_run *e, const json_t *frame,
                       const char *json)
{
    enum leftover left = leftover_find(e, frame);
    if (left == LEFT_NOTHING)
        return 0;
    e->answer = strndup(json, e->place->resident.frame_len);
    check(e->answer != NULL);
    answer_wait(e, left);
    return 1;
}

/* ---- Cancelling ---------------------------------------------------------- */

void place_cancel(struct pool_run *e, enum run_outcome why, int64_t now_ms)
{
    struct place *p = e->place;
    pool_run_set_due(e, p, now_ms + run_grace_ms(e->run, &p->pool->pools->o));
    if (e->is_concurrent) { /* to learn whether another run blocks it */
        e->cancel_ping = e->last_ping = ++p->n_pings;
        place_tell(p, "ping", e->cancel_ping);
    }
    pool_run_cancel(e, why);
    (void)programs_signal(e, SIGTERM);
}

void place_cut(struct pool_run *e, int64_t now_ms)
{
    if (!is_attached(e)) {
        if (e->ending == RUN_COMPLETED && e->answer == NULL)
            e->ending = RUN_STOPPED;
        place_kill(e->place);
        return;
    }
    if (e->ending == RUN_COMPLETED)
        place_cancel(e, RUN_STOPPED, now_ms);
    pool_run_set_due(e, e->place, now_ms);
}

/* Its grace period is over. Its neighbours can finish only as long as the
 * process answers, and the run may begin to block it at any time. */
static void run_overdue(struct pool_run *e)
{
    struct place *p = e->place;
    if (is_attached(e) && cancelled_look(e) == LEFT_DYING) {
        e->due_ms = clock_mono_ms() + LOOK_MS;
    } else if (is_attached(e)) {
        e->due_ms = INT64_MAX;
        pool_run_give_up(e);
    } else if (e->is_concurrent && p->n_pongs >= e->last_ping) {
        (void)programs_signal(e, SIGKILL);
        run_linger(e, "a run does not end within its grace period");
        if (p->state == PLACE_BUSY) {
            e->due_ms = clock_mono_ms() + WATCH_MS;
            e->last_ping = ++p->n_pings;
            place_tell(p, "ping", e->last_ping);
        }
    } else {
        place_kill(p);
    }
}

static void run_due(struct pool_run *e, int64_t now_ms)
{
    if (e->answer == NULL && e->ending == RUN_COMPLETED) {
        place_cancel(e, RUN_TIMEOUT, now_ms);
    } else if (e->answer == NULL) {
        run_overdue(e);
    } else {
        enum leftover left = cancelled_look(e);
        if (left == LEFT_NOTHING)
            place_hear_kept(e->place, e);
        else
            answer_wait(e, left);
    }
}

/* Runs that join meanwhile go to the front of the list. */
void place_runs_due(struct place *p, int64_t now_ms)
{
    struct pool_run *e, *next;
    for (e = p->run; e != NULL && p->state == PLACE_BUSY; e = next) {
        next = e->next;
        if (e->due_ms <= now_ms)
            run_due(e, now_ms);
    }
    if (p->state != PLACE_BUSY)
        return;
    int64_t due_ms = INT64_MAX;
    for (e = p->run; e != NULL; e = e->next)
        if (e->due_ms < due_ms)
            due_ms = e->due_ms;
    place_set_due(p, due_ms);
}
