/* SPDX-License-Identifier: MIT */
/* A model of the journals of workflows. Redis must agree with it in each answer
 * about a step or a named signal:
 * - Only a run that has its task stores a step, and an ended step never changes.
 * - A step with "retry=" has its own count of tries and its own delay, whatever
 *   the steps beside it do. Any other step shares those of its task.
 * - If a run times out or crashes in a step that has ended, the workflow replays.
 * - A requeue opens the failed steps again, unless a step began after the function
 *   had seen one of their failures.
 * - A wait ends at its time, and each signal ends one wait, the oldest first.
 * - A journal goes when its task starts over, and at no other time. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim.h"
#include "task/journal.h"

/* A call of a verb that stores a step. */
struct ask {
    struct sim *s;
    struct sim_task *t;
    const struct sim_run *r;
    const struct sim_call_view *c;
    struct flow_step *step;
    int is_new, had_ended;
    char detail[60]; /* without seen= and any */
    int64_t value, now_ms;
};

struct flow_step *flow_step_find(struct sim_task *t, const char *name)
{
    struct flow_journal *j = &t->steps.journal;
    for (int i = 0; i < j->n; i++)
        if (strcmp(j->steps[i].name, name) == 0)
            return &j->steps[i];
    return NULL;
}

/* ---- Steps --------------------------------------------------------------- */

static int place_of(const struct ask *a)
{
    return (int)(a->step - a->t->steps.journal.steps) + 1;
}

static void step_end(struct ask *a, int has_failed, int64_t value)
{
    struct sim_task *t = a->t;
    a->step->status = has_failed ? FLOW_FAILED : FLOW_COMPLETED;
    a->step->value = value;
    if (strcmp(a->step->kind, "step") == 0)
        a->step->until_ms = 0;
    t->n_failed = t->n_past;
    t->n_lost = t->n_calm = 0;
}

static void on_complete(struct ask *a)
{
    step_end(a, 0, a->value);
}

static int is_open_failure(const struct flow_step *step)
{
    return step->status == FLOW_FAILED && !step->is_kept;
}

/* Returns the index of the first failure that a requeue would open, or -1. */
static int open_failure(const struct flow_journal *j)
{
    for (int i = 0; i < j->n; i++)
        if (is_open_failure(&j->steps[i]))
            return i;
    return -1;
}

static int has_retry(const struct ask *a)
{
    const struct sim_task *t = a->t;
    int64_t retries = t->options.retry_failed;
    const char *own = strstr(a->detail, "retry=");
    if (own != NULL && own[strlen("retry=")] != ',')
        retries = atoi(own + strlen("retry="));
    else if (retries >= 0 && a->step->n_tries == 0 &&
             t->n_failed - t->n_past > retries)
        return 0; /* Its name may differ in each run. */
    return retries < 0 ||
           (own != NULL ? a->step->n_tries : t->n_failed - t->n_past) < retries;
}

static void on_fail(struct ask *a)
{
    const struct sim_task *t = a->t;
    struct journal_head head;
    size_t len;
    const char *text = reply_str(a->c->reply, 2, &len);
    check(journal_head_read(&head, text, len) == 0);
    /* Whether an open breaker spares the task is judged at the report. */
    int is_spared = sim_breaker_holds(a->s, t) && head.until_ms == 0 &&
                    strcmp(head.status, "RETRYING") == 0;
    int is_retried =
        strstr(a->detail, "never") == NULL && (has_retry(a) || is_spared);
    if (a->step->failer == a->r)
        return;
    if (strcmp(a->step->kind, "step") != 0 ||
        !(is_retried || t->rec.stopping)) {
        step_end(a, 1, a->value);
        return;
    }
    a->step->failer = a->r;
    const char *delay = strchr(a->detail, ',');
    int is_counted = !is_spared && !t->rec.stopping;
    a->step->n_tries += is_counted;
    a->step->until_ms = delay && is_counted ? a->now_ms + atoi(delay + 1) : 0;
    a->step->is_hurried = 0;
    a->step->value = a->value;
    if (delay != NULL)
        flow_waits_note_retry(a->t, a->step, a->now_ms);
}

static void on_sleep(struct ask *a)
{
    if (strcmp(a->detail, "retry") == 0) {
        flow_waits_note_retry(a->t, a->step, a->now_ms);
        return;
    }
    if (a->is_new)
        a->step->until_ms = sim_check_time(a->s, a->detail);
    if (a->step->until_ms <= a->now_ms)
        step_end(a, 0, 0);
    else
        flow_waits_note(a->t, a->step, a->now_ms);
}

/* Returns the data of the oldest signal that came by that time, or 0. */
static int64_t signal_take(struct flow_signals *kept, int64_t until_ms)
{
    int i = 0;
    while (i < kept->n && until_ms != 0 && kept->at_ms[i] > until_ms)
        i++;
    if (i == kept->n)
        return 0;
    int64_t data = kept->data[i];
    for (kept->n--; i < kept->n; i++) {
        kept->data[i] = kept->data[i + 1];
        kept->at_ms[i] = kept->at_ms[i + 1];
    }
    return data;
}

static void on_signal(struct ask *a)
{
    if (a->is_new && *a->detail != '\0')
        a->step->until_ms = sim_check_time(a->s, a->detail);
    int64_t until_ms = a->step->until_ms;
    int64_t data = signal_take(&a->t->steps.named, until_ms);
    if (data != 0 || (until_ms != 0 && until_ms <= a->now_ms))
        step_end(a, 0, data);
    else
        flow_waits_note(a->t, a->step, a->now_ms);
}

/* The signal becomes the oldest, and its wait is open again. */
static void on_unread(struct ask *a)
{
    struct flow_signals *kept = &a->t->steps.named;
    if (a->had_ended) {
        for (int i = kept->n++; i > 0; i--) {
            kept->data[i] = kept->data[i - 1];
            kept->at_ms[i] = kept->at_ms[i - 1];
        }
        kept->data[0] = a->step->value;
        kept->at_ms[0] = a->step->start_ms;
    }
    a->step->status = FLOW_OPEN;
    a->step->value = a->value = 0;
}

static void on_call(struct ask *a)
{
    if (a->is_new)
        a->step->value = a->value;
}

static void on_join(struct ask *a)
{
    flow_waits_note(a->t, a->step, a->now_ms);
    if (a->c->argc <= 5) /* Without children, it asks for a run at once. */
        a->t->steps.journal.waits.due_ms = 1; /* whatever the clock does */
    for (int i = 0; i < FLOW_CHUNK && 5 + i < a->c->argc; i++) {
        const char *ref = a->c->argv[5 + i], *id = strchr(ref, '/') + 1;
        struct sim_task *child = sim_task_find(a->s, id);
        const char *part = sim_groups[child->group];
        /* A worker that has yet to learn a new number of parts names a wrong
         * one. The workflow then wakes early, and waits again. */
        int is_placed = strlen(part) + 1 == (size_t)(id - ref) &&
                        strncmp(ref, part, strlen(part)) == 0;
        flow_waits_join(a->t, is_placed ? child : NULL);
    }
}

static const struct verb {
    const char *name, *kind; /* of a step that it adds */
    void (*apply)(struct ask *a);
} verbs[] = {
    {"complete_step", "step", on_complete},
    {"fail_step", "step", on_fail},
    {"sleep_step", "sleep", on_sleep},
    {"await_signal", "signal", on_signal},
    {"open_call", "call", on_call},
    {"store_part", "part", on_complete},
    {"await_children", "call", on_join},
};

/* A new step may undo the work, unless it began before the function had seen any
 * of the open failures. */
static void failures_follow(struct flow_journal *j, const char *detail)
{
    const char *seen = strstr(detail, " seen=");
    if (seen != NULL && atoi(strchr(seen, '=') + 1) <= open_failure(j))
        return;
    for (int i = 0; i < j->n; i++)
        j->steps[i].is_kept = j->steps[i].status == FLOW_FAILED;
}

static struct flow_step *step_add(struct ask *a, const char *kind)
{
    struct flow_journal *j = &a->t->steps.journal;
    check(j->n < (int)(sizeof(j->steps) / sizeof(*j->steps)));
    struct flow_step *step = &j->steps[j->n++];
    *step = (struct flow_step){0};
    snprintf(step->name, sizeof(step->name), "%s", a->c->argv[2]);
    snprintf(step->kind, sizeof(step->kind), "%s", kind);
    j->key = a->t->flow.last_key = a->r->flow.key;
    if (strcmp(kind, "part") != 0)
        failures_follow(j, a->c->argv[3]);
    return step;
}

static void answer_check(const struct ask *a)
{
    struct flow_step *step = a->step;
    struct journal_head head;
    size_t len;
    const char *text = reply_str(a->c->reply, 2, &len);
    check(journal_head_read(&head, text, len) == 0);
    const char *stored = reply_str(a->c->reply, 3, &len);
    int64_t value = len > 0 ? sim_steps_value(stored) : a->value;
    int status = strcmp(head.status, "COMPLETED") == 0 ? FLOW_COMPLETED
                 : strcmp(head.status, "FAILED") == 0  ? FLOW_FAILED
                                                       : FLOW_OPEN;
    if (head.index + 1 != place_of(a) || status != (int)step->status ||
        value != step->value || head.until_ms != step->until_ms ||
        (a->had_ended && head.attempts != step->attempts))
        sim_fail(a->s,
                 "%s of %s is answered \"%s\" with %" PRId64
                 ", but step %d has "
                 "the status %d, the value %" PRId64 " and the end %" PRId64,
                 a->c->verb, a->t->id, text, value, place_of(a) - 1,
                 step->status, step->value, step->until_ms);
    step->attempts = head.attempts;
    step->start_ms = head.start_ms;
}

/* Only a group of one part can tell, so the reply may also be OK. */
static int names_lost_child(struct sim *s, const struct sim_call_view *c)
{
    return strcmp(c->verb, "store_part") == 0 && c->argc > 5 &&
           !sim_task_find(s, strchr(c->argv[c->argc - 1], '/') + 1)->exists;
}

static void step_follow(struct sim *s, const struct sim_call_view *c,
                        const struct verb *verb)
{
    size_t len;
    char ticket[40]; /* without the number of confirmed steps */
    snprintf(ticket, sizeof(ticket), "%.*s",
             (int)(strrchr(c->argv[1], ' ') - c->argv[1]), c->argv[1]);
    const struct sim_run *r = sim_run_find(s, c->argv[0], ticket);
    const char *word = reply_str(c->reply, 1, &len);
    int is_ok = strcmp(word, "OK") == 0;
    int may_go_on =
        r->fate == FATE_NONE &&
        strtol(strrchr(c->argv[1], ' '), NULL, 10) <= r->task->steps.journal.n;
    if (may_go_on != is_ok && (is_ok || !names_lost_child(s, c)))
        sim_fail(s, "%s of %s is answered %s", c->verb, c->argv[0], word);
    if (!is_ok)
        return;
    if (strcmp(c->argv[2], "run" FLOW_UNDO) == 0)
        return; /* It is not stored. */
    flow_undo_stored(s, r->task, c->argv[2]);
    struct ask a = {.s = s, .t = r->task, .r = r, .c = c};
    snprintf(a.detail, sizeof(a.detail), "%s", c->argv[3]);
    if (strstr(a.detail, " seen=") != NULL)
        *strstr(a.detail, " seen=") = '\0';
    if (strstr(a.detail, " any") != NULL)
        *strstr(a.detail, " any") = '\0';
    a.value = *c->argv[4] != '\0' ? sim_steps_value(c->argv[4]) : 0;
    a.now_ms = sim_redis_ms(s);
    a.step = flow_step_find(a.t, c->argv[2]);
    a.is_new = a.step == NULL;
    if (a.is_new)
        a.step = step_add(&a, verb->kind);
    a.had_ended = a.step->status != FLOW_OPEN;
    if (strcmp(a.detail, "unread") == 0)
        on_unread(&a);
    else if (!a.had_ended)
        verb->apply(&a);
    if (strstr(a.detail, " unseen") != NULL && a.step->status != FLOW_OPEN)
        a.t->steps.journal.waits.must_replay = 1;
    answer_check(&a);
}

/* ---- Named signals ------------------------------------------------------- */

static const char *signal_keep(struct sim_task *t, int64_t data, int64_t now_ms)
{
    struct flow_signals *kept = &t->steps.named;
    if (kept->sent >> data & 1)
        return "AGAIN";
    kept->sent |= 1u << data;
    kept->data[kept->n] = data;
    kept->at_ms[kept->n++] = now_ms;
    return flow_waits_signalled(t, now_ms) ? "WOKEN" : "KEPT";
}

static void signal_follow(struct sim *s, const struct sim_call_view *c)
{
    size_t len;
    const char *word =
        signal_keep(sim_task_find(s, c->argv[0]), sim_steps_value(c->argv[2]),
                    sim_redis_ms(s));
    if (strcmp(word, reply_str(c->reply, 1, &len)) != 0)
        sim_fail(s, "a named signal for %s is not answered %s", c->argv[0],
                 word);
}

void flow_journal_call(struct sim *s, const struct sim_call_view *c)
{
    if (!s->has_flows || reply_n(c->reply) == 0)
        return;
    /* Before it deletes a child, the reaper asks the workflow by a message. */
    s->is_news_late |= s->is_leaving && strcmp(c->verb, "prune") == 0 &&
                       reply_i64(c->reply, 1) > 0;
    if (sim_steps_is_named(c))
        signal_follow(s, c);
    for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
        if (strcmp(verbs[i].name, c->verb) == 0)
            step_follow(s, c, &verbs[i]);
}

/* ---- The task ------------------------------------------------------------ */

void flow_journal_requeued(struct sim_task *t, const char *reset)
{
    struct flow_journal *j = &t->steps.journal;
    if (*reset == '=') {
        j->n = (int)(flow_step_find(t, reset + 1) - j->steps);
        j->key = 0;
        j->waits = (struct flow_waits){0};
    }
    for (struct flow_step *step = j->steps; step < j->steps + j->n; step++) {
        if (is_open_failure(step))
            step->status = FLOW_OPEN;
        step->failer = NULL;
        step->n_tries = 0;
    }
}

void flow_journal_changed(struct sim *s, const struct sim_call_view *c,
                          struct sim_task *t)
{
    struct flow_journal *j = &t->steps.journal;
    /* The journal of a task that has completed stays, for people to look at. */
    int is_shown =
        strcmp(t->rec.status, "COMPLETED") == 0 && !t->options.discard_results;
    if (j->is_void && !is_shown)
        *j = (struct flow_journal){0};
    j->is_void = 0;
    if (t->rec.steps != j->n || t->rec.named_kept != t->steps.named.n)
        sim_fail(s, "after %s %s should have %d steps and %d named signals: %s",
                 c->verb, t->id, j->n, t->steps.named.n, t->text);
    flow_waits_changed(s, c, t);
}

void flow_journal_end(struct sim *s)
{
    redisReply *r = sim_redis_ask(s, "KEYS {stint:*}:journal:*");
    for (size_t i = 0; i < reply_n(r); i++) {
        const char *key = r->element[i]->str;
        const struct sim_task *t = sim_task_find(s, strrchr(key, ':') + 1);
        if (t == NULL || !sim_task_is_there(s, t) || t->steps.journal.n == 0)
            sim_fail(s, "all have left, but there is %s", key);
    }
    sim_redis_free(s, r);
}
