/* SPDX-License-Identifier: MIT */
/* Walks up from a task to its ancestors, without recursion: chains may be long. */
#include "requeue.h"

#include <errno.h>
#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <stint/workflows.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "handle/parts.h"
#include "links/parents.h"
#include "redis/part.h"
#include "requeue_children.h"

int requeue_has_marked(const struct change_order *order,
                       const struct task_state *st)
{
    return st->again == strtoll(order->mark, NULL, 10);
}

void requeue_order_read(int64_t order[static REQUEUE_ORDER_LEN],
                        const struct task_state *st)
{
    order[0] = st->begin_ms != 0 ? st->begin_ms : st->next_ms;
    order[1] = st->turn;
    order[2] = st->fence != 0 ? (int64_t)st->fence : INT64_MAX;
}

int requeue_order_compare(const int64_t *a, const int64_t *b)
{
    for (size_t i = 0; i < REQUEUE_ORDER_LEN; i++)
        if (a[i] != b[i])
            return a[i] < b[i] ? -1 : 1;
    return 0;
}

void requeue_join(char ref[static TASK_REF_CAP], const char *part,
                  const char *id)
{
    if (snprintf(ref, TASK_REF_CAP, "%s/%s", part, id) >= TASK_REF_CAP)
        *ref = '\0';
}

const char *requeue_split(const char *ref, group_name part, group_name group)
{
    size_t len = strcspn(ref, "/");
    snprintf(part, sizeof(group_name), "%.*s", (int)len, ref);
    snprintf(group, sizeof(group_name), "%.*s", (int)part_group_len(part), ref);
    return ref + len + (ref[len] == '/');
}

int requeue_note_incomplete(struct requeueing *q, const char *ref,
                            struct stint_err *err)
{
    return json_object_set_new_nocheck(q->incomplete, ref, json_true())
               ? err_set(err, STINT_NOMEM, "out of memory")
               : 0;
}

/* ---- Reading ------------------------------------------------------------- */

/* A task on the way up. */
struct step {
    char ref[TASK_REF_CAP];
    json_t *parents; /* PART/ID of each */
    size_t n_seen;   /* of these */
    int64_t stop_ms; /* of the record that was read with them */
    const char *warning;
};

static int parents_read(struct requeueing *q, struct step *t, const char *group,
                        const struct redisReply *r, struct stint_err *err)
{
    size_t i, len;
    if (!q->knows_parts) {
        group_name *all = client_groups(q->s, &len, err);
        if (all == NULL)
            return -1;
        free(all);
        q->knows_parts = 1;
    }
    const char *text = reply_str(r, 2, &len);
    json_t *task = task_text_load(text, len), *one;
    int rc = task == NULL && errno == ENOMEM;
    t->parents = json_array();
    json_array_foreach (json_object_get(task, "depends_on"), i, one) {
        char ref[TASK_REF_CAP];
        const char *name = json_string_value(one);
        if (name == NULL || !task_ref_is_valid(name, strlen(name)))
            continue;
        if (strchr(name, '/') != NULL)
            snprintf(ref, sizeof(ref), "%s", name);
        else
            requeue_join(ref, group, name);
        parents_place(q->s, ref, sizeof(ref));
        rc |= json_array_append_new(t->parents, json_string(ref));
    }
    json_decref(task);
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

/* Is the ended task that the reply tells of among those to requeue? */
static int parent_is_wanted(const struct requeueing *q, const char *ref,
                            const struct redisReply *r, struct stint_err *err)
{
    group_name part, group;
    struct status_box box = {0};
    struct task_state st;
    size_t len;
    if (q->search == NULL)
        return json_object_get(q->chosen, ref) != NULL;
    const char *id = requeue_split(ref, part, group);
    if (q->search->o.group != NULL && strcmp(q->search->o.group, group) != 0)
        return 0;
    const char *outcome = reply_str(r, 4, &len);
    int rc = status_fill(&box, &st, group, id, r, 1);
    if (rc == 0 && len > 0)
        status_error(&box, outcome, len);
    if (rc == 0)
        rc = box.failed ? -1
                        : search_fits(&q->search->f, &box.pub, &st,
                                      reply_i64(r, 0) / 1000);
    status_box_clear(&box);
    return rc < 0 ? err_set(err, STINT_NOMEM, "out of memory") : rc;
}

int requeue_restarts(const struct requeueing *q, const char *caller,
                     struct stint_err *err)
{
    char ref[TASK_REF_CAP], life[32];
    size_t n = strcspn(caller, "@");
    const char *call = caller + n + (caller[n] == '@');
    snprintf(ref, sizeof(ref), "%.*s", (int)n, caller);
    snprintf(life, sizeof(life), " life=%.*s", (int)strcspn(call, "."), call);
    group_name part, group;
    struct task_state st;
    size_t len;
    const char *id = requeue_split(ref, part, group);
    struct redisReply *r = status_call(q->s, part, "2", &id, 1, err);
    if (r == NULL)
        return -1;
    const char *record = reply_str(r, 1, &len);
    int rc = 0;
    if (status_is_there(r, 2) && task_state_decode(&st, record, len) == 0) {
        if (requeue_has_marked(q->order, &st))
            rc = strstr(record, life) == NULL;
        else if (q->order->reset ? status_has_ended(st.status)
                                 : record_is_completed(record))
            rc = parent_is_wanted(q, ref, r, err);
    }
    client_reply_free(r);
    return rc;
}

/* Returns 1 if an ancestor that fits the search is to be requeued. */
static int ancestor_check(struct requeueing *q, const struct step *t,
                          const char *record, struct stint_err *err)
{
    int fate = requeue_child_fate(q, record, err);
    if (fate < 0 || (!record_is_completed(record) &&
                     requeue_note_incomplete(q, t->ref, err)))
        return -1;
    return !requeue_skips(q, fate);
}

/* The same for a task in q->chosen. It sets t->warning. */
static int named_check(const struct requeueing *q, struct step *t,
                       const char *record, struct stint_err *err)
{
    int fate = requeue_child_fate(q, record, err);
    if (fate == CHILD_LONE)
        t->warning = "it is a lone child: its workflow has gone on without it, "
                     "and may have undone or replaced its work";
    else if (record_is_completed(record) && strstr(record, " caller=") &&
             !json_object_get(q->incomplete, t->ref))
        t->warning = "it is a COMPLETED child, and does its work again. Its "
                     "workflow may have requeued it already";
    if (fate != CHILD_REPLACED)
        return fate < 0 ? -1 : 1;
    group_name part, group;
    struct stint_err why = {0};
    const char *id = requeue_split(t->ref, part, group);
    err_set(&why, STINT_STATE,
            "its workflow begins again, and replaces this child");
    q->fn(&(struct stint_requeued){.id = id, .group_name = group, .why = &why},
          q->arg);
    return 0;
}

/* Returns 1 if the task is to be requeued, 0 if not, -1: err. */
static int step_read(struct requeueing *q, struct step *t, int is_parent,
                     struct stint_err *err)
{
    group_name part, group;
    struct task_state st;
    size_t len;
    const char *id = requeue_split(t->ref, part, group);
    struct redisReply *r = status_call(q->s, part, "2", &id, 1, err);
    if (r == NULL)
        return -1;
    const char *record = reply_str(r, 1, &len);
    int is_read =
        status_is_there(r, 2) && task_state_decode(&st, record, len) == 0;
    int rc = !is_parent;
    t->stop_ms = is_read ? st.stop_ms : 0;
    if (is_read && requeue_has_marked(q->order, &st))
        rc = 0;
    else if (is_read && is_parent && status_has_ended(st.status))
        rc = parent_is_wanted(q, t->ref, r, err);
    if (rc > 0 && is_read && (is_parent || !q->search))
        rc = q->search ? ancestor_check(q, t, record, err)
                       : named_check(q, t, record, err);
    if (rc > 0 && is_read && st.parents > 0 &&
        parents_read(q, t, group, r, err))
        rc = -1;
    client_reply_free(r);
    return rc;
}

/* ---- Requeueing ---------------------------------------------------------- */

void requeue_add_rule(const struct change_order *order, int is_incomplete,
                      struct args *args)
{
    static const char *const rules[2][2] = {
        {"requeued @0", "requeued +incomplete @0"},
        {"requeued hold @0", "requeued hold +incomplete @0"}};
    args_add_str(args, rules[order->holds != 0][is_incomplete != 0]);
}

/* Calls requeue_task with a rule that requeues nothing. */
static int rule_send(stint *s, const struct change_order *order,
                     const char *ref, const char *rule, struct stint_err *err)
{
    group_name part, group;
    struct stint_err why = {0};
    struct args args;
    change_args(order, requeue_split(ref, part, group), &args);
    args_add_str(&args, rule);
    struct redisReply *r =
        client_call(s, SCRIPT_REQUEUE_TASK, part, &args, &why);
    args_close(&args);
    if (r == NULL && why.code != STINT_NOT_FOUND)
        return err_set(err, why.code, "%s", why.text);
    client_reply_free(r);
    parents_deliver(s, part);
    return 0;
}

int requeue_release(stint *s, const struct change_order *order, const char *ref,
                    struct stint_err *err)
{
    return rule_send(s, order, ref, "requeued release", err);
}

int requeue_tell_refusal(stint *s, const struct change_order *order,
                         const char *ref, struct stint_err *err)
{
    return order->holds ? rule_send(s, order, ref, "requeued refused", err) : 0;
}

static int step_requeue(const struct requeueing *q, const struct step *t,
                        struct stint_err *err)
{
    group_name part, group;
    struct stint_err why = {0};
    struct args args;
    size_t i, len;
    json_t *one;
    struct stint_requeued done = {
        .id = requeue_split(t->ref, part, group),
        .group_name = group,
        .is_dependent = json_is_true(json_object_get(q->chosen, t->ref))};
    struct change_order order = *q->order;
    order.from_step = done.is_dependent ? NULL : q->from_step;
    change_args(&order, done.id, &args);
    /* A child must not run because the requeue of its parent was refused. */
    int needs_all = done.is_dependent;
    json_array_foreach (t->parents, i, one)
        needs_all |=
            json_is_false(json_object_get(q->seen, json_string_value(one)));
    int is_incomplete =
        done.is_dependent || json_object_get(q->incomplete, t->ref);
    char rule[64], kept[STINT_STEP_NAME_LEN + 1], forgotten[sizeof(kept)];
    snprintf(rule, sizeof(rule), "%s%s%s @%" PRId64,
             needs_all ? "all" : "requeued", q->order->holds ? " hold" : "",
             is_incomplete ? " +incomplete" : "", t->stop_ms);
    args_add_str(&args, rule);
    json_array_foreach (t->parents, i, one)
        args_add_str(&args, json_string_value(one));
    struct redisReply *r =
        client_call(q->s, SCRIPT_REQUEUE_TASK, part, &args, &why);
    args_close(&args);
    if (r != NULL) {
        done.warning = t->warning;
        done.runs_once = strcmp(reply_str(r, 1, &len), "ONCE") == 0;
        int is_held = strcmp(reply_str(r, 2, &len), "HELD") == 0;
        if (len > 0)
            parents_deliver(q->s, part);
        snprintf(kept, sizeof(kept), "%s", reply_str(r, 3, &len));
        done.kept_failure = len > 0 ? kept : NULL;
        snprintf(forgotten, sizeof(forgotten), "%s", reply_str(r, 4, &len));
        done.forgotten_failure = len > 0 ? forgotten : NULL;
        client_reply_free(r);
        if (is_held && q->held != NULL &&
            json_array_append_new(q->held, json_string_nocheck(t->ref)))
            return err_set(err, STINT_NOMEM, "out of memory");
    } else if (why.code != STINT_NOT_FOUND && why.code != STINT_STATE &&
               why.code != STINT_EXISTS) {
        return err_set(err, why.code, "%s", why.text);
    } else if (q->s->tries <= 1 || !change_is_done(q->order->change, &why)) {
        done.why = &why;
        json_object_iter_set_new(q->seen, json_object_iter_at(q->seen, t->ref),
                                 json_false());
    }
    q->fn(&done, q->arg);
    return why.code == STINT_EXISTS
               ? requeue_tell_refusal(q->s, q->order, t->ref, err)
               : 0;
}

struct way {
    struct step *steps;
    size_t n, room;
};

static int way_add(struct requeueing *q, struct way *w, const char *ref,
                   struct stint_err *err)
{
    if (json_object_get(q->seen, ref) != NULL ||
        (w->n > 0 && !q->search && !json_object_get(q->chosen, ref)))
        return 0;
    if (ARRAY_RESERVE(&w->steps, &w->room, w->n + 1))
        return err_set(err, STINT_NOMEM, "out of memory");
    struct step *t = &w->steps[w->n];
    *t = (struct step){0};
    snprintf(t->ref, sizeof(t->ref), "%s", ref);
    int rc = step_read(q, t, w->n > 0, err);
    if (rc <= 0) {
        json_decref(t->parents);
        return rc;
    }
    w->n++;
    return json_object_set_new_nocheck(q->seen, ref, json_true())
               ? err_set(err, STINT_NOMEM, "out of memory")
               : 0;
}

int requeue_with_ancestors(struct requeueing *q, const char *ref,
                           struct stint_err *err)
{
    struct way w = {0};
    int rc = way_add(q, &w, ref, err);
    while (w.n > 0) {
        struct step *t = &w.steps[w.n - 1];
        const json_t *parent = json_array_get(t->parents, t->n_seen++);
        if (rc == 0 && parent != NULL) {
            rc = way_add(q, &w, json_string_value(parent), err);
            continue;
        }
        if (rc == 0)
            rc = step_requeue(q, t, err);
        json_decref(t->parents);
        w.n--;
    }
    free(w.steps);
    return rc;
}
