/* SPDX-License-Identifier: MIT */
#include "declare.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "links/parents.h"
#include "task/audit_entry.h"

static int words_add(json_t *words, const char *const *more,
                     struct stint_err *err)
{
    for (; *more != NULL; more++)
        if (procedure_add(words, *more))
            return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

/* Adds the words of a task, or else its head. Unless now_ms is 0, it has the times
 * of its cronline. It changes only a copy, so that the caller can pass the task
 * again. */
static int task_add(json_t *words, const stint_task *given, int is_head,
                    int64_t now_ms, struct stint_err *err)
{
    struct task_digests d;
    stint_task t = *given;
    t.rules = strdup(given->rules);
    if (t.rules == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    int rc = stint_task_declare(&t, err) ||
             (now_ms != 0 && task_cron_start(&t, now_ms, err)) ||
             task_digests_make(&d, t.text, t.text_len, err);
    const char *all[] = {t.id,   t.function, t.start,   t.stop, t.rules,
                         t.text, t.named,    d.meaning, d.work, NULL};
    if (rc == 0 && !is_head)
        rc = words_add(words, all, err);
    else if (rc == 0 && json_array_append_new(
                            words, json_sprintf("%s %s %zu %s %s %s %s", t.id,
                                                t.group, t.text_len, t.named,
                                                d.meaning, t.stop, t.rules)))
        rc = err_set(err, STINT_NOMEM, "out of memory");
    free(t.rules);
    return rc ? -1 : 0;
}

static int ask_answer(struct procedure *p, const struct redisReply *ask,
                      json_t *words, struct stint_err *err)
{
    const struct declaring *d = p->arg;
    size_t len;
    const char *question = reply_str(ask, 0, &len);
    const char *word = reply_str(ask, 1, &len);
    if (strcmp(question, "deliver") == 0) {
        parents_deliver(d->s, word);
        return 0;
    }
    if (strcmp(question, "digests") == 0) {
        struct task_digests stored;
        const char *both[] = {stored.meaning, stored.work, NULL};
        return task_digests_make(&stored, word, len, err)
                   ? -1
                   : words_add(words, both, err);
    }
    int is_head = strcmp(question, "heads") == 0;
    int64_t now_ms =
        strcmp(question, "timed") == 0 ? reply_i64(p->reply, 0) / 1000 : 0;
    size_t i = (size_t)reply_i64(ask, 1);
    size_t end = is_head ? (size_t)reply_i64(ask, 2) : i + 1;
    for (; i < end && i < d->n; i++)
        if (task_add(words, d->tasks[i], is_head, now_ms, err))
            return -1;
    return 0;
}

/* Adds who this process is to the request. */
static int process_add(struct procedure *p, struct stint_err *err)
{
    json_t *entry = audit_entry_new("", "", "", NULL);
    const char *who[] = {p->s->learnt->audit_as,
                         json_string_value(json_object_get(entry, "user")),
                         json_string_value(json_object_get(entry, "address")),
                         NULL};
    int rc = entry != NULL ? words_add(p->request, who, err)
                           : err_set(err, STINT_NOMEM, "out of memory");
    json_decref(entry);
    return rc;
}

/* Without a part, the procedure is sync_schedules. */
static int procedure_run(struct declaring *d, const char *part,
                         const char *const *request, struct stint_err *err)
{
    struct procedure p = {.s = d->s,
                          .verb =
                              *part ? SCRIPT_DECLARE : SCRIPT_SYNC_SCHEDULES,
                          .answer = ask_answer,
                          .arg = d};
    snprintf(p.part, sizeof(p.part), "%s", part);
    p.request = json_array();
    int rc = (d->who != NULL ? words_add(p.request, d->who, err)
                             : process_add(&p, err)) ||
             words_add(p.request, request, err) ||
             (*part && task_add(p.request, d->tasks[0], 0, 0, err));
    while (rc == 0 && !p.is_done) {
        const struct redisReply *told = procedure_step(&p, err);
        for (size_t i = 0; told != NULL && i < reply_n(told); i++)
            d->on_row(reply_at(told, i), d->arg);
        rc = told == NULL || procedure_answer(&p, err);
    }
    procedure_close(&p);
    return rc ? -1 : 0;
}

int declare_all(struct declaring *d, const char *const *request,
                struct stint_err *err)
{
    struct queueing q = {.s = d->s, .tasks = d->tasks, .n = d->n};
    return queue_check_durability(&q, err) ||
                   procedure_run(d, "", request, err) ||
                   (q.durability.replicas > 0 && queue_confirm(&q, err))
               ? -1
               : 0;
}

struct outcome {
    stint_task *task;
    struct stint_errors *errors;
    struct stint_err refusal;
};

static void outcome_note(const struct redisReply *row, void *arg)
{
    static const char *const words[] = {"created", "changed", "unchanged",
                                        "restarted"};
    struct outcome *o = arg;
    char field[32];
    size_t len;
    const char *error = reply_str(row, ROW_ERROR, &len);
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (strcmp(reply_str(row, ROW_DECLARED, &len), words[i]) == 0)
            o->task->declared = words[i];
    o->task->is_stopped = *reply_str(row, ROW_WARNING, &len) != '\0';
    const char *why = strstr(error, ": ");
    if (why == NULL)
        return;
    snprintf(field, sizeof(field), "%.*s", (int)(why - error), error);
    if (o->errors != NULL)
        errors_add(o->errors, field, "%s", why + 2);
    err_set(&o->refusal,
            strcmp(reply_str(row, ROW_CODE, &len), "STATE") == 0
                ? STINT_STATE
                : STINT_INVALID,
            "%.90s: %s", o->task->id, error);
}

int declare_one(struct queueing *q, stint_task *t, struct stint_err *err)
{
    group_name part;
    struct outcome o = {.task = t, .errors = q->errors};
    struct declaring d = {q->s, &t, 1, outcome_note, &o, NULL};
    const char *request[] = {t->group, NULL};
    parts_route(q->s, t->group, t->id, part);
    q->sent = t->sent = 1;
    if (procedure_run(&d, part, request, err))
        return -1;
    q->is_refused = o.refusal.code != STINT_OK;
    return q->is_refused ? err_set(err, o.refusal.code, "%s", o.refusal.text)
                         : 0;
}
