/* SPDX-License-Identifier: MIT */
/* stint_act: changes all tasks that a search finds. It reads a page, then
 * changes its tasks by many short calls at once, so that other clients get
 * their turn. The scripts decide about tasks whose state has changed.
 *
 * A change has up to three phases:
 * - The first prepares. Stopping, deleting or disabling a task may release or
 *   fail tasks that wait for it. So these changes doom all tasks that wait
 *   (postpone_task.lua). If the program dies then, these tasks run up to
 *   POSTPONE_MS later. Enabling begins with the tasks that keep their place at a
 *   limit: the walk meets the others in their order.
 * - The walk goes through the sets of tasks, and misses some that move.
 * - The sweep goes through all records, and misses none. It also changes the
 *   doomed tasks that fit no more, and releases those that a requeue has held.
 *   And it reports the tasks that cannot be changed because a worker has them.
 *
 * A deletion by status leaves the ended tasks that something needs, and one by kind
 * the QUEUED ones (lua/features/needs.lua). The sweep tries them again and counts
 * them, as the walk may have deleted what needed them.
 *
 * All steps have one mark, which the cursor carries. By the mark, the scripts
 * change no task twice: see change_mark and requeue.h. */
#include "change_matching.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "change_task.h"
#include "err.h"
#include "handle/parts.h"
#include "links/parents.h"
#include "look/status.h"
#include "requeue.h"
#include "requeue_children.h"
#include "sized.h"

#define ACT_MAX      500
#define ORDERED_MAX  10000  /* The most tasks of a page whose order matters. */
#define ORDERED_SCAN 100000 /* how many such a page looks at */
#define FLIGHT       100    /* calls at once */
/* How often it asks whether another part needs a task. */
#define ASKS_MAX      3
#define READERS_STEPS 10000 /* calls that check the dependents of one task */

/* The phases that are described above. The cursor has the number. */
enum act_phase { PHASE_FIRST, PHASE_WALK = 2, PHASE_SWEEP };

struct act_task {
    group_name group;
    char id[STINT_ID_LEN + 1];
    const char *kind; /* NULL if it has none, or is counted already */
    int is_spared;    /* It is deleted only if nothing needs it. */
    int is_by_kind;   /* It is deleted only while it is QUEUED. */
    /* The rest is for a requeue. */
    int follows;       /* It is requeued after its parents. */
    int is_held;       /* It is requeued already, and has to be released. */
    int is_incomplete; /* see requeue_note_incomplete */
    int64_t order[REQUEUE_ORDER_LEN];
    struct client_answer answer;
};

struct acting {
    struct change_order order;
    enum act_phase phase;
    int64_t began_ms; /* when the first step began, by Redis's clock */
    struct stint_act_options o;
    const struct group_list *groups; /* NULL means those of the filter. */
    struct stint_acted sum;
    struct search q;
    char how[48]; /* the `how` of the search */
    struct act_task *tasks;
    size_t n, room, most;
    json_t *fates;           /* see requeue_children.h */
    struct stint_err broken; /* why the page could not be collected */
    int is_under_way;        /* This step or an earlier one has read a page. */
};

static int act_is(const struct acting *a, enum change_id id)
{
    return a->order.change->id == id;
}

static int act_dooms(const struct acting *a)
{
    return a->order.change->postpones != NULL;
}

static int act_is_dooming(const struct acting *a)
{
    return a->phase == PHASE_FIRST && act_dooms(a);
}

/* Returns 1 if no further phase follows. */
static int act_is_last(const struct acting *a)
{
    return a->phase == PHASE_SWEEP || a->q.is_exact || a->o.dry_run ||
           a->o.dependents;
}

static int64_t act_doom_ms(const struct acting *a)
{
    return a->began_ms + POSTPONE_MS;
}

/* Returns 1 if an earlier phase has doomed or held the task. */
static int act_has_marked(const struct task_state *st, void *arg)
{
    const struct acting *a = arg;
    return act_is(a, CHANGE_REQUEUE)
               ? st->lenient != 0 && requeue_has_marked(&a->order, st)
               : act_dooms(a) && st->doomed_ms == act_doom_ms(a);
}

/* Returns 1 if the task is not yet as the change would make it. The sweep
 * leaves out what the walk has met, even if the task looks as it did before. */
static int act_is_due(const struct acting *a, const struct stint_status *t)
{
    const struct task_state *st = a->q.st;
    int is_sweep = a->phase == PHASE_SWEEP;
    /* A bulk change that died has left this task doomed. Disabled tasks may be
     * ahead of it at a limit, so the walk enables those first. */
    if (act_is(a, CHANGE_ENABLE) && !st->disabled && st->waits == 0 &&
        st->n_limits > 0 && st->doomed_ms > a->q.now_ms)
        return is_sweep || a->q.is_exact || a->o.dry_run;
    if (change_skips(a->order.change, t))
        return 0;
    /* The script will refuse a task that a worker has. The run may be over before
     * the sweep, so only the last phase tries such a task. */
    if (strstr(a->order.change->busy, t->status) != NULL &&
        (a->o.dry_run || !(is_sweep || a->q.is_exact)))
        return 0;
    int has_run_since = st->start_ms > a->began_ms;
    switch (a->order.change->id) {
    case CHANGE_REQUEUE: /* A workflow that it has requeued may run children. */
        return !requeue_has_marked(&a->order, st) &&
               !(strcmp(t->status, "COMPLETED") == 0 &&
                 st->stop_ms > a->began_ms && st->stop_ms <= a->q.now_ms);
    case CHANGE_STOP: return !(is_sweep && st->stopping);
    case CHANGE_STOP_RUN: return !(is_sweep && (st->stopping || has_run_since));
    case CHANGE_RUN_NOW:
        return !(is_sweep && (st->waits > 0 || has_run_since ||
                              (strcmp(t->status, "QUEUED") == 0 &&
                               st->next_ms <= a->q.now_ms)));
    case CHANGE_PRIORITY: return t->priority != a->o.priority;
    default: return 1;
    }
}

/* Returns 1 if the first phase has to prepare this task. */
static int act_prepares(const struct acting *a, const struct task_state *st)
{
    if (act_is(a, CHANGE_ENABLE))
        return st->keeps != 0;
    return st->waits > 0 ? a->order.change->frees
                         : st->n_limits > 0 && st->slot_ms == 0;
}

/* A limit may promise an order, and a page is what can be sorted. So the page of
 * a requeue grows when it meets a task with limits. */
static void act_note_order(struct acting *a, struct act_task *t)
{
    const struct task_state *st = a->q.st;
    requeue_order_read(t->order, st);
    if (st->n_limits > 0) {
        a->most = ORDERED_MAX;
        a->q.o.scan = a->q.o.scan > ORDERED_SCAN ? a->q.o.scan : ORDERED_SCAN;
    }
}

/* Returns 1 if the filter's id ends within a number of this id, as order-1 does
 * in order-10. */
static int cuts_number(const char *beginning, const char *id)
{
    size_t n = strlen(beginning);
    return n > 0 && strlen(id) > n && strspn(id + n - 1, "0123456789") > 1;
}

/* Returns 1 if a requeue leaves out the child of a workflow. The sweep meets such
 * a task again, so only the last phase counts it. */
static int act_leaves_child(struct acting *a)
{
    const struct requeueing q = {.s = a->q.s,
                                 .order = &a->order,
                                 .search = &a->q,
                                 .fates = a->fates,
                                 .skips_lone = a->o.skip_lone_children != 0};
    int fate = requeue_child_fate(&q, a->q.record, &a->broken);
    a->sum.lone_children +=
        fate == CHILD_LONE && (!q.skips_lone || act_is_last(a));
    return fate < 0 || requeue_skips(&q, fate);
}

/* This stint_list_fn adds a task to the page. The copies of a broadcast are not
 * changed one by one. A task that is named by its id needs only one phase,
 * because no other task of this change waits for it. */
static int act_collect(const struct stint_status *t, void *arg)
{
    struct acting *a = arg;
    const struct task_state *st = a->q.st;
    if (a->q.is_exact)
        a->phase = PHASE_WALK;
    if (cuts_number(a->q.f.id, t->id)) { /* Only the walk meets all tasks. */
        a->sum.left_by_number += a->phase == PHASE_WALK &&
                                 strchr(t->id, '@') == NULL &&
                                 !change_skips(a->order.change, t);
        return 0;
    }
    int is_marked = act_has_marked(st, a);
    if (strchr(t->id, '@') != NULL ||
        (a->phase == PHASE_FIRST && (is_marked || !act_prepares(a, st))) ||
        !((a->phase == PHASE_SWEEP && is_marked) || act_is_due(a, t)))
        return 0;
    if (act_is(a, CHANGE_REQUEUE) && !is_marked && act_leaves_child(a))
        return a->broken.code != STINT_OK;
    if (ARRAY_RESERVE(&a->tasks, &a->room, a->n + 1))
        return err_set(&a->broken, STINT_NOMEM, "out of memory");
    if (a->o.on_found != NULL && a->phase != PHASE_FIRST &&
        !(is_marked && act_is(a, CHANGE_REQUEUE)))
        a->o.on_found(t, a->o.arg);
    struct act_task *to = &a->tasks[a->n++];
    *to = (struct act_task){.kind = is_marked ? NULL : t->kind};
    snprintf(to->group, sizeof(to->group), "%s", t->group_name);
    snprintf(to->id, sizeof(to->id), "%s", t->id);
    if (act_is(a, CHANGE_DELETE)) {
        int is_queued = strcmp(t->status, "QUEUED") == 0;
        to->is_by_kind = is_queued && a->q.f.kinds[0] != '\0';
        to->is_spared = is_queued ? to->is_by_kind : a->q.o.status != NULL;
    }
    if (act_is(a, CHANGE_REQUEUE) && a->o.dry_run) {
        a->sum.kept_failures += !a->o.reset && st->steps > 0 &&
                                strcmp(t->status, "COMPLETED") != 0 &&
                                strstr(a->q.record, " met=") != NULL;
    } else if (act_is(a, CHANGE_REQUEUE)) {
        to->is_held = is_marked;
        to->is_incomplete = strcmp(t->status, "COMPLETED") != 0;
        to->follows = is_marked || st->parents > 0;
        act_note_order(a, to);
    }
    return a->n >= a->most;
}

/* ---- The calls --------------------------------------------------------------- */

/* Fills the arguments, which the caller closes. Returns the script. */
static enum script_id act_args(const struct acting *a, const struct act_task *t,
                               struct args *args)
{
    if (!act_is_dooming(a)) {
        change_args(&a->order, t->id, args);
        if (act_is(a, CHANGE_REQUEUE))
            requeue_add_rule(&a->order, t->is_incomplete, args);
        if (t->is_spared)
            args_add_str(args, a->o.dry_run ? "dry" : "unneeded");
        if (t->is_by_kind)
            args_add_str(args, "queued");
        return a->order.change->script;
    }
    args_init(args);
    args_add_str(args, t->id);
    args_add_i64(args, act_doom_ms(a));
    args_add_str(args, a->order.change->postpones);
    if (t->is_by_kind)
        args_add_str(args, "unneeded");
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

/* Repeats a call whose outcome is unknown. Returns -1 if Redis is lost, so that
 * the other calls need no try. */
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

/* Counts the outcome for one task. Dooming fails only if the task has changed
 * meanwhile. If another task has its unique key, the walk has reported that
 * already. */
static void act_count(struct acting *a, const char *group, const char *id,
                      const struct stint_err *why)
{
    if (act_is_dooming(a) ||
        (a->phase == PHASE_SWEEP && why != NULL && why->code == STINT_EXISTS))
        return;
    a->sum.matched++;
    a->sum.done += why == NULL && !a->o.dry_run;
    a->sum.failed += why != NULL;
    if (a->o.on_task != NULL)
        a->o.on_task(group, id, why, a->o.arg);
}

static void act_tell(struct acting *a, const struct act_task *t)
{
    if (a->o.on_kind != NULL && t->kind != NULL && !t->answer.err.code)
        a->o.on_kind(t->kind, 1, a->o.arg);
    size_t kept_len = 0;
    if (act_is(a, CHANGE_REQUEUE) && t->answer.reply != NULL)
        reply_str(t->answer.reply, 3, &kept_len);
    a->sum.kept_failures += kept_len > 0;
    act_count(a, t->group, t->id, t->answer.err.code ? &t->answer.err : NULL);
}

static int act_has_heard(const struct act_task *t, const char *verdict)
{
    size_t len;
    return t->answer.reply != NULL &&
           strcmp(reply_str(t->answer.reply, 1, &len), verdict) == 0;
}

/* Repeats a deletion until it is known whether something needs the task. Only the
 * last phase waits for other parts: the walk has asked them about all tasks. */
static int act_settle_need(struct acting *a, struct act_task *t, int is_last,
                           struct stint_err *err)
{
    for (int asks = 0, steps = 0; steps < READERS_STEPS; steps++) {
        group_name part;
        parts_route(a->q.s, t->group, t->id, part);
        if (act_has_heard(t, "ASKED") && is_last && asks++ < ASKS_MAX)
            parents_deliver(a->q.s, part);
        else if (!act_has_heard(t, "MORE"))
            break;
        client_reply_free(t->answer.reply);
        if (act_again(a, t, err))
            return -1;
    }
    return 0;
}

/* Changes n tasks with calls that are under way at once. */
static int act_flight(struct acting *a, struct act_task *t, size_t n,
                      struct stint_err *err)
{
    int rc = 0;
    int is_last = act_is_last(a);
    for (size_t i = 0; i < n; i++)
        act_send(a, &t[i]);
    a->q.s->store->ops->wait(a->q.s->store);
    for (size_t i = 0; i < n; i++) {
        /* If this change has reached the task before, it has counted it, too. */
        int has_met = act_has_heard(&t[i], "AGAIN");
        if (rc == 0 && t[i].answer.reply == NULL &&
            client_may_retry(t[i].answer.err.code))
            rc = act_again(a, &t[i], err);
        if (rc == 0 && t[i].is_spared)
            rc = act_settle_need(a, &t[i], is_last, err);
        if (t[i].is_spared && t[i].answer.reply != NULL &&
            !act_has_heard(&t[i], "OK"))
            a->sum.needed += is_last && !act_has_heard(&t[i], "LEFT");
        else if (rc == 0 && !has_met)
            act_tell(a, &t[i]);
        client_reply_free(t[i].answer.reply);
    }
    return rc;
}

/* Sorts the tasks of a requeue as they were queued. */
static int act_compare(const void *a, const void *b)
{
    const struct act_task *x = a, *y = b;
    int rc = requeue_order_compare(x->order, y->order);
    return rc ? rc : strcmp(x->id, y->id);
}

static void act_on_chosen(const struct stint_requeued *t, void *arg)
{
    struct acting *a = arg;
    a->sum.kept_failures += t->kept_failure != NULL;
    act_count(a, t->group_name, t->id, t->why);
}

/* A refused ancestor is tried again with the descendants of each page. Only its own
 * page counts it. */
static void act_on_requeued(const struct stint_requeued *t, void *arg)
{
    struct acting *a = arg;
    int counts = t->why == NULL || t->why->code != STINT_EXISTS;
    for (size_t i = 0; i < a->n && !counts; i++)
        counts = strcmp(a->tasks[i].id, t->id) == 0 &&
                 strcmp(a->tasks[i].group, t->group_name) == 0;
    if (counts)
        act_on_chosen(t, a);
}

static void act_ref(const struct acting *a, size_t i,
                    char ref[static TASK_REF_CAP])
{
    group_name part;
    parts_route(a->q.s, a->tasks[i].group, a->tasks[i].id, part);
    requeue_join(ref, part, a->tasks[i].id);
}

/* Returns 1 if the task was requeued as an ancestor of an earlier one of the
 * page. */
static int act_has_seen(const struct acting *a, const struct requeueing *q,
                        size_t i)
{
    char ref[TASK_REF_CAP];
    if (json_object_size(q->seen) == 0)
        return 0;
    act_ref(a, i, ref);
    return json_object_get(q->seen, ref) != NULL;
}

/* Tells the children and the batch of task i if its requeue was refused. */
static int act_note_refusal(struct acting *a, struct requeueing *q, size_t i,
                            struct stint_err *err)
{
    char ref[TASK_REF_CAP];
    if (!act_is(a, CHANGE_REQUEUE) ||
        a->tasks[i].answer.err.code != STINT_EXISTS)
        return 0;
    act_ref(a, i, ref);
    if (json_object_set_new_nocheck(q->seen, ref, json_false()))
        return err_set(err, STINT_NOMEM, "out of memory");
    return requeue_tell_refusal(a->q.s, &a->order, ref, err);
}

/* Requeues task i after its parents, or releases it. */
static int act_follow(struct acting *a, struct requeueing *q, size_t i,
                      struct stint_err *err)
{
    char ref[TASK_REF_CAP];
    act_ref(a, i, ref);
    if (a->tasks[i].is_held)
        return requeue_release(a->q.s, &a->order, ref, err);
    if (a->tasks[i].is_incomplete && requeue_note_incomplete(q, ref, err))
        return -1;
    return requeue_with_ancestors(q, ref, err);
}

/* Changes the tasks of the page in their order. */
static int act_all(struct acting *a, struct stint_err *err)
{
    struct requeueing q = {.s = a->q.s,
                           .order = &a->order,
                           .search = &a->q,
                           .seen = json_object(),
                           .incomplete = json_object(),
                           .fates = a->fates,
                           .skips_lone = a->o.skip_lone_children != 0,
                           .fn = act_on_requeued,
                           .arg = a};
    int rc = 0;
    if (act_is(a, CHANGE_REQUEUE) && !a->o.dry_run && a->n > 1)
        qsort(a->tasks, a->n, sizeof(*a->tasks), act_compare);
    for (size_t i = 0, n; i < a->n && rc == 0; i += n) {
        n = 1;
        if (a->o.dry_run && !a->tasks[i].is_spared) {
            act_tell(a, &a->tasks[i]);
        } else if (a->tasks[i].follows) {
            rc = act_follow(a, &q, i, err);
        } else if (!act_has_seen(a, &q, i)) {
            while (n < FLIGHT && i + n < a->n && !a->tasks[i + n].follows &&
                   (!a->o.dry_run || a->tasks[i + n].is_spared) &&
                   !act_has_seen(a, &q, i + n))
                n++;
            rc = act_flight(a, &a->tasks[i], n, err);
            for (size_t k = 0; k < n && rc == 0; k++)
                rc = act_note_refusal(a, &q, i + k, err);
        }
    }
    json_decref(q.seen);
    json_decref(q.incomplete);
    return rc;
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
                       "dependents: applies only to the action requeue");
    if (a->o.skip_lone_children && change->id != CHANGE_REQUEUE)
        return err_set(
            err, STINT_INVALID,
            "skip_lone_children: applies only to the action requeue");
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

/* This character begins our part of the cursor, which stands before that of the
 * search. No group's name begins with it. */
#define MARK '@'

/* Reads what act_cursor wrote. Returns the cursor of the search. */
static const char *act_resume(struct acting *a)
{
    const char *at = a->o.cursor;
    char *end;
    a->phase = PHASE_WALK;
    if ((act_dooms(a) || act_is(a, CHANGE_ENABLE)) && !a->o.dry_run &&
        (at == NULL || *at == '\0'))
        a->phase = PHASE_FIRST;
    if (at == NULL || *at != MARK || at[1] < '0' || at[1] > '3')
        return at;
    a->is_under_way = 1;
    a->phase = at[1] == '1' ? PHASE_WALK : (enum act_phase)(at[1] - '0');
    int64_t mark = strtoll(at + 2, &end, 10) & 0xffffffffffff;
    snprintf(a->order.mark, sizeof(a->order.mark), "%" PRId64, mark);
    if (*end == '.')
        a->began_ms = strtoll(end + 1, &end, 10) & 0xffffffffffff;
    return *end == MARK ? end + 1 : at;
}

/* Returns the cursor for the next step, or NULL without memory. */
static char *act_cursor(const struct acting *a)
{
    char text[SEARCH_CURSOR_CAP + 48];
    snprintf(text, sizeof(text), "%c%d%s.%" PRId64 "%c%s", MARK, (int)a->phase,
             a->order.mark, a->began_ms, MARK, a->q.cursor);
    return strdup(text);
}

/* Sets the search's mode for the present phase. */
static void act_aim(struct acting *a)
{
    struct search_filter waiting = a->q.f;
    if (a->phase == PHASE_FIRST && !search_filter_narrow(&waiting, "QUEUED"))
        a->phase = PHASE_WALK;
    if (a->phase == PHASE_FIRST) {
        a->q.f = waiting;
        a->q.how = act_dooms(a) ? " WAITING" : NULL;
    } else if (a->phase == PHASE_WALK) {
        a->q.how = act_is(a, CHANGE_REQUEUE) ? " OLDEST" : NULL;
    } else {
        if (act_is(a, CHANGE_REQUEUE))
            snprintf(a->how, sizeof(a->how), " RECORDS lenient=%s",
                     a->order.mark);
        else
            snprintf(a->how, sizeof(a->how), " RECORDS doomed=%" PRId64,
                     act_dooms(a) ? act_doom_ms(a) : 0);
        a->q.how = a->how;
        a->q.is_marked = act_has_marked;
    }
}

static int act_open(struct acting *a, stint *s, const char *cursor,
                    struct stint_err *err)
{
    struct stint_search_options f = STINT_SEARCH_OPTIONS_INIT;
    /* A filter of zeros would match every task. */
    if ((a->o.filter != NULL &&
         sized_check(a->o.filter, "stint_search_options", err)) ||
        sized_read(&f, a->o.filter, "stint_search_options", err))
        return -1;
    const char *empty = search_filter_empty(&f);
    if (empty != NULL && change_destroys(a->order.change))
        return err_set(err, STINT_INVALID,
                       "%s: has no value, and would match every task", empty);
    f.limit = 0;
    f.cursor = cursor;
    if (search_open(&a->q, s, &f, act_collect, a, err))
        return -1;
    a->q.groups = a->groups;
    struct search_filter changeable = a->q.f;
    if (!search_filter_narrow(&changeable, a->order.change->states))
        return err_set(err, STINT_INVALID,
                       "status: %s is for tasks that are "
                       "%s",
                       a->order.change->name, a->order.change->states);
    char states[sizeof(a->q.f.states)];
    snprintf(states, sizeof(states), "%s %s", a->order.change->states,
             a->order.change->busy);
    search_filter_narrow(&a->q.f, states);
    /* Earlier phases of this step have used up a part of the scan. */
    if (a->q.o.scan > a->sum.scanned)
        a->q.o.scan -= a->sum.scanned;
    a->q.is_prefix = a->is_under_way;
    a->most = a->o.limit - (a->o.dependents ? 0 : a->sum.matched);
    act_aim(a);
    if (a->began_ms == 0)
        a->began_ms = client_redis_now_ms(s, err);
    return a->began_ms < 0 ? -1 : 0;
}

/* Returns 1 if the error is to be reported later. Groups of a cluster that are
 * away are reported after all others are done. */
static int is_for_later(const struct acting *a, const struct stint_err *why)
{
    return a->phase == PHASE_FIRST && store_is_cluster(a->q.s->store) &&
           (why->code == STINT_UNREACHABLE || why->code == STINT_UNKNOWN);
}

/* Finds the tasks of a page. Returns -1 after an error. If only the search has
 * failed, it returns 1 and sets `missing`, and the page may have some tasks. */
static int act_find(struct acting *a, stint *s, const char *cursor,
                    struct stint_err *missing, struct stint_err *err)
{
    a->n = 0;
    if (act_open(a, s, cursor, err))
        return -1;
    int rc = search_page(&a->q, missing);
    /* The filter is the id of a task, and the first phase has left that task out
     * because it is not QUEUED. Such a task needs only the walk. */
    if (rc == 0 && a->q.is_exact && a->phase == PHASE_FIRST) {
        a->phase = PHASE_WALK;
        if (act_open(a, s, cursor, err))
            return -1;
        rc = search_page(&a->q, missing);
    }
    a->is_under_way = 1;
    if (a->broken.code != STINT_OK)
        return err_set(err, a->broken.code, "%s", a->broken.text);
    return rc != 0;
}

/* Does one page of a phase. Returns -1 after an error. If only the search has
 * failed, it changes the tasks that were found, sets err and returns 1. */
static int act_page(struct acting *a, stint *s, const char *cursor,
                    struct stint_err *err)
{
    struct stint_err missing = {0};
    int found = act_find(a, s, cursor, &missing, err);
    if (found < 0)
        return -1;
    a->sum.scanned += a->q.scanned;
    a->order.holds = a->phase == PHASE_WALK && !a->q.is_exact;
    if (act_all(a, err))
        return -1;
    if (found == 0 || is_for_later(a, &missing))
        return 0;
    err_set(err, missing.code, "%s", missing.text);
    return 1;
}

/* Returns 1 if there is more to do. */
static int act_goes_on(struct acting *a)
{
    if (a->q.is_exact)
        return 0;
    if (a->q.cursor[0] != '\0')
        return 1;
    if (a->phase == PHASE_SWEEP || a->o.dry_run)
        return 0;
    a->phase = a->phase == PHASE_FIRST ? PHASE_WALK : PHASE_SWEEP;
    return 1;
}

/* ---- With dependents ---------------------------------------------------------- */

/* Adds all tasks that fit to q->chosen. */
static int act_choose(struct acting *a, stint *s, struct requeueing *q,
                      struct stint_err *err)
{
    char at[SEARCH_CURSOR_CAP] = "", ref[TASK_REF_CAP];
    uint64_t scanned = 0;
    a->phase = PHASE_WALK;
    do {
        if (act_find(a, s, at, err, err))
            return -1;
        scanned += a->q.scanned;
        if (a->n > 1)
            qsort(a->tasks, a->n, sizeof(*a->tasks), act_compare);
        for (size_t i = 0; i < a->n; i++) {
            act_ref(a, i, ref);
            if (json_object_set_new_nocheck(q->chosen, ref, json_false()))
                return err_set(err, STINT_NOMEM, "out of memory");
            if (a->tasks[i].is_incomplete &&
                requeue_note_incomplete(q, ref, err))
                return -1;
        }
        if (json_object_size(q->chosen) > REQUEUE_CHOSEN_MAX)
            return err_set(err, STINT_TOO_BIG,
                           "over %d tasks match: narrow the filter, or leave "
                           "out dependents",
                           REQUEUE_CHOSEN_MAX);
        memcpy(at, a->q.cursor, sizeof(at));
    } while (*at != '\0');
    a->sum.scanned = scanned;
    return 0;
}

/* Does the whole change in one step, because a dependent may have ancestors on
 * any page. */
static int act_with_dependents(struct acting *a, stint *s,
                               struct stint_err *err)
{
    struct requeueing q = {.s = s,
                           .order = &a->order,
                           .chosen = json_object(),
                           .seen = json_object(),
                           .incomplete = json_object(),
                           .fates = a->fates,
                           .fn = act_on_chosen,
                           .arg = a};
    unsigned dry = a->o.dry_run ? STINT_REQUEUE_DRY_RUN : 0u;
    int rc = act_choose(a, s, &q, err);
    a->order.holds = 1;
    if (rc == 0)
        rc = requeue_chosen(&q, STINT_REQUEUE_DEPENDENTS | dry, err);
    json_decref(q.chosen);
    json_decref(q.seen);
    json_decref(q.incomplete);
    return rc;
}

int act_in_groups(stint *s, const struct stint_act_options *o,
                  const struct group_list *groups, struct stint_acted *acted,
                  char **cursor, struct stint_err *err)
{
    *cursor = NULL;
    if (acted != NULL && sized_check(acted, "stint_acted", err))
        return -1;
    struct acting a = {
        .groups = groups, .sum = STINT_ACTED_INIT, .fates = json_object()};
    int rc = act_read(&a, o, err), begins = !a.o.dependents, more = 0;
    if (rc == 0 && a.o.dependents)
        rc = act_with_dependents(&a, s, err);
    for (const char *at = rc == 0 ? act_resume(&a) : NULL; rc == 0 && begins;
         at = NULL) {
        rc = act_page(&a, s, at, err);
        more = rc == 0 && act_goes_on(&a);
        /* The next phase begins at once if the step has room. */
        begins = more && a.q.cursor[0] == '\0' && a.q.scanned < a.q.o.scan &&
                 a.sum.matched < a.o.limit;
    }
    if (more && (*cursor = act_cursor(&a)) == NULL)
        rc = err_set(err, STINT_NOMEM, "out of memory");
    sized_write(acted, &a.sum);
    json_decref(a.fates);
    free(a.tasks);
    return rc ? -1 : 0;
}

int stint_act(stint *s, const struct stint_act_options *o,
              struct stint_acted *acted, char **cursor, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || o == NULL || cursor == NULL)
        return err_null(err, "s, o, cursor");
    return act_in_groups(s, o, NULL, acted, cursor, err);
}
