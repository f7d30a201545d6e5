/* SPDX-License-Identifier: MIT */
#include "change_matching.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "links/parents.h"
#include "redis/part.h"
#include "sized.h"

enum { ACT_MAX = 500, SCAN = 2000, CALLS_MAX = 100 }; /* of one stint_act */

/* ---- Replies ---------------------------------------------------------------- */

static int word_is(const struct redisReply *row, size_t i, const char *word)
{
    size_t len;
    return strcmp(reply_str(row, i, &len), word) == 0;
}

static int act_answer(struct procedure *p, const struct redisReply *ask,
                      json_t *words, struct stint_err *err)
{
    struct acting *a = p->arg;
    size_t len;
    int rc = 0;
    if (word_is(ask, 0, "deliver")) {
        parents_deliver(p->s, reply_str(ask, 1, &len));
    } else if (word_is(ask, 0, "ids")) {
        size_t i = (size_t)reply_i64(ask, 1),
               end = i + (size_t)reply_i64(ask, 2);
        for (; i < end && i < json_array_size(a->refs) && rc == 0; i++)
            rc = json_array_append_new(
                words,
                json_sprintf("%s %s",
                             json_string_value(json_array_get(a->refs, i)),
                             json_string_value(json_array_get(a->seen, i))));
    } else {
        struct status_box b;
        struct task_state st;
        rc = search_row_read(&b, &st, reply_at(ask, 1));
        rc = rc ? rc : search_texts_fit(&a->filter, &b.pub);
        rc = rc < 0
                 ? rc
                 : procedure_add(words, rc ? "1"
                                        : search_is_locked(&a->filter, &b.pub)
                                            ? "locked"
                                            : "0");
        status_box_clear(&b);
    }
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

static void count_hear(struct stint_acted *sum, const struct redisReply *row)
{
    const struct {
        const char *name;
        uint64_t *n;
    } counts[] = {
        {"matched", &sum->matched},
        {"done", &sum->done},
        {"failed", &sum->failed},
        {"scanned", &sum->scanned},
        {"needed", &sum->needed},
        {"skipped", &sum->skipped},
        {"lone_children", &sum->lone_children},
        {"kept_failures", &sum->kept_failures},
        {"others_ended", &sum->others_ended},
    };
    for (size_t i = 0; i < sizeof(counts) / sizeof(*counts); i++)
        if (word_is(row, 1, counts[i].name))
            *counts[i].n += (uint64_t)reply_i64(row, 2);
}

static void task_hear(struct acting *a, const struct redisReply *row)
{
    struct stint_err why = {0};
    group_name group;
    size_t len;
    const char *part = reply_str(row, TOLD_PART, &len);
    snprintf(group, sizeof(group), "%.*s", (int)part_group_len(part), part);
    if (!word_is(row, TOLD_CODE, ""))
        err_set(&why,
                word_is(row, TOLD_CODE, "NOTFOUND")  ? STINT_NOT_FOUND
                : word_is(row, TOLD_CODE, "EXISTS")  ? STINT_EXISTS
                : word_is(row, TOLD_CODE, "INVALID") ? STINT_INVALID
                                                     : STINT_STATE,
                "%s", reply_str(row, TOLD_WORD, &len));
    if (a->o.on_kind != NULL && !word_is(row, TOLD_KIND, ""))
        a->o.on_kind(reply_str(row, TOLD_KIND, &len), 1, a->o.arg);
    if (a->o.on_task != NULL)
        a->o.on_task(group, reply_str(row, TOLD_ID, &len),
                     why.code ? &why : NULL, a->o.arg);
    if (a->on_row != NULL)
        a->on_row(a, row, group, why.code ? &why : NULL);
}

static void effect_hear(const struct acting *a, const struct redisReply *row)
{
    group_name group;
    size_t len;
    const char *part = reply_str(row, 3, &len);
    snprintf(group, sizeof(group), "%.*s", (int)part_group_len(part), part);
    a->on_effect(reply_str(row, 1, &len), reply_i64(row, 2), group,
                 reply_str(row, 4, &len), a->o.arg);
}

/* Makes one call, and passes on what it tells. */
static int act_step(struct acting *a, struct stint_err *err)
{
    const struct redisReply *told = tour_step(&a->t, err);
    int rc = 0;
    for (size_t i = 0; told != NULL && i < reply_n(told) && rc == 0; i++) {
        const struct redisReply *row = reply_at(told, i);
        if (word_is(row, 0, "count")) {
            count_hear(&a->sum, row);
        } else if (word_is(row, 0, "task")) {
            task_hear(a, row);
        } else if (word_is(row, 0, "effect") && a->on_effect != NULL) {
            effect_hear(a, row);
        } else if (word_is(row, 0, "found") && a->o.on_found != NULL) {
            struct status_box b;
            struct task_state st;
            rc = search_row_read(&b, &st, reply_at(row, 1));
            if (rc == 0)
                a->o.on_found(&b.pub, a->o.arg);
            status_box_clear(&b);
        }
    }
    if (rc)
        return err_set(err, STINT_NOMEM, "out of memory");
    return told != NULL ? procedure_answer(&a->t.p, err) : -1;
}

/* ---- Requests ----------------------------------------------------------------- */

static const char *flag(int64_t is_set)
{
    return is_set ? "1" : NULL;
}

/* The request ends with the value of `most`. */
static int act_open(stint *s, struct acting *a, const struct group_list *groups,
                    struct stint_err *err)
{
    const struct stint_act_options *o = &a->o;
    const char *action = o->action != NULL ? o->action : "";
    int frees =
        o->dry_run || (strcmp(action, "requeue") && strcmp(action, "resume"));
    char priority[16], mark[CHANGE_MARK_CAP];
    snprintf(priority, sizeof(priority), "%d", o->priority);
    const char *const words[][2] = {
        {"action", action},
        {"token", a->token},
        {"mark", change_mark_of_key(s, action, mark) ? mark : NULL},
        {"ids", flag(a->refs != NULL)},
        {"tell",
         o->on_found ? "found" : flag(o->on_task || o->on_kind || a->on_row)},
        {"priority", strcmp(action, "priority") == 0 ? priority : NULL},
        {"reset", flag(o->reset)},
        {"from_step", a->from_step},
        {"dependents", flag(o->dependents)},
        {"dry_run", flag(o->dry_run)},
        {"purge", flag(o->purge)},
        {"now", flag(o->now)},
        {"effects", flag(a->on_effect != NULL)},
        {"most", "500"},
    };
    a->t.p = (struct procedure){.s = s,
                                .verb = frees ? SCRIPT_CHANGE_TASKS
                                              : SCRIPT_REQUEUE_TASKS,
                                .answer = act_answer,
                                .arg = a};
    if (tour_open(&a->t, &a->filter, groups, err))
        return -1;
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (search_request_add(a->t.p.request, words[i][0], words[i][1]))
            return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

int act_on_refs(stint *s, struct acting *a, struct stint_err *err)
{
    const char *first = json_string_value(json_array_get(a->refs, 0));
    struct stint_err why = {0};
    if (first == NULL)
        return 0;
    change_mark(a->token);
    int rc = act_open(s, a, &(struct group_list){0}, &why);
    snprintf(a->t.p.part, sizeof(group_name), "%.*s", (int)strcspn(first, "/"),
             first);
    while (rc == 0 && !a->t.p.is_done && !a->is_stopped)
        rc = act_step(a, &why);
    rc = tour_close(&a->t, rc, &why);
    change_audit(s, &(struct change_entry){
                        a->o.action,
                        .ref = json_array_size(a->refs) == 1 ? first : NULL,
                        .refs = a->refs, .n_tasks = a->sum.done});
    return rc ? err_set(err, why.code, "%s", why.text) : 0;
}

/* ---- stint_act ---------------------------------------------------------------- */

/* A cursor is "TOKEN UNRECORDED PART STATE". UNRECORDED counts the changed tasks
 * that the audit log lacks, and is -1 until the log has an entry. */
static int cursor_read(struct acting *a, int64_t *unrecorded,
                       struct stint_err *err)
{
    char count[20];
    int at = 0;
    if (sscanf(a->o.cursor, "%19[0-9] %18[-0-9] %128[A-Za-z0-9_.~-] %n",
               a->token, count, a->t.p.part, &at) != 3 ||
        at == 0 || a->o.cursor[at] == '\0')
        return err_set(err, STINT_INVALID,
                       "cursor: is not one that this request has returned");
    *unrecorded = strtoll(count, NULL, 10);
    a->t.p.state = a->o.cursor + at;
    return 0;
}

/* Makes the calls of one stint_act. It does not stop before the first verdicts on
 * doubtful rows have reached Redis, because a cursor does not carry them. If groups
 * are missing, it changes all others before it says so. */
static int act_steps(struct acting *a, struct stint_err *err)
{
    struct procedure *p = &a->t.p;
    size_t limit =
        a->o.limit > 0 && a->o.limit < ACT_MAX ? a->o.limit : ACT_MAX;
    size_t scan = a->filter.scan > 0 ? a->filter.scan : SCAN;
    for (int calls = 1, has_answered = 0;; calls++) {
        size_t left = a->sum.matched < limit ? limit - a->sum.matched : limit;
        if (json_array_set_new(p->request, json_array_size(p->request) - 1,
                               json_sprintf("%zu", left)))
            return err_set(err, STINT_NOMEM, "out of memory");
        has_answered |= json_array_size(p->answers) > 0;
        if (act_step(a, err))
            return -1;
        int is_full = a->sum.matched >= limit || a->sum.scanned >= scan ||
                      calls >= CALLS_MAX;
        if (p->is_done || (is_full && a->t.missing.n == 0 &&
                           (has_answered || json_array_size(p->answers) == 0)))
            return 0;
    }
}

static int act_run(stint *s, struct acting *a, const struct group_list *groups,
                   char **cursor, struct stint_err *err)
{
    int64_t unrecorded = -1;
    int goes_on = a->o.cursor != NULL && *a->o.cursor != '\0';
    change_mark(a->token);
    if (goes_on)
        snprintf(a->token, sizeof(a->token), "%.*s",
                 (int)strcspn(a->o.cursor, " "), a->o.cursor);
    int rc = act_open(s, a, groups, err) ||
             (goes_on && cursor_read(a, &unrecorded, err)) || act_steps(a, err);
    struct change_entry entry = {
        a->o.action, .filter = &a->filter, .continues = unrecorded >= 0,
        .n_tasks = a->sum.done + (unrecorded > 0 ? (uint64_t)unrecorded : 0)};
    /* A batch, which passes `groups`, has an entry of its own. */
    if (groups == NULL && entry.n_tasks > 0 &&
        (unrecorded < 0 || rc || a->t.p.is_done)) {
        change_audit(s, &entry);
        unrecorded = 0;
    } else if (unrecorded >= 0) {
        unrecorded = (int64_t)entry.n_tasks;
    }
    if (rc || a->t.p.is_done)
        return rc;
    size_t cap = strlen(a->t.p.state) + sizeof(group_name) + 48;
    if ((*cursor = malloc(cap)) == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    snprintf(*cursor, cap, "%s %" PRId64 " %s %s", a->token, unrecorded,
             a->t.p.part, a->t.p.state);
    return 0;
}

static int act_by_filter(stint *s, const struct stint_act_options *o,
                         const struct group_list *groups, effect_fn on_effect,
                         struct stint_acted *acted, char **cursor,
                         struct stint_err *err)
{
    struct acting a = {.o = STINT_ACT_OPTIONS_INIT,
                       .on_effect = on_effect,
                       .filter = STINT_SEARCH_OPTIONS_INIT,
                       .sum = STINT_ACTED_INIT};
    struct stint_err why = {0};
    *cursor = NULL;
    if ((acted != NULL && sized_check(acted, "stint_acted", err)) ||
        sized_read(&a.o, o, "stint_act_options", err) ||
        sized_read(&a.filter, a.o.filter, "stint_search_options", err))
        return -1;
    int rc = tour_close(&a.t, act_run(s, &a, groups, cursor, &why), &why);
    sized_write(acted, &a.sum);
    return rc ? err_set(err, why.code, "%s", why.text) : 0;
}

int act_in_groups(stint *s, const struct stint_act_options *o,
                  const struct group_list *groups, struct stint_acted *acted,
                  char **cursor, struct stint_err *err)
{
    return act_by_filter(s, o, groups, NULL, acted, cursor, err);
}

int stint_private_foresee(stint *s, const struct stint_act_options *o,
                          effect_fn fn, struct stint_acted *acted,
                          char **cursor, struct stint_err *err)
{
    ERR_OWN(err);
    return act_by_filter(s, o, NULL, fn, acted, cursor, err);
}

int stint_act(stint *s, const struct stint_act_options *o,
              struct stint_acted *acted, char **cursor, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || o == NULL || cursor == NULL)
        return err_null(err, "s, o, cursor");
    return act_in_groups(s, o, NULL, acted, cursor, err);
}
