/* SPDX-License-Identifier: MIT */
/* stint_why. The script why chooses the reasons. This file tells it about the
 * workers, looks up what it cannot see in its own group, and joins the sentences
 * of schema/reasons.toml. */
#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "look/first_cause.h"
#include "look/status.h"
#include "names/task_name.h"
#include "redis/part.h"
#include "sentence.h"

enum {
    REASON_CAP = sizeof(((struct stint_why *)0)->reason),
    OUTCOME_BYTES_MIN = 60,
    REF_CAP = STINT_NAME_LEN + STINT_ID_LEN + 16,
    PARENTS_MAX = 20, /* the most parents that one reason names */
    VALUES_MAX = 8    /* the most values of one reason */
};

/* What the records of the group's live workers say. */
struct fleet {
    /* The script has asked about these. */
    const char *group, *function, *holder;
    int is_missing;  /* The cluster's node with the records is away. */
    int holder_died; /* The worker that has the task is dead. */
    int64_t knowing; /* workers that have the function */
    /* the active ones among them, with their slots */
    int64_t active, slots, busy;
    int64_t troubled;
    /* Of the workers with troubles, the first by name. */
    char troubled_worker[STINT_NAME_LEN + 1];
    char trouble[REASON_CAP];
};

struct explaining {
    stint *s;
    const char *id;
    group_name group, part;
    struct fleet fleet;
    char outcome[REASON_CAP]; /* ends the sentence about an ended task */
    const char *failed_step;  /* the step whose error ends the text, or NULL */
    int has_failed_run;       /* Otherwise the error of the last run ends it. */
};

/* ---- The workers --------------------------------------------------------- */

/* Is the name in a comma-separated list? */
static int names_have(const char *names, const char *name)
{
    size_t len = strlen(name);
    while (*names != '\0') {
        size_t n = strcspn(names, ",");
        if (n == len && memcmp(names, name, n) == 0)
            return 1;
        names += n + (names[n] == ',');
    }
    return 0;
}

static void troubles_note(struct fleet *f, const struct stint_worker_status *w)
{
    size_t len = 0;
    if (w->n_troubles == 0 ||
        (f->troubled++ > 0 && strcmp(w->name, f->troubled_worker) > 0))
        return;
    snprintf(f->troubled_worker, sizeof(f->troubled_worker), "%s", w->name);
    for (int64_t i = 0; i < w->n_troubles && len < sizeof(f->trouble); i++)
        len += (size_t)snprintf(f->trouble + len, sizeof(f->trouble) - len,
                                "%s%s", i > 0 ? "; " : "", w->troubles[i]);
}

static int worker_count(const struct stint_worker_status *w, void *arg)
{
    struct fleet *f = arg;
    int is_dead = strcmp(w->status, "DEAD") == 0;
    if (is_dead && strcmp(w->name, f->holder) == 0)
        f->holder_died = 1;
    if (is_dead || !names_have(w->groups, f->group))
        return 0;
    /* A trouble may be why the worker lacks the function. */
    troubles_note(f, w);
    if (!names_have(w->functions, f->function))
        return 0;
    f->knowing++;
    if (strcmp(w->status, "ACTIVE") == 0) {
        f->active++;
        f->slots += w->concurrency;
        f->busy += w->busy < w->concurrency ? w->busy : w->concurrency;
    }
    return 0;
}

/* Reads the workers. It is no error if their node of a cluster is away, because
 * the other reasons are still of use. */
static int fleet_read(stint *s, struct fleet *f, struct stint_err *err)
{
    struct missing m;
    struct stint_err away = {0};
    missing_init(&m, s, 1);
    int rc = stint_workers(s, worker_count, f, err);
    rc = missing_note(&m, "fleet", rc, err);
    f->is_missing = missing_end(&m, 0, &away) < 0;
    return rc;
}

/* ---- Asking the script --------------------------------------------------- */

/* Calls the script. f is NULL in the first call. */
static struct redisReply *why_call(const struct explaining *e,
                                   const struct fleet *f, struct stint_err *err)
{
    struct stint_err why = {0};
    struct args a;
    args_init(&a);
    args_add_str(&a, e->id);
    args_add_str(&a, "reasons");
    if (f != NULL) {
        args_add_i64(&a, f->is_missing ? -1 : f->knowing);
        args_add_i64(&a, f->active);
        args_add_i64(&a, f->slots);
        args_add_i64(&a, f->busy);
        args_add_i64(&a, f->troubled);
        args_add_str(&a, f->holder_died ? f->holder : "");
    }
    struct redisReply *r = client_call(e->s, SCRIPT_WHY, e->part, &a, &why);
    args_close(&a);
    if (r == NULL && why.code == STINT_NOT_FOUND)
        err_set(err, why.code, "there is no task %.128s", e->id);
    else if (r == NULL)
        err_set(err, why.code, "%s", why.text);
    return r;
}

/* Returns the reply with the reasons, or NULL. */
static struct redisReply *why_ask(struct explaining *e, struct stint_err *err)
{
    size_t len;
    struct redisReply *asks = why_call(e, NULL, err), *r = NULL;
    if (strcmp(reply_str(asks, 1, &len), "FLEET") != 0)
        return asks;
    e->fleet.group = e->group;
    e->fleet.function = reply_str(asks, 2, &len);
    e->fleet.holder = reply_str(asks, 3, &len);
    if (fleet_read(e->s, &e->fleet, err) == 0)
        r = why_call(e, &e->fleet, err);
    e->fleet.function = e->fleet.holder = NULL;
    client_reply_free(asks);
    return r;
}

/* ---- What the script cannot see ------------------------------------------ */

/* Appends a description of the task `ref`, which is PART/ID. It modifies
 * `ref`. */
static void task_describe(stint *s, char *ref, char text[static REASON_CAP])
{
    struct stint_err ignored = {0};
    struct task_state st;
    group_name part;
    size_t len = strcspn(ref, "/"), task_len;
    const char *id = ref + len + (ref[len] == '/'), *status = "?";
    snprintf(part, sizeof(part), "%.*s", (int)len, ref);
    struct redisReply *r = status_call(s, part, "there", &id, 1, &ignored);
    const char *record = reply_str(r, 1, &len);
    reply_str(r, 2, &task_len);
    if (r != NULL && task_len == 0)
        status = "GONE";
    else if (r != NULL && !task_state_decode(&st, record, len))
        status = st.status;
    part_ref_fold(ref);
    const struct sentence_value values[] = {
        {"task", ref}, {"status", status}, {NULL, NULL}};
    sentence_write(text, REASON_CAP, "parent_task", values);
    client_reply_free(r);
}

/* A stint_batch_fn. arg is the text. */
static int batch_describe(const struct stint_batch *b, void *arg)
{
    char ended[24], total[24];
    snprintf(ended, sizeof(ended), "%" PRId64, b->total - b->pending);
    snprintf(total, sizeof(total), "%" PRId64, b->total);
    const struct sentence_value values[] = {{"batch", b->name},
                                            {"status", b->status},
                                            {"ended", ended},
                                            {"total", total},
                                            {NULL, NULL}};
    int is_open = strcmp(b->status, "open") == 0;
    sentence_write(arg, REASON_CAP,
                   is_open ? "parent_open_batch" : "parent_batch", values);
    return 0;
}

/* `ref` is PART/ID for a task, or PART/@NAME for a batch. */
static void parent_describe(stint *s, char *ref, char text[static REASON_CAP])
{
    struct stint_err ignored = {0};
    const char *batch = strstr(ref, "/@");
    if (batch == NULL) {
        task_describe(s, ref, text);
    } else if (stint_batches(s, batch + 2, batch_describe, text, &ignored)) {
        const struct sentence_value values[] = {{"batch", batch + 2},
                                                {NULL, NULL}};
        sentence_write(text, REASON_CAP, "parent_unknown_batch", values);
    }
}

/* refs has blanks between the parents. */
static void parents_describe(stint *s, const char *refs,
                             char text[static REASON_CAP])
{
    *text = '\0';
    for (int i = 0; i < PARENTS_MAX && *refs != '\0'; i++) {
        char ref[REF_CAP];
        size_t len = strcspn(refs, " ");
        snprintf(ref, sizeof(ref), "%.*s", (int)len, refs);
        refs += len + (refs[len] == ' ');
        sentence_append(text, REASON_CAP, i > 0 ? ", " : "");
        parent_describe(s, ref, text);
    }
}

/* Writes the end of a sentence: a full stop, or a colon and the reason. */
static void outcome_write(char outcome[static REASON_CAP], const char *reason)
{
    size_t len = strlen(reason);
    int has_stop = len > 0 && strchr(".!?\n", reason[len - 1]) != NULL;
    snprintf(outcome, REASON_CAP, "%s%s%s", len > 0 ? ": " : "", reason,
             has_stop ? "" : ".");
}

static int outcome_read(struct explaining *e, struct stint_err *err)
{
    struct stint_status *t =
        stint_task_status(e->s, e->group, e->id, STINT_WITH_OUTPUT, err);
    if (t == NULL)
        return -1;
    outcome_write(e->outcome, t->reason);
    stint_status_free(t);
    return 0;
}

/* ---- The sentences ------------------------------------------------------- */

/* Appends a reason: its name, and then the name and text of each value. Returns
 * -1 if the text is full. */
static int reason_write(struct explaining *e, const struct redisReply *reason,
                        char text[static REASON_CAP])
{
    enum { OWN = 4 };
    char parents[REASON_CAP];
    size_t len;
    struct sentence_value values[OWN + VALUES_MAX + 1] = {
        {"group", e->group},
        {"outcome", e->outcome},
        {"troubled_worker", e->fleet.troubled_worker},
        {"trouble", e->fleet.trouble}};
    for (size_t i = 0; i < VALUES_MAX && 2 * i + 2 < reply_n(reason); i++) {
        struct sentence_value *value = &values[OWN + i];
        value->name = reply_str(reason, 2 * i + 1, &len);
        value->text = reply_str(reason, 2 * i + 2, &len);
        if (strcmp(value->name, "parents") == 0) {
            parents_describe(e->s, value->text, parents);
            value->text = parents;
        }
    }
    if (*sentence_value(values, "with_error") != '\0')
        e->failed_step = sentence_value(values, "step");
    const char *name = reply_str(reason, 0, &len);
    e->has_failed_run |=
        strstr(name, "retry_due") || strstr(name, "failure_due");
    if (*text != '\0' && sentence_append(text, REASON_CAP, " "))
        return -1;
    return sentence_write(text, REASON_CAP, name, values);
}

/* Appends a sentence with the error of a task, if that can be read. */
static void failure_write(stint *s, const char *group, const char *id,
                          const char *name, char text[static REASON_CAP])
{
    struct stint_err ignored = {0};
    char outcome[REASON_CAP];
    const struct sentence_value values[] = {{"outcome", outcome}, {NULL, NULL}};
    struct stint_status *t =
        stint_task_status(s, group, id, STINT_WITH_OUTPUT, &ignored);
    if (t == NULL)
        return;
    if (t->error != NULL && *t->error != '\0' &&
        sentence_append(text, REASON_CAP, " ") == 0) {
        outcome_write(outcome, t->error);
        sentence_write(text, REASON_CAP, name, values);
    }
    stint_status_free(t);
}

/* Appends the sentence about the first cause. A parent that is running needs
 * none, because the previous reason has said that. */
static int cause_write(const struct explaining *e, char text[static REASON_CAP],
                       struct stint_err *err)
{
    struct first_cause c;
    if (first_cause_find(e->s, e->part, e->id, &c, err))
        return -1;
    if (c.depth == 0 ||
        (c.depth == 1 && strcmp(c.phrase, "cause_running") == 0))
        return 0;
    if (sentence_append(text, REASON_CAP, " ") == 0)
        sentence_write_cause(text, REASON_CAP, &c);
    if (strcmp(c.phrase, "cause_retry") == 0)
        failure_write(e->s, NULL, c.first, "caused_by_failure", text);
    return 0;
}

/* Returns 1 if they do not all fit. */
static int reasons_write(struct explaining *e, const struct redisReply *reasons,
                         char text[static REASON_CAP], struct stint_err *err)
{
    size_t len;
    *text = '\0';
    for (size_t i = 0; i < reply_n(reasons); i++) {
        const struct redisReply *reason = reply_at(reasons, i);
        if (reason_write(e, reason, text))
            return 1;
        const char *name = reply_str(reason, 0, &len);
        if ((strstr(name, "_parents") || strstr(name, "_children")) &&
            cause_write(e, text, err))
            return -1;
    }
    return 0;
}

/* The status has the whole error, so it gives way to the advice behind it.
 * Returns 0 if it is short already. */
static int outcome_shorten(char outcome[static REASON_CAP])
{
    size_t len = strlen(outcome);
    char shorter[REASON_CAP] = "";
    if (len < OUTCOME_BYTES_MIN)
        return 0;
    sentence_append(shorter, len - sizeof("…"), outcome);
    sentence_append(shorter, REASON_CAP, "…");
    memcpy(outcome, shorter, REASON_CAP);
    return 1;
}

struct failed_steps {
    const struct explaining *e;
    int count;
    char outcome[REASON_CAP]; /* of e->failed_step, unless the task has it */
};

/* A stint_step_fn. */
static int failed_step_note(const struct stint_step *step, void *arg)
{
    struct failed_steps *f = arg;
    f->count += strcmp(step->status, "FAILED") == 0;
    if (strcmp(step->name, f->e->failed_step) == 0 && step->error != NULL &&
        strstr(f->e->outcome, step->error) == NULL)
        outcome_write(f->outcome, step->error);
    return 0;
}

/* Appends a blank and a sentence, or nothing and returns -1 if it lacks room. */
static int whole_write(char text[static REASON_CAP], const char *name,
                       const struct sentence_value *values)
{
    size_t len = strlen(text);
    if (sentence_append(text, REASON_CAP, " ") == 0 &&
        sentence_write(text, REASON_CAP, name, values) == 0)
        return 0;
    text[len] = '\0';
    return -1;
}

/* Appends how many steps have failed, and the error of one, if it can be read.
 * These come last, so that they take no room from the reasons. */
static void failed_steps_write(const struct explaining *e,
                               char text[static REASON_CAP])
{
    struct stint_err ignored = {0};
    struct failed_steps f = {.e = e};
    char count[24];
    const struct sentence_value values[] = {{"step", e->failed_step},
                                            {"outcome", f.outcome},
                                            {"count", count},
                                            {NULL, NULL}};
    if (stint_task_steps(e->s, e->group, e->id, failed_step_note, &f, &ignored))
        return;
    snprintf(count, sizeof(count), "%d", f.count);
    if (f.count > 1)
        whole_write(text, "steps_failed", values);
    int is_due = *f.outcome != '\0';
    while (is_due && whole_write(text, "step_error", values))
        is_due = outcome_shorten(f.outcome);
}

static int why_tell(struct explaining *e, const struct redisReply *r,
                    struct stint_why *why, struct stint_err *err)
{
    size_t len;
    const struct redisReply *reasons = reply_at(r, 4);
    if (reply_n(reasons) == 0)
        return err_set(err, STINT_PROTOCOL,
                       "Stint's functions in Redis give no reasons: run stint "
                       "library load");
    snprintf(why->status, sizeof(why->status), "%s", reply_str(r, 1, &len));
    if (*reply_str(r, 2, &len) != '\0')
        why->ahead = reply_i64(r, 2);
    if (reply_i64(r, 3) > 0)
        why->about_s = (double)why->ahead * 60 / (double)reply_i64(r, 3);
    if (status_has_ended(why->status) && outcome_read(e, err))
        return -1;
    int rc;
    do
        rc = reasons_write(e, reasons, why->reason, err);
    while (rc > 0 && outcome_shorten(e->outcome));
    if (rc == 0 && e->failed_step != NULL)
        failed_steps_write(e, why->reason);
    else if (rc == 0 && e->has_failed_run)
        failure_write(e->s, e->group, e->id, "run_error", why->reason);
    return rc < 0 ? -1 : 0;
}

static int why_look(stint *s, const char *group, const char *id,
                    struct stint_why *why, struct stint_err *err)
{
    struct explaining e = {.s = s, .id = id};
    *why = (struct stint_why){.ahead = -1, .about_s = -1};
    if (status_locate(s, group, id, e.part, err))
        return -1;
    snprintf(e.group, sizeof(e.group), "%.*s", (int)part_group_len(e.part),
             e.part);
    struct redisReply *r = why_ask(&e, err);
    if (r == NULL)
        return -1;
    int rc = why_tell(&e, r, why, err);
    client_reply_free(r);
    return rc;
}

int stint_why(stint *s, const char *group, const char *id,
              struct stint_why *why, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL || why == NULL)
        return err_null(err, "s, id, why");
    group_name named;
    task_ref_split(&group, &id, named);
    int rc = why_look(s, group, id, why, err);
    if (rc && parts_look_again(s, group, err))
        rc = why_look(s, group, id, why, err);
    return rc;
}
