/* SPDX-License-Identifier: MIT */
/* For each group, the reaper asks the verb wake when each duty is due, and does
 * those that are. It asks again when the next one is due, or after a period.
 * wake also puts a lost marker back. Each group has one call under way at a
 * time.
 *
 * The duties take turns: each gets one call in a round, and every round begins
 * with wake. So a long pruning does not keep the reaper from a lost worker. */
#include "reaper.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "reaper_group.h"
#include "redis/lua_scripts.h"
#include "redis/part.h"

#define MESSAGES_MAX 100 /* messages under way at once */

/* The first four are in the order in which wake tells when they are due. */
enum duty {
    DUTY_EXPIRE = 1,
    DUTY_RECOVER = 2,
    DUTY_PRUNE = 4,
    DUTY_FIRE = 8,
    DUTY_SETTLE = 16,
    DUTY_DELIVER = 32,
    DUTY_SAMPLE = 64,
    DUTY_SETTINGS = 128
};

/* How long to wait if a broadcast has found no worker. */
#define FIRE_AGAIN_MS 1000

/* Tasks whose retention ends within the same such step are deleted together. A
 * call for each would cost Redis a third of what the task has cost. */
#define PRUNE_STEP_MS 1000

/* A step back of Redis's clock is corrected if it is longer than this many
 * leases. After a smaller step the reaper waits, because leases from before it
 * look like leases that were renewed since. */
#define STEP_LEASES     4
#define REWIND_AGAIN_MS 200 /* the pause after a failure */

/* Each tick goes through all groups. With thousands of groups, the reaper does
 * not tick for every reply, and each tick asks only some of the groups. */
#define GROUPS_PER_MS 1000
#define ASKS_MIN      200
#define ASKS_SHARE    50

/* Periods between two looks at a former part without tasks and workers. */
#define FORMER_AGAIN    10
#define SAMPLE_MS       10000 /* the shortest step of sample.lua */
#define SAMPLE_IDLE_MS  60000 /* for a group in which nothing has changed */
#define SAMPLE_AGAIN_MS 20    /* while the verb counts the keys of limits */
/* The limit for all groups together. As many steps of counting are allowed
 * besides. */
#define SAMPLES_PER_SECOND 50

void reaper_init(struct reaper *r, struct script_caller *caller,
                 const struct log *log, const char *worker, int64_t period_ms,
                 int64_t lease_ms, int64_t (*clock)(void))
{
    *r = (struct reaper){.caller = caller,
                         .log = log,
                         .worker = worker,
                         .period_ms = period_ms,
                         .lease_ms = lease_ms,
                         .clock = clock};
}

static struct reaper_clock *reaper_clock_find(struct reaper *r,
                                              const char *group)
{
    struct reaper_group *g = r->apart ? reaper_find(r, group) : NULL;
    return !r->apart   ? &r->clock_of_all
           : g != NULL ? &g->clock
                       : NULL; /* It does not look after that group yet. */
}

/* Drops the corrections that have not begun in time. The former leader has made
 * them meanwhile. */
static void reaper_forget_back(struct reaper *r, int64_t now_ms)
{
    if (!r->is_back || now_ms <= r->back_until_mono_ms)
        return;
    r->fleet_back_ms = r->fleet_older_ms = 0;
    for (int i = 0; i < r->n_groups; i++)
        if (r->groups[i]->rewind_at == 1 && r->groups[i]->rewind_stay == 0)
            r->groups[i]->back_ms = r->groups[i]->older_ms = 0;
}

/* Notes that Redis's clock has gone back. Earlier leases and due times are too
 * far in the future now, and the leader corrects them. */
static void reaper_went_back(struct reaper *r, const struct reaper_clock *c,
                             int64_t by_ms, int64_t now_ms)
{
    reaper_forget_back(r, now_ms);
    r->back_until_mono_ms = now_ms + STEP_LEASES * r->lease_ms;
    r->is_back = 1;
    for (int i = 0; i < r->n_groups; i++) {
        struct reaper_group *g = r->groups[i];
        if (c != &r->clock_of_all && c != &g->clock)
            continue;
        g->older_ms += g->back_ms;
        g->back_ms = by_ms;
        g->rewind_at = 1;
        g->rewind_stay = 0;
        g->rewind_mono_ms = now_ms;
    }
    if (!r->apart) {
        r->fleet_older_ms += r->fleet_back_ms;
        r->fleet_back_ms = by_ms;
    }
    r->fleet_mono_ms = now_ms;
}

/* A slow reply looks like a jump back, and the next one like a jump ahead.
 * `slow_ms` is how long the slow one of the two took. */
static void reaper_log_jump(const struct reaper *r, int64_t jump_ms,
                            int64_t slow_ms)
{
    if (llabs(jump_ms) - slow_ms > r->lease_ms / 2)
        log_warn(r->log, log_event("clock"), log_s("jump_s", jump_ms),
                 log_s("hold_s", r->lease_ms),
                 log_text("text", "Redis's clock jumped: nobody is held "
                                  "for lost for a while"));
    else if (jump_ms < 0)
        log_warn(r->log, log_event("slow_reply"), log_s("took_s", slow_ms),
                 log_text("text", "a reply of Redis took long to arrive"));
}

/* Compares Redis's clock with ours. After a jump no lease expires until all
 * workers had the time to renew theirs. */
void reaper_saw_clock(struct reaper *r, const char *group, int64_t redis_us,
                      int64_t now_ms)
{
    struct reaper_clock *c = reaper_clock_find(r, group);
    const struct script_meter *meter = r->caller->meter;
    int64_t took_ms = meter != NULL ? meter->last_us / 1000 : 0;
    if (c == NULL)
        return;
    if (c->mono_ms == 0) {
        c->first_redis_ms = redis_us / 1000;
        c->first_mono_ms = now_ms;
    } else {
        int64_t jump = (redis_us - c->redis_us) / 1000 - (now_ms - c->mono_ms);
        if (jump > r->lease_ms / 2 || jump < -r->lease_ms / 2) {
            reaper_log_jump(r, jump, jump < 0 ? took_ms : c->took_ms);
            r->hold_until_mono_ms = now_ms + r->lease_ms;
        }
        /* A late reply looks like a jump back, too, but its time is not before
         * that of the last reply. */
        int64_t back_ms = (c->redis_us - redis_us) / 1000;
        if (back_ms > STEP_LEASES * r->lease_ms)
            reaper_went_back(r, c, back_ms, now_ms);
    }
    c->redis_us = redis_us;
    c->mono_ms = now_ms;
    c->took_ms = took_ms;
}

void reaper_was_away(struct reaper *r, int64_t now_ms)
{
    r->hold_until_mono_ms = now_ms + r->lease_ms;
}

void reaper_missed(struct reaper *r, const char *group)
{
    struct reaper_group *one = group != NULL ? reaper_find(r, group) : NULL;
    if (one != NULL)
        one->missed = 1;
    for (int i = 0; i < r->n_groups && group == NULL; i++)
        r->groups[i]->missed = 1;
}

/* Notes that the group has answered. */
static void reaper_met(struct reaper_group *g, int64_t now_ms)
{
    if (g->missed) {
        g->hold_mono_ms = now_ms + g->reaper->lease_ms;
        g->is_in_touch = 0;
    }
    g->missed = 0;
}

/* Returns Redis's time in ms, as computed from its last reply and our own
 * clock, or 0 before the first reply. Only leases that ended before it have
 * expired. Redis's clock itself may jump before the next call. */
static int64_t reaper_sees_ms(const struct reaper_group *g)
{
    const struct reaper *r = g->reaper;
    const struct reaper_clock *c = r->apart ? &g->clock : &r->clock_of_all;
    if (c->mono_ms == 0)
        return 0;
    return c->redis_us / 1000 + (r->clock() - c->mono_ms);
}

/* On its first look at Redis's clock, the reaper cannot tell a dead worker from
 * one whose lease ended by a step of the clock. A live worker sends a heartbeat
 * soon, or a second one if the first is lost. So leases that ended before the
 * returned time are left alone until *until_ms. The returned time is by Redis's
 * clock, and is 0 if no lease is spared. */
static int64_t reaper_spares(const struct reaper_group *g, int64_t now_ms,
                             int64_t *until_ms)
{
    const struct reaper *r = g->reaper;
    const struct reaper_clock *c = r->apart ? &g->clock : &r->clock_of_all;
    int64_t beat_ms = r->lease_ms * 10 / 19; /* see LEASE_MS */
    if (c->mono_ms == 0 || now_ms >= c->first_mono_ms + r->lease_ms)
        return 0;
    int is_first = now_ms < c->first_mono_ms + beat_ms;
    *until_ms = c->first_mono_ms + (is_first ? beat_ms : r->lease_ms);
    return c->first_redis_ms + (is_first ? beat_ms : 0);
}

/* Returns until when some or all expired leases are left alone. */
static int64_t reaper_holds_until(const struct reaper_group *g, int64_t now_ms)
{
    int64_t until_ms = g->hold_mono_ms, spares_ms = 0;
    if (g->reaper->hold_until_mono_ms > until_ms)
        until_ms = g->reaper->hold_until_mono_ms;
    if (until_ms <= now_ms)
        (void)reaper_spares(g, now_ms, &spares_ms);
    return spares_ms > until_ms ? spares_ms : until_ms;
}

static int reaper_may_recover(const struct reaper_group *g, int64_t now_ms)
{
    int64_t until_ms;
    return now_ms >= g->hold_mono_ms &&
           now_ms >= g->reaper->hold_until_mono_ms &&
           reaper_spares(g, now_ms, &until_ms) < reaper_sees_ms(g);
}

static void reaper_next(struct reaper_group *g, int64_t now_ms);

static void reaper_send(struct reaper *r, enum script_id id, const char *group,
                        const struct args *args, script_done_fn fn, void *arg)
{
    r->n_calls++;
    script_call(r->caller, id, group, args, fn, arg);
}

static void step_failed(const struct reaper_group *g, enum script_id id,
                        const struct stint_err *err)
{
    log_debug(g->reaper->log, log_event("call"),
              log_text("verb", lua_scripts[id].name),
              log_text("group", g->name), log_text("error", err->text));
}

/* A reply came, so the next deadline may have changed. */
static void reaper_heard(const struct reaper *r)
{
    if (r->want_tick != NULL)
        r->want_tick(r->want_arg);
}

void reaper_go_on(struct reaper_group *g)
{
    reaper_heard(g->reaper);
    reaper_next(g, g->reaper->clock());
}

static void reaper_on_duty(const struct redisReply *reply,
                           const struct stint_err *err, void *arg)
{
    struct reaper_group *g = arg;
    struct reaper *r = g->reaper;
    int64_t now_ms = r->clock();
    g->busy = 0;
    reaper_heard(r);
    if (g->doing == SCRIPT_SAMPLE)
        g->is_in_touch = reply != NULL;
    if (reply == NULL) {
        /* After NOSCRIPT the call is simply repeated, and a lost sample does no
         * harm. So neither counts as a missed call. */
        if (err->code != STINT_NOSCRIPT && g->doing != SCRIPT_SAMPLE)
            g->missed = 1;
        g->due = 0;
        g->look_mono_ms = now_ms + 200;
        step_failed(g, g->doing, err);
        return;
    }
    if (g->doing == SCRIPT_SAMPLE) {
        size_t len;
        const char *ids = reply_str(reply, SAMPLE_REPLY_OWING, &len);
        if (len > 0)
            log_warn(r->log, log_event("undos_owed"),
                     log_text("group", g->name), log_long("ids", ids),
                     log_text("text", "these workflows have failed, and owe "
                                      "undos. Requeue or stop them"));
        g->is_counting = reply_i64(reply, SAMPLE_REPLY_MORE) == 1;
        if (g->is_counting) {
            g->sample_mono_ms = g->idle_mono_ms = now_ms + SAMPLE_AGAIN_MS;
            if (g->sample_mono_ms < g->look_mono_ms)
                g->look_mono_ms = g->sample_mono_ms;
        }
        reaper_next(g, now_ms); /* The next look keeps its time. */
        return;
    }
    int64_t moved = reply_i64(reply, 1);
    if (g->doing == SCRIPT_EXPIRE || g->doing == SCRIPT_RECOVER ||
        g->doing == SCRIPT_PRUNE)
        r->n_reaped += moved;
    if (g->doing == SCRIPT_PRUNE)
        reaper_warn_of_failed(g, reply_i64(reply, PRUNE_REPLY_FAILED), now_ms);
    if (g->doing == SCRIPT_FIRE && moved == 0)
        g->fire_mono_ms = now_ms + FIRE_AGAIN_MS;
    if (g->doing == SCRIPT_RECOVER && moved == 0)
        /* Only spared leases are left. */
        (void)reaper_spares(g, now_ms, &g->hold_mono_ms);
    if (moved > 0)
        log_at(r->log,
               g->doing == SCRIPT_RECOVER ? STINT_LOG_INFO : STINT_LOG_DEBUG,
               log_event(lua_scripts[g->doing].name),
               log_text("group", g->name), log_n("tasks", moved));
    if (reply_i64(reply, 2) == 1 && moved > 0) { /* More is due. */
        g->unfinished |= g->doing == SCRIPT_EXPIRE    ? DUTY_EXPIRE
                         : g->doing == SCRIPT_RECOVER ? DUTY_RECOVER
                         : g->doing == SCRIPT_FIRE    ? DUTY_FIRE
                         : g->doing == SCRIPT_SETTLE  ? DUTY_SETTLE
                                                      : DUTY_PRUNE;
        g->looks_again = 1;
    }
    g->look_mono_ms = now_ms; /* Ask when the next duty is due. */
    reaper_next(g, now_ms);
}

/* ---- Messages to other groups -------------------------------------------- */

/* A message of the form KIND GROUP ID FROM WORD. Its sender keeps it until it
 * has arrived, so it may arrive twice. */
struct message {
    struct reaper_group *from;
    char group[STINT_NAME_LEN + 1]; /* the group that it is for */
    char text[];
};

static void message_end(struct message *m)
{
    struct reaper_group *g = m->from;
    free(m);
    if (--g->busy > 0)
        return;
    g->look_mono_ms = g->reaper->clock(); /* There may be more. */
    reaper_go_on(g);
}

static void reaper_on_receipt(const struct redisReply *reply,
                              const struct stint_err *err, void *arg)
{
    struct message *m = arg;
    (void)err; /* If the sender keeps it, it is delivered again. */
    m->from->looks_again |= reply != NULL; /* There may be more. */
    message_end(m);
}

static void reaper_on_delivered(const struct redisReply *reply,
                                const struct stint_err *err, void *arg)
{
    struct message *m = arg;
    struct reaper *r = m->from->reaper;
    if (reply == NULL) {
        step_failed(m->from, SCRIPT_DELIVER, err);
        m->from->look_mono_ms = r->clock() + 200;
        message_end(m);
        return;
    }
    struct args a;
    args_init(&a);
    args_add_i64(&a, 0);
    args_add_str(&a, m->text);
    reaper_send(r, SCRIPT_MESSAGES, m->from->name, &a, reaper_on_receipt, m);
    args_close(&a);
    reaper_look(r, m->group); /* That group may have an answer. */
}

static void message_send(struct reaper_group *g, const char *text, size_t len)
{
    const char *word[5];
    size_t size[5], n = 0;
    struct message *m = malloc(sizeof(*m) + len + 1);
    check(m != NULL);
    m->from = g;
    memcpy(m->text, text, len);
    m->text[len] = '\0';
    for (const char *p = m->text; n < 5 && *p != '\0'; n++) {
        word[n] = p;
        size[n] = strcspn(p, " ");
        p += size[n] + (p[size[n]] == ' ');
    }
    g->busy++;
    if (n < 5 || size[1] > STINT_NAME_LEN) {
        log_error(g->reaper->log, log_event("deliver"),
                  log_text("group", g->name), log_text("message", m->text),
                  log_text("error", "it is no message"));
        message_end(m);
        return;
    }
    memcpy(m->group, word[1], size[1]);
    m->group[size[1]] = '\0';
    struct args a;
    args_init(&a);
    args_add(&a, word[0], size[0]);
    for (int i = 2; i < 5; i++)
        args_add(&a, word[i], size[i]);
    reaper_send(g->reaper, SCRIPT_DELIVER, m->group, &a, reaper_on_delivered,
                m);
    args_close(&a);
}

static void reaper_on_messages(const struct redisReply *reply,
                               const struct stint_err *err, void *arg)
{
    struct reaper_group *g = arg;
    g->look_mono_ms = g->reaper->clock() + g->reaper->period_ms;
    if (reply == NULL)
        step_failed(g, SCRIPT_MESSAGES, err);
    for (size_t i = 1; i < reply_n(reply); i++) {
        size_t len;
        const char *text = reply_str(reply, i, &len);
        message_send(g, text, len);
    }
    /* A message may stay for long, so the other duties must not wait for it. */
    if (--g->busy == 0)
        reaper_go_on(g);
}

static void reaper_deliver(struct reaper_group *g)
{
    struct args a;
    args_init(&a);
    args_add_i64(&a, MESSAGES_MAX);
    g->busy = 1;
    reaper_send(g->reaper, SCRIPT_MESSAGES, g->name, &a, reaper_on_messages, g);
    args_close(&a);
}

/* ---- Samples --------------------------------------------------------------- */

/* Makes a sample due once in each step of SAMPLE_MS if something happens in the
 * group, and rarely if it is idle. `word` is what wake says of the group's
 * activity. This shortens *wait_ms if the next sample is due earlier, except
 * for a group that is seen for the first time. */
static void reaper_plan_sample(struct reaper_group *g, const char *word,
                               int64_t redis_ms, int64_t now_ms,
                               int64_t *wait_ms)
{
    snprintf(g->heard, sizeof(g->heard), "%s", word);
    int is_idle = strcmp(g->heard, g->sampled) == 0;
    if (now_ms >= g->sample_mono_ms && (!is_idle || now_ms >= g->idle_mono_ms))
        g->due |= DUTY_SAMPLE;
    int64_t step_ms = SAMPLE_MS - redis_ms % SAMPLE_MS;
    if (!is_idle && g->sampled[0] != '\0' && step_ms < *wait_ms)
        *wait_ms = step_ms;
    if (g->is_counting && SAMPLE_AGAIN_MS < *wait_ms)
        *wait_ms = SAMPLE_AGAIN_MS;
}

/* Returns 1 if a sample may be taken now. All groups share one limit. */
static int reaper_may_sample(struct reaper_group *g, int64_t now_ms)
{
    struct reaper *r = g->reaper;
    if (now_ms - r->samples_mono_ms >= 1000) {
        r->samples_mono_ms = now_ms;
        r->n_samples = r->n_steps = 0;
    }
    /* Steps of counting take no samples away from the other groups. */
    int *n = g->is_counting ? &r->n_steps : &r->n_samples;
    if (*n >= SAMPLES_PER_SECOND)
        return 0;
    ++*n;
    int64_t seen_ms = reaper_sees_ms(g);
    g->sample_mono_ms = now_ms + SAMPLE_MS - seen_ms % SAMPLE_MS;
    g->idle_mono_ms = now_ms + SAMPLE_IDLE_MS;
    memcpy(g->sampled, g->heard, sizeof(g->sampled));
    return 1;
}

/* ---- Duties ---------------------------------------------------------------- */

/* Returns how many ended tasks one part may keep. Ids spread the tasks evenly
 * over the parts of a group. */
static int64_t reaper_retains(const struct reaper_group *g)
{
    char group[STINT_NAME_LEN + 1];
    snprintf(group, sizeof(group), "%.*s", (int)part_group_len(g->name),
             g->name);
    return RETAINED_MAX / reaper_parts_of(g->reaper, group);
}

static void reaper_call(struct reaper_group *g, enum script_id id)
{
    struct args a;
    args_init(&a);
    args_add_i64(&a, id == SCRIPT_SAMPLE ? 0 : REAP_TASKS_MAX);
    /* If Redis stops during this call, the heartbeats of other workers wait,
     * too. */
    int64_t until_ms,
        spares_ms = reaper_spares(g, g->reaper->clock(), &until_ms);
    if (id == SCRIPT_RECOVER)
        args_add_i64(&a, reaper_sees_ms(g));
    if (id == SCRIPT_RECOVER && spares_ms > 0) {
        args_add_str(&a, ""); /* Nobody has seen a worker die. */
        args_add_str(&a, "");
        args_add_i64(&a, spares_ms);
    }
    if (id == SCRIPT_PRUNE)
        args_add_i64(&a, reaper_retains(g));
    if (id == SCRIPT_SAMPLE)
        args_add_i64(&a, !g->is_in_touch);
    g->busy = 1;
    g->doing = id;
    reaper_send(g->reaper, id, g->name, &a, reaper_on_duty, g);
    args_close(&a);
}

static void reaper_rewind_send(struct reaper *r, const char *group,
                               int64_t back_ms, int64_t at, int64_t stay,
                               script_done_fn fn, void *arg)
{
    struct args a;
    args_init(&a);
    args_add_i64(&a, REAP_TASKS_MAX);
    args_add_i64(&a, back_ms);
    args_add_i64(&a, at);
    args_add_i64(&a, stay);
    reaper_send(r, SCRIPT_REWIND, group, &a, fn, arg);
    args_close(&a);
}

static void reaper_on_rewound(const struct redisReply *reply,
                              const struct stint_err *err, void *arg)
{
    struct reaper_group *g = arg;
    int64_t now_ms = g->reaper->clock();
    g->busy = 0;
    reaper_heard(g->reaper);
    g->look_mono_ms = now_ms;
    if (reply == NULL) {
        step_failed(g, SCRIPT_REWIND, err);
        g->rewind_mono_ms = now_ms + REWIND_AGAIN_MS;
        return;
    }
    int64_t moved = reply_i64(reply, 1);
    if (moved > 0)
        log_info(g->reaper->log, log_event("rewind"),
                 log_text("group", g->name), log_n("moved", moved),
                 log_text("text", "leases and tasks follow Redis's clock "
                                  "back"));
    g->rewind_at = reply_i64(reply, 2);
    g->rewind_stay = reply_i64(reply, 3);
    if (g->rewind_at != 0)
        return;
    g->back_ms = g->older_ms;
    g->older_ms = 0;
    g->rewind_at = 1;
}

static void reaper_rewind(struct reaper_group *g)
{
    g->busy = 1;
    reaper_rewind_send(g->reaper, g->name, g->back_ms, g->rewind_at,
                       g->rewind_stay, reaper_on_rewound, g);
}

static void reaper_on_fleet_rewound(const struct redisReply *reply,
                                    const struct stint_err *err, void *arg)
{
    struct reaper *r = arg;
    (void)err; /* After a failure, it is tried again. */
    r->fleet_busy = 0;
    r->fleet_mono_ms = r->clock() + REWIND_AGAIN_MS;
    if (reply == NULL)
        return;
    r->fleet_back_ms = r->fleet_older_ms;
    r->fleet_older_ms = 0;
}

/* Goes on with the correction after Redis's clock went back. */
static void reaper_follow_back(struct reaper *r, int64_t now_ms)
{
    if (!r->is_back)
        return;
    reaper_forget_back(r, now_ms);
    if (r->fleet_back_ms > 0 && !r->fleet_busy && r->fleet_mono_ms <= now_ms) {
        r->fleet_busy = 1;
        reaper_rewind_send(r, NULL, r->fleet_back_ms, 0, 0,
                           reaper_on_fleet_rewound, r);
    }
    r->is_back = r->fleet_back_ms > 0;
    for (int i = 0; i < r->n_groups; i++) {
        struct reaper_group *g = r->groups[i];
        if (g->back_ms > 0 && !g->busy && g->rewind_mono_ms <= now_ms)
            reaper_rewind(g);
        r->is_back |= g->back_ms > 0;
    }
}

static void reaper_ask(struct reaper_group *g, int64_t now_ms);

/* Begins the next duty that is due, if there is one. */
static void reaper_next(struct reaper_group *g, int64_t now_ms)
{
    static const struct {
        enum duty duty;
        enum script_id script;
    } duties[] = {{DUTY_EXPIRE, SCRIPT_EXPIRE}, {DUTY_RECOVER, SCRIPT_RECOVER},
                  {DUTY_PRUNE, SCRIPT_PRUNE},   {DUTY_FIRE, SCRIPT_FIRE},
                  {DUTY_SETTLE, SCRIPT_SETTLE}, {DUTY_SAMPLE, SCRIPT_SAMPLE}};
    if (g->due & DUTY_SETTINGS) {
        g->due &= ~DUTY_SETTINGS;
        reaper_copy_settings(g);
        return;
    }
    if (g->due & DUTY_DELIVER) {
        g->due &= ~DUTY_DELIVER;
        reaper_deliver(g);
        return;
    }
    for (size_t i = 0; i < sizeof(duties) / sizeof(*duties); i++) {
        if (!(g->due & (int)duties[i].duty))
            continue;
        g->due &= ~(int)duties[i].duty;
        if (duties[i].duty == DUTY_RECOVER && !reaper_may_recover(g, now_ms))
            continue;
        if (duties[i].duty == DUTY_FIRE && now_ms < g->fire_mono_ms)
            continue;
        if (duties[i].duty == DUTY_SAMPLE && !reaper_may_sample(g, now_ms))
            continue;
        reaper_call(g, duties[i].script);
        return;
    }
    if (g->looks_again)
        reaper_ask(g, now_ms);
}

static void reaper_on_wake(const struct redisReply *reply,
                           const struct stint_err *err, void *arg)
{
    struct reaper_group *g = arg;
    struct reaper *r = g->reaper;
    int64_t now_ms = r->clock();
    g->busy = 0;
    reaper_heard(r);
    if (reply == NULL) {
        step_failed(g, SCRIPT_WAKE, err);
        g->missed = 1;
        g->look_mono_ms = now_ms + r->period_ms;
        return;
    }
    reaper_met(g, now_ms);
    int64_t redis_us = reply_i64(reply, 0), redis_ms = redis_us / 1000;
    reaper_saw_clock(r, g->name, redis_us, now_ms);
    g->due = g->unfinished;
    g->unfinished = 0;
    int64_t wait_ms = r->period_ms;
    for (size_t i = WAKE_REPLY_EXPIRE; i <= WAKE_REPLY_FIRE; i++) {
        int64_t at_ms = reply_i64(reply, i);
        size_t len;
        reply_str(reply, i, &len);
        if (len == 0)
            continue; /* That duty is never due. */
        if (i == WAKE_REPLY_FIRE && at_ms <= redis_ms &&
            now_ms < g->fire_mono_ms)
            continue;
        if (i == WAKE_REPLY_PRUNE)
            at_ms += PRUNE_STEP_MS - 1 - at_ms % PRUNE_STEP_MS;
        if (at_ms < redis_ms)
            g->due |= 1 << (i - 1);
        else if (at_ms - redis_ms + 1 < wait_ms)
            wait_ms = at_ms - redis_ms + 1;
    }
    int64_t held_ms = reaper_holds_until(g, now_ms) - now_ms;
    if (g->due & DUTY_RECOVER && held_ms > 0 && held_ms < wait_ms)
        wait_ms = held_ms;
    if (reaper_is_crowded(g, reply_i64(reply, WAKE_REPLY_RETAINED),
                          reaper_retains(g), now_ms))
        g->due |= DUTY_PRUNE;
    if (reply_i64(reply, WAKE_REPLY_MESSAGES) > 0)
        g->due |= DUTY_DELIVER;
    if (reply_i64(reply, WAKE_REPLY_ENDINGS) > 0)
        g->due |= DUTY_SETTLE;
    if (reaper_hear_settings(g, reply))
        g->due |= DUTY_SETTINGS;
    size_t word_len, lease_len;
    reply_str(reply, WAKE_REPLY_RECOVER, &lease_len);
    reaper_plan_sample(g, reply_str(reply, WAKE_REPLY_ACTIVITY, &word_len),
                       redis_ms, now_ms, &wait_ms);
    reaper_had_parts(r, g, reply_i64(reply, WAKE_REPLY_PARTS));
    if (lease_len == 0 && reaper_is_former(r, g))
        wait_ms = FORMER_AGAIN * r->period_ms;
    g->look_mono_ms = now_ms + wait_ms;
    reaper_next(g, now_ms);
}

static void reaper_ask(struct reaper_group *g, int64_t now_ms)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, g->reaper->worker);
    g->busy = 1;
    g->looks_again = 0;
    g->look_mono_ms = now_ms + g->reaper->period_ms;
    reaper_send(g->reaper, SCRIPT_WAKE, g->name, &a, reaper_on_wake, g);
    args_close(&a);
}

void reaper_look(struct reaper *r, const char *group)
{
    struct reaper_group *g = reaper_get(r, group);
    if (g->busy)
        g->looks_again = 1; /* The look under way may be too early. */
    else
        reaper_ask(g, r->clock());
}

void reaper_look_all(struct reaper *r)
{
    for (int i = 0; i < r->n_groups; i++)
        if (!r->groups[i]->busy)
            reaper_ask(r->groups[i], r->clock());
}

/* Asks the groups that are due. If there are too many for one tick, the next
 * tick goes on. Returns when the next group is due. Each reply causes a
 * tick. */
static int64_t reaper_ask_due(struct reaper *r, int64_t now_ms)
{
    int64_t next = now_ms + r->period_ms;
    int first = r->turn, n = 0, most = ASKS_MIN + r->n_groups / ASKS_SHARE;
    for (int i = 0; i < r->n_groups; i++) {
        int at = (first + i) % r->n_groups;
        struct reaper_group *g = r->groups[at];
        if (!g->busy && g->look_mono_ms <= now_ms) {
            if (n++ == most) {
                r->turn = at;
                return now_ms + 1;
            }
            reaper_ask(g, now_ms);
        }
        if (!g->busy && g->look_mono_ms < next)
            next = g->look_mono_ms;
    }
    return next;
}

int64_t reaper_tick(struct reaper *r, int64_t now_mono_ms)
{
    int64_t other = reaper_list(r, now_mono_ms);
    int64_t memory = reaper_memory_tick(r, now_mono_ms);
    other = memory < other ? memory : other;
    int64_t again = r->ticked_mono_ms + r->n_groups / GROUPS_PER_MS;
    if (now_mono_ms < again && now_mono_ms >= r->ticked_mono_ms)
        return again;
    r->ticked_mono_ms = now_mono_ms;
    reaper_follow_back(r, now_mono_ms);
    int64_t next = reaper_ask_due(r, now_mono_ms);
    return other < next ? other : next;
}

void reaper_close(struct reaper *r)
{
    reaper_memory_close(r);
    for (int i = 0; i < r->n_groups; i++)
        free(r->groups[i]);
    free(r->groups);
    name_map_close(&r->by_name);
    r->groups = NULL;
    r->n_groups = r->groups_cap = 0;
}
