/* SPDX-License-Identifier: MIT */
/* Makes the schedules of an owner match a list. The procedure sync_schedules has
 * the rules. */
#include "sync_schedules.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/audit.h"
#include "queue/declare.h"
#include "sized.h"
#include "text/json_text.h"

enum { TEXT_MAX = 4 << 20 };

static int out_of_memory(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory");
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
    } else if (!json_object_get(o, "id"))
        schedule_refuse("id", "a schedule needs one", errors, err);
    else if (!json_object_get(o, "cronline") && !json_object_get(o, "period"))
        schedule_refuse("cronline", "a schedule needs one, or a period", errors,
                        err);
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

struct sync {
    stint_sync_fn fn;
    void *arg;
    int is_superseded;
};

static const char *word_or_null(const struct redisReply *row, size_t i)
{
    size_t len;
    const char *word = reply_str(row, i, &len);
    return len > 0 ? word : NULL;
}

static void change_report(const struct redisReply *row, void *arg)
{
    struct sync *y = arg;
    struct stint_sync_change c = {.size = sizeof(c),
                                  .id = word_or_null(row, ROW_ID),
                                  .group_name = word_or_null(row, ROW_GROUP),
                                  .change = word_or_null(row, ROW_CHANGE),
                                  .from_group = word_or_null(row, ROW_FROM),
                                  .is_after_run =
                                      word_or_null(row, ROW_AFTER_RUN) != NULL,
                                  .error = word_or_null(row, ROW_ERROR)};
    if (c.id == NULL)
        y->is_superseded = 1;
    else if (y->fn != NULL)
        y->fn(&c, y->arg);
}

static const char *env_or_empty(const char *name)
{
    const char *value = getenv(name);
    return value != NULL ? value : "";
}

int stint_private_sync_as(stint *s, const char *const *who, const char *owner,
                          stint_task *const *tasks, size_t n,
                          const struct stint_sync_options *o, stint_sync_fn fn,
                          void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    struct stint_sync_options how = STINT_SYNC_OPTIONS_INIT;
    char flags[24], count[24];
    if (s == NULL || owner == NULL || has_null(tasks, n))
        return err_null(err, "s, owner, tasks");
    if (sized_read(&how, o, "stint_sync_options", err))
        return -1;
    stint_task **sorted = calloc(n + 1, sizeof(*sorted));
    if (sorted == NULL)
        return out_of_memory(err);
    for (size_t i = 0; i < n; i++)
        sorted[i] = tasks[i];
    qsort(sorted, n, sizeof(*sorted), id_compare);
    snprintf(flags, sizeof(flags), "%s %s %s", how.rollback ? "rollback" : "",
             how.allow_empty ? "empty" : "", how.dry_run ? "dry" : "");
    snprintf(count, sizeof(count), "%zu", n);
    /* A program that runs for one task has STINT_WORKER, but is no worker. */
    const char *request[] = {
        owner,
        how.release != NULL ? how.release : env_or_empty("STINT_RELEASE"),
        flags,
        getenv("STINT_CHILD_FD") != NULL ? env_or_empty("STINT_WORKER") : "",
        count,
        NULL};
    struct sync y = {.fn = fn, .arg = arg};
    struct declaring d = {s, sorted, n, change_report, &y, who};
    int rc = declare_all(&d, request, err);
    free(sorted);
    return rc ? -1 : y.is_superseded;
}

int stint_sync_schedules(stint *s, const char *owner, stint_task *const *tasks,
                         size_t n, const struct stint_sync_options *o,
                         stint_sync_fn fn, void *arg, struct stint_err *err)
{
    return stint_private_sync_as(s, NULL, owner, tasks, n, o, fn, arg, err);
}

int stint_forget_owner(stint *s, const char *owner, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || owner == NULL)
        return err_null(err, "s, owner");
    struct args a;
    args_init(&a);
    args_add_str(&a, "forget");
    args_add_str(&a, owner);
    struct redisReply *r = client_call(s, SCRIPT_FLEET_OWNER, NULL, &a, err);
    args_close(&a);
    client_reply_free(r);
    return audit_change(s, r != NULL ? 0 : -1,
                        (struct audited){"forget", "owners", .name = owner});
}
