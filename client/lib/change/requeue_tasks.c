/* SPDX-License-Identifier: MIT */
/* Requeues tasks by their ids, and finds those that failed because of them. */
#include "requeue.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "names/task_name.h"
#include "task/journal.h"
#include "task/task.h"

static int task_choose(struct requeueing *q, const char *ref, int is_dependent,
                       struct stint_err *err)
{
    return json_object_set_new_nocheck(q->chosen, ref,
                                       json_boolean(is_dependent))
               ? err_set(err, STINT_NOMEM, "out of memory")
               : 0;
}

/* Reads how a task has ended, before the first of several is requeued. */
static int ending_note(struct requeueing *q, const char *ref,
                       struct stint_err *err)
{
    group_name part, group;
    struct task_state st;
    size_t len;
    const char *id = requeue_split(ref, part, group);
    struct redisReply *r = status_call(q->s, part, "there", &id, 1, err);
    if (r == NULL)
        return -1;
    const char *record = reply_str(r, 1, &len);
    int is_incomplete = task_state_decode(&st, record, len) == 0 &&
                        status_has_ended(st.status) &&
                        strcmp(st.status, "COMPLETED") != 0;
    client_reply_free(r);
    return is_incomplete ? requeue_note_incomplete(q, ref, err) : 0;
}

static int id_choose(struct requeueing *q, const char *group, const char *id,
                     struct stint_err *err)
{
    group_name part, named;
    char ref[TASK_REF_CAP];
    struct stint_err why = {0};
    if (id == NULL)
        return err_null(err, "ids");
    task_ref_split(&group, &id, named);
    if (status_find(q->s, group, id, part, &why) == 0) {
        requeue_join(ref, part, id);
        if (q->order->holds && ending_note(q, ref, err))
            return -1;
        return task_choose(q, ref, 0, err);
    }
    if (why.code != STINT_NOT_FOUND && why.code != STINT_INVALID)
        return err_set(err, why.code, "%s", why.text);
    q->fn(&(struct stint_requeued){.id = id, .group_name = group, .why = &why},
          q->arg);
    return 0;
}

/* ---- Dependents ---------------------------------------------------------- */

/* Chooses the child if its outcome begins with `blame`. A child that keeps no
 * outcome is chosen if it has failed without a run. */
static int child_choose(struct requeueing *q, const char *ref,
                        const char *blame, struct stint_err *err)
{
    group_name part, group;
    struct task_state st;
    size_t len;
    if (json_object_get(q->chosen, ref) != NULL)
        return 0;
    const char *id = requeue_split(ref, part, group);
    struct redisReply *r = status_call(q->s, part, "outcomes", &id, 1, err);
    if (r == NULL)
        return -1;
    const char *record = reply_str(r, 1, &len);
    int is_dependent = task_state_decode(&st, record, len) == 0 &&
                       strcmp(st.status, "FAILED") == 0 &&
                       (st.discard ? st.start_ms == 0
                                   : strncmp(reply_str(r, 4, &len), blame,
                                             strlen(blame)) == 0);
    client_reply_free(r);
    return is_dependent ? task_choose(q, ref, 1, err) : 0;
}

struct place {
    const char *ref; /* a key of q->chosen */
    int64_t order[REQUEUE_ORDER_LEN];
};

/* Chooses the dependents among the children of t->ref, and fills t->order. At
 * most `most` tasks may be chosen in all. */
static int children_choose(struct requeueing *q, struct place *t, size_t most,
                           struct stint_err *err)
{
    group_name part, group;
    char blame[TASK_REF_CAP + 32];
    struct args args;
    struct task_state st;
    size_t len;
    const char *id = requeue_split(t->ref, part, group);
    snprintf(blame, sizeof(blame), "{\"error\":\"it depends on %.128s/%.128s,",
             group, id);
    args_init(&args);
    args_add_i64(&args, REQUEUE_CHOSEN_MAX + 1);
    args_add_str(&args, id);
    struct redisReply *r = client_call(q->s, SCRIPT_FAMILY, part, &args, err);
    args_close(&args);
    if (r == NULL)
        return -1;
    const char *record = reply_str(r, 1, &len);
    if (task_state_decode(&st, record, len) == 0)
        requeue_order_read(t->order, &st);
    const struct redisReply *children = reply_at(r, 4);
    int rc = 0;
    for (size_t i = 0; i < reply_n(children) && rc == 0; i++) {
        rc = child_choose(q, reply_str(children, i, &len), blame, err);
        if (rc == 0 && (reply_n(children) > REQUEUE_CHOSEN_MAX ||
                        json_object_size(q->chosen) > most))
            rc = err_set(err, STINT_TOO_BIG,
                         "there are over %d dependents: use a filter that "
                         "matches them too",
                         REQUEUE_CHOSEN_MAX);
    }
    client_reply_free(r);
    return rc;
}

static int place_compare(const void *a, const void *b)
{
    const struct place *x = a, *y = b;
    int rc = requeue_order_compare(x->order, y->order);
    return rc ? rc : strcmp(x->ref, y->ref);
}

/* Puts the keys of q->chosen into the order in which the tasks were queued. */
static int chosen_sort(struct requeueing *q, struct place *places, size_t n,
                       struct stint_err *err)
{
    json_t *sorted = json_object();
    int rc = sorted == NULL;
    if (n > 1)
        qsort(places, n, sizeof(*places), place_compare);
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = json_object_set_nocheck(sorted, places[i].ref,
                                     json_object_get(q->chosen, places[i].ref));
    rc = rc || json_object_clear(q->chosen) ||
         json_object_update(q->chosen, sorted);
    json_decref(sorted);
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

/* Chooses the dependents of all chosen tasks. A JSON object keeps its keys in
 * order, so the loop also visits the tasks that it adds. */
static int dependents_choose(struct requeueing *q, struct stint_err *err)
{
    size_t most = json_object_size(q->chosen) + REQUEUE_CHOSEN_MAX;
    const char *ref;
    json_t *v;
    struct place *places = NULL;
    size_t n = 0, room = 0;
    int rc = 0;
    json_object_foreach (q->chosen, ref, v) {
        if (ARRAY_RESERVE(&places, &room, n + 1)) {
            rc = err_set(err, STINT_NOMEM, "out of memory");
            break;
        }
        places[n] = (struct place){.ref = ref};
        if ((rc = children_choose(q, &places[n++], most, err)) != 0)
            break;
    }
    if (rc == 0)
        rc = chosen_sort(q, places, n, err);
    free(places);
    return rc;
}

/* ---- The calls ----------------------------------------------------------- */

static int chosen_requeue(struct requeueing *q, unsigned flags,
                          struct stint_err *err)
{
    const char *ref;
    json_t *v;
    if (flags & STINT_REQUEUE_DEPENDENTS && dependents_choose(q, err))
        return -1;
    json_object_foreach (q->chosen, ref, v) {
        group_name part, group;
        const struct stint_requeued t = {.id = requeue_split(ref, part, group),
                                         .group_name = group,
                                         .is_dependent = json_is_true(v)};
        if (flags & STINT_REQUEUE_DRY_RUN)
            q->fn(&t, q->arg);
        else if (requeue_with_ancestors(q, ref, err))
            return -1;
    }
    return 0;
}

int requeue_chosen(struct requeueing *q, unsigned flags, struct stint_err *err)
{
    q->held = json_array();
    int rc = chosen_requeue(q, flags, err);
    for (size_t i = 0; i < json_array_size(q->held) && rc == 0; i++)
        rc = requeue_release(
            q->s, q->order, json_string_value(json_array_get(q->held, i)), err);
    json_decref(q->held);
    q->held = NULL;
    return rc;
}

/* The caller has set s, fn, arg and from_step in q. */
static int ids_requeue(struct requeueing q, const char *group,
                       const char *const *ids, size_t n, unsigned flags,
                       struct stint_err *err)
{
    struct change_order order = {.change = &changes[CHANGE_REQUEUE],
                                 .reset = (flags & STINT_REQUEUE_RESET) != 0,
                                 .holds =
                                     n > 1 || flags & STINT_REQUEUE_DEPENDENTS};
    int rc = 0;
    q.order = &order;
    q.chosen = json_object();
    q.seen = json_object();
    q.incomplete = json_object();
    q.fates = json_object();
    change_mark(&order);
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = id_choose(&q, group, ids[i], err);
    if (rc == 0)
        rc = requeue_chosen(&q, flags, err);
    json_decref(q.chosen);
    json_decref(q.seen);
    json_decref(q.fates);
    json_decref(q.incomplete);
    return rc;
}

int stint_requeue_tasks(stint *s, const char *group, const char *const *ids,
                        size_t n, unsigned flags, stint_requeued_fn fn,
                        void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || ids == NULL || fn == NULL)
        return err_null(err, "s, ids, fn");
    const struct requeueing q = {.s = s, .fn = fn, .arg = arg};
    return ids_requeue(q, group, ids, n, flags, err);
}

int stint_requeue_from_step(stint *s, const char *group, const char *id,
                            const char *step, unsigned flags,
                            stint_requeued_fn fn, void *arg,
                            struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL || step == NULL || fn == NULL)
        return err_null(err, "s, id, step, fn");
    if (!journal_name_is_valid(step, strlen(step)))
        return err_set(err, STINT_INVALID,
                       "from_step: must be the name of a step");
    if (flags & STINT_REQUEUE_RESET)
        return err_set(err, STINT_INVALID,
                       "from_step does not go with reset, which forgets all "
                       "steps");
    char word[STINT_STEP_NAME_LEN + 2];
    snprintf(word, sizeof(word), "=%s", step);
    const struct requeueing q = {
        .s = s, .fn = fn, .arg = arg, .from_step = word};
    return ids_requeue(q, group, &id, 1, flags, err);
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
