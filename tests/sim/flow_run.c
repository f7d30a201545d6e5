/* SPDX-License-Identifier: MIT */
/* The function of a workflow. It runs on a client's fiber, and does what the
 * packages for Python and Node.js do: it sends its steps through its worker, and
 * queues its children with the library. A call of the library goes on when the run
 * has been killed, so children may come from a run that has lost its task.
 *
 * Half of the functions have branches that run at once. These take turns on the
 * one fiber, and a step may begin long before it is sent.
 *
 * A run that still has its task must see the values that flow_journal.c knows,
 * and must not repeat a step that has ended. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "run/step_ask.h"
#include "sim_client.h"

enum line_kind { LINE_STEP, LINE_SLEEP, LINE_SIGNAL, LINE_CALL };

/* One line of the function. */
struct line {
    enum line_kind kind;
    char name[FLOW_NAME_CAP];
    int64_t ms;      /* of a sleep, or a deadline; -1: there is none */
    int n_children;  /* of a call */
    int is_caught;   /* the function goes on if the step fails */
    int is_shaky;    /* the step fails more often than not */
    int is_any;      /* the wait takes another name, too */
    int own_retries; /* of a step; -1: those of its task */
    int has_delay;   /* of its own, although the retries are the task's */
    int has_undo;
    int branch;
    struct flow_wish wish; /* of a step, and of an undo */
};

/* The function of a workflow. */
struct source {
    struct line lines[FLOW_STEPS_MAX];
    int n;
    int is_race; /* it returns when one branch has ended, not when all have */
    int has_bug; /* a failure of a step makes it raise another error */
    int starts_over; /* now and then, instead of returning */
};

/* What a branch does after a line. If they differ, the later one counts. */
enum next { NEXT_LINE, NEXT_PAUSE, NEXT_LEAVE, NEXT_RAISE, NEXT_RETRY };

struct branch {
    const struct line *line; /* its next one; NULL: it can go no further */
    int seen;                /* flow.seen when that began; -1: it has not */
};

struct flow {
    struct sim_client *c;
    struct sim *s;
    struct sim_run *r;
    json_t *steps; /* name -> step; owned */
    char caller[80];
    int64_t n_asks;
    int is_undoing;
    int has_left;    /* a step did not begin, because the worker shuts down */
    int is_retrying; /* a step waits for its retry, or for its limits */
    int is_refused;  /* the limits of the last step had no room */
    int has_failed;  /* such a step has failed in this run */
    int seen;        /* index + 1 of the last failure that it has seen */
    const struct branch *branch; /* whose turn it is; NULL: there is only one */
};

/* ---- Which function a task has ------------------------------------------- */

static uint64_t task_dice(const struct sim *s, const struct sim_task *t)
{
    return s->seed * 0xa0761d6478bd642fu + ((uint64_t)(t - s->tasks) << 32);
}

int flow_is_drawn(const struct sim *s, const struct sim_task *t)
{
    if (!s->has_flows || t->of != NULL)
        return 0;
    uint64_t dice = ~task_dice(s, t);
    return dice_chance(&dice, t->flow.caller != NULL ? 300 : 800);
}

static struct source source_draw(struct sim *s, const struct sim_task *t)
{
    static const enum line_kind kinds[] = {LINE_STEP,   LINE_STEP, LINE_SLEEP,
                                           LINE_SIGNAL, LINE_CALL, LINE_CALL};
    uint64_t dice = task_dice(s, t);
    struct source fn;
    int n_waits = 0;
    for (int i = 0; i < FLOW_STEPS_MAX; i++) {
        struct line *l = &fn.lines[i];
        l->kind = kinds[dice_random(&dice, 6)];
        if (s->has_step_limits && dice_chance(&dice, 400))
            l->kind = LINE_STEP;
        l->ms = dice_between(&dice, 0, 3000);
        l->n_children = (int)dice_between(&dice, 1, FLOW_CHILDREN_MAX);
        l->is_caught = dice_chance(&dice, 500);
        snprintf(l->name, sizeof(l->name), "%c", 'a' + i);
        if (l->kind != LINE_SIGNAL)
            continue;
        l->ms = dice_chance(&dice, 200) ? -1 : l->ms;
        snprintf(l->name, sizeof(l->name), FLOW_SIGNAL "#%c", '1' + n_waits);
        if (n_waits++ == 0)
            strcpy(l->name, FLOW_SIGNAL);
    }
    fn.n = (int)dice_between(&dice, 2, FLOW_STEPS_MAX);
    uint64_t n_branches = dice_chance(&dice, 500) ? FLOW_BRANCHES_MAX : 1;
    for (int i = 0; i < FLOW_STEPS_MAX; i++) {
        fn.lines[i].branch = (int)dice_random(&dice, n_branches);
        fn.lines[i].is_shaky = n_branches > 1 && dice_chance(&dice, 500);
    }
    fn.is_race = dice_chance(&dice, 200);
    fn.starts_over = dice_chance(&dice, 300);
    for (struct line *l = fn.lines; l < fn.lines + FLOW_STEPS_MAX; l++) {
        l->own_retries =
            dice_chance(&dice, 300) ? (int)dice_random(&dice, 3) : -1;
        l->has_delay = dice_chance(&dice, 500);
        l->is_any = l->kind == LINE_SIGNAL && dice_chance(&dice, 400);
        if (l->is_any)
            snprintf(l->name, sizeof(l->name), "%c",
                     (int)('a' + (l - fn.lines)));
    }
    fn.has_bug = dice_chance(&dice, 400);
    for (struct line *l = fn.lines; l < fn.lines + FLOW_STEPS_MAX; l++)
        l->has_undo = dice_chance(&dice, 700) && flow_has_undos(s, t) &&
                      (l->kind == LINE_STEP || l->kind == LINE_CALL);
    for (struct line *l = fn.lines; l < fn.lines + FLOW_STEPS_MAX; l++)
        l->wish = flow_wish_draw(s, &dice);
    return fn;
}

/* ---- Asking the worker --------------------------------------------------- */

static int is_alive(const struct flow *f)
{
    return f->r->run != NULL && f->r->end_ms == 0;
}

/* Does the run have its task, and has Redis forgotten nothing since it began? */
static int is_current(const struct flow *f)
{
    return f->r->fate == FATE_NONE && f->s->back_at_ms == 0;
}

void flow_run_stepped(struct executor *e, struct run *run, int64_t n,
                      const char *answer)
{
    struct sim_run *r = run->slot;
    (void)e, (void)n;
    r->flow.is_locked |= strstr(answer, "\"LOCKED\"") != NULL;
    if (!r->flow.is_asking)
        return;
    r->flow.is_asking = 0;
    r->flow.answer = json_loads(answer, 0, NULL);
    check(r->flow.answer != NULL);
}

static const char *text_of(const json_t *o, const char *key)
{
    const char *text = json_string_value(json_object_get(o, key));
    return text != NULL ? text : "";
}

static int has_status(const json_t *step, const char *status)
{
    return strcmp(text_of(step, "status"), status) == 0;
}

static int has_ended(const json_t *step)
{
    return has_status(step, "COMPLETED") || has_status(step, "FAILED");
}

/* Waits while the worker is stopped. Returns 0 if the run has ended. */
static int worker_hears(struct flow *f)
{
    while (is_alive(f) && f->r->life->paused_until_ms > f->s->now_ms)
        sim_client_sleep(f->c, 100, 100);
    return is_alive(f);
}

/* Returns the answer, which lasts until the next one, or NULL if the run is to
 * end. */
static json_t *answer_get(struct flow *f, struct step_ask *ask)
{
    struct flow_run *run = &f->r->flow;
    if (!worker_hears(f))
        return NULL;
    json_decref(run->answer);
    run->answer = NULL;
    run->is_asking = 1;
    ask->n = f->n_asks++;
    held_on_step(f->r->run, ask, &f->r->life->worker);
    for (int64_t ms = 2; run->is_asking && is_alive(f); ms += ms < 200)
        sim_client_sleep(f->c, ms, ms);
    run->is_asking = 0;
    const char *error = text_of(run->answer, "error");
    if (*error != '\0' && !run->is_locked && is_current(f))
        sim_fail(f->s, "%s of %s is refused: %s", ask->name, f->r->task->id,
                 error);
    return *error == '\0' ? run->answer : NULL;
}

/* Sends a step, with the value {"result":N} unless N is 0. Returns the step as
 * it is stored, or NULL. */
static json_t *step_send(struct flow *f, enum step_op op, const char *name,
                         const char *detail, int64_t value, char *children)
{
    struct step_ask ask = {.op = op, .children = children};
    char text[40];
    snprintf(ask.name, sizeof(ask.name), "%s", name);
    snprintf(ask.detail, sizeof(ask.detail),
             f->branch != NULL ? "%s seen=%d" : "%s", detail,
             f->branch != NULL ? f->branch->seen : 0);
    snprintf(text, sizeof(text), "{\"%s\":%" PRId64 "}",
             op == STEP_OP_SIGNAL ? "signal" : "result", value);
    ask.value = value != 0 ? text : NULL;
    ask.value_len = value != 0 ? strlen(text) : 0;
    json_t *answer = answer_get(f, &ask);
    json_t *step = json_object_get(answer, "step");
    if (step == NULL)
        return NULL;
    snprintf(f->caller, sizeof(f->caller), "%s", text_of(answer, "caller"));
    if (value != 0 && json_object_get(step, "result") == NULL)
        check(json_object_set_new(step, "result", json_integer(value)) == 0);
    check(json_object_set(f->steps, name, step) == 0);
    return step;
}

static int journal_load(struct flow *f)
{
    struct step_ask ask = {.op = STEP_OP_LOAD};
    do {
        json_t *answer = answer_get(f, &ask), *step;
        size_t i;
        if (answer == NULL)
            return -1;
        json_array_foreach (json_object_get(answer, "steps"), i, step)
            check(json_object_set(f->steps, text_of(step, "name"), step) == 0);
        snprintf(ask.detail, sizeof(ask.detail), "%s", text_of(answer, "next"));
    } while (*ask.detail != '\0');
    return 0;
}

static int64_t value_of(const json_t *step)
{
    return json_integer_value(json_object_get(step, "result"));
}

/* ---- Steps and waits ----------------------------------------------------- */

/* Tells the worker that the step begins. `own` has its retries. */
static void step_begin(struct flow *f, const struct line *l, const char *own,
                       int64_t timeout_ms)
{
    struct step_ask ask = {.op = STEP_OP_BEGIN, .timeout_ms = timeout_ms};
    snprintf(ask.name, sizeof(ask.name), "%s", l->name);
    snprintf(ask.detail, sizeof(ask.detail),
             f->branch != NULL ? "%s seen=%d" : "%s", own,
             f->branch != NULL ? f->branch->seen : 0);
    if (worker_hears(f))
        held_on_step(f->r->run, &ask, &f->r->life->worker);
}

/* Returns 1 if the step may begin. */
static int slots_take(struct flow *f, const struct line *l)
{
    char rules[FLOW_RULES_CAP];
    struct step_ask ask = {.op = STEP_OP_TAKE, .children = rules};
    if (l->wish.names == 0)
        return 1;
    snprintf(ask.name, sizeof(ask.name), "%s", l->name);
    flow_wish_write(&l->wish, rules);
    const char *verdict = text_of(answer_get(f, &ask), "verdict");
    f->is_refused = strcmp(verdict, "WAITING") == 0;
    if (strcmp(verdict, "OK") != 0)
        return 0;
    if (is_current(f) && !flow_limits_are_taken(f->r->task, l->name))
        sim_fail(f->s, "step %s of %s begins without its slots", l->name,
                 f->r->task->id);
    return 1;
}

/* Now and then, the step holds a limit, or leaves its slots to the end of the run. */
static void slots_give(struct flow *f, const struct line *l)
{
    char rules[FLOW_RULES_CAP] = "";
    struct step_ask ask = {.op = STEP_OP_GIVE, .children = rules};
    if (l->wish.names == 0 || dice_chance(&f->c->dice, 100))
        return;
    snprintf(ask.name, sizeof(ask.name), "%s", l->name);
    if (!f->s->ends_quietly && dice_chance(&f->c->dice, 50))
        snprintf(rules, sizeof(rules), "hold=%s:%" PRId64,
                 sim_limit_names[__builtin_ctz(l->wish.names)], l->ms + 1);
    ask.n = f->n_asks++;
    if (worker_hears(f))
        held_on_step(f->r->run, &ask, &f->r->life->worker);
}

/* The run times out or crashes in its step. */
static void run_break(struct flow *f, enum run_outcome outcome)
{
    if (!is_alive(f))
        return;
    f->r->outcome = outcome;
    f->r->signal = 0;
    sim_run_finish(f->s, f->r);
}

static json_t *step_do(struct flow *f, const struct line *l)
{
    const struct flow_step *known = flow_step_find(f->r->task, l->name);
    if (is_current(f) && known != NULL && known->status != FLOW_OPEN)
        sim_fail(f->s, "step %s of %s runs again after its value was stored",
                 l->name, f->r->task->id);
    if (is_current(f) && known != NULL &&
        flow_waits_for_retry(known, sim_redis_ms(f->s)) && f->s->back_ms == 0)
        sim_fail(f->s, "step %s of %s is tried again before its delay is over",
                 l->name, f->r->task->id);
    uint64_t *dice = &f->c->dice;
    int64_t value = dice_between(dice, 1, 1000000);
    char detail[32] = "1";
    int is_late = dice_chance(dice, 100);
    f->has_left = is_alive(f) && f->r->run->must_leave;
    if (f->has_left || !slots_take(f, l))
        return NULL;
    if (l->own_retries >= 0)
        snprintf(detail, sizeof(detail), "1 retry=%d,%" PRId64 ",1,",
                 l->own_retries, l->ms);
    else if (l->has_delay)
        snprintf(detail, sizeof(detail), "1 retry=,%" PRId64 ",1,", l->ms);
    step_begin(f, l, detail + 1, is_late ? 10 : 0);
    sim_client_sleep(f->c, is_late ? 15 : 0,
                     dice_chance(dice, 800) ? 20 : 1500);
    json_t *step = NULL;
    if (dice_chance(dice, is_late ? 700 : 50))
        run_break(f, is_late ? RUN_TIMEOUT : RUN_FAILED);
    else if (dice_chance(dice, l->is_shaky ? 250 : 750))
        step = step_send(f, STEP_OP_COMPLETE, l->name, "1", value, NULL);
    else
        step =
            step_send(f, STEP_OP_FAIL, l->name,
                      dice_chance(dice, 200) ? "1 never" : detail, value, NULL);
    if (is_late) /* It may have ended within the grace period. */
        run_break(f, RUN_TIMEOUT);
    slots_give(f, l);
    return is_alive(f) ? step : NULL;
}

static json_t *wait_do(struct flow *f, const struct line *l)
{
    char detail[40] = "";
    if (l->ms >= 0)
        snprintf(detail, sizeof(detail), "+%" PRId64, l->ms);
    if (l->is_any)
        strcat(detail, " any=x|" FLOW_SIGNAL "#");
    json_t *step =
        step_send(f, l->kind == LINE_SLEEP ? STEP_OP_SLEEP : STEP_OP_SIGNAL,
                  l->name, detail, 0, NULL);
    if (value_of(step) != 0 && dice_chance(&f->c->dice, 300)) {
        if (step_send(f, STEP_OP_SIGNAL, l->name, "unread any=" FLOW_SIGNAL "#",
                      value_of(step), NULL) == NULL)
            return NULL;
        step = step_send(f, STEP_OP_SIGNAL, l->name, detail, 0, NULL);
    }
    if (l->is_any && value_of(step) != 0 &&
        strcmp(text_of(step, "signal_name"), FLOW_SIGNAL) != 0)
        sim_fail(f->s, "%s of %s does not name its signal", l->name,
                 f->r->task->id);
    return step;
}

/* ---- Calls --------------------------------------------------------------- */

/* Returns -1 if Redis says that the workflow lacks the call. */
static int child_queue(struct flow *f, const struct sim_task *t)
{
    const struct sim_kind *k = sim_task_kind(f->s, t);
    struct stint_task_options o = k->options;
    struct stint_err err = {0};
    o.id = t->id;
    o.function = k->function;
    o.group_name = sim_groups[t->named];
    o.start_time = *k->start ? k->start : NULL;
    o.stop_time = *k->stop ? k->stop : NULL;
    o.caller = f->caller;
    o.args = sim_seal_client(f->s, t);
    stint_task *task = sim_task_new(f->s, &o, NULL, &err);
    sim_seal_client(f->s, NULL);
    if (task == NULL)
        sim_fail(f->s, "a child that cannot be queued: %s", err.text);
    while (stint_queue_tasks_again(&f->c->s, &task, 1, NULL, NULL, NULL, NULL,
                                   &err) < 0 &&
           sim_client_again(f->c, &err))
        continue;
    stint_task_free(task);
    if (err.code == STINT_STATE && strstr(err.text, "no such call") != NULL)
        return -1;
    if (err.code != STINT_OK && err.code != STINT_EXISTS)
        sim_fail(f->s, "the child %s is refused: %s", t->id, err.text);
    return 0;
}

enum fate { CHILD_OPEN, CHILD_COMPLETED, CHILD_FAILED };

/* A child that is gone counts as failed. */
static enum fate child_look(struct flow *f, const struct sim_task *t)
{
    struct stint_err err = {0};
    struct stint_status *st;
    do
        st = stint_task_status(&f->c->s, sim_groups[t->named], t->id, 0, &err);
    while (st == NULL && sim_client_again(f->c, &err));
    enum fate fate = st == NULL                   ? CHILD_FAILED
                     : strchr("QAR", *st->status) ? CHILD_OPEN
                     : *st->status == 'C'         ? CHILD_COMPLETED
                                                  : CHILD_FAILED;
    stint_status_free(st);
    return fate;
}

static void ref_add(char refs[static 64], const char *group, const char *id)
{
    size_t len = strlen(refs);
    snprintf(refs + len, 64 - len, "%s%s/%s", len > 0 ? " " : "", group, id);
}

/* Queues the children whose ids are not stored yet. */
static int children_queue(struct flow *f, const struct line *l,
                          const struct flow_call *call)
{
    for (int from = 0; from < call->n; from += FLOW_CHUNK) {
        char name[FLOW_NAME_CAP], refs[64] = "";
        snprintf(name, sizeof(name), "%.1s#ids%c", l->name, '0' + from);
        if (json_object_get(f->steps, name) != NULL)
            continue;
        for (int i = from; i < call->n && i < from + FLOW_CHUNK; i++) {
            const struct sim_task *t = &call->children[i];
            if (child_queue(f, t) < 0) { /* The packages then fail the call. */
                if (step_send(f, STEP_OP_FAIL, l->name, "0 never", call->key,
                              NULL) != NULL)
                    sim_fail(f->s, "a live run cannot queue %s", t->id);
                return -1;
            }
            ref_add(refs, sim_groups[t->named], t->id);
        }
        if (step_send(f, STEP_OP_PART, name, "", 0, refs) == NULL)
            return -1;
    }
    return 0;
}

static void children_requeue(struct flow *f, const struct flow_call *call)
{
    for (int i = 0; i < call->n && is_alive(f); i++) {
        const struct sim_task *t = &call->children[i];
        struct stint_err err = {0};
        while (child_look(f, t) == CHILD_FAILED &&
               stint_requeue_task(&f->c->s, sim_groups[t->named], t->id, 0,
                                  &err) < 0 &&
               sim_client_again(f->c, &err))
            continue;
    }
}

/* The value of a call is its key. */
static json_t *call_do(struct flow *f, const struct line *l, json_t *step)
{
    uint64_t dice = f->r->flow.key + (uint64_t)*l->name;
    int64_t key = step != NULL ? value_of(step)
                               : dice_between(&dice, 1, (int64_t)1 << 40);
    struct flow_call call = flow_children_of(f->s, key, l->n_children);
    char open[64] = "";
    int n_open = 0, n_failed = 0;
    if (has_status(step, "REQUEUED"))
        children_requeue(f, &call);
    if (step_send(f, STEP_OP_CALL, l->name, "", key, NULL) == NULL)
        return NULL;
    if (dice_chance(&f->c->dice,
                    40)) /* as if its client could not reach Redis */
        return step_send(f, STEP_OP_JOIN, l->name, "", 0, open);
    if (children_queue(f, l, &call) < 0)
        return NULL;
    for (int i = 0; i < call.n; i++) {
        const struct sim_task *t = &call.children[i];
        enum fate fate = child_look(f, t);
        n_failed += fate == CHILD_FAILED;
        if (fate == CHILD_OPEN && n_open++ < FLOW_CHUNK)
            ref_add(open, sim_groups[t->group], t->id);
    }
    if (n_open > 0)
        return step_send(f, STEP_OP_JOIN, l->name, "", 0, open);
    return step_send(f, n_failed > 0 ? STEP_OP_FAIL : STEP_OP_COMPLETE, l->name,
                     n_failed > 0 ? "0 never" : "0", key, NULL);
}

/* ---- The function -------------------------------------------------------- */

static void value_check(struct flow *f, const char *name, const json_t *step)
{
    const struct flow_step *known = flow_step_find(f->r->task, name);
    int status = has_status(step, "FAILED") ? FLOW_FAILED : FLOW_COMPLETED;
    if (is_current(f) && (known == NULL || (int)known->status != status ||
                          known->value != value_of(step)))
        sim_fail(f->s,
                 "step %s of %s gives %s %" PRId64 ", which is not stored",
                 name, f->r->task->id, text_of(step, "status"), value_of(step));
}

/* Stores what a schema has filled into a value. Returns -1 if the run is to end. */
static int defaults_draw(struct flow *f)
{
    static const char name[] = "values#defaults0";
    if (json_object_get(f->steps, name) != NULL || f->is_undoing ||
        !dice_chance(&f->c->dice, 80))
        return 0;
    return step_send(f, STEP_OP_PART, name, "", 1, NULL) != NULL ? 0 : -1;
}

/* Stores the undo of the line. Returns -1 if the run is to end. */
static int undo_store(struct flow *f, const struct line *l)
{
    char name[FLOW_NAME_CAP];
    snprintf(name, sizeof(name), "%c" FLOW_OWED, *l->name);
    if (!l->has_undo || json_object_get(f->steps, name) != NULL)
        return 0;
    return step_send(f, STEP_OP_PART, name, "", 1, NULL) != NULL ? 0 : -1;
}

static enum next line_do(struct flow *f, const struct line *l)
{
    json_t *step = json_object_get(f->steps, l->name);
    int is_delayed = has_status(step, "RETRYING") &&
                     json_integer_value(json_object_get(step, "until")) != 0;
    f->has_left = f->is_refused = 0;
    if (!has_ended(step) && (defaults_draw(f) < 0 || undo_store(f, l) < 0))
        return NEXT_RETRY;
    if (is_delayed)
        step = step_send(f, STEP_OP_SLEEP, l->name, "retry", 0, NULL);
    else if (!has_ended(step))
        step = l->kind == LINE_STEP   ? step_do(f, l)
               : l->kind == LINE_CALL ? call_do(f, l, step)
                                      : wait_do(f, l);
    if (step == NULL && f->has_left)
        return NEXT_LEAVE;
    if (f->is_refused) {
        f->is_retrying = 1;
    } else if (has_status(step, "RETRYING") &&
               (l->own_retries >= 0 || l->has_delay)) {
        f->is_retrying = 1;
        f->has_failed |= !is_delayed;
    } else if (step == NULL || has_status(step, "RETRYING")) {
        return NEXT_RETRY;
    }
    if (!has_ended(step))
        return NEXT_PAUSE;
    value_check(f, l->name, step);
    if (!has_status(step, "FAILED"))
        return NEXT_LINE;
    int place = (int)json_integer_value(json_object_get(step, "index")) + 1;
    f->seen = place > f->seen ? place : f->seen;
    return l->is_caught ? NEXT_LINE : NEXT_RAISE;
}

/* Returns the first line of the branch from `l` on, or NULL. */
static const struct line *line_next(const struct source *fn,
                                    const struct line *l, int branch)
{
    while (l < fn->lines + fn->n && l->branch != branch)
        l++;
    return l < fn->lines + fn->n ? l : NULL;
}

/* Returns a branch that can go on, or NULL. When the run is ending, only the steps
 * that have begun do. */
static struct branch *branch_draw(struct flow *f, struct branch *all,
                                  int is_ending)
{
    uint64_t first = dice_random(&f->c->dice, FLOW_BRANCHES_MAX);
    for (uint64_t i = 0; i < FLOW_BRANCHES_MAX && is_alive(f); i++) {
        struct branch *b = &all[(first + i) % FLOW_BRANCHES_MAX];
        if (b->line != NULL && (b->seen >= 0 || !is_ending))
            return b;
    }
    return NULL;
}

static enum next branches_do(struct flow *f, const struct source *fn)
{
    struct branch all[FLOW_BRANCHES_MAX], *b;
    enum next end = NEXT_LINE;
    int n = 0, has_returned = 0;
    for (int i = 0; i < FLOW_BRANCHES_MAX; i++) {
        all[i] = (struct branch){line_next(fn, fn->lines, i), -1};
        n += all[i].line != NULL;
    }
    while ((b = branch_draw(f, all, has_returned || end > NEXT_PAUSE))) {
        if (b->seen < 0) {
            b->seen = f->seen;
            continue;
        }
        f->branch = n > 1 ? b : NULL;
        enum next next = line_do(f, b->line);
        b->seen = -1;
        b->line = next == NEXT_LINE
                      ? line_next(fn, b->line + 1, b->line->branch)
                      : NULL;
        has_returned |= fn->is_race && next == NEXT_LINE && b->line == NULL &&
                        end <= NEXT_PAUSE;
        end = next > end ? next : end;
    }
    f->branch = NULL;
    if (f->is_retrying && end != NEXT_RETRY && end != NEXT_LEAVE)
        return f->has_failed ? NEXT_RETRY : NEXT_PAUSE;
    return has_returned && end != NEXT_RETRY ? NEXT_LINE : end;
}

/* Returns the name of the newest undo whose index is below `*index`, and sets that to
 * its index. Returns NULL if there is none. */
static const char *owed_before(const struct flow *f, json_int_t *index)
{
    const char *name, *found = NULL;
    json_int_t below = *index;
    json_t *step;
    json_object_foreach (f->steps, name, step) {
        json_int_t at = json_integer_value(json_object_get(step, "index"));
        if (strstr(name, FLOW_OWED) != NULL && at < below &&
            (found == NULL || at > *index)) {
            found = name;
            *index = at;
        }
    }
    return found;
}

static enum next undos_do(struct flow *f)
{
    struct source fn = {.n = 0}, done = source_draw(f->s, f->r->task);
    json_int_t index = INT32_MAX;
    const char *owed;
    if (step_send(f, STEP_OP_PART, "run" FLOW_UNDO, "", 0, NULL) == NULL ||
        journal_load(f) < 0)
        return NEXT_RETRY;
    while ((owed = owed_before(f, &index)) != NULL) {
        struct line *l = &fn.lines[fn.n++];
        *l = (struct line){.kind = LINE_STEP, .ms = 100, .own_retries = 2};
        snprintf(l->name, sizeof(l->name), "%c" FLOW_UNDO, *owed);
        l->wish = done.lines[*owed - 'a'].wish;
    }
    return branches_do(f, &fn);
}

static enum next function_do(struct flow *f)
{
    struct source fn = source_draw(f->s, f->r->task);
    const json_t *told = json_object_get(f->r->run->task, "workflow");
    f->is_undoing = json_object_get(told, "undoing") != NULL;
    if (f->is_undoing)
        return undos_do(f);
    if (json_integer_value(json_object_get(told, "steps")) > 0 &&
        journal_load(f) < 0)
        return NEXT_RETRY;
    return branches_do(f, &fn);
}

/* The workflow starts over with the arguments that it has. */
static void start_over_draw(struct flow *f)
{
    struct sim_run *r = f->r;
    if (!source_draw(f->s, r->task).starts_over || r->run->scheduled_ms != 0 ||
        f->s->ends_quietly || !dice_chance(&f->c->dice, 600))
        return;
    char *args = json_dumps(json_object_get(r->run->task, "args"), 0);
    int len = snprintf(r->flow.start_over, sizeof(r->flow.start_over),
                       "{\"args\":%s}", args);
    free(args);
    r->outcome = RUN_CONTINUED;
    r->again = (struct run_again){.starts_over = 1,
                                  .state = r->flow.start_over,
                                  .state_len = (size_t)len};
}

static void flow_main(struct sim_client *c)
{
    struct sim_run *r = c->run;
    struct flow f = {.c = c, .s = c->sim, .r = r, .steps = json_object()};
    enum next next = is_alive(&f) ? function_do(&f) : NEXT_RETRY;
    json_decref(f.steps);
    json_decref(r->flow.answer);
    if (!is_alive(&f))
        return;
    r->outcome = next == NEXT_LINE    ? RUN_COMPLETED
                 : next <= NEXT_LEAVE ? RUN_CONTINUED
                                      : RUN_FAILED;
    r->again.is_pause = next == NEXT_PAUSE;
    r->again.has_left = next == NEXT_LEAVE;
    if (next == NEXT_LINE && !f.is_undoing)
        start_over_draw(&f);
    r->is_final = next == NEXT_RAISE;
    r->flow.gives_up = r->is_final && !source_draw(f.s, r->task).has_bug;
    r->signal = 0;
    sim_push(c->sim, c->sim->now_ms, sim_run_finish, r);
}

/* Returns a digest of what the keys of the run's steps are made from. */
static uint64_t key_of(const struct run *run)
{
    const json_t *told = json_object_get(run->task, "workflow");
    char text[200];
    uint64_t key = 0xcbf29ce484222325u;
    snprintf(text, sizeof(text), "%s %s %s %lld", run->id,
             text_of(run->task, "queued_time"),
             json_object_get(told, "unscheduled") != NULL
                 ? ""
                 : text_of(run->task, "scheduled_time"),
             json_integer_value(json_object_get(told, "generation")));
    for (const char *p = text; *p != '\0'; p++)
        key = (key ^ (uint8_t)*p) * 0x100000001b3u;
    return key;
}

static void start_check(struct sim *s, const struct sim_run *r)
{
    const struct sim_task *t = r->task;
    const struct flow_journal *j = &t->steps.journal;
    if (j->key != 0 && j->key != r->flow.key)
        sim_fail(s, "the keys of the steps of %s have changed: %s", t->id,
                 t->text);
    if (j->key == 0 && t->flow.last_key == r->flow.key && s->back_ms == 0)
        sim_fail(s, "%s starts over, but its steps keep their keys: %s", t->id,
                 t->text);
}

void flow_run_start(struct sim *s, struct sim_run *r)
{
    r->flow.key = key_of(r->run);
    if (r->fate == FATE_NONE)
        start_check(s, r);
    sim_client_new(s, s->now_ms, flow_main, s->random)->run = r;
}
