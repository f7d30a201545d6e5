/* SPDX-License-Identifier: MIT */
/* What must hold after every call. All records of the group are read again and
 * compared with the last look; sim_record.c judges each that changed. Indexes
 * are left to sim_index.c and fsck, which run behind this. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

static struct sim_task *part_find(struct sim *s, const char *id)
{
    struct sim_task *found = NULL;
    for (struct sim_task *t = s->parts; t != NULL; t = t->next_part) {
        if (strcmp(t->id, id) != 0)
            continue;
        if (!t->pruned)
            return t;
        found = found != NULL ? found : t;
    }
    return found;
}

struct sim_task *sim_task_find(struct sim *s, const char *id)
{
    if (strchr(id, '@') != NULL)
        return part_find(s, id);
    int n = id[0] == 't' ? (int)strtol(id + 1, NULL, 10) : -1;
    if (n < 0 || n >= s->n_tasks || strcmp(s->tasks[n].id, id) != 0)
        return NULL;
    return &s->tasks[n];
}

int sim_task_is_there(const struct sim *s, const struct sim_task *t)
{
    redisReply *r = sim_redis_ask(s, "HSTRLEN {stint:%s}:task %s",
                                  sim_groups[t->group], t->id);
    int is_there = r->integer > 1;
    sim_redis_free(s, r);
    return is_there;
}

/* ---- Verbs with consequences for the model ------------------------------ */

int64_t sim_check_time(const struct sim *s, const char *text)
{
    int64_t ms = strtoll(text, NULL, 10);
    return *text == '+' || *text == '-' ? sim_redis_ms(s) + ms : ms;
}

/* As they are named to Redis: after=PART/ID. */
static void check_parents(struct sim *s, struct sim_task *t, const char *rules)
{
    t->n_parents = t->is_foreign = 0;
    while ((rules = strstr(rules, "after=")) != NULL) {
        char id[16];
        rules += strcspn(rules, "/") + 1;
        snprintf(id, sizeof(id), "%.*s", (int)strcspn(rules, " "), rules);
        struct sim_task *p = sim_task_find(s, id);
        check(p != NULL && t->n_parents < SIM_PARENTS_MAX);
        t->parents[t->n_parents++] = p;
        t->is_foreign |= p->group != t->group;
    }
}

static const struct sim_kind *
kind_of(const struct sim *s, const struct sim_task *t, const char *text)
{
    int is_second = strstr(text, "\"" SIM_SECOND "\"") != NULL;
    return &s->kinds[t - s->tasks][is_second];
}

/* A life begins. */
static void check_born(struct sim *s, const struct sim_call_view *c,
                       struct sim_task *t, const char *text)
{
    sim_task_become(t, kind_of(s, t, text));
    t->n_lives++;
    t->group = c->group;
    t->exists = 1;
    t->acked = t->deleted && s->from_dead; /* nobody will hear of it */
    t->deleted = t->pruned = t->is_to_stop = t->is_requeued = 0;
    t->is_early = t->is_late = t->is_missed = t->is_final = 0;
    t->redo_ms = t->is_outdated = 0;
    t->declared = 0;
    t->ended = NULL;
    t->text[0] = '\0';
    t->n_run = t->n_failed = t->n_past = 0;
    t->n_lost = t->n_calm = t->n_lines = 0;
    t->n_parts = t->n_open = 0;
    t->reported = NULL;
    t->steps = (struct sim_steps){0};
    memset(t->told, 0, sizeof(t->told));
    t->disabled = t->options.disabled;
    t->made = s->n_calls;
    t->changed_ms = sim_redis_ms(s);
}

static void check_queued(struct sim *s, const struct sim_call_view *c)
{
    if (reply_n(c->reply) != 1 && !sim_unique_is_answer(c))
        return; /* refused; the client looks why */
    for (int i = 1; i + 5 < c->argc; i += 6) {
        struct sim_task *t = sim_task_find(s, c->argv[i]);
        check(t != NULL);
        int64_t begin_ms = sim_check_time(s, c->argv[i + 2]);
        int64_t expire_ms =
            *c->argv[i + 3] ? sim_check_time(s, c->argv[i + 3]) : 0;
        if (t->exists)
            sim_unique_again(s, c, i / 6, t, begin_ms, expire_ms);
        if (t->exists || sim_unique_is_duplicate(s, c, i / 6, t,
                                                 kind_of(s, t, c->argv[i + 5]),
                                                 begin_ms, expire_ms))
            continue;
        check_born(s, c, t, c->argv[i + 5]);
        sim_group_queued(s, t, c->argv[0]);
        check_parents(s, t, c->argv[i + 4]);
        t->begin_ms = begin_ms;
        t->expire_ms = expire_ms;
        t->rec = (struct task_state){
            .status = "QUEUED", .ticket = "0 -", .worker = "-"};
        t->rec.next_ms = t->begin_ms;
        t->rec.disabled = t->disabled;
        t->before = t->rec;
        int has_turn =
            strcmp(c->argv[i + 2], "+0") == 0 && t->options.limits == NULL;
        t->turn = has_turn ? ++s->n_turns : 0;
        sim_batch_queued(t, c->argv[i + 4]);
        flow_child_queued(s, t, c->argv[i + 4]);
        sim_family_queued(s, t);
        if (t->is_reborn)
            sim_family_again(s, t);
    }
}

static void check_lease(struct sim *s, const struct sim_call_view *c)
{
    struct sim_life *life = sim_worker_find(s, c->argv[0]);
    int64_t lease_ms = strtoll(c->argv[1], NULL, 10);
    check(life != NULL);
    life->lease_ms[c->group] = lease_ms > 0 ? sim_redis_ms(s) + lease_ms : 0;
    int rests = lease_ms > 0 && strchr(c->argv[2], 'r') != NULL;
    /* What it had not begun it has given back by its next heartbeat. */
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *t = &s->tasks[i];
        if (rests && life->rests[c->group] && s->faults == 0 &&
            s->now_ms > s->excuse_ms && t->group == c->group &&
            strcmp(t->rec.status, "ASSIGNED") == 0 &&
            strcmp(t->rec.worker, c->argv[0]) == 0)
            sim_fail(s, "%s is disabled, but keeps %s", c->argv[0], t->id);
    }
    life->rests[c->group] = rests;
}

/* Who was recovered has no lease any more, even if the clock goes back. A new
 * reaper leaves some alone. */
static void check_lapsed(struct sim *s, const struct sim_call_view *c)
{
    int64_t before_ms = strtoll(c->argv[1], NULL, 10);
    int64_t spares_ms = c->argc > 4 ? strtoll(c->argv[4], NULL, 10) : 0;
    if (before_ms == 0 || before_ms > sim_redis_ms(s))
        before_ms = sim_redis_ms(s);
    for (struct sim_life *l = s->lives; l != NULL; l = l->next)
        if (l->lease_ms[c->group] < before_ms &&
            l->lease_ms[c->group] >= spares_ms)
            l->lease_ms[c->group] = 0;
}

/* Leases follow Redis's clock back. */
static void check_rewind(struct sim *s, const struct sim_call_view *c)
{
    int64_t back_ms = strtoll(c->argv[1], NULL, 10);
    if (strcmp(c->argv[2], "1") != 0 || strcmp(c->argv[3], "0") != 0)
        return;
    for (struct sim_life *l = s->lives; l != NULL; l = l->next)
        if (l->lease_ms[c->group] > sim_redis_ms(s) + back_ms / 2)
            l->lease_ms[c->group] -= back_ms;
}

static void check_before(struct sim *s, const struct sim_call_view *c)
{
    if (!sim_declare_call(s, c) && strcmp(c->verb, "queue_task") == 0)
        check_queued(s, c);
    if (strcmp(c->verb, "report") == 0 || strcmp(c->verb, "start") == 0 ||
        strcmp(c->verb, "release") == 0 || strcmp(c->verb, "progress") == 0)
        sim_words_check(s, c);
    sim_words_change(s, c);
    sim_steps_call(s, c);
    flow_journal_call(s, c);
    flow_limits_call(s, c);
    sim_seal_call(s, c);
    sim_group_call(s, c);
    if (strcmp(c->verb, "heartbeat") == 0 && reply_n(c->reply) > 0)
        check_lease(s, c);
    if (strcmp(c->verb, "rewind") == 0 && reply_n(c->reply) > 0)
        check_rewind(s, c);
}

/* Both wait in the same place, each for its first run. */
static int is_beside(const struct sim_task *t, const struct sim_task *o)
{
    const struct task_state *a = &t->before, *b = &o->rec;
    return o->exists && !o->pruned && o->group == t->group &&
           strcmp(o->function, t->function) == 0 && b->status[0] == 'Q' &&
           b->fence == 0 && !b->disabled && !b->parked && !b->cast &&
           b->waits == 0 && !o->is_suspect && a->priority == b->priority &&
           a->immediate == b->immediate && b->next_ms <= a->next_ms;
}

/* It is taken for the first time: who came before it is not left. */
static void check_turn(struct sim *s, const struct sim_task *t)
{
    if (t->turn == 0 || t->before.fence != 0 || t->before.parked ||
        (s->faults & (FAULT_CLOCK | FAULT_ROLLBACK | FAULT_FAILOVER)))
        return;
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *o = &s->tasks[i];
        if (o->turn > 0 && o->turn < t->turn && is_beside(t, o))
            sim_fail(s, "%s came after %s, and is taken before it", t->id,
                     o->id);
    }
}

/* What assign hands out is what the records say, in the order in which it came. */
static void check_assigned(struct sim *s, const struct sim_call_view *c)
{
    size_t len;
    for (size_t i = 3; i + 2 < reply_n(c->reply); i += 3) {
        const char *id = reply_str(c->reply, i, &len);
        const char *record = reply_str(c->reply, i + 1, &len);
        struct sim_task *t = sim_task_find(s, id);
        /* The call may also expire its caller, and so have it stopped. */
        if (t == NULL ||
            (strcmp(t->text, record) != 0 && t->flow.stopped != s->n_calls))
            sim_fail(s, "assign hands out %s as \"%s\"", id, record);
        if (strchr(id, '@') == NULL)
            check_turn(s, t);
    }
}

/* A task that is handed over passes no other. */
static void check_handed(struct sim *s, const struct sim_call_view *c)
{
    const struct sim_task *t = sim_task_find(s, c->argv[1]);
    if (t != NULL && t->made == s->n_calls && sim_is_held(&t->rec)) {
        sim_trace(s, "%s is handed to %s", t->id, t->rec.worker);
        check_turn(s, t);
    }
}

static int is_suspect_of(const struct sim_task *t, const char *worker)
{
    return t->exists && t->is_suspect && sim_is_held(&t->rec) &&
           strcmp(t->rec.worker, worker) == 0;
}

/* Of those that were lost with a worker, one may have been the cause: nobody
 * gets a second one of a group. */
static void check_suspects(struct sim *s, const struct sim_call_view *c)
{
    const struct sim_task *first = NULL;
    for (int i = 0; i < s->n_tasks; i++) {
        const struct sim_task *t = &s->tasks[i];
        if (t->group != c->group || !is_suspect_of(t, c->argv[0]))
            continue;
        if (first != NULL)
            sim_fail(s, "%s and %s were lost before, and %s has both",
                     first->id, t->id, c->argv[0]);
        first = t;
    }
}

/* ---- The look ----------------------------------------------------------- */

/* The task of a record; a part may be new. */
static struct sim_task *check_known(struct sim *s,
                                    const struct sim_call_view *c,
                                    const char *id, const char *text,
                                    size_t len)
{
    struct sim_task *t = sim_task_find(s, id);
    struct task_state rec;
    if (strchr(id, '@') != NULL && (t == NULL || t->pruned)) {
        if (task_state_decode(&rec, text, len) < 0)
            sim_fail(s, "the record of %s cannot be read: %s", id, text);
        return sim_cast_part(s, c, id, &rec);
    }
    if (t == NULL || !t->exists || t->group != c->group)
        sim_fail(s, "there is a record of %s, which nobody queued", id);
    return t;
}

static int check_records(struct sim *s, const struct sim_call_view *c,
                         const struct sim_look *look)
{
    size_t len;
    const char *id, *text;
    int n = 0;
    for (uint32_t at = 0; sim_look_record(look, &at, &id, &text, &len);) {
        struct sim_task *t = check_known(s, c, id, text, len);
        t->seen = s->n_calls;
        if (strcmp(t->text, text) == 0)
            continue;
        sim_record_check(s, c, t, text, len);
        n++;
    }
    return n;
}

/* It was there after the last call. 1: it still is. */
static int check_is_here(struct sim *s, const struct sim_call_view *c,
                         struct sim_task *t)
{
    if (t->seen == s->n_calls)
        return 1;
    if (flow_child_is_deleted(s, c, t))
        return 0;
    if (t->of != NULL)
        sim_cast_gone(s, c, t);
    else if (t->ended == NULL)
        sim_fail(s, "%s is lost after %s; it was %s", t->id, c->verb,
                 t->rec.status);
    else
        sim_retention_check(s, c, t);
    t->pruned = 1;
    return 0;
}

/* Nothing that was queued may be gone, unless it had ended. */
static int check_ids(struct sim *s, const struct sim_call_view *c,
                     const struct sim_look *look)
{
    const char *id;
    int n_here = 0, n_gone = 0;
    for (uint32_t at = 0; sim_look_id(look, &at, &id);) {
        struct sim_task *t = sim_task_find(s, id);
        if (t == NULL || !t->exists || t->pruned)
            sim_fail(s, "there is a task %s, which nobody queued", id);
        n_here++;
        if (t->text[0] == '\0')
            t->seen = s->n_calls;
    }
    for (int i = 0; i < s->n_tasks; i++) {
        struct sim_task *t = &s->tasks[i];
        if (t->group != c->group || !t->exists || t->pruned)
            continue;
        int is_here = check_is_here(s, c, t);
        n_here -= is_here;
        n_gone += !is_here;
    }
    for (struct sim_task *t = s->parts; t != NULL; t = t->next_part) {
        if (t->group != c->group || t->pruned)
            continue;
        int is_here = check_is_here(s, c, t);
        n_here -= is_here;
        n_gone += !is_here;
    }
    if (n_here != 0)
        sim_fail(s, "after %s there are %d tasks more than queued", c->verb,
                 n_here);
    return n_gone;
}

static void check_unjudged(struct sim *s)
{
    for (int i = 0; i < s->n_tasks; i++)
        if (s->tasks[i].judged != NULL)
            sim_fail(s, "an accepted report did not change %s", s->tasks[i].id);
    for (const struct sim_task *t = s->parts; t != NULL; t = t->next_part)
        if (t->judged != NULL)
            sim_fail(s, "an accepted report did not change %s", t->id);
}

/* The arguments, up to the first blank of each: without tokens and texts. */
static void check_trace(struct sim *s, const struct sim_call_view *c)
{
    char line[SIM_LINE_MAX];
    int n = 0;
    if (s->is_quiet)
        return;
    int is_assign = strcmp(c->verb, "assign") == 0;
    line[0] = '\0';
    for (int i = 0; i < c->argc && n < 130; i++)
        if (c->argv[i][0] != '{' && !(is_assign && i == 1))
            n += snprintf(line + n, sizeof(line) - (size_t)n, " %.*s",
                          (int)strcspn(c->argv[i], " ") > 20
                              ? 20
                              : (int)strcspn(c->argv[i], " "),
                          c->argv[i]);
    n += snprintf(line + n, sizeof(line) - (size_t)n, " ->");
    if (c->reply->type == REDIS_REPLY_ERROR)
        snprintf(line + n, sizeof(line) - (size_t)n, " %.50s", c->reply->str);
    for (size_t i = 1; i < reply_n(c->reply) && n < 190; i++) {
        size_t len;
        const char *word = reply_str(c->reply, i, &len);
        if (word[0] != '{')
            n += snprintf(
                line + n, sizeof(line) - (size_t)n, " %.*s",
                (int)strcspn(word, " ") > 20 ? 20 : (int)strcspn(word, " "),
                word);
    }
    sim_trace(s, "%s: %s %s%s", c->who, c->verb,
              c->group >= 0 ? sim_groups[c->group] : "-", line);
}

int sim_check_call(struct sim *s, const struct sim_call_view *c,
                   const struct sim_look *look)
{
    check_trace(s, c);
    s->late_ms = s->from_dead ? s->now_ms : s->late_ms;
    if (c->reply->type == REDIS_REPLY_ERROR &&
        strncmp(c->reply->str, "ERR", 3) == 0 &&
        strstr(c->reply->str, "Function not found") == NULL)
        sim_fail(s, "%s: %s", c->verb, c->reply->str);
    if (c->group < 0) {
        sim_fleet_check(s, c);
        return 0;
    }
    sim_breaker_look(s, c);
    check_before(s, c);
    int n = check_records(s, c, look);
    n += check_ids(s, c, look);
    check_unjudged(s);
    sim_cast_look(s, c);
    sim_family_look(s, c);
    flow_children_look(s, c);
    sim_batch_look(s);
    sim_limits_look(s, c);
    sim_unique_look(s);
    sim_removal_look(s);
    if (strcmp(c->verb, "recover") == 0 && reply_n(c->reply) > 0)
        check_lapsed(s, c);
    if (n > 0 && s->n_calls % 4 == 0)
        sim_kinds_check(s, c);
    if (strcmp(c->verb, "queue_task") == 0)
        check_handed(s, c);
    if (strcmp(c->verb, "assign") == 0) {
        check_assigned(s, c);
        check_suspects(s, c);
    }
    return n > 0 || strcmp(c->verb, "queue_task") == 0;
}

/* ---- Runs --------------------------------------------------------------- */

/* It may go on while another begins: its worker was lost, Redis went back, or a
 * heartbeat from before came late, as sim_check_fate allows it. */
static int check_is_astray(const struct sim_run *r)
{
    return r->fate == FATE_RECOVERED || r->fate == FATE_FORGOTTEN ||
           r->fate == FATE_GIVEN_BACK;
}

void sim_check_run_start(struct sim *s, struct sim_run *r,
                         struct sim_life *life)
{
    const struct sim_task *t = r->task;
    if (r->life != life)
        sim_fail(s, "%s runs %s under a fence that is not its own",
                 life->worker.name, t->id);
    if (r->start_ms != 0)
        sim_fail(s, "%s runs %s %" PRIu64 " for the second time",
                 life->worker.name, t->id, r->fence);
    if (r->fate != FATE_NONE && r->fate != FATE_RECOVERED &&
        r->fate != FATE_FORGOTTEN)
        sim_fail(s, "%s runs %s %" PRIu64 ", which was taken from it",
                 life->worker.name, t->id, r->fence);
    for (struct sim_run *o = s->runs; o != NULL; o = o->next)
        if (o != r && o->task == t && o->start_ms != 0 && o->end_ms == 0 &&
            !check_is_astray(o) && !check_is_astray(r))
            sim_fail(s, "%s runs %s, while it runs at %s", life->worker.name,
                     t->id, o->life->worker.name);
}
