/* SPDX-License-Identifier: MIT */
#include "archive.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "bounds.h"
#include "err.h"
#include "handle/parts.h"
#include "look/status.h"
#include "look/task_steps.h"
#include "redis/part.h"
#include "settings.h"

enum { FIRST_ROW = 3, ROW = 5 }; /* in a reply of unarchived */
enum { ROW_END = 1, ROW_CALLER, ROW_STATUS, ROW_STEPS };
enum { ROUNDS_AT_ONCE = 100 }; /* Their entries must fit into one call. */

/* Returns true if a reply of task_status shows the task at that end. */
static bool is_at_end(const struct redisReply *status,
                      const struct archive_end *end)
{
    struct task_state st;
    size_t len;
    const char *record = reply_str(status, 1, &len);
    return status_is_there(status, 2) &&
           task_state_decode(&st, record, len) == 0 &&
           status_has_ended(st.status) && st.stop_ms == end->ms;
}

int stint_private_archive_is_at_end(stint *s, const struct archive_reader *r,
                                    const struct archive_end *end,
                                    struct stint_err *err)
{
    ERR_OWN(err);
    group_name part;
    part_name(part, r->group, r->part);
    struct redisReply *now = status_call(s, part, "there", &end->name, 1, err);
    int rc = now == NULL ? -1 : is_at_end(now, end);
    client_reply_free(now);
    return rc;
}

char *stint_private_archive_value(stint *s, const struct archive_reader *r,
                                  const struct archive_end *end,
                                  const char *place, struct stint_err *err)
{
    ERR_OWN(err);
    group_name part;
    struct stint_err why = {0};
    part_name(part, r->group, r->part);
    char *text = large_value_load(s, part, end->name, place, &why);
    if (text == NULL)
        err_set(err, why.code == STINT_AUTH ? STINT_STATE : why.code, "%s",
                why.text);
    return text != NULL && json_object_get(r->tagged, place) != NULL
               ? tagged_value_show(text, err)
               : text;
}

/* Passes on the steps. Returns 1, 0 if the task is gone, or -1. */
static int steps_read(stint *s, struct archive_reader *r, const char *part,
                      const char *id, const struct redisReply *page,
                      struct stint_err *err)
{
    struct stint_err why = {0};
    r->tagged = json_object();
    if (r->tagged == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    const struct steps_viewer viewer = {r->step, r->arg, r->tagged};
    if (steps_show(s, part, id, reply_n(page) > 0 ? page : NULL, &viewer,
                   &why) == 0)
        return 1;
    return why.code == STINT_NOT_FOUND
               ? 0
               : err_set(err, why.code, "task %s/%s: %s", r->group, id,
                         why.text);
}

/* Passes on the task of the row at i. Returns 1 if the reader wants no more. Only
 * a task that is too large for a row costs calls of its own. */
static int task_read(stint *s, struct archive_reader *r, const char *part,
                     const struct archive_end *end,
                     const struct redisReply *page, size_t i,
                     struct stint_err *err)
{
    size_t len;
    const char *id = end->name;
    const struct redisReply *status = reply_at(page, i + ROW_STATUS);
    const struct redisReply *steps = reply_at(page, i + ROW_STEPS);
    struct redisReply *own = NULL;
    if (reply_n(status) == 0 &&
        (status = own = status_call(s, part, "runs 0", &id, 1, err)) == NULL)
        return -1;
    struct stint_status *t = NULL;
    int rc = is_at_end(status, end);
    if (rc == 1 &&
        (t = status_of_reply(s, part, id, STINT_WITH_OUTPUT | STINT_WITH_RUNS,
                             status, err)) == NULL)
        rc = -1;
    if (rc == 1 && t->has_steps)
        rc = steps_read(s, r, part, id, steps, err);
    if (rc == 1 && (own != NULL || (t->has_steps && reply_n(steps) == 0)))
        rc = stint_private_archive_is_at_end(s, r, end, err);
    if (rc >= 0)
        rc = r->end(end, rc == 1 ? t : NULL,
                    reply_str(page, i + ROW_CALLER, &len), r->arg) != 0;
    json_decref(r->tagged);
    r->tagged = NULL;
    stint_status_free(t);
    client_reply_free(own);
    return rc;
}

int stint_private_archive_read(stint *s, struct archive_reader *r,
                               struct stint_err *err)
{
    ERR_OWN(err);
    group_name part;
    struct args a;
    size_t len;
    part_name(part, r->group, r->part);
    args_init(&a);
    args_add_str(&a, r->who);
    args_add_i64(&a, r->lease_ms);
    args_add_str(&a, r->after);
    args_add_str(&a, r->of_rounds ? "rounds" : "tasks");
    struct redisReply *page = client_call(s, SCRIPT_UNARCHIVED, part, &a, err);
    args_close(&a);
    if (page == NULL)
        return -1;
    r->now_ms = reply_i64(page, 0) / 1000;
    r->next_ms = reply_i64(page, 1);
    r->has_lease |= reply_n(page) > FIRST_ROW;
    int rc = r->n_skipped > 0 && r->n_skipped != reply_i64(page, 2), n = 0;
    if (rc)
        *r->after = '\0';
    r->n_skipped = 0;
    for (size_t i = FIRST_ROW; rc == 0 && i + ROW <= reply_n(page);
         i += ROW, n++) {
        const struct archive_end end = {reply_str(page, i, &len),
                                        reply_i64(page, i + ROW_END)};
        snprintf(r->after, sizeof(r->after), "%s", end.name);
        r->last_ms = end.ms;
        rc = r->of_rounds ? r->end(&end, NULL, "", r->arg) != 0
                          : task_read(s, r, part, &end, page, i, err);
    }
    client_reply_free(page);
    return rc < 0 ? -1 : n;
}

int stint_private_archive_done(stint *s, const struct archive_reader *r,
                               const struct archive_end *ends, size_t n,
                               struct stint_err *err)
{
    ERR_OWN(err);
    group_name part;
    size_t i = 0, most = r->of_rounds ? ROUNDS_AT_ONCE : CHUNK_TASKS_MAX;
    part_name(part, r->group, r->part);
    do {
        size_t last = n - i > most ? i + most : n;
        char times[CHUNK_TASKS_MAX][24];
        struct args a;
        args_init(&a);
        args_add_str(&a, r->who);
        args_add_i64(&a, last == n);
        for (size_t k = 0; i < last; i++, k++) {
            snprintf(times[k], sizeof(times[k]), "%" PRId64, ends[i].ms);
            args_add_str(&a, ends[i].name);
            args_add_str(&a, times[k]);
        }
        struct redisReply *reply =
            client_call(s, SCRIPT_ARCHIVED, part, &a, err);
        args_close(&a);
        if (reply == NULL)
            return -1;
        client_reply_free(reply);
    } while (i < n);
    return 0;
}

bool stint_private_archive_is_urgent(stint *s, const char *group, int k)
{
    struct stint_err err = {0};
    group_name part;
    struct args a;
    part_name(part, group, k);
    args_init(&a);
    args_add_str(&a, "unarchived");
    struct redisReply *r = client_call(s, SCRIPT_LARGE_VALUES, part, &a, &err);
    bool is_urgent = r != NULL && reply_n(r) > 1;
    args_close(&a);
    client_reply_free(r);
    return is_urgent;
}

static int part_set(stint *s, const char *group, int k, bool is_on,
                    struct stint_err *err)
{
    group_name part;
    struct args a;
    int more = 1;
    part_name(part, group, k);
    args_init(&a);
    args_add_i64(&a, is_on);
    while (more > 0) {
        struct redisReply *r =
            client_call(s, SCRIPT_SET_ARCHIVE, part, &a, err);
        more = r == NULL ? -1 : reply_i64(r, 2) != 0;
        client_reply_free(r);
    }
    args_close(&a);
    return more;
}

int stint_private_set_archive(stint *s, const char *group, bool is_on,
                              struct stint_err *err)
{
    ERR_OWN(err);
    size_t n;
    group_name *checked = client_groups_wanted(s, group, &n, err);
    int rc = checked == NULL || part_set(s, group, 0, is_on, err) ||
             client_register(s, group, err);
    free(checked);
    /* A part that only copies the setting frees its tasks later. */
    for (int k = 1; rc == 0 && !is_on && k < parts_of(s, group); k++)
        rc = part_set(s, group, k, false, err);
    return rc || settings_spread(s, group, err) ? -1 : 0;
}
