/* SPDX-License-Identifier: MIT */
/* stint_act: changes all tasks that a search finds. It reads a page, then
 * changes its tasks by many short calls at once, so that other clients get
 * their turn. The cursor is a score and an id, so tasks may leave or move
 * meanwhile. The scripts decide about tasks whose state has changed.
 *
 * Stopping or deleting a task may release tasks that depend on it. These must
 * not run if they are to be stopped, too. So these two changes have three
 * phases: postpone all tasks that wait for others, change these, then change
 * all others. If the program dies in between, the postponed tasks run up to
 * POSTPONE_MS later.
 *
 * All steps of a requeue have one mark, which the cursor carries: see requeue.h. */
#include "change_task.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "parts.h"
#include "requeue.h"
#include "search.h"
#include "sized.h"
#include "status.h"

#define ACT_MAX     500
#define FLIGHT      100    /* calls at once */
#define POSTPONE_MS 600000 /* the other phases may take so long */

/* See above. Changes that free no tasks have PHASE_ALL only. */
enum act_phase { PHASE_POSTPONE, PHASE_WAITING, PHASE_ALL };

struct act_task {
    group_name group;
    char id[STINT_ID_LEN + 1];
    int64_t born_us; /* 0: it does not wait for others */
    int follows;     /* it is requeued after its parents */
    struct client_answer answer;
};

struct acting {
    struct change_order order;
    enum act_phase phase;
    int64_t postponed_ms; /* until when; 0: no task was found that waits */
    struct stint_act_options o;
    struct stint_acted sum;
    struct search q;
    struct act_task *tasks;
    size_t n;
};

/* Is the task not yet as the change would make it? */
static int act_is_due(const struct acting *a, const struct stint_status *t)
{
    switch (a->order.change->id) {
    case CHANGE_REQUEUE: return !requeue_has_marked(&a->order, a->q.st);
    case CHANGE_ENABLE: return t->disabled;
    case CHANGE_DISABLE:
    case CHANGE_RUN_NOW: return !t->disabled;
    case CHANGE_PRIORITY: return t->priority != a->o.priority;
    default: return 1;
    }
}

/* For its parents, or for the slots of its limits. */
static int waits_for_others(const struct task_state *st)
{
    return st->waits > 0 || (st->n_limits > 0 && st->slot_ms == 0);
}

/* A stint_list_fn. Parts of a broadcast are not changed one by one. */
static int act_collect(const struct stint_status *t, void *arg)
{
    struct acting *a = arg;
    if (strchr(t->id, '@') != NULL ||
        (a->phase != PHASE_ALL && !waits_for_others(a->q.st)) ||
        (a->phase == PHASE_POSTPONE && a->postponed_ms != 0 &&
         t->next_run_time_ms >= a->postponed_ms) ||
        !act_is_due(a, t))
        return 0;
    struct act_task *to = &a->tasks[a->n++];
    snprintf(to->group, sizeof(to->group), "%s", t->group_name);
    snprintf(to->id, sizeof(to->id), "%s", t->id);
    to->born_us = a->q.st->born_us;
    to->follows = a->order.change->id == CHANGE_REQUEUE && !a->o.dry_run &&
                  a->q.st->parents > 0;
    return a->n == a->o.limit;
}

/* ---- The calls --------------------------------------------------------------- */

/* Fills the arguments; args_close them. Returns the script. */
static enum script_id act_args(const struct acting *a, const struct act_task *t,
                               struct args *args)
{
    if (a->phase != PHASE_POSTPONE) {
        change_args(&a->order, t->id, args);
        return a->order.change->script;
    }
    args_init(args);
    args_add_str(args, t->id);
    args_add_i64(args, a->postponed_ms);
    return SCRIPT_POSTPONE_TASK;
}

static void act_send(struct acting *a, struct act_task *t)
{
    group_name part;
    struct args args;
    parts_route(a->q.s, t->group, t->id, part);
    enum script_id script = act_args(a, t, &args);
    script_call(&a->q.s->caller, script, part, &args, client_keep, &t->answer);
    args_close(&args);
}

/* Repeats a call whose outcome is unknown. -1: Redis is lost, so the others
 * need no try. */
static int act_again(struct acting *a, struct act_task *t,
                     struct stint_err *err)
{
    group_name part;
    struct args args;
    struct stint_err why = {0};
    parts_route(a->q.s, t->group, t->id, part);
    enum script_id script = act_args(a, t, &args);
    t->answer = (struct client_answer){0};
    t->answer.reply = client_call(a->q.s, script, part, &args, &why);
    args_close(&args);
    if (t->answer.reply == NULL && client_may_retry(why.code))
        return err_set(err, why.code, "%s", why.text);
    if (!change_is_done(a->order.change, &why))
        t->answer.err = why;
    return 0;
}

static void act_tell(struct acting *a, const struct act_task *t)
{
    const struct stint_err *why = t->answer.err.code ? &t->answer.err : NULL;
    if (a->phase == PHASE_POSTPONE)
        return; /* it fails only if the task has changed meanwhile */
    a->sum.done += why == NULL && !a->o.dry_run;
    a->sum.failed += why != NULL;
    if (a->o.on_task != NULL)
        a->o.on_task(t->group, t->id, why, a->o.arg);
}

/* n of them at once. */
static int act_flight(struct acting *a, struct act_task *t, size_t n,
                      struct stint_err *err)
{
    int rc = 0;
    for (size_t i = 0; i < n; i++)
        act_send(a, &t[i]);
    a->q.s->store->ops->wait(a->q.s->store);
    for (size_t i = 0; i < n; i++) {
        if (rc == 0 && t[i].answer.reply == NULL &&
            client_may_retry(t[i].answer.err.code))
            rc = act_again(a, &t[i], err);
        if (rc == 0)
            act_tell(a, &t[i]);
        client_reply_free(t[i].answer.reply);
    }
    return rc;
}

/* Sorts children before their parents: a parent that is stopped first would
 * fail them. */
static int act_compare(const void *a, const void *b)
{
    const struct act_task *x = a, *y = b;
    return x->born_us > y->born_us ? -1 : x->born_us < y->born_us;
}

static void act_on_requeued(const struct stint_requeued *t, void *arg)
{
    struct acting *a = arg;
    a->sum.matched++;
    a->sum.done += t->why == NULL && !a->o.dry_run;
    a->sum.failed += t->why != NULL;
    if (a->o.on_task != NULL)
        a->o.on_task(t->group_name, t->id, t->why, a->o.arg);
}

static void act_ref(const struct acting *a, size_t i,
                    char ref[static TASK_REF_CAP])
{
    group_name part;
    parts_route(a->q.s, a->tasks[i].group, a->tasks[i].id, part);
    requeue_join(ref, part, a->tasks[i].id);
}

/* Requeues the tasks from `first` on, which have parents. */
static int act_on_children(struct acting *a, size_t first,
                           struct stint_err *err)
{
    struct requeueing q = {.s = a->q.s,
                           .order = &a->order,
                           .search = &a->q,
                           .seen = json_object(),
                           .fn = act_on_requeued,
                           .arg = a};
    int rc = 0;
    for (size_t i = first; i < a->n && rc == 0; i++) {
        char ref[TASK_REF_CAP];
        act_ref(a, i, ref);
        rc = requeue_with_ancestors(&q, ref, err);
    }
    json_decref(q.seen);
    return rc;
}

/* Moves the tasks that follow to the end. Returns the number of the others. */
static size_t act_divide(struct acting *a)
{
    size_t n = 0;
    for (size_t i = 0; i < a->n; i++)
        if (!a->tasks[i].follows) {
            struct act_task t = a->tasks[i];
            a->tasks[i] = a->tasks[n];
            a->tasks[n++] = t;
        }
    return n;
}

static int act_all(struct acting *a, struct stint_err *err)
{
    int rc = 0;
    size_t n = act_divide(a);
    if (a->phase != PHASE_POSTPONE)
        a->sum.matched += n;
    if (a->phase == PHASE_WAITING)
        qsort(a->tasks, n, sizeof(*a->tasks), act_compare);
    for (size_t i = 0; i < n && a->o.dry_run; i++)
        act_tell(a, &a->tasks[i]);
    for (size_t i = 0; i < n && !a->o.dry_run && rc == 0; i += FLIGHT)
        rc = act_flight(a, &a->tasks[i], n - i < FLIGHT ? n - i : FLIGHT, err);
    return rc == 0 && n < a->n ? act_on_children(a, n, err) : rc;
}

/* ---- A step ------------------------------------------------------------------- */

static int act_read(struct acting *a, const struct stint_act_options *o,
                    struct stint_err *err)
{
    a->o = (struct stint_act_options)STINT_ACT_OPTIONS_INIT;
    if (sized_read(&a->o, o, "stint_act_options", err))
        return -1;
    const struct change *change = change_find(a->o.action);
    if (change == NULL)
        return err_set(err, STINT_INVALID, "action: must be " CHANGE_NAMES);
    if (a->o.dependents && change->id != CHANGE_REQUEUE)
        return err_set(err, STINT_INVALID,
                       "dependents: is for the action requeue");
    if (change_priority_check(a->o.priority, err))
        return -1;
    a->order = (struct change_order){
        .change = change, .priority = a->o.priority, .reset = a->o.reset};
    change_mark(&a->order);
    if (a->o.limit == 0 || a->o.limit > ACT_MAX)
        a->o.limit = ACT_MAX;
    return 0;
}

/* ---- Phases ------------------------------------------------------------------- */

/* No group begins so: our part of the cursor, then the search's. */
#define MARK '@'

/* Reads what act_cursor wrote. Returns the cursor of the search. */
static const char *act_resume(struct acting *a)
{
    const char *at = a->o.cursor;
    char *end;
    a->phase = PHASE_ALL;
    if (a->order.change->frees && !a->o.dry_run && (at == NULL || *at == '\0'))
        a->phase = PHASE_POSTPONE;
    if (at == NULL || *at != MARK || at[1] < '0' || at[1] > '2')
        return at;
    a->phase = (enum act_phase)(at[1] - '0');
    int64_t n = strtoll(at + 2, &end, 10);
    if (a->order.change->id == CHANGE_REQUEUE)
        snprintf(a->order.mark, sizeof(a->order.mark), "%" PRId64,
                 n & 0xffffffffffff);
    else
        a->postponed_ms = n;
    return *end == MARK ? end + 1 : at;
}

/* NULL: out of memory. */
static char *act_cursor(const struct acting *a)
{
    char text[SEARCH_CURSOR_CAP + 32];
    int64_t n = a->order.change->id == CHANGE_REQUEUE
                    ? strtoll(a->order.mark, NULL, 10)
                    : a->postponed_ms;
    if (a->phase == PHASE_ALL && n == 0 && a->q.cursor[0] != '\0')
        return strdup(a->q.cursor);
    snprintf(text, sizeof(text), "%c%d%" PRId64 "%c%s", MARK, (int)a->phase, n,
             MARK, a->q.cursor);
    return strdup(text);
}

static int act_open(struct acting *a, stint *s, const char *cursor,
                    struct stint_err *err)
{
    struct stint_search_options f = STINT_SEARCH_OPTIONS_INIT;
    if (sized_read(&f, a->o.filter, "stint_search_options", err))
        return -1;
    const char *empty = search_filter_empty(&f);
    if (empty != NULL)
        return err_set(err, STINT_INVALID,
                       "%s: has no value, and would match every task", empty);
    f.limit = 0;
    f.cursor = cursor;
    if (search_open(&a->q, s, &f, act_collect, a, err))
        return -1;
    if (!search_filter_narrow(&a->q.f, a->order.change->states))
        return err_set(err, STINT_INVALID,
                       "status: %s is for tasks that are "
                       "%s",
                       a->order.change->name, a->order.change->states);
    a->q.o.scan -= a->sum.scanned; /* by earlier phases of this call */
    struct search_filter waiting = a->q.f;
    if (!search_filter_narrow(&waiting, "QUEUED"))
        a->phase = PHASE_ALL;
    if (a->phase != PHASE_ALL) {
        a->q.f = waiting;
        strcat(a->q.f.states, " WAITING"); /* see lua/search.lua */
    }
    if (a->phase != PHASE_POSTPONE)
        a->q.f.postponed_ms = a->postponed_ms;
    return 0;
}

/* Groups of a cluster that are away are reported after all others are done. */
static int is_for_later(const struct acting *a, const struct stint_err *why)
{
    return a->phase != PHASE_ALL && store_is_cluster(a->q.s->store) &&
           (why->code == STINT_UNREACHABLE || why->code == STINT_UNKNOWN);
}

/* Does one page of a phase. -1: err; 1: err, but the tasks found are
 * changed. */
static int act_page(struct acting *a, stint *s, const char *cursor,
                    struct stint_err *err)
{
    struct stint_err missing = {0};
    a->n = 0;
    if (act_open(a, s, cursor, err))
        return -1;
    int found = search_page(&a->q, &missing);
    a->sum.scanned += a->q.scanned;
    if (a->phase == PHASE_POSTPONE && a->n > 0 && a->postponed_ms == 0) {
        int64_t now_ms = client_redis_now_ms(s, err);
        if (now_ms < 0)
            return -1;
        a->postponed_ms = now_ms + POSTPONE_MS;
    }
    if (act_all(a, err))
        return -1;
    if (found == 0 || is_for_later(a, &missing))
        return 0;
    err_set(err, missing.code, "%s", missing.text);
    return 1;
}

/* Is there more to do? */
static int act_goes_on(struct acting *a)
{
    if (a->q.cursor[0] != '\0')
        return 1;
    if (a->phase == PHASE_ALL)
        return 0;
    a->phase = a->postponed_ms == 0 ? PHASE_ALL : a->phase + 1;
    return 1;
}

/* ---- With dependents ---------------------------------------------------------- */

/* Adds all tasks that fit to `chosen`. */
static int act_choose(struct acting *a, stint *s, json_t *chosen,
                      struct stint_err *err)
{
    char at[SEARCH_CURSOR_CAP] = "", ref[TASK_REF_CAP];
    uint64_t scanned = 0;
    a->phase = PHASE_ALL;
    do {
        a->n = 0;
        if (act_open(a, s, at, err) || search_page(&a->q, err))
            return -1;
        scanned += a->q.scanned;
        for (size_t i = 0; i < a->n; i++) {
            act_ref(a, i, ref);
            if (json_object_set_new_nocheck(chosen, ref, json_false()))
                return err_set(err, STINT_NOMEM, "out of memory");
        }
        if (json_object_size(chosen) > REQUEUE_CHOSEN_MAX)
            return err_set(err, STINT_TOO_BIG,
                           "over %d tasks match: narrow the filter, or leave "
                           "out dependents",
                           REQUEUE_CHOSEN_MAX);
        memcpy(at, a->q.cursor, sizeof(at));
    } while (*at != '\0');
    a->sum.scanned = scanned;
    return 0;
}

/* Takes one step, as a dependent may have ancestors on any page. */
static int act_with_dependents(struct acting *a, stint *s,
                               struct stint_err *err)
{
    struct requeueing q = {.s = s,
                           .order = &a->order,
                           .chosen = json_object(),
                           .seen = json_object(),
                           .fn = act_on_requeued,
                           .arg = a};
    unsigned dry = a->o.dry_run ? STINT_REQUEUE_DRY_RUN : 0u;
    int rc = act_choose(a, s, q.chosen, err);
    if (rc == 0)
        rc = requeue_chosen(&q, STINT_REQUEUE_DEPENDENTS | dry, err);
    json_decref(q.chosen);
    json_decref(q.seen);
    return rc;
}

int stint_act(stint *s, const struct stint_act_options *o,
              struct stint_acted *acted, char **cursor, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || o == NULL || cursor == NULL)
        return err_null(err, "s, o, cursor");
    *cursor = NULL;
    if (acted != NULL && sized_check(acted, "stint_acted", err))
        return -1;
    struct acting a = {.sum = STINT_ACTED_INIT};
    int rc = act_read(&a, o, err), begins = !a.o.dependents, more = 0;
    if (rc == 0 && (a.tasks = calloc(a.o.limit, sizeof(*a.tasks))) == NULL)
        rc = err_set(err, STINT_NOMEM, "out of memory");
    if (rc == 0 && a.o.dependents)
        rc = act_with_dependents(&a, s, err);
    for (const char *at = rc == 0 ? act_resume(&a) : NULL; rc == 0 && begins;
         at = NULL) {
        rc = act_page(&a, s, at, err);
        more = rc >= 0 && act_goes_on(&a);
        /* Go on if the phase had nothing to do. */
        begins = more && a.n == 0 && a.q.cursor[0] == '\0' &&
                 a.q.scanned < a.q.o.scan;
    }
    if (more && (*cursor = act_cursor(&a)) == NULL)
        rc = err_set(err, STINT_NOMEM, "out of memory");
    sized_write(acted, &a.sum);
    free(a.tasks);
    return rc ? -1 : 0;
}
