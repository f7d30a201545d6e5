/* SPDX-License-Identifier: MIT */
/* Tasks are declared as series, edited or resumed, in any state. The model takes the new
 * options from the call; the other checks then hold the task to them, and to the
 * counts that it had. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"

static const char *const lines[] = {"*/1 * * * *", "1-59/2 * * * *", NULL};

/* The model cannot go back to earlier options. */
static int declare_may(const struct sim_client *c)
{
    const struct sim_task *t = c->tasks[0];
    const struct sim_kind *k = c->sim->kinds[t - c->sim->tasks];
    return t->acked && !c->sim->ends_quietly &&
           !(c->sim->faults & (FAULT_ROLLBACK | FAULT_FAILOVER)) &&
           !k[0].options.broadcast && !k[1].options.broadcast;
}

int sim_declares(const struct sim *s)
{
    return s->features & (FEATURE_DECLARE | FEATURE_UNIQUE) &&
           (!(s->features & (FEATURE_DELETE | FEATURE_BULK)) ||
            s->seed / 8 % 2);
}

int sim_tends_schedules(const struct sim *s)
{
    return s->seed % 3 == 1 && !(s->faults & (FAULT_ROLLBACK | FAULT_FAILOVER));
}

/* Each task has an owner of its own, because the model knows no task that moves
 * or is removed: tests/script/test_moves.c draws those. */
static int declare_call(struct sim_client *c, stint_task *task,
                        int synchronizes, struct stint_err *err)
{
    struct stint_sync_options how = STINT_SYNC_OPTIONS_INIT;
    how.rollback = synchronizes && dice_chance(&c->dice, 500);
    return synchronizes ? stint_sync_schedules(&c->s, c->tasks[0]->id, &task, 1,
                                               &how, NULL, NULL, err) < 0
                        : stint_queue_tasks(&c->s, &task, 1, NULL, NULL, NULL,
                                            NULL, err);
}

static void declare_once(struct sim_client *c, struct stint_task_options *o,
                         int synchronizes)
{
    struct stint_err err = {0};
    o->args = sim_seal_client(c->sim, c->tasks[0]);
    stint_task *task = sim_task_new(c->sim, o, NULL, &err);
    sim_seal_client(c->sim, NULL);
    check(stint_task_declare(task, &err) == 0);
    while (declare_call(c, task, synchronizes, &err) &&
           sim_client_again(c, &err))
        continue;
    stint_task_free(task);
}

/* Only of tasks that stay: the model knows no life that begins here. */
void act_declare(struct sim_client *c)
{
    const struct sim_task *t = c->tasks[0];
    struct stint_task_options o = t->options;
    if (!sim_declares(c->sim) || o.result_ttl_s < 86400 || o.unique ||
        o.batch || o.after_batch)
        return;
    o.id = t->id;
    o.function = t->function;
    o.group_name = sim_groups[t->named];
    o.repeats = o.disabled = 0;
    o.missed = NULL;
    for (int i = 0; i < 4 && declare_may(c); i++) {
        if (i == 0 || dice_chance(&c->dice, 700)) {
            o.start_time = dice_chance(&c->dice, 700) ? "-70s" : "+1s";
            o.cronline = lines[dice_random(&c->dice, 3)];
            o.period_s = (double)dice_between(&c->dice, 2, 4);
        }
        declare_once(c, &o, i > 0 && sim_tends_schedules(c->sim));
        sim_client_sleep(c, 0, dice_chance(&c->dice, 500) ? 50 : 2000);
    }
}

void act_edit(struct sim_client *c)
{
    static const char *const edits[] = {
        "{\"priority\":1}",        "{\"start_time\":\"+1s\"}",
        "{\"period\":2}",          "{\"retry_failed\":2}",
        "{\"stop_time\":\"+5s\"}", "{\"vars\":{\"edited\":1}}"};
    const struct sim_task *t = c->tasks[0];
    const char *json = edits[dice_random(&c->dice, 6)];
    struct stint_err err = {0};
    while (declare_may(c) &&
           stint_edit_task(&c->s, sim_groups[t->named], t->id, json, NULL,
                           &err) < 0 &&
           sim_client_again(c, &err))
        continue;
    if (err.code == STINT_INVALID)
        sim_fail(c->sim, "%s cannot be edited: %s", t->id, err.text);
}

/* ---- The model ---------------------------------------------------------- */

static int64_t rule_get(const char *rules, const char *key, int64_t usual)
{
    const char *at = strstr(rules, key);
    return at != NULL ? strtoll(at + strlen(key), NULL, 10) : usual;
}

/* a: start, stop, rules and task. */
static void model_change(struct sim *s, struct sim_task *t,
                         const char *const *a, int is_restarted)
{
    t->options.period_s = (double)rule_get(a[2], "period=", 60000) / 1000;
    t->options.retry_failed = rule_get(a[2], "retry=", 0);
    int64_t expire_ms = *a[1] ? sim_check_time(s, a[1]) : 0;
    t->is_late = t->is_late && t->expire_ms == expire_ms;
    t->expire_ms = expire_ms;
    t->turn = 0;
    if (is_restarted)
        t->begin_ms = rule_get(a[2], "begin=", sim_check_time(s, a[0]));
    if (is_restarted && t->rec.status[0] == 'Q' &&
        t->begin_ms > sim_redis_ms(s))
        flow_waits_put_off(t);
}

static void model_revive(struct sim *s, struct sim_task *t)
{
    t->steps = (struct sim_steps){0};
    t->ended = NULL;
    t->is_to_stop = 0;
    t->n_failed = t->n_past = t->n_lost = t->n_calm = 0;
    sim_family_again(s, t);
}

/* Of what a declaration means: not of its key, nor of when it was made. */
static uint64_t declaration_digest(const char *const *a)
{
    const char *line = strstr(a[3], "\"cronline\":");
    uint64_t digest = (uint64_t)rule_get(a[2], "declare=", 0) * 31 +
                      (uint64_t)rule_get(a[2], "period=", 0);
    for (; line != NULL && *line != '\0'; line++)
        digest = digest * 31 + (unsigned char)*line;
    return digest | UINT64_C(1) << 63;
}

/* The client says `anew` if it has seen other arguments, or could not read them. */
static int has_other_work(const struct sim_task *t, const char *rules)
{
    const char *new = strstr(rules, " meaning=");
    const char *old = strstr(t->text, " meaning=");
    return strstr(rules, " anew=1") != NULL &&
           (old == NULL || strncmp(old, new, strcspn(new + 1, " ") + 1) != 0);
}

static void model_note_prior(struct sim_task *t)
{
    t->prior.declared = t->declared;
    t->prior.begin_ms = t->begin_ms;
    t->prior.expire_ms = t->expire_ms;
    t->prior.is_to_stop = t->is_to_stop;
}

/* The script says that the task is declared as it was when its run began. */
static void model_take_back(struct sim *s, struct sim_task *t)
{
    if (t->prior.declared != 0 && t->prior.declared != t->declared)
        sim_fail(s, "%s was changed during its run, and forgets it", t->id);
    t->begin_ms = t->prior.begin_ms;
    t->expire_ms = t->prior.expire_ms;
    t->is_to_stop = t->prior.is_to_stop;
    t->redo_ms = t->moved_ms = t->is_outdated = 0;
}

/* Is the task STOPPED, or will it be when its run has ended? */
static int is_stopped(const struct sim_task *t)
{
    if (t->ended != NULL)
        return *t->ended == 'S';
    return (t->rec.stopping || strstr(t->text, " ending=STOPPED") != NULL) &&
           t->redo_ms == 0 && strstr(t->text, " skip=") == NULL;
}

/* `note` is what Redis says about the declaration. */
static void model_declare(struct sim *s, const char *id, const char *const *a,
                          const char *note)
{
    struct sim_task *t = sim_task_find(s, id);
    int has_failed = t->ended != NULL && (*t->ended == 'F' || *t->ended == 'T');
    int stays_stopped =
        is_stopped(t) && (strstr(a[2], "owner=") != NULL ||
                          t->cronline != NULL || t->repeats != 1);
    int may_restart = t->rec.status[0] == 'R' && !stays_stopped;
    if (stays_stopped != (strcmp(note, "stopped") == 0))
        sim_fail(s, "%s is %s, and its declaration says %s", t->id,
                 t->rec.status, note);
    if (t->declared == declaration_digest(a) && !has_failed &&
        !(s->faults & FAULT_LATE))
        sim_fail(s, "%s is declared as it was, and counts as changed", t->id);
    if (t->redo_ms == 0)
        model_note_prior(t);
    if (has_other_work(t, a[2]) && t->rec.status[0] == 'R')
        t->is_outdated = 1;
    else if (has_other_work(t, a[2]))
        sim_steps_restart(t);
    t->declared = declaration_digest(a);
    int64_t from = rule_get(a[2], "declare=", 0);
    int is_restarted = from != rule_get(t->text, " from=", 0);
    const char *const *line = lines;
    while (*line != NULL && strstr(a[3], *line) == NULL)
        line++;
    if (may_restart && (is_restarted || *line != t->cronline))
        t->moved_ms = is_restarted || t->begin_ms > sim_redis_ms(s)
                          ? sim_check_time(s, a[0])
                          : rule_get(a[2], "match=", sim_redis_ms(s));
    if (may_restart) {
        int64_t match_ms = is_restarted ? 0 : rule_get(a[2], "match=", 0);
        t->redo_ms = sim_check_time(s, a[0]);
        t->redo_ms = match_ms > t->redo_ms ? match_ms : t->redo_ms;
        t->is_to_stop = 0;
    }
    model_change(s, t, a, is_restarted);
    t->is_early |= s->back_ms > 0; /* "+1s" may be before its old start now */
    t->repeats = 0;
    if (t->options.on_failure == NULL)
        t->options.on_failure = "next";
    t->cronline = *line;
    t->timezone = t->options.missed = NULL;
    if (t->ended != NULL && !stays_stopped)
        model_revive(s, t);
}

/* A task that begins anew has had no run. */
void sim_declare_changed(struct sim *s, struct sim_task *t)
{
    if (t->redo_ms != 0 && sim_is_held(&t->rec) && !strstr(t->text, " redo="))
        model_take_back(s, t);
    if (t->redo_ms == 0 || sim_is_held(&t->rec))
        return;
    t->redo_ms = 0;
    if (strcmp(t->rec.status, "QUEUED") != 0)
        sim_fail(s, "%s was changed during its run, and is %s", t->id,
                 t->rec.status);
    if (t->rec.start_ms != 0 || t->rec.stop_ms != 0 ||
        t->rec.times_failed != 0 || sim_times_lost(t) != 0)
        return;
    t->n_failed = t->n_past = t->n_lost = t->n_calm = 0;
    sim_steps_restart(t);
}

/* A resumed schedule has no failures and no steps. */
static void model_resume(struct sim *s, struct sim_task *t)
{
    if (t->ended == NULL || strcmp(t->ended, "STOPPED") != 0)
        sim_fail(s, "%s was resumed, but is %s", t->id, t->rec.status);
    model_revive(s, t);
    t->is_late = 0;
    t->turn = 0;
    t->n_parts = t->n_open = 0;
    t->is_requeued |= t->cronline != NULL; /* a worker skips its next run */
}

int sim_declare_call(struct sim *s, const struct sim_call_view *c)
{
    size_t len, n = reply_n(c->reply);
    if (strcmp(c->verb, "edit_task") == 0 && n == 2 &&
        strcmp(reply_str(c->reply, 1, &len), "CHANGED") == 0) {
        struct sim_task *t = sim_task_find(s, c->argv[0]);
        if (rule_get(t->text, " edited=", -1) !=
            strtoll(c->argv[2], NULL, 10)) {
            model_change(s, t, c->argv + 4, *c->argv[3] == '1');
            t->declared = 0;
        }
    }
    if (strcmp(c->verb, "resume_task") == 0 && n > 1 &&
        strcmp(reply_str(c->reply, 1, &len), "OK") == 0)
        model_resume(s, sim_task_find(s, c->argv[0]));
    if (strcmp(c->verb, "queue_task") != 0 || !strstr(c->argv[5], "declare="))
        return 0;
    if (strcmp(c->argv[0], "changed") == 0 ||
        strcmp(c->argv[0], "stopped") == 0)
        model_declare(s, c->argv[1], c->argv + 3, c->argv[0]);
    return 1;
}

/* Returns "changed" or "stopped" if the call has changed its task, or else "0". */
static const char *declare_verdict(const struct sim_call_view *c)
{
    enum { TOLD = 4, WARNING = 6, DECLARED = 7 };
    size_t len;
    if (reply_n(c->reply) <= TOLD || reply_n(reply_at(c->reply, TOLD)) == 0)
        return "0";
    const redisReply *row = reply_at(reply_at(c->reply, TOLD), 0);
    const char *word = reply_str(row, DECLARED, &len);
    if (strcmp(word, "changed") != 0 && strcmp(word, "restarted") != 0)
        return "0";
    return *reply_str(row, WARNING, &len) != '\0' ? "stopped" : "changed";
}

int sim_declare_check(struct sim *s, const struct sim_call_view *c,
                      const struct sim_look *look)
{
    enum { RULES = 4, PAYLOAD, MEANING = 7, WORK, STORED_WORK = 11 };
    char rules[1000];
    int is_sync = strcmp(c->verb, "sync_schedules") == 0, at = c->argc - 9;
    if (c->group < 0 || (!is_sync && strcmp(c->verb, "declare") != 0))
        return sim_check_call(s, c, look);
    while (at > 0 && strstr(c->argv[at + RULES], "declare=") == NULL)
        at--;
    if (at <= 0)
        return sim_check_call(s, c, look);
    const char *const *a = c->argv + at;
    int is_anew =
        at + STORED_WORK < c->argc && strcmp(a[WORK], a[STORED_WORK]) != 0;
    snprintf(rules, sizeof(rules), "%s meaning=%s %s %s", a[RULES], a[MEANING],
             is_anew ? "anew=1" : "", is_sync ? "owner=" : "");
    const char *argv[] = {declare_verdict(c), a[0], a[1], a[2], a[3], rules,
                          a[PAYLOAD]};
    struct sim_call_view as = *c;
    as.verb = "queue_task";
    as.argv = argv;
    as.argc = sizeof(argv) / sizeof(*argv);
    return sim_check_call(s, &as, look);
}
