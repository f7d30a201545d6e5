/* SPDX-License-Identifier: MIT */
/* The work of a busy fleet. Some clients keep backlogs up. Beside them, single
 * tasks become due, each by one of the causes in a table. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "busy.h"
#include "err.h"
#include "groups/stand_back.h"

#define LENGTH_MS 60000
#define FIXED_MS  10000 /* when MAIL is fixed */
#define UNSET_MS  12000 /* when some seeds set the limit of the customers */

/* ---- Queueing ------------------------------------------------------------ */

static void must(struct sim_client *c, int rc, const struct stint_err *err)
{
    if (rc != 0)
        sim_fail(c->sim, "a client's call fails: %s", err->text);
}

static struct busy_task *task_new(struct sim *s, const struct busy_task *kind)
{
    struct busy *b = s->busy;
    check(b->n_tasks < BUSY_TASKS_MAX);
    struct busy_task *t = &b->tasks[b->n_tasks];
    *t = *kind;
    snprintf(t->id, sizeof(t->id), "t%04d", b->n_tasks++ % 10000);
    return t;
}

static void task_queue(struct sim_client *c, const struct busy_task *t,
                       struct stint_task_options o)
{
    static const char *const limits[BUSY_LIMITS] = {NULL,
                                                    "[\"api\"]",
                                                    "[\"api\",\"plan/gold\"]",
                                                    "[\"customer/a\"]",
                                                    "[\"customer/b\"]",
                                                    "[\"customer/c\"]"};
    struct stint_errors errors;
    struct stint_err err = {0};
    size_t done, bad;
    o.id = t->id;
    o.function = c->sim->busy->functions[t->function];
    o.group_name = sim_groups[t->named];
    o.limits = limits[t->limit];
    o.priority = t->priority;
    stint_task *task = stint_task_new(&o, &errors, &err);
    must(c, task == NULL, &err);
    must(c, stint_queue_tasks(&c->s, &task, 1, &done, &bad, NULL, NULL, &err),
         &err);
    stint_task_free(task);
}

/* ---- Backlogs ------------------------------------------------------------ */

static struct busy_task kind_draw(struct sim_client *c, int may_be_limited,
                                  enum busy_limit customer)
{
    struct busy_task kind = {.named = (int)dice_random(&c->dice, SIM_NAMED),
                             .function =
                                 dice_chance(&c->dice, 600) ? ALPHA : BETA};
    if (may_be_limited && dice_chance(&c->dice, 450)) {
        kind.named = c->sim->busy->limited;
        kind.limit = dice_chance(&c->dice, 500)   ? customer
                     : dice_chance(&c->dice, 500) ? RATED
                                                  : GOLD;
    }
    return kind;
}

/* Keeps so many tasks of the kind waiting, until the end. A broken worker that may
 * not stand back fails thousands, and the single tasks need room, too. */
static void backlog_keep(struct sim_client *c, const struct busy_task *kind,
                         int depth)
{
    struct sim *s = c->sim;
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    if (kind->function == BILLING || kind->function == MAIL) {
        o.retry_failed = -1;
        o.retry_delay_s = 0.5;
    }
    while (!s->is_leaving) {
        int n = 0;
        for (int i = 0; i < s->busy->n_tasks; i++) {
            const struct busy_task *t = &s->busy->tasks[i];
            n += t->cause == kind->cause && t->named == kind->named &&
                 t->function == kind->function && t->limit == kind->limit &&
                 busy_is_waiting(t);
        }
        for (; n < depth && s->busy->n_tasks < BUSY_TASKS_MAX * 3 / 4; n++)
            task_queue(c, task_new(s, kind), o);
        sim_client_sleep(c, 200, 1500);
    }
}

static void act_backlog(struct sim_client *c)
{
    struct busy_task kind = kind_draw(c, c->n > 0, c->n % 2 ? BIG : OTHER_BIG);
    kind.cause = "backlog";
    sim_client_sleep(c, 0, c->n > 0 ? 8000 : 0);
    backlog_keep(c, &kind, (int)dice_between(&c->dice, 30, 120));
}

/* Tasks that cannot run stand between the others. c->n is their function. */
static void act_obstacle(struct sim_client *c)
{
    struct busy_task kind = {.named = c->sim->busy->limited,
                             .function = (enum busy_function)c->n,
                             .cause = "obstacle"};
    backlog_keep(c, &kind, 15);
}

static void act_fix(struct sim_client *c)
{
    struct busy *b = c->sim->busy;
    struct stint_err err = {0};
    b->fixed_ms = c->sim->now_ms;
    sim_client_sleep(c, 0, 50);
    must(c,
         stint_close_breaker(&c->s, sim_groups[b->limited], b->functions[MAIL],
                             &err),
         &err);
    b->fixed_ms = c->sim->now_ms;
}

/* ---- What makes a single task due ---------------------------------------- */

#define OPTIONS ((struct stint_task_options)STINT_TASK_OPTIONS_INIT)

/* Returns 0 if the seed ends before the task has a status with this letter. */
static int status_await(struct sim_client *c, const struct busy_task *t,
                        char letter)
{
    while (!c->sim->is_leaving && (t->rec.status[0] != letter || !t->n_runs))
        sim_client_sleep(c, 50, 200);
    return !c->sim->is_leaving;
}

static void by_queueing(struct sim_client *c, struct busy_task *t)
{
    t->priority = (int)dice_between(&c->dice, 0, 3) / 3;
    if (t->priority > 0 && t->limit == SMALL)
        t->limit = BIG; /* It is urgent, behind its customer's import. */
    task_queue(c, t, OPTIONS);
}

static void by_time(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    o.start_time = "+3s";
    task_queue(c, t, o);
}

static void by_schedule(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    o.repeats = 5;
    o.period_s = 2;
    task_queue(c, t, o);
}

static void by_retry(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    o.retry_failed = 1;
    o.retry_delay_s = 1.5;
    t->course = FAILS;
    task_queue(c, t, o);
}

static void by_parent(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    struct busy_task kind = kind_draw(c, 0, SMALL);
    char parents[32];
    kind.cause = "queueing";
    const struct busy_task *parent = task_new(c->sim, &kind);
    task_queue(c, parent, o);
    snprintf(parents, sizeof(parents), "[\"%s/%s\"]", sim_groups[parent->named],
             parent->id);
    o.depends_on = parents;
    task_queue(c, t, o);
}

static void by_batch(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options member = OPTIONS, callback = OPTIONS;
    struct busy_task kind = kind_draw(c, 0, SMALL);
    struct stint_err err = {0};
    kind.cause = "queueing";
    member.batch = callback.after_batch = t->id;
    task_queue(c, task_new(c->sim, &kind), member);
    task_queue(c, t, callback);
    must(c, stint_change_batch(&c->s, t->id, "close", &err), &err);
}

static void by_run_now(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    struct stint_err err = {0};
    o.start_time = "+3600s";
    task_queue(c, t, o);
    sim_client_sleep(c, 0, 4000);
    must(c, stint_run_now(&c->s, sim_groups[t->named], t->id, &err), &err);
}

static void by_edit(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    struct stint_errors errors;
    struct stint_err err = {0};
    o.start_time = "+3600s";
    task_queue(c, t, o);
    sim_client_sleep(c, 0, 4000);
    char json[32] = "{\"start_time\":\"+0s\"}";
    for (int n = 0; !c->sim->is_leaving && t->n_runs == 0; n++) {
        if (stint_edit_task(&c->s, sim_groups[t->named], t->id, json, &errors,
                            &err) < 0)
            must(c, err.code != STINT_STATE, &err); /* It has started. */
        err = (struct stint_err){0};
        snprintf(json, sizeof(json), "{\"args\":[%d]}", n);
        sim_client_sleep(c, 100, 600);
    }
}

static void by_enabling(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    struct stint_err err = {0};
    o.disabled = 1;
    task_queue(c, t, o);
    sim_client_sleep(c, 0, 4000);
    must(c, stint_enable_task(&c->s, sim_groups[t->named], t->id, &err), &err);
}

static void by_requeue(struct sim_client *c, struct busy_task *t)
{
    struct stint_err err = {0};
    task_queue(c, t, OPTIONS);
    if (status_await(c, t, 'C'))
        must(c, stint_requeue_task(&c->s, sim_groups[t->named], t->id, 0, &err),
             &err);
}

static void by_signal(struct sim_client *c, struct busy_task *t)
{
    struct stint_err err = {0};
    t->course = PAUSES;
    task_queue(c, t, OPTIONS);
    if (status_await(c, t, 'Q'))
        must(c,
             stint_signal_task(&c->s, sim_groups[t->named], t->id, "1", NULL,
                               &err) < 0,
             &err);
}

/* Changes come faster than the queue turns over. */
static void by_replacing(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    char args[16];
    t->named = c->sim->busy->limited; /* A key needs no part there. */
    o.unique = t->id;
    o.on_duplicate = "replace";
    o.args = args;
    for (int n = 0; !c->sim->is_leaving && t->n_runs == 0; n++) {
        snprintf(args, sizeof(args), "[%d]", n);
        task_queue(c, t, o);
        sim_client_sleep(c, 100, 600);
    }
}

/* Returns the worker that runs the task, or NULL if the seed has ended. */
static struct sim_life *run_await(struct sim_client *c, struct busy_task *t)
{
    t->course = LASTS;
    task_queue(c, t, OPTIONS);
    struct sim_life *life =
        status_await(c, t, 'R') ? sim_worker_find(c->sim, t->rec.worker) : NULL;
    return life != NULL && !life->dead ? life : NULL;
}

static void by_deployment(struct sim_client *c, struct busy_task *t)
{
    struct sim_life *life = run_await(c, t);
    if (life != NULL && life->worker.stop.n_asked == 0)
        sim_worker_leave(life);
}

static void by_crash(struct sim_client *c, struct busy_task *t)
{
    struct sim_life *life = run_await(c, t);
    if (life != NULL)
        sim_worker_crash(life);
}

static void by_resuming(struct sim_client *c, struct busy_task *t)
{
    struct stint_err err = {0};
    c->sim->busy->paused_ms = c->sim->now_ms + 3500;
    must(c, stint_pause_new_group(&c->s, sim_groups[t->named], &err), &err);
    task_queue(c, t, OPTIONS);
    sim_client_sleep(c, 500, 3000);
    must(c, stint_resume_group(&c->s, sim_groups[t->named], &err), &err);
}

/* A broadcast needs no slot, so it must start on a full fleet. */
static void by_broadcast(struct sim_client *c, struct busy_task *t)
{
    struct stint_task_options o = OPTIONS;
    t->limit = UNLIMITED;
    t->is_broadcast = o.broadcast = 1;
    task_queue(c, t, o);
    sim_client_sleep(c, 30000, 30000);
    if (!c->sim->is_leaving && t->n_runs == 0 && t->rec.status[0] == 'Q')
        sim_fail(c->sim, "turns: the broadcast %s has not started", t->id);
}

static const struct {
    const char *name;
    int weight;
    void (*make_due)(struct sim_client *c, struct busy_task *t);
} causes[] = {
    {"queueing", 8, by_queueing},     {"time", 4, by_time},
    {"schedule", 2, by_schedule},     {"retry", 4, by_retry},
    {"parent", 4, by_parent},         {"batch", 2, by_batch},
    {"run-now", 2, by_run_now},       {"edit", 2, by_edit},
    {"enabling", 2, by_enabling},     {"requeue", 2, by_requeue},
    {"signal", 4, by_signal},         {"replacing", 4, by_replacing},
    {"deployment", 2, by_deployment}, {"crash", 1, by_crash},
    {"resuming", 1, by_resuming},     {"broadcast", 1, by_broadcast},
};

static void act_single(struct sim_client *c)
{
    size_t i;
    do
        i = dice_random(&c->dice, sizeof(causes) / sizeof(*causes));
    while ((int)dice_random(&c->dice, 8) >= causes[i].weight ||
           /* A broadcast is for all workers. */
           (c->sim->busy->is_idle && causes[i].make_due == by_broadcast));
    struct busy_task kind = kind_draw(c, 1, SMALL);
    kind.cause = causes[i].name;
    causes[i].make_due(c, task_new(c->sim, &kind));
}

/* ---- The course of a seed ------------------------------------------------ */

static void client_start(struct sim *s, int64_t after_ms, sim_client_fn fn,
                         int n)
{
    sim_client_new(s, s->now_ms + after_ms, fn, sim_random(s, UINT64_MAX))->n =
        n;
}

/* Checks, and starts the workers that are missing. */
static void busy_on_look(struct sim *s, void *arg)
{
    s->is_leaving = s->now_ms >= s->end_ms;
    for (int i = 0; i < s->n_workers; i++)
        if (s->is_leaving && s->workers[i] != NULL)
            sim_worker_crash(s->workers[i]);
        else if (!s->is_leaving && s->workers[i] == NULL)
            sim_worker_start(s, i);
    if (s->is_leaving)
        return;
    busy_check_idle(s);
    sim_push(s, s->now_ms + BUSY_LOOK_MS, busy_on_look, arg);
}

static void act_customers(struct sim_client *c)
{
    const char *group = sim_groups[c->sim->busy->limited];
    struct stint_limit_options o = STINT_LIMIT_OPTIONS_INIT;
    struct stint_err err = {0};
    o.running = BUSY_RUNNING;
    must(c, stint_set_limit(&c->s, group, "customer", &o, &err), &err);
}

static void groups_set_up(struct sim_client *c)
{
    const struct busy *b = c->sim->busy;
    const char *group = sim_groups[b->limited];
    struct stint_limit_options api = STINT_LIMIT_OPTIONS_INIT;
    struct stint_err err = {0};
    api.rate = BUSY_RATE;
    api.per_s = BUSY_PER_MS / 1000.0;
    must(c, stint_set_parts(&c->s, sim_groups[0], b->parts, &err), &err);
    must(c, stint_set_limit(&c->s, group, "api", &api, &err), &err);
    if (c->sim->seed % 4 == 0) /* Their tasks come first, and have to wait. */
        client_start(c->sim, UNSET_MS, act_customers, 0);
    else
        act_customers(c);
    must(c, act_limit_send(c, group, "plan/gold", "weight", BUSY_WEIGHT, &err),
         &err);
    if (b->has_breakers) /* Single tasks fail, too, but never so often. */
        must(c, stint_set_breaker(&c->s, group, 8, 30, &err), &err);
    for (int i = 0; i < SIM_NAMED; i++)
        if (busy_forbids_standing(c->sim, i))
            must(
                c,
                stint_private_set_stand_back(&c->s, sim_groups[i], false, &err),
                &err);
}

static void act_begin(struct sim_client *c)
{
    struct sim *s = c->sim;
    groups_set_up(c);
    s->end_ms = s->now_ms + LENGTH_MS;
    sim_push(s, s->now_ms, busy_on_look, NULL);
    if (s->busy->is_idle) {
        for (int i = 0; i < 16; i++)
            client_start(s, 3000 + i * 2500, act_single, 0);
        client_start(s, 3000, busy_idle_disturb, 0);
        return;
    }
    if (s->busy->has_breakers) {
        client_start(s, 0, act_obstacle, BILLING);
        client_start(s, 0, act_obstacle, MAIL);
        client_start(s, FIXED_MS, act_fix, 0);
    }
    if (sim_chance(s, 300))
        client_start(s, sim_between(s, 0, 20000), act_obstacle, NOBODY);
    for (int i = (int)sim_between(s, 0, 3); i >= 0; i--)
        client_start(s, 500, act_backlog, i);
    for (int i = (int)sim_between(s, 5, 25); i > 0; i--)
        client_start(s, sim_between(s, 3000, 35000), act_single, 0);
    client_start(s, 3000, busy_ask, 0);
}

void busy_begin(struct sim *s, int is_idle)
{
    struct busy *b = s->busy = calloc(1, sizeof(*b));
    check(b != NULL);
    s->begin_ms = s->now_ms;
    s->redis_off_ms = SIM_EPOCH_MS;
    s->heartbeat_ms = sim_between(s, 2, 6) * 250;
    s->latency_ms_max = (int)sim_between(s, 1, 10);
    s->groups = 3;
    for (int k = BIG; k < BUSY_LIMITS; k++)
        b->held_ms[k] = INT64_MAX;
    b->functions[ALPHA] = "alpha";
    b->functions[BETA] = sim_chance(s, 500) ? "beta" : "aleph";
    b->functions[BILLING] = sim_chance(s, 500) ? "billing" : "zbilling";
    b->functions[MAIL] = "mail";
    b->functions[NOBODY] = SIM_NOBODY;
    b->parts = sim_chance(s, 300) ? (int)sim_between(s, 2, SIM_PARTS_MAX) : 1;
    b->limited = b->parts > 1 || sim_chance(s, 500);
    b->has_breakers = sim_chance(s, 250);
    if (is_idle)
        busy_idle_draw(s);
    else
        busy_fleet_draw(s);
    sim_seal_client(s, NULL);
    sim_redis_begin(s);
    sim_client_begin(s);
    client_start(s, 0, act_begin, 0);
}

void busy_end(struct sim *s)
{
    for (int i = 0; i < SIM_GROUPS; i++) {
        char base[64];
        snprintf(base, sizeof(base), "{stint:%s}", sim_groups[i]);
        sim_redis_fsck(s, base, "the end");
    }
    busy_fleet_end(s);
    free(s->busy);
}
