/* SPDX-License-Identifier: MIT */
/* What the answers must say: OK, AGAIN or STALE for each task a worker speaks
 * of; and what it means for the model when a client's change was accepted. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"

/* ---- report ------------------------------------------------------------- */

static const char *const outcomes[] = {"COMPLETED", "FAILED", "TIMEOUT",
                                       "STOPPED", "CONTINUED"};

/* What it reports is what the run was. Behind the status of a task with a
 * cronline stands the next match, then, behind a ~, how long the run has waited
 * for its process, behind a # the digest of its error, and last,
 * behind an @, the function. */
static void report_note(struct sim *s, struct sim_task *t,
                        const struct sim_run *r, const char *worker,
                        const char *status)
{
    size_t len = strcspn(status, " ");
    for (int i = 0; i <= RUN_CONTINUED; i++)
        if (strlen(outcomes[i]) == len &&
            strncmp(outcomes[i], status, len) == 0)
            t->judged = outcomes[i];
    const char *fn = strstr(status, " @");
    int has_match =
        status[len] == ' ' && strchr("!~#@", status[len + 1]) == NULL;
    if (r == NULL)
        sim_fail(s, "%s reports %s, which nobody gave it", worker, t->id);
    if (t->judged == NULL || has_match != r->has_cronline || fn == NULL ||
        strcmp(fn + 2, t->function) != 0)
        sim_fail(s, "%s reports %s \"%s\"", worker, t->id, status);
    int is_stopped = t->judged == outcomes[RUN_STOPPED];
    t->is_missed = strstr(status, " !missed") != NULL;
    t->is_final = strstr(status, " !never") || strstr(status, " !final");
    if (t->is_missed && r->start_ms != 0)
        sim_fail(s, "%s has begun a run of %s that it leaves out", worker,
                 t->id);
    if (t->is_missed && !task_run_is_dropped(&t->rec) &&
        (r->missed != MISSED_NONE || t->n_failed > t->n_past ||
         sim_redis_ms(s) + s->back_ms - t->rec.next_ms < 59000))
        sim_fail(s, "%s leaves out a run of %s: %s", worker, t->id, t->text);
    /* Redis may have forgotten who wanted it. */
    if (is_stopped && !t->is_missed && strstr(t->text, " stopping=") == NULL &&
        s->back_at_ms == 0)
        sim_fail(s, "%s reports that %s is STOPPED, which nobody wanted",
                 worker, t->id);
    /* What is to be stopped before it has begun does not begin. */
    if (is_stopped && r->start_ms == 0)
        return;
    /* Nor does a program that collects get a task without its inputs. */
    if (t->judged == outcomes[RUN_FAILED] && r->start_ms == 0 &&
        r->needs_inputs)
        return;
    if (r->start_ms == 0 || r->end_ms == 0)
        sim_fail(s, "%s reports a run of %s that was not", worker, t->id);
    if (r->is_parted)
        sim_fail(s, "%s reports %s, which has not failed by its own doing",
                 worker, t->id);
    t->reported = r;
    const struct worker *w = &r->life->worker;
    /* A worker that was asked just now sets that time in its next tick. */
    int64_t asked_ms = w->stop.mono_ms != 0 ? w->stop.mono_ms : s->now_ms - 1;
    if (r->outcome == RUN_FAILED && r->signal != 0 && w->stop.n_asked > 0 &&
        r->end_ms > asked_ms && !t->rec.stopping)
        sim_fail(s, "%s leaves, and reports %s, which a signal ended", worker,
                 t->id);
    if (t->judged != outcomes[r->outcome])
        sim_fail(s, "%s reports that %s is %s, but it was %s", worker, t->id,
                 status, outcomes[r->outcome]);
}

static void check_report(struct sim *s, struct sim_task *t, const char *worker,
                         const char *const *a, const char *word)
{
    const char *ticket = a[1];
    struct sim_run *r = sim_run_find(s, t->id, ticket);
    int is_same = strcmp(t->rec.ticket, ticket) == 0;
    int is_live = is_same && strcmp(t->rec.status, "RUNNING") == 0 &&
                  strcmp(t->rec.worker, worker) == 0 && t->judged == NULL &&
                  !t->pruned;
    int is_counted =
        r != NULL && (r->fate == FATE_REPORTED || t->judged != NULL);
    if (is_live != (strcmp(word, "OK") == 0))
        sim_fail(s, "the report of %s %s is answered %s", t->id, ticket, word);
    /* The kept id of a deleted task does not tell which run has ended it. The
     * id of a broadcast's part is not kept. */
    int is_id_kept = t->pruned && t->of == NULL;
    if (strcmp(word, "AGAIN") == 0 && !is_counted && !is_id_kept)
        sim_fail(s, "a report of %s that was never counted is answered AGAIN",
                 t->id);
    /* Of a part, and of what was deleted, nothing is kept that could tell. */
    if (strcmp(word, "STALE") == 0 && is_counted && is_same &&
        !sim_is_held(&t->rec) && t->of == NULL && t->exists)
        sim_fail(s, "a report of %s that was counted is answered STALE", t->id);
    if (is_live)
        report_note(s, t, r, worker, a[2]);
}

/* ---- start, release, progress ------------------------------------------- */

/* Behind the ticket of a start stands the function, of a release a reason. */
static int is_ticket_of(const struct sim_task *t, const char *said,
                        int is_start)
{
    size_t len = strlen(t->rec.ticket);
    return strncmp(said, t->rec.ticket, len) == 0 &&
           (said[len] == '\0' || (!is_start && said[len] == ' ') ||
            (strncmp(said + len, " @", 2) == 0 &&
             strcmp(said + len + 2, t->function) == 0));
}

/* The clock has gone back since the task was assigned for its first run. */
static int is_before_its_time(const struct sim *s, const struct sim_task *t)
{
    return t->rec.start_ms == 0 && t->rec.stop_ms <= sim_redis_ms(s) &&
           t->rec.next_ms > sim_redis_ms(s);
}

/* A start that happened, but was not heard of, is asked again. */
static void check_held(struct sim *s, const struct sim_call_view *c,
                       const struct sim_task *t, const char *const *a,
                       const char *word)
{
    int is_live = is_ticket_of(t, a[1], strcmp(c->verb, "start") == 0) &&
                  sim_is_held(&t->rec) && t->exists && !t->pruned;
    if (strcmp(c->verb, "start") == 0 && strcmp(word, "EXPIRED") != 0 &&
        strcmp(t->rec.status, "ASSIGNED") == 0)
        is_live = is_live && s->paused_ms[t->group] == 0 &&
                  !is_before_its_time(s, t) &&
                  (strcmp(word, "STALE") != 0 || !sim_limits_may_stop(s, t));
    if (is_live == (strcmp(word, "STALE") == 0))
        sim_fail(s, "%s of %s, which is %s, is answered %s", c->verb, t->id,
                 t->rec.status, word);
}

/* What is refused must not have been written; each output is another one. */
static void check_progress(struct sim *s, const struct sim_call_view *c,
                           const struct sim_task *t, const char *const *a,
                           const char *word)
{
    size_t len = strlen(t->rec.ticket); /* A slow step may follow it. */
    int is_live = strncmp(t->rec.ticket, a[1], len) == 0 &&
                  (a[1][len] == '\0' || a[1][len] == ' ') &&
                  strcmp(t->rec.status, "RUNNING") == 0 &&
                  strcmp(t->rec.worker, c->argv[0]) == 0 && !t->pruned;
    if (is_live != (strcmp(word, "OK") == 0))
        sim_fail(s, "progress of %s, which is %s, is answered %s", t->id,
                 t->rec.status, word);
    redisReply *r = sim_redis_ask(s, "HGET %s:run %s", c->key, a[0]);
    int is_there = r->type == REDIS_REPLY_STRING && strcmp(r->str, a[2]) == 0;
    /* A call may come again while a workflow keeps what it has written. */
    int is_due = is_live && *a[2] != '\0';
    if (is_there != is_due && (is_due || !t->rec.keeps_progress))
        sim_fail(s, "progress of %s is answered %s, but %s", t->id, word,
                 is_there ? "is written" : "is not there");
    sim_redis_free(s, r);
}

void sim_words_check(struct sim *s, const struct sim_call_view *c)
{
    size_t len, n = reply_n(c->reply);
    int is_report = strcmp(c->verb, "report") == 0;
    int is_progress = strcmp(c->verb, "progress") == 0;
    int stride = is_report ? 4 : is_progress ? 3 : 2;
    int n_tasks = (c->argc - 1) / stride;
    char worker[STINT_NAME_LEN + 1]; /* without the offer behind it */
    snprintf(worker, sizeof(worker), "%.*s", (int)strcspn(c->argv[0], " "),
             c->argv[0]);
    if (n == 0)
        return;
    if (n < (size_t)n_tasks + 1)
        sim_fail(s, "%s answers %zu words too few", c->verb,
                 (size_t)n_tasks + 1 - n);
    for (size_t i = 0; i < (size_t)n_tasks; i++) {
        const char *const *a = c->argv + 1 + (int)i * stride;
        const char *word = reply_str(c->reply, i + 1, &len);
        struct sim_task *t = sim_task_find(s, a[0]);
        if (t == NULL)
            sim_fail(s, "%s of %s, which is not there", c->verb, a[0]);
        if (is_report)
            check_report(s, t, worker, a, word);
        else if (is_progress)
            check_progress(s, c, t, a, word);
        else
            check_held(s, c, t, a, word);
    }
}

/* ---- Changes by clients ------------------------------------------------- */

/* The same call came before. */
static int change_is_again(const struct sim_call_view *c,
                           const struct sim_task *t)
{
    char mark[40];
    snprintf(mark, sizeof(mark), " again=%s", c->argc > 2 ? c->argv[2] : "-");
    const char *at = strstr(t->text, mark);
    return at != NULL && strcspn(at + 1, " ") == strlen(mark) - 1;
}

static void change_requeued(struct sim *s, const struct sim_call_view *c,
                            struct sim_task *t)
{
    if ((c->argc > 3 &&
         (strstr(c->argv[3], "release") || strstr(c->argv[3], "refused"))) ||
        change_is_again(c, t))
        return;
    /* A plain requeue accepts that somebody has requeued a child since the action
     * selected it. */
    if (t->ended == NULL && t->flow.caller != NULL &&
        strcmp(c->argv[1], "0") == 0)
        return;
    if (t->ended == NULL)
        sim_fail(s, "%s was requeued, but is %s", t->id, t->rec.status);
    if (strcmp(c->argv[1], "1") == 0 || strstr(t->text, " undone=") != NULL ||
        (strcmp(t->ended, "COMPLETED") == 0 && *c->argv[1] != '='))
        t->steps = (struct sim_steps){0};
    flow_journal_requeued(t, c->argv[1]);
    t->ended = NULL;
    t->is_to_stop = 0;
    t->is_requeued = 1;
    t->batched.waits = t->batched.is_lenient =
        t->options.after_batch != NULL && !t->rec.is_ending;
    t->batched.saw_good = t->batched.saw_bad = 0;
    t->turn = 0; /* when it came first counts no more */
    t->n_failed = t->n_past = t->n_lost = t->n_calm = 0;
    if (strcmp(c->argv[1], "1") == 0)
        t->n_run = 0;
    t->is_late = t->expire_ms != 0 && t->expire_ms < sim_redis_ms(s);
    t->n_parts = t->n_open = 0;
    sim_family_again(s, t);
    t->met = (1u << t->n_parents) - 1;
    for (int i = 0; i < t->n_parents && c->argc > 4; i++) {
        const struct sim_task *p = t->parents[i];
        if (p->exists && !p->deleted && p->ended == NULL) { /* it waits again */
            t->met &= ~(1u << i);
            t->broke &= ~(1u << i);
        }
        /* A message asks it; or it was requeued by the same call, and ended. */
        if (p->group != t->group || (p->ended != NULL && change_is_again(c, p)))
            t->vague |= 1u << i;
    }
}

void sim_words_undoes(struct sim *s, struct sim_task *t)
{
    flow_journal_requeued(t, "0");
    t->ended = NULL;
    t->is_requeued = 1;
    t->turn = 0;
    t->batched.waits = 0;
    sim_family_again(s, t);
}

static void change_deleted(struct sim *s, const struct sim_call_view *c,
                           struct sim_task *t)
{
    size_t len;
    if (strcmp(reply_str(c->reply, 1, &len), "OK") != 0)
        return; /* a bulk deletion has left it */
    if (c->argc > 1)
        sim_retention_check_needs(s, t, 1);
    if (sim_is_held(&t->rec))
        sim_fail(s, "%s was deleted, but is %s", t->id, t->rec.status);
    flow_children_doom(s, t);
    t->exists = t->acked = 0;
    t->deleted = t->is_reborn = 1;
    sim_family_ended(s, t, t->ended != NULL ? t->ended : "DELETED");
}

void sim_words_change(struct sim *s, const struct sim_call_view *c)
{
    struct sim_task *t = c->argc > 0 ? sim_task_find(s, c->argv[0]) : NULL;
    if (reply_n(c->reply) == 0 || t == NULL)
        return;
    if (strcmp(c->verb, "stop_task") == 0) {
        if (t->ended != NULL && t->rec.undos > 0)
            sim_words_undoes(s, t);
        t->is_to_stop = 1;
        t->redo_ms = 0;
    } else if (strcmp(c->verb, "set_priority") == 0)
        t->declared = 0;
    else if (strcmp(c->verb, "requeue_task") == 0)
        change_requeued(s, c, t);
    else if (strcmp(c->verb, "run_now") == 0)
        t->is_early = 1;
    else if (strcmp(c->verb, "disable_task") == 0)
        t->disabled = 1;
    else if (strcmp(c->verb, "enable_task") == 0)
        t->disabled = 0;
    else if (strcmp(c->verb, "delete_task") == 0)
        change_deleted(s, c, t);
}
