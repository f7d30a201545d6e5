/* SPDX-License-Identifier: MIT */
/* Changes several tasks that the caller names by their ids. */
#include "change_matching.h"

#include <string.h>

#include "change_named.h"
#include "err.h"
#include "names/task_name.h"
#include "task/journal.h"

/* One of the two functions hears of each task. */
struct named {
    stint_requeued_fn on_requeued;
    stint_changed_fn on_changed;
    void *arg;
    const char *const *seen; /* as for stint_private_requeue */
    json_t *
        given; /* the ids as the caller has written them, in the order of refs */
};

static const char *text_or_null(const struct redisReply *row, size_t i)
{
    size_t len;
    const char *text = reply_str(row, i, &len);
    return len > 0 ? text : NULL;
}

static void named_tell(struct acting *a, const struct stint_requeued *t,
                       const char *given, int is_stopping)
{
    const struct named *n = a->arg;
    if (n->on_requeued != NULL)
        n->on_requeued(t, n->arg);
    else
        a->is_stopped |= n->on_changed(given, is_stopping, t->why, n->arg) != 0;
}

static void named_hear(struct acting *a, const struct redisReply *row,
                       const char *group, const struct stint_err *why)
{
    const struct named *n = a->arg;
    size_t len;
    const char *word = reply_str(row, TOLD_WORD, &len);
    const struct stint_requeued t = {
        .id = reply_str(row, TOLD_ID, &len),
        .group_name = group,
        .is_dependent = strcmp(reply_str(row, TOLD_ROLE, &len), "other") == 0,
        .runs_once = strcmp(word, "ONCE") == 0,
        .why = why,
        .kept_failure = text_or_null(row, TOLD_KEPT),
        .forgotten_failure = text_or_null(row, TOLD_FORGOTTEN),
        .warning = text_or_null(row, TOLD_WARNING)};
    const char *given = json_string_value(
        json_array_get(n->given, (size_t)reply_i64(row, TOLD_INDEX)));
    named_tell(a, &t, given != NULL ? given : t.id,
               strcmp(word, "STOPPING") == 0);
}

/* Adds a task to a->refs, or tells the caller that there is none. */
static int named_add(stint *s, struct acting *a, const char *group,
                     const char *given, const char *seen, struct stint_err *err)
{
    const struct named *n = a->arg;
    group_name part, own_group;
    struct stint_err why = {0};
    const char *id = given;
    if (id == NULL)
        return err_null(err, "ids");
    task_ref_split(&group, &id, own_group);
    if (status_find(s, group, id, part, &why) == 0)
        return json_array_append_new(a->refs,
                                     json_sprintf("%s/%s", part, id)) ||
                       procedure_add(n->given, given) ||
                       procedure_add(a->seen, seen != NULL ? seen : "")
                   ? err_set(err, STINT_NOMEM, "out of memory")
                   : 0;
    if (why.code != STINT_NOT_FOUND && why.code != STINT_INVALID)
        return err_set(err, why.code, "%s", why.text);
    named_tell(
        a, &(struct stint_requeued){.id = id, .group_name = group, .why = &why},
        given, 0);
    return 0;
}

static int named_change(stint *s, struct acting a, struct named n,
                        const char *group, const char *const *ids, size_t n_ids,
                        struct stint_err *err)
{
    int rc = 0;
    a.refs = json_array();
    a.seen = json_array();
    a.on_row = named_hear;
    a.arg = &n;
    n.given = json_array();
    for (size_t i = 0; i < n_ids && rc == 0 && !a.is_stopped; i++)
        rc = named_add(s, &a, group, ids[i], n.seen != NULL ? n.seen[i] : NULL,
                       err);
    rc = rc ? rc : act_on_refs(s, &a, err);
    json_decref(a.refs);
    json_decref(a.seen);
    json_decref(n.given);
    return rc;
}

int stint_private_change_tasks(stint *s, const struct stint_act_options *o,
                               const char *group, const char *const *ids,
                               size_t n, stint_changed_fn fn, void *arg,
                               struct stint_err *err)
{
    const char *action = o->action;
    ERR_OWN(err);
    if (s == NULL || action == NULL || ids == NULL || fn == NULL)
        return err_null(err, "s, action, ids, fn");
    if (change_find(action) == NULL)
        return err_set(err, STINT_INVALID, "action: must be " CHANGE_NAMES);
    if (strcmp(action, "requeue") == 0)
        return err_set(err, STINT_INVALID,
                       "action: to requeue tasks, call stint_requeue_tasks");
    return named_change(
        s,
        (struct acting){
            .o = {.action = action, .priority = o->priority, .now = o->now}},
        (struct named){.on_changed = fn, .arg = arg}, group, ids, n, err);
}

int stint_change_tasks(stint *s, const char *action, int priority,
                       const char *group, const char *const *ids, size_t n,
                       stint_changed_fn fn, void *arg, struct stint_err *err)
{
    const struct stint_act_options o = {.action = action, .priority = priority};
    return stint_private_change_tasks(s, &o, group, ids, n, fn, arg, err);
}

static int foreseen_count(const char *, int, const struct stint_err *why,
                          void *arg)
{
    struct stint_acted *acted = arg;
    acted->matched++;
    acted->failed += why != NULL;
    return 0;
}

int stint_private_foresee_tasks(stint *s, const struct stint_act_options *o,
                                const char *const *ids, size_t n, effect_fn fn,
                                struct stint_acted *acted,
                                struct stint_err *err)
{
    ERR_OWN(err);
    return named_change(
        s, (struct acting){.o = *o, .on_effect = fn},
        (struct named){.on_changed = foreseen_count, .arg = acted}, NULL, ids,
        n, err);
}

static struct acting requeue_of(unsigned flags, const char *from_step)
{
    return (struct acting){
        .o = {.action = "requeue",
              .reset = (flags & STINT_REQUEUE_RESET) != 0,
              .dry_run = (flags & STINT_REQUEUE_DRY_RUN) != 0,
              .dependents = (flags & STINT_REQUEUE_DEPENDENTS) != 0},
        .from_step = from_step};
}

int stint_private_requeue(stint *s, const char *group, const char *const *ids,
                          const char *const *seen, size_t n, const char *step,
                          unsigned flags, stint_requeued_fn fn, void *arg,
                          struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || ids == NULL || fn == NULL)
        return err_null(err, "s, ids, fn");
    if (step != NULL && !journal_name_is_valid(step, strlen(step)))
        return err_set(err, STINT_INVALID,
                       "from_step: must be the name of a step");
    return named_change(
        s, requeue_of(flags, step),
        (struct named){.on_requeued = fn, .arg = arg, .seen = seen}, group, ids,
        n, err);
}

int stint_requeue_tasks(stint *s, const char *group, const char *const *ids,
                        size_t n, unsigned flags, stint_requeued_fn fn,
                        void *arg, struct stint_err *err)
{
    return stint_private_requeue(s, group, ids, NULL, n, NULL, flags, fn, arg,
                                 err);
}

int stint_requeue_from_step(stint *s, const char *group, const char *id,
                            const char *step, unsigned flags,
                            stint_requeued_fn fn, void *arg,
                            struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL || step == NULL || fn == NULL)
        return err_null(err, "s, id, step, fn");
    return stint_private_requeue(s, group, &id, NULL, 1, step, flags, fn, arg,
                                 err);
}

struct outcome {
    int runs_once;
    struct stint_err why;
};

static void outcome_keep(const struct stint_requeued *t, void *arg)
{
    struct outcome *o = arg;
    o->runs_once = t->runs_once;
    if (t->why != NULL)
        o->why = *t->why;
}

int stint_requeue_task_told(stint *s, const char *group, const char *id,
                            int reset, int *runs_once, struct stint_err *err)
{
    ERR_OWN(err);
    struct outcome o = {0};
    if (s == NULL || id == NULL)
        return err_null(err, "s, id");
    if (stint_requeue_tasks(s, group, &id, 1, reset ? STINT_REQUEUE_RESET : 0u,
                            outcome_keep, &o, err))
        return -1;
    if (o.why.code != STINT_OK)
        return err_set(err, o.why.code, "%s", o.why.text);
    if (runs_once != NULL)
        *runs_once = o.runs_once;
    return 0;
}

int stint_requeue_task(stint *s, const char *group, const char *id, int reset,
                       struct stint_err *err)
{
    return stint_requeue_task_told(s, group, id, reset, NULL, err);
}
