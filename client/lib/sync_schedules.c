/* SPDX-License-Identifier: MIT */
/* Makes the schedules of an owner match a list. The rules are in Redis, and
 * lua/verbs/fleet/fleet_owner.lua lists the steps that this file takes. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "links/parents.h"
#include "queue/queue_audit.h"
#include "sized.h"
#include "text/buf.h"
#include "text/json_text.h"
#include "text/sha1.h"

enum {
    SUPERSEDED = 1,
    FIRST_PLACE = 3, /* in the reply of the step begin */
    TEXT_MAX = 4 << 20
};

struct sync {
    stint *s;
    const char *owner;
    struct stint_sync_options o;
    stint_sync_fn fn;
    void *arg;
    const stint_task **tasks; /* sorted by id */
    size_t n;
    struct redisReply *begun; /* the reply of the step begin */
    const char *token;
    struct buf gone; /* the places that are empty now */
    size_t n_refused;
    struct stint_err first_refusal;
};

static int out_of_memory(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory");
}

/* ---- Tasks ---------------------------------------------------------------- */

static int is_given(const json_t *o, const char *name)
{
    const json_t *v = json_object_get(o, name);
    return v != NULL && !json_is_null(v);
}

static int defaults_add(json_t *o)
{
    return (!is_given(o, "repeats") &&
            json_object_set_new(o, "repeats", json_integer(0))) ||
           (!is_given(o, "on_failure") &&
            json_object_set_new(o, "on_failure", json_string("next")));
}

static stint_task *schedule_refuse(const char *field, const char *why,
                                   struct stint_errors *errors,
                                   struct stint_err *err)
{
    errors_add(errors, field, "%s", why);
    err_set(err, STINT_INVALID, "%s: %s", field, why);
    return NULL;
}

stint_task *stint_schedule_from_json(const char *json, size_t len,
                                     struct stint_errors *errors,
                                     struct stint_err *err)
{
    ERR_OWN(err);
    struct stint_errors ignored;
    json_t *o = json != NULL && len <= TEXT_MAX
                    ? json_read(json, len, JSON_REJECT_DUPLICATES, NULL)
                    : NULL;
    stint_task *t = NULL;
    errors = errors != NULL ? errors : &ignored;
    errors->n = 0;
    task_nulls_drop(o);
    if (!json_is_object(o)) {
        t = stint_task_from_json(json, len, errors, err);
        if (t != NULL) /* The text is valid, so memory was short. */
            out_of_memory(err);
        stint_task_free(t);
        t = NULL;
    } else if (!is_given(o, "id"))
        schedule_refuse("id", "a schedule needs one", errors, err);
    else if (!is_given(o, "cronline") && !is_given(o, "period"))
        schedule_refuse("cronline", "a schedule needs one, or a period", errors,
                        err);
    else if (defaults_add(o))
        out_of_memory(err);
    else
        t = task_from_object(o, NULL, errors, err);
    json_decref(o);
    return t;
}

static int id_compare(const void *a, const void *b)
{
    return strcmp((*(const stint_task *const *)a)->id,
                  (*(const stint_task *const *)b)->id);
}

static int tasks_check(const struct sync *y, struct stint_err *err)
{
    for (size_t i = 0; i < y->n; i++) {
        const stint_task *t = y->tasks[i];
        const char *why = t->obstacle;
        if (why == NULL && t->cronline == NULL && !strstr(t->rules, "repeats="))
            why = "it has no cronline, and does not repeat";
        if (why == NULL && i > 0 && strcmp(t->id, y->tasks[i - 1]->id) == 0)
            why = "two schedules have this id";
        if (why != NULL)
            return err_set(err, STINT_INVALID, "%.128s: %s", t->id, why);
    }
    return 0;
}

/* Adds all that is declared about a task to `text`. The rule seal is left out,
 * so that a new encryption key does not make old schedules look new. */
static int task_describe(struct buf *text, const stint_task *t,
                         struct stint_err *err)
{
    struct task_comparison c;
    const char *seal = strstr(t->rules, "seal=");
    size_t before = seal != NULL ? (size_t)(seal - t->rules) : strlen(t->rules);
    const char *after = t->rules + before + strcspn(t->rules + before, " ");
    if (task_compare(&c, t, NULL, 0, err))
        return -1;
    if (buf_printf(text, "%s/%s %s %s %s %.*s%s\n", t->id, t->group, t->start,
                   t->stop, c.meaning, (int)before, t->rules, after))
        return out_of_memory(err);
    return 0;
}

/* ---- Calls ---------------------------------------------------------------- */

static struct redisReply *words_call(stint *s, enum script_id verb,
                                     const char *part, const char *const *words,
                                     struct stint_err *err)
{
    struct args a;
    args_init(&a);
    for (; *words != NULL; words++)
        args_add_str(&a, *words);
    struct redisReply *r = client_call(s, verb, part, &a, err);
    args_close(&a);
    return r;
}

static int verdict_is(const struct redisReply *r, const char *word)
{
    size_t len;
    return strcmp(reply_str(r, 1, &len), word) == 0;
}

static const char *text_of(const struct buf *b)
{
    return b->data != NULL ? b->data : "";
}

static int begin_call(struct sync *y, const char *digest, const char *places,
                      struct stint_err *err)
{
    char flags[24];
    size_t len;
    const char *release = y->o.release ? y->o.release : getenv("STINT_RELEASE");
    snprintf(flags, sizeof(flags), "%s %s %s", y->o.rollback ? "rollback" : "",
             y->o.allow_empty ? "empty" : "", y->o.dry_run ? "dry" : "");
    const char *words[] = {"begin",
                           y->owner,
                           digest,
                           release ? release : "",
                           flags,
                           places,
                           getenv("STINT_WORKER"),
                           NULL};
    y->begun = words_call(y->s, SCRIPT_FLEET_OWNER, NULL, words, err);
    if (y->begun == NULL)
        return -1;
    y->token = reply_str(y->begun, 2, &len);
    return verdict_is(y->begun, "SUPERSEDED") ? SUPERSEDED : 0;
}

static int sync_begin(struct sync *y, struct stint_err *err)
{
    struct buf described, places;
    char digest[41];
    int rc = 0;
    buf_init(&described, TEXT_MAX);
    buf_init(&places, TEXT_MAX);
    for (size_t i = 0; i < y->n && rc == 0; i++) {
        rc = task_describe(&described, y->tasks[i], err);
        if (rc == 0 &&
            buf_printf(&places, "%s/%s ", y->tasks[i]->id, y->tasks[i]->group))
            rc = out_of_memory(err);
    }
    sha1_hex(text_of(&described), described.len, digest);
    if (rc == 0)
        rc = begin_call(y, digest, text_of(&places), err);
    buf_close(&described);
    buf_close(&places);
    return rc;
}

static int fleet_step(stint *s, const char *const *words, struct stint_err *err)
{
    struct redisReply *r = words_call(s, SCRIPT_FLEET_OWNER, NULL, words, err);
    int rc = r == NULL ? -1 : verdict_is(r, "SUPERSEDED");
    client_reply_free(r);
    return rc;
}

/* ---- One schedule --------------------------------------------------------- */

/* Returns the group of the i-th element of y->begun, if that element is a place
 * ID/GROUP of the schedule `id`. Otherwise it returns NULL. */
static const char *old_group(const struct sync *y, size_t i, const char *id)
{
    size_t len, n = strlen(id);
    const char *place = reply_str(y->begun, i, &len);
    return strncmp(place, id, n) == 0 && place[n] == '/' ? place + n + 1 : NULL;
}

/* Adds the rules of a synchronization to a task. */
static int rules_add_sync(const struct sync *y, stint_task *t,
                          struct stint_err *err)
{
    struct buf rules;
    const char *before = " arrives=";
    buf_init(&rules, TEXT_MAX);
    int bad = buf_printf(&rules, "owner=%s sync=%s%s", y->owner, y->token,
                         y->o.dry_run ? " dry=1" : "");
    for (size_t i = FIRST_PLACE; i < reply_n(y->begun) && !bad; i++) {
        const char *group = old_group(y, i, t->id);
        if (group != NULL) {
            bad = buf_printf(&rules, "%s%s", before, group);
            before = ",";
        }
    }
    int rc = bad ? out_of_memory(err) : task_rules_append(t, rules.data, err);
    buf_close(&rules);
    return rc;
}

/* Declares a copy of the task, so that the caller can pass the task again. */
static int schedule_declare(const struct sync *y, const stint_task *given,
                            struct stint_sync_change *c, struct stint_err *err)
{
    stint_task copy = *given, *t = &copy;
    struct queueing q = {
        .s = y->s, .tasks = &t, .n = 1, .is_dry = y->o.dry_run};
    copy.rules = strdup(given->rules);
    if (copy.rules == NULL)
        return out_of_memory(err);
    int rc = stint_task_declare(t, err) || rules_add_sync(y, t, err) ||
                     queue_tasks(&q, err)
                 ? -1
                 : 0;
    c->change = stint_task_is_stopped(t) ? "stopped" : stint_task_declared(t);
    free(copy.rules);
    return rc == 0 && copy.duplicate && strcmp(copy.note, "superseded") == 0
               ? SUPERSEDED
               : rc;
}

/* Takes the schedule c->id out of `group`. `to` is the part to which it moves,
 * or "". If the schedule was there, this sets c->from_group. */
static int schedule_retire(struct sync *y, const char *group, const char *to,
                           struct stint_sync_change *c, struct stint_err *err)
{
    group_name part;
    const char *words[] = {
        c->id, y->owner, y->token, to, y->o.dry_run ? "1" : "0", NULL};
    if (parts_refresh(y->s, group, err) < 0)
        return -1;
    parts_route(y->s, group, c->id, part);
    struct redisReply *r =
        words_call(y->s, SCRIPT_RETIRE_SCHEDULE, part, words, err);
    if (r == NULL)
        return -1;
    int rc = verdict_is(r, "SUPERSEDED"), stays = verdict_is(r, "LEAVING");
    if (stays || verdict_is(r, "DELETED"))
        c->from_group = group;
    client_reply_free(r);
    c->is_after_run |= stays;
    if (*to != '\0' && !y->o.dry_run)
        parents_deliver(y->s, part);
    if (rc == 0 && !stays && buf_printf(&y->gone, "%s/%s ", c->id, group))
        return out_of_memory(err);
    return rc;
}

/* Reads the options that a schedule has before its change, for the audit log. */
static int old_read(const struct sync *y, const char *group, const char *id,
                    json_t **old, struct stint_err *err)
{
    json_decref(*old);
    *old = NULL;
    return y->o.dry_run ? 0 : queue_audit_read(y->s, group, id, old, err);
}

static void change_record(const struct sync *y,
                          const struct stint_sync_change *c, json_t *old)
{
    int is_gone = strcmp(c->change, "removed") == 0;
    const char *action = is_gone                 ? "sync-remove"
                         : c->from_group != NULL ? "sync-move"
                                                 : "sync";
    if (strcmp(c->change, "unchanged") != 0 &&
        strcmp(c->change, "stopped") != 0)
        queue_audit_record(y->s, action, c->group_name, c->id, old, is_gone);
}

/* Reports a change whose steps have returned `rc`. A refusal concerns only this
 * schedule, so the synchronization goes on after it. */
static int change_report(struct sync *y, struct stint_sync_change *c, int rc,
                         const struct stint_err *why, struct stint_err *err)
{
    if (rc < 0 && why->code != STINT_STATE && why->code != STINT_INVALID)
        return err_set(err, why->code, "%s", why->text);
    if (rc == SUPERSEDED)
        return rc;
    if (rc < 0) {
        c->change = "refused";
        c->error = why->text;
        if (y->n_refused++ == 0)
            y->first_refusal = *why;
    }
    c->size = sizeof(*c);
    if (y->fn != NULL)
        y->fn(c, y->arg);
    return 0;
}

static int schedule_apply(struct sync *y, const stint_task *t,
                          struct stint_err *err)
{
    struct stint_sync_change c = {.id = t->id, .group_name = t->group};
    struct stint_err why = {0};
    group_name part;
    json_t *old = NULL;
    int rc = old_read(y, t->group, t->id, &old, &why)
                 ? -1
                 : schedule_declare(y, t, &c, &why);
    parts_route(y->s, t->group, t->id, part);
    for (size_t i = FIRST_PLACE; i < reply_n(y->begun) && rc == 0; i++) {
        const char *group = old_group(y, i, t->id);
        if (group != NULL && c.from_group == NULL)
            rc = old_read(y, group, t->id, &old, &why);
        if (group != NULL && rc == 0)
            rc = schedule_retire(y, group, part, &c, &why);
    }
    if (c.from_group != NULL)
        c.change = "moved";
    if (rc == 0)
        change_record(y, &c, old);
    json_decref(old);
    return change_report(y, &c, rc, &why, err);
}

/* Removes the schedule of a place, unless its id is among the tasks. */
static int place_remove(struct sync *y, const char *place,
                        struct stint_err *err)
{
    stint_task probe = {0};
    const stint_task *key = &probe;
    size_t n = strcspn(place, "/");
    snprintf(probe.id, sizeof(probe.id), "%.*s", (int)n, place);
    if (place[n] != '/' ||
        bsearch(&key, y->tasks, y->n, sizeof(*y->tasks), id_compare) != NULL)
        return 0;
    struct stint_sync_change c = {
        .id = probe.id, .group_name = place + n + 1, .change = "removed"};
    struct stint_err why = {0};
    json_t *old = NULL;
    int rc = old_read(y, c.group_name, c.id, &old, &why)
                 ? -1
                 : schedule_retire(y, c.group_name, "", &c, &why);
    if (rc == 0 && c.from_group != NULL)
        change_record(y, &c, old);
    json_decref(old);
    if (rc == 0 && c.from_group == NULL)
        return 0;
    c.from_group = NULL;
    return change_report(y, &c, rc, &why, err);
}

/* ---- All of them ---------------------------------------------------------- */

static int sync_run(struct sync *y, struct stint_err *err)
{
    size_t len;
    int rc = tasks_check(y, err) ? -1 : sync_begin(y, err);
    for (size_t i = 0; i < y->n && rc == 0; i++)
        rc = schedule_apply(y, y->tasks[i], err);
    for (size_t i = FIRST_PLACE; rc == 0 && i < reply_n(y->begun); i++)
        rc = place_remove(y, reply_str(y->begun, i, &len), err);
    const char *end[] = {"end", y->owner, y->token, text_of(&y->gone), NULL};
    if (rc == 0 && !y->o.dry_run)
        rc = fleet_step(y->s, end, err);
    if (rc == 0 && y->n_refused > 0)
        return err_set(err, STINT_STATE,
                       "%zu of the changes were refused: %.180s", y->n_refused,
                       y->first_refusal.text);
    return rc;
}

int stint_sync_schedules(stint *s, const char *owner, stint_task *const *tasks,
                         size_t n, const struct stint_sync_options *o,
                         stint_sync_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || owner == NULL || has_null(tasks, n))
        return err_null(err, "s, owner, tasks");
    struct sync y = {.s = s,
                     .owner = owner,
                     .o = STINT_SYNC_OPTIONS_INIT,
                     .fn = fn,
                     .arg = arg,
                     .n = n};
    if (sized_read(&y.o, o, "stint_sync_options", err))
        return -1;
    if (n > STINT_SYNC_MAX)
        return err_set(err, STINT_INVALID,
                       "an owner can have at most %d schedules",
                       STINT_SYNC_MAX);
    y.tasks = calloc(n + 1, sizeof(*y.tasks));
    if (y.tasks == NULL)
        return out_of_memory(err);
    for (size_t i = 0; i < n; i++)
        y.tasks[i] = tasks[i];
    qsort(y.tasks, n, sizeof(*y.tasks), id_compare);
    buf_init(&y.gone, TEXT_MAX);
    int rc = sync_run(&y, err);
    buf_close(&y.gone);
    client_reply_free(y.begun);
    free(y.tasks);
    return rc;
}

int stint_forget_owner(stint *s, const char *owner, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || owner == NULL)
        return err_null(err, "s, owner");
    const char *words[] = {"forget", owner, NULL};
    return fleet_step(s, words, err);
}
