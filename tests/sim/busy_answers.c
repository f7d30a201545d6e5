/* SPDX-License-Identifier: MIT */
/* Holds what why and doctor say about a busy fleet against the ledger. */
#include <inttypes.h>
#include <string.h>

#include "busy.h"

/* ---- why ----------------------------------------------------------------- */

/* Returns 1 if a reason has this name, or has it as a value. */
static int says(const redisReply *reasons, const char *word)
{
    for (size_t i = 0; i < reasons->elements; i++)
        for (size_t k = 0; k < reasons->element[i]->elements; k++)
            if (strcmp(reasons->element[i]->element[k]->str, word) == 0)
                return 1;
    return 0;
}

static void ahead_check(struct sim *s, const struct busy_task *t, int64_t ahead,
                        int tells_of_prefetched)
{
    int64_t least = 0, most = 0;
    for (int i = 0; i < s->busy->n_tasks; i++) {
        const struct busy_task *o = &s->busy->tasks[i];
        if (o == t || o->part != t->part || !busy_is_waiting(o))
            continue;
        if (busy_is_in_line(o) && !o->rec.parked)
            continue;
        if (o->rec.status[0] == 'Q') {
            most += busy_may_precede(o, t);
            least += o->ready_ms != 0 && !busy_may_precede(t, o) &&
                     (o->has_slots || o->limit == UNLIMITED);
        } else if (!tells_of_prefetched &&
                   !sim_worker_find(s, o->rec.worker)->dead) {
            sim_fail(s, "why: nothing is said of %s, which is ASSIGNED", o->id);
        }
    }
    if (ahead < least || ahead > most)
        sim_fail(s,
                 "why: %" PRId64 " tasks are said to be ahead of %s, and not "
                 "%" PRId64 " to %" PRId64,
                 ahead, t->id, least, most);
}

void busy_check_why(struct sim *s, const struct sim_call_view *c)
{
    const struct busy_task *t = busy_find(s, c->argv[0]);
    if (reply_n(c->reply) != 5 || t->rec.status[0] != 'Q')
        return;
    const redisReply *reasons = c->reply->element[4];
    busy_note_ready(s);
    if (says(reasons, "lack_rate") && busy_rated_starts(s) == 0)
        sim_fail(s, "why: the rate of %s is said to be used up", t->id);
    if (t->ready_ms == 0 || !busy_is_served(s) ||
        (t->limit != UNLIMITED && !t->has_slots))
        return;
    if (says(reasons, "waits_for_limit") || says(reasons, "breaker_open"))
        sim_fail(s, "why: a rule is said to hold %s", t->id);
    if (says(reasons, "next_in_line") || says(reasons, "in_line") ||
        says(reasons, "in_standing_line"))
        ahead_check(s, t, reply_i64(c->reply, 2),
                    says(reasons, "prefetched_go_first"));
}

/* ---- doctor -------------------------------------------------------------- */

static int has_tasks(const struct sim *s, const char *group,
                     int (*fits)(const struct busy_task *t))
{
    for (int i = 0; i < s->busy->n_tasks; i++) {
        const struct busy_task *t = &s->busy->tasks[i];
        if (strcmp(sim_groups[t->named], group) == 0 && fits(t))
            return 1;
    }
    return 0;
}

static int is_unknown(const struct busy_task *t)
{
    return t->function == NOBODY;
}

static int was_parked(const struct busy_task *t)
{
    return t->was_parked;
}

static int is_failing(const struct busy_task *t)
{
    return t->function == BILLING || t->function == MAIL;
}

static int is_limited(const struct busy_task *t)
{
    return t->limit != UNLIMITED;
}

static int is_none(const struct busy_task *t)
{
    (void)t;
    return 0;
}

/* Each problem needs a task of the kind that causes it. */
static int trouble_check(const struct stint_trouble *t, void *arg)
{
    static const struct {
        const char *code, *words; /* The first row that fits counts. */
        int (*fits)(const struct busy_task *t);
    } causes[] = {{"function_unserved", "a free process", was_parked},
                  {"function_unserved", "", is_unknown},
                  {"breaker_open", "", is_failing},
                  {"limit_clogged", "", is_limited},
                  {"group_unserved", "", is_none},
                  {"group_stuck", "", is_none}};
    struct sim *s = arg;
    for (size_t i = 0; i < sizeof(causes) / sizeof(*causes); i++) {
        if (strcmp(t->code, causes[i].code) != 0 ||
            strstr(t->text, causes[i].words) == NULL)
            continue;
        if (busy_is_served(s) && !has_tasks(s, t->group_name, causes[i].fits))
            sim_fail(s, "doctor: %s: %s", t->code, t->text);
        break;
    }
    return 0;
}

/* ---- Asking -------------------------------------------------------------- */

static void why_ask(struct sim_client *c)
{
    const struct busy *b = c->sim->busy;
    struct stint_why why;
    struct stint_err err = {0};
    int i = (int)dice_random(&c->dice, (uint64_t)b->n_tasks);
    while (i < b->n_tasks && b->tasks[i].rec.status[0] != 'Q')
        i++;
    if (i < b->n_tasks && stint_why(&c->s, sim_groups[b->tasks[i].named],
                                    b->tasks[i].id, &why, &err) != 0)
        sim_fail(c->sim, "why fails: %s", err.text);
}

void busy_ask(struct sim_client *c)
{
    for (int n = 1; !c->sim->is_leaving; n++) {
        struct stint_trouble_options o = STINT_TROUBLE_OPTIONS_INIT;
        struct stint_err err = {0};
        o.late_s = 4;
        sim_client_sleep(c, 100, 500);
        why_ask(c);
        if (n % 20 == 0 &&
            stint_troubles(&c->s, &o, trouble_check, c->sim, &err) != 0)
            sim_fail(c->sim, "doctor fails: %s", err.text);
    }
}
