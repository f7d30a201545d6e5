/* SPDX-License-Identifier: MIT */
#include "archive.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "bounds.h"
#include "err.h"
#include "handle/parts.h"
#include "look/status.h"
#include "redis/part.h"
#include "settings.h"

enum { FIRST_ROW = 2, ROW = 4 }; /* in a reply of unarchived */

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

/* Passes on the steps. Returns 1 if the task is still at its end, so that all
 * that was read belongs together, 0 if it is not, or -1. */
static int rest_read(stint *s, const struct archive_reader *r, const char *part,
                     const struct archive_end *end, bool has_steps,
                     struct stint_err *err)
{
    const char *id = end->id;
    struct stint_err why = {0};
    if (has_steps && stint_task_steps(s, r->group, id, r->step, r->arg, &why))
        return why.code == STINT_NOT_FOUND
                   ? 0
                   : err_set(err, why.code, "task %s/%s: %s", r->group, id,
                             why.text);
    struct redisReply *now = status_call(s, part, "there", &id, 1, err);
    int rc = now == NULL ? -1 : is_at_end(now, end);
    client_reply_free(now);
    return rc;
}

/* Passes on the task of the row at i. Returns 1 if the reader wants no more. */
static int row_read(stint *s, struct archive_reader *r, const char *part,
                    const struct redisReply *page, size_t i,
                    struct stint_err *err)
{
    size_t len;
    struct archive_end end = {.ms = reply_i64(page, i + 1)};
    const char *id = end.id;
    snprintf(end.id, sizeof(end.id), "%s", reply_str(page, i, &len));
    snprintf(r->after, sizeof(r->after), "%s", id);
    const struct redisReply *status = reply_at(page, i + 3);
    struct redisReply *own = NULL;
    if (reply_n(status) == 0 &&
        (status = own = status_call(s, part, "runs 0", &id, 1, err)) == NULL)
        return -1;
    struct stint_status *t = NULL;
    int rc = is_at_end(status, &end);
    if (rc == 1 &&
        (t = status_of_reply(s, part, id, STINT_WITH_OUTPUT | STINT_WITH_RUNS,
                             status, err)) == NULL)
        rc = -1;
    if (rc == 1 && (t->has_steps || own != NULL))
        rc = rest_read(s, r, part, &end, t->has_steps, err);
    if (rc >= 0)
        rc = r->task(&end, rc == 1 ? t : NULL, reply_str(page, i + 2, &len),
                     r->arg) != 0;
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
    part_name(part, r->group, r->part);
    args_init(&a);
    args_add_str(&a, r->who);
    args_add_i64(&a, r->lease_ms);
    args_add_str(&a, r->after);
    struct redisReply *page = client_call(s, SCRIPT_UNARCHIVED, part, &a, err);
    args_close(&a);
    if (page == NULL)
        return -1;
    r->now_ms = reply_i64(page, 0) / 1000;
    r->oldest_ms = reply_i64(page, 1);
    int rc = 0, n = 0;
    for (size_t i = FIRST_ROW; rc == 0 && i + ROW <= reply_n(page);
         i += ROW, n++)
        rc = row_read(s, r, part, page, i, err);
    client_reply_free(page);
    return rc < 0 ? -1 : n;
}

int stint_private_archive_done(stint *s, const struct archive_reader *r,
                               const struct archive_end *ends, size_t n,
                               struct stint_err *err)
{
    ERR_OWN(err);
    group_name part;
    size_t i = 0;
    part_name(part, r->group, r->part);
    do {
        size_t last = n - i > CHUNK_TASKS_MAX ? i + CHUNK_TASKS_MAX : n;
        char times[CHUNK_TASKS_MAX][24];
        struct args a;
        args_init(&a);
        args_add_str(&a, r->who);
        args_add_i64(&a, last == n);
        for (size_t k = 0; i < last; i++, k++) {
            snprintf(times[k], sizeof(times[k]), "%" PRId64, ends[i].ms);
            args_add_str(&a, ends[i].id);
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
