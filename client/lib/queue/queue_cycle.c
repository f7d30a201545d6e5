/* SPDX-License-Identifier: MIT */
/* A batch waits for its members, so a member must not wait for its batch, by
 * whatever way. This walks from each batch to those that wait for it, in the
 * call and in Redis, depth first. Most batches have one such task, or none.
 *
 * A node is GROUP/ID, or main/@NAME for a batch. */
#include "queue.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "links/batch_join.h"
#include "redis/part.h"

static void ref_join(char ref[static TASK_REF_CAP], const char *part,
                     const char *id)
{
    if (snprintf(ref, TASK_REF_CAP, "%s/%s", part, id) >= TASK_REF_CAP)
        *ref = '\0';
}

/* Takes PART/ID, and returns its id. */
static const char *ref_split(const char *ref, group_name part, group_name group)
{
    size_t len = strcspn(ref, "/");
    snprintf(part, sizeof(group_name), "%.*s", (int)len, ref);
    snprintf(group, sizeof(group_name), "%.*s", (int)part_group_len(part), ref);
    return ref + len + (ref[len] == '/');
}

struct visit {
    char node[TASK_REF_CAP];
    char ref[TASK_REF_CAP]; /* as Redis names it: PART/ID */
    json_t *next;    /* refs of its waiters; indexes for those of the call */
    size_t n_seen;   /* of these */
    json_int_t task; /* its index in the call; -1: it has none */
};

struct walk {
    struct queueing *q;
    json_t
        *waiters; /* node: the indexes of the call's tasks that wait for it */
    json_t *own;  /* the nodes of the call's tasks */
    json_t *met;  /* node: true while it is on the way, then false */
    struct visit *way;
    size_t n, room, n_asked;
};

static int no_memory(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory");
}

/* Writes the batch that the rule names. 0: the task has no such rule. */
static int batch_node(char node[static TASK_REF_CAP], const stint_task *t,
                      const char *key)
{
    const char *rule = batch_rule(t->rules, key);
    if (rule == NULL)
        return 0;
    rule += strlen(key);
    snprintf(node, TASK_REF_CAP, BATCH_HOME "/@%.*s", (int)strcspn(rule, " "),
             rule);
    return 1;
}

static int is_waiting_member(const stint_task *t)
{
    return batch_rule(t->rules, "batch=") != NULL &&
           (t->depends != NULL || batch_rule(t->rules, "behind=") != NULL);
}

static int waiter_add(struct walk *w, const char *node, size_t i)
{
    if (json_object_get(w->waiters, node) == NULL &&
        json_object_set_new_nocheck(w->waiters, node, json_array()))
        return -1;
    return json_array_append_new(json_object_get(w->waiters, node),
                                 json_integer((json_int_t)i));
}

/* -1: out of memory. */
static int walk_read_call(struct walk *w)
{
    char node[TASK_REF_CAP];
    int bad = 0;
    for (size_t i = 0; i < w->q->n && !bad; i++) {
        const stint_task *t = w->q->tasks[i];
        for (const char *at = t->depends; task_parent_next(&at, node);)
            bad |= waiter_add(w, node, i);
        if (batch_node(node, t, "behind="))
            bad |= waiter_add(w, node, i);
        ref_join(node, t->group, t->id);
        bad |= json_object_set_new_nocheck(w->own, node, json_true());
    }
    return bad;
}

/* Adds the waiters that Redis has. 0: it knows no such waiter; -1: err. */
static int visit_ask(struct walk *w, struct visit *v, struct stint_err *err)
{
    group_name part, group;
    struct stint_err why = {0};
    struct args a;
    size_t len;
    if (w->n_asked++ >= CYCLE_NODES_MAX)
        return 1;
    args_init(&a);
    args_add_str(&a, ref_split(v->ref, part, group));
    args_add_str(&a, w->n > 0 ? w->way[w->n - 1].ref : "");
    struct redisReply *r = client_call(w->q->s, SCRIPT_WAITERS, part, &a, &why);
    args_close(&a);
    if (r == NULL) /* UNKNOWN would mean that the tasks may be queued */
        return err_set(err,
                       why.code == STINT_UNKNOWN ? STINT_UNREACHABLE : why.code,
                       "%s", why.text);
    int rc = strcmp(reply_str(r, 1, &len), "OK") == 0;
    for (size_t i = 2; i < reply_n(r) && rc > 0; i++)
        if (json_array_append_new(v->next,
                                  json_string_nocheck(reply_str(r, i, &len))))
            rc = no_memory(err);
    client_reply_free(r);
    return rc;
}

/* The way has come back to the node. A cycle without a task of the call is not
 * the call's fault. */
static int walk_refuse(const struct walk *w, const char *node,
                       struct stint_err *err)
{
    for (size_t k = w->n; k-- > 0;) {
        const struct visit *v = &w->way[k];
        const stint_task *t = v->task >= 0 ? w->q->tasks[v->task] : NULL;
        const char *next = k + 1 < w->n ? w->way[k + 1].node : node;
        if (t != NULL && strchr(next, '@') != NULL) {
            const char *field = t->depends ? "depends_on" : "after_batch";
            const char *batch = strchr(next, '@') + 1;
            w->q->is_refused = 1;
            w->q->bad = (size_t)v->task;
            if (w->q->errors != NULL)
                errors_add(w->q->errors, field,
                           "a cycle: it would wait for its own batch %s",
                           batch);
            return err_set(err, STINT_INVALID,
                           "%.90s: %s a cycle: it would wait for its own batch "
                           "%.64s",
                           t->id, field, batch);
        }
        if (strcmp(v->node, node) == 0)
            break;
    }
    return 0;
}

/* Goes on to a task of the call (ref NULL), or to what Redis has. */
static int walk_enter(struct walk *w, const char *ref, json_int_t task,
                      struct stint_err *err)
{
    group_name part, group;
    char batch[TASK_REF_CAP];
    struct visit v = {.task = task};
    const stint_task *t = ref == NULL ? w->q->tasks[task] : NULL;
    const char *id = t != NULL ? t->id : ref_split(ref, part, group);
    ref_join(v.node, t != NULL ? t->group : group, id);
    snprintf(v.ref, sizeof(v.ref), "%s", t != NULL ? v.node : ref);
    const json_t *met = json_object_get(w->met, v.node);
    if (t == NULL && json_object_get(w->own, v.node) != NULL)
        return 0; /* the call says what that task waits for */
    if (met != NULL)
        return json_is_true(met) ? walk_refuse(w, v.node, err) : 0;
    json_t *own = json_object_get(w->waiters, v.node);
    v.next = own != NULL ? json_copy(own) : json_array();
    int rc = v.next == NULL || ARRAY_RESERVE(&w->way, &w->room, w->n + 1)
                 ? no_memory(err)
             : t == NULL ? visit_ask(w, &v, err)
                         : 1;
    if (rc > 0 && ((t != NULL && batch_node(batch, t, "batch=") &&
                    json_array_append_new(v.next, json_string(batch))) ||
                   json_object_set_new_nocheck(w->met, v.node, json_true())))
        rc = no_memory(err);
    if (rc > 0)
        w->way[w->n++] = v;
    else
        json_decref(v.next);
    return rc < 0 ? -1 : 0;
}

static int walk_from(struct walk *w, const char *batch, struct stint_err *err)
{
    int rc = walk_enter(w, batch, -1, err);
    while (w->n > 0) {
        struct visit *v = &w->way[w->n - 1];
        const json_t *next = json_array_get(v->next, v->n_seen++);
        if (rc == 0 && next != NULL) {
            rc = walk_enter(
                w, json_string_value(next),
                json_is_string(next) ? -1 : json_integer_value(next), err);
            continue;
        }
        json_object_iter_set_new(w->met, json_object_iter_at(w->met, v->node),
                                 json_false());
        json_decref(v->next);
        w->n--;
    }
    return rc;
}

int queue_cycle_check(struct queueing *q, struct stint_err *err)
{
    size_t i = 0;
    while (i < q->n && !is_waiting_member(q->tasks[i]))
        i++;
    if (i == q->n)
        return 0;
    struct walk w = {.q = q,
                     .waiters = json_object(),
                     .own = json_object(),
                     .met = json_object()};
    int rc = walk_read_call(&w) ? no_memory(err) : 0;
    for (char batch[TASK_REF_CAP]; i < q->n && rc == 0; i++)
        if (is_waiting_member(q->tasks[i]) &&
            batch_node(batch, q->tasks[i], "batch="))
            rc = walk_from(&w, batch, err);
    json_decref(w.waiters);
    json_decref(w.own);
    json_decref(w.met);
    free(w.way);
    return rc;
}
