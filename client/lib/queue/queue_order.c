/* SPDX-License-Identifier: MIT */
/* The second step of queueing. A parent may be queued by the same call, in any
 * order, may be in another group, and may be named by its id alone. This step
 * makes every name GROUP/ID and puts parents before their children. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "handle/parts.h"
#include "links/parents_there.h"
#include "look/status.h"
#include "queue.h"
#include "text/buf.h"
#include "text/json_text.h"
#include "text/name_map.h"

/* The tasks of the call: a hash table by id, and who depends on whom. */
struct family {
    struct stint *s;
    stint_task *const *tasks;
    enum queueing_again again;
    size_t n, room;
    size_t *heads, *next;  /* index + 1; 0: none */
    size_t *edges, *first; /* of task i: edges[first[i] .. first[i + 1]) */
    size_t n_edges, edges_room;
    struct there there;    /* parents that may be in Redis */
    group_name holders[2]; /* groups that have the id looked for last */
};

static void family_free(struct family *f)
{
    free(f->heads);
    free(f->next);
    free(f->edges);
    free(f->first);
    there_free(&f->there);
}

static int family_init(struct family *f)
{
    f->room = 16;
    while (f->room < f->n)
        f->room *= 2;
    f->heads = calloc(f->room, sizeof(*f->heads));
    f->next = calloc(f->n + 1, sizeof(*f->next));
    f->first = calloc(f->n + 1, sizeof(*f->first));
    if (f->heads == NULL || f->next == NULL || f->first == NULL)
        return -1;
    for (size_t i = f->n; i > 0; i--) { /* of equal ids the first in front */
        size_t *head =
            &f->heads[name_hash(f->tasks[i - 1]->id) & (f->room - 1)];
        f->next[i - 1] = *head;
        *head = i;
    }
    return 0;
}

/* Returns the index of the task with that id, f->n if there is none. group
 * NULL: in any group. */
static size_t family_find(const struct family *f, const char *group,
                          const char *id)
{
    size_t i = f->heads[name_hash(id) & (f->room - 1)];
    for (; i != 0; i = f->next[i - 1])
        if (strcmp(f->tasks[i - 1]->id, id) == 0 &&
            (group == NULL || strcmp(f->tasks[i - 1]->group, group) == 0))
            return i - 1;
    return f->n;
}

/* 1: Redis has the task, 0: it has not, -1: err. */
static int family_ask(struct family *f, const char *group, const char *id,
                      struct stint_err *err)
{
    int is = there_is(&f->there, group, id);
    if (is >= 0)
        return is;
    if (there_want(&f->there, group, id))
        return err_set(err, STINT_NOMEM, "out of memory");
    return there_ask(&f->there, f->s, err) ? -1
                                           : there_is(&f->there, group, id);
}

/* The group of a parent in Redis that was named by its id alone. NULL: err. */
static const char *family_look(struct family *f, const char *own,
                               const char *id, struct stint_err *err)
{
    int there = family_ask(f, own, id, err);
    if (there != 0)
        return there > 0 ? own : NULL;
    int n = status_holders(f->s, id, 1, f->holders, err);
    struct stint_err none = {.code = STINT_NOT_FOUND};
    if (n == 0 && parts_look_again(f->s, NULL, &none))
        n = status_holders(f->s, id, 1, f->holders, err);
    if (n == 1)
        return f->holders[0];
    if (n == 0)
        err_set(err, STINT_NOT_FOUND, "depends_on: there is no task %.128s",
                id);
    else if (n > 1)
        err_set(err, STINT_INVALID,
                "depends_on: groups %.45s and %.45s have a "
                "task %.40s: say GROUP/ID",
                f->holders[0], f->holders[1], id);
    return NULL;
}

static int edge_add(struct family *f, size_t to)
{
    if (ARRAY_RESERVE(&f->edges, &f->edges_room, f->n_edges + 1))
        return -1;
    f->edges[f->n_edges++] = to;
    return 0;
}

/* Is a parent in the part of its child? Then the script queue_task looks
 * whether it exists. */
static int family_is_near(const struct family *f, const stint_task *t,
                          const char *group, const char *id)
{
    group_name own, other;
    parts_route(f->s, t->group, t->id, own);
    parts_route(f->s, group, id, other);
    return strcmp(own, other) == 0;
}

/* Splits the name of a parent, "ID" or "GROUP/ID" (group "" if there is none),
 * and returns its index among the tasks of the call, or f->n. */
static size_t parent_find(const struct family *f, const stint_task *t,
                          const char *ref, group_name group, const char **id)
{
    const char *slash = strchr(ref, '/');
    *id = slash != NULL ? slash + 1 : ref;
    snprintf(group, sizeof(group_name), "%.*s",
             slash != NULL ? (int)(slash - ref) : 0, ref);
    size_t i = family_find(f, slash != NULL ? group : t->group, *id);
    return i == f->n && slash == NULL ? family_find(f, NULL, *id) : i;
}

/* Notes the parents that Redis must be asked for. -1: out of memory. */
static int task_want(struct family *f, const stint_task *t)
{
    int rc = 0;
    const char *at = t->depends, *id;
    char ref[TASK_REF_CAP];
    group_name group;
    while (rc == 0 && task_parent_next(&at, ref))
        if (parent_find(f, t, ref, group, &id) == f->n &&
            (*group == '\0' || !family_is_near(f, t, group, id)))
            rc = there_want(&f->there, *group != '\0' ? group : t->group, id);
    return rc;
}

/* Adds a parent of t to b as GROUP/ID. */
static int parent_add(struct family *f, const stint_task *t, const char *ref,
                      struct buf *b, struct stint_err *err)
{
    group_name group;
    const char *id, *of = group;
    size_t i = parent_find(f, t, ref, group, &id);
    if (*group == '\0')
        of = i < f->n ? f->tasks[i]->group : family_look(f, t->group, id, err);
    if (of == NULL)
        return -1;
    if (i == f->n && !family_is_near(f, t, of, id)) {
        int there = family_ask(f, of, id, err);
        if (there < 0)
            return -1;
        if (there == 0)
            return err_set(err, STINT_NOT_FOUND,
                           "depends_on: there is no task %.150s", ref);
    }
    if ((i < f->n && edge_add(f, i)) ||
        buf_printf(b, "%s%s/%s", b->len > 0 ? " " : "", of, id) < 0)
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

/* Is the parent GROUP/ID in the group of its child? */
static int ref_is_own(const stint_task *t, const char *ref)
{
    size_t len = strlen(t->group);
    return strncmp(ref, t->group, len) == 0 && ref[len] == '/';
}

/* A worker looks for an id alone in the group of the child. So what is kept of
 * the task names the group of parents that are elsewhere. -1: out of memory. */
static int task_name_groups(stint_task *t)
{
    size_t name_len, i;
    char ref[TASK_REF_CAP];
    const char *json = task_text_split(t->text, t->text_len, &name_len);
    const char *at = t->depends;
    json_t *rest = json_read(json, strlen(json), 0, NULL), *one;
    json_t *named = json_object_get(rest, "depends_on");
    int rc = named != NULL ? 0 : -1;
    json_array_foreach (named, i, one) {
        (void)task_parent_next(&at, ref);
        if (strchr(json_string_value(one), '/') == NULL && !ref_is_own(t, ref))
            rc |= json_array_set_new(named, i, json_string(ref));
    }
    char *text = rc == 0 ? json_write(rest, JSON_COMPACT) : NULL;
    char *whole = text != NULL ? malloc(name_len + strlen(text) + 2) : NULL;
    if (whole != NULL) {
        t->text_len = (size_t)sprintf(whole, "%s %s", t->function, text);
        free(t->text);
        t->text = whole;
    }
    free(text);
    json_decref(rest);
    return whole != NULL ? 0 : -1;
}

/* A parent of t was not found. Returns 0 if an earlier try of this call has
 * queued t: the parent was deleted since, and queue_task accepts its own task.
 * Else -1 and err. */
static int parent_missed(struct family *f, const stint_task *t, const char *ref,
                         struct buf *b, struct stint_err *err)
{
    struct stint_err missed = *err;
    int is_again =
        f->again == QUEUEING_AGAIN || (f->again == QUEUEING_AS_SENT && t->sent);
    if (err->code != STINT_NOT_FOUND || !is_again)
        return -1;
    *err = (struct stint_err){0};
    int there = family_ask(f, t->group, t->id, err);
    if (there == 0)
        *err = missed;
    if (there <= 0)
        return -1;
    int is_bare = strchr(ref, '/') == NULL;
    if (buf_printf(b, "%s%s%s%s", b->len > 0 ? " " : "",
                   is_bare ? t->group : "", is_bare ? "/" : "", ref) < 0)
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

/* Makes every name in t->depends GROUP/ID, and adds an edge for each parent
 * that is queued with it. */
static int task_complete(struct family *f, stint_task *t, struct stint_err *err)
{
    char ref[TASK_REF_CAP];
    const char *at = t->depends;
    int is_far = 0; /* one of another group was named by its id alone */
    struct buf b;
    int rc = 0;
    buf_init(&b, DEPENDS_MAX * TASK_REF_CAP);
    while (rc == 0 && task_parent_next(&at, ref)) {
        size_t done = b.len;
        rc = parent_add(f, t, ref, &b, err);
        if (rc != 0)
            rc = parent_missed(f, t, ref, &b, err);
        if (rc == 0 && strchr(ref, '/') == NULL)
            is_far |= !ref_is_own(t, b.data + done + (done > 0));
    }
    if (rc == 0 && b.len > 0) {
        free(t->depends);
        t->depends = buf_take(&b);
    }
    if (rc == 0 && is_far && task_name_groups(t))
        rc = err_set(err, STINT_NOMEM, "out of memory");
    buf_close(&b);
    return rc;
}

/* ---- The order ----------------------------------------------------------- */

enum { FRESH, OPEN, DONE };

/* Sets err to name a cycle: the tasks from `to` back to itself. */
static void cycle_tell(const struct family *f, const size_t *stack, size_t top,
                       size_t to, struct stint_err *err)
{
    char text[120] = "";
    size_t at = top, len = 0;
    while (at > 0 && stack[at] != to)
        at--;
    for (; at <= top && len < sizeof(text); at++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s -> ",
                                f->tasks[stack[at]]->id);
    err_set(err, STINT_INVALID, "depends_on: a cycle: %.110s%.60s", text,
            f->tasks[to]->id);
}

/* A task is one generation above the highest of its parents, which were set
 * before. */
static void generation_set(const struct family *f, size_t at)
{
    size_t generation = 0;
    for (size_t k = f->first[at]; k < f->first[at + 1]; k++)
        if (f->tasks[f->edges[k]]->generation >= generation)
            generation = f->tasks[f->edges[k]]->generation + 1;
    f->tasks[at]->generation = generation;
}

/* Sorts by generation: the tasks of one can be sent together. */
static int family_by_generation(const struct family *f, stint_task **ordered,
                                struct stint_err *err)
{
    size_t *at = calloc(f->n + 1, sizeof(*at));
    stint_task **sorted = calloc(f->n, sizeof(*sorted));
    int rc = at && sorted ? 0 : err_set(err, STINT_NOMEM, "out of memory");
    for (size_t i = 0; i < f->n && rc == 0; i++)
        at[ordered[i]->generation + 1]++;
    for (size_t i = 1; i <= f->n && rc == 0; i++)
        at[i] += at[i - 1];
    for (size_t i = 0; i < f->n && rc == 0; i++)
        sorted[at[ordered[i]->generation]++] = ordered[i];
    if (rc == 0)
        memcpy(ordered, sorted, f->n * sizeof(*sorted));
    free(sorted);
    free(at);
    return rc;
}

/* Puts parents before children: a walk in depth, without recursion, that also
 * finds cycles. */
static int family_sort(const struct family *f, stint_task **ordered,
                       size_t *bad, struct stint_err *err)
{
    unsigned char *color = calloc(f->n + 1, 1);
    size_t *stack = calloc(f->n + 1, sizeof(*stack));
    size_t *edge = calloc(f->n + 1, sizeof(*edge));
    size_t n = 0;
    int rc =
        color && stack && edge ? 0 : err_set(err, STINT_NOMEM, "out of memory");
    for (size_t i = 0; i < f->n && rc == 0; i++) {
        size_t top = 0;
        if (color[i] != FRESH)
            continue;
        stack[0] = i;
        color[i] = OPEN;
        edge[i] = f->first[i];
        for (;;) {
            size_t at = stack[top];
            if (edge[at] == f->first[at + 1]) {
                color[at] = DONE;
                generation_set(f, at);
                ordered[n++] = f->tasks[at];
                if (top-- == 0)
                    break;
                continue;
            }
            size_t to = f->edges[edge[at]++];
            if (color[to] == OPEN) {
                cycle_tell(f, stack, top, to, err);
                *bad = at;
                rc = -1;
                break;
            }
            if (color[to] == FRESH) {
                color[to] = OPEN;
                edge[to] = f->first[to];
                stack[++top] = to;
            }
        }
    }
    free(color);
    free(stack);
    free(edge);
    return rc ? rc : family_by_generation(f, ordered, err);
}

/* Asks how many parts the groups have: family_is_near needs to know. */
static int family_refresh(struct family *f, struct stint_err *err)
{
    const char *last = "";
    for (size_t i = 0; i < f->n; i++) {
        const stint_task *t = f->tasks[i];
        if (t->depends == NULL || strcmp(t->group, last) == 0)
            continue;
        if (parts_refresh(f->s, t->group, err) < 0)
            return -1;
        last = t->group;
    }
    return 0;
}

static int family_complete(struct family *f, size_t *bad, struct stint_err *err)
{
    for (size_t i = 0; i < f->n; i++)
        if (task_want(f, f->tasks[i]))
            return err_set(err, STINT_NOMEM, "out of memory");
    if (there_ask(&f->there, f->s, err))
        return -1;
    for (size_t i = 0; i < f->n; i++) {
        if (task_complete(f, f->tasks[i], err)) {
            *bad = i;
            return -1;
        }
        f->first[i + 1] = f->n_edges;
    }
    return 0;
}

static int has_parents(stint_task *const *tasks, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (tasks[i]->depends != NULL)
            return 1;
    return 0;
}

int queue_order(struct queueing *q, struct stint_err *err)
{
    struct family f = {
        .s = q->s, .tasks = q->tasks, .n = q->n, .again = q->again};
    q->given = q->tasks;
    if (!has_parents(q->tasks, q->n))
        return 0;
    stint_task **ordered = calloc(q->n, sizeof(*ordered));
    int rc = ordered == NULL || family_init(&f)
                 ? err_set(err, STINT_NOMEM, "out of memory")
                 : 0;
    if (rc == 0)
        rc = family_refresh(&f, err) || family_complete(&f, &q->bad, err) ||
                     family_sort(&f, ordered, &q->bad, err)
                 ? -1
                 : 0;
    family_free(&f);
    if (rc) {
        q->is_refused =
            err->code == STINT_NOT_FOUND || err->code == STINT_INVALID;
        free(ordered);
        return -1;
    }
    q->tasks = q->ordered = ordered;
    return 0;
}

void queue_order_end(struct queueing *q)
{
    if (q->ordered != NULL && q->is_refused) {
        const stint_task *bad = q->ordered[q->bad];
        for (q->bad = 0; q->given[q->bad] != bad;)
            q->bad++;
    }
    q->tasks = q->given;
    free(q->ordered);
    q->ordered = NULL;
}
