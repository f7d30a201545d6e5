/* SPDX-License-Identifier: MIT */
/* stint_ids_exist: looks in the part where each id would be, and once more if
 * the group has another number of parts by then. */
#include <hiredis/hiredis.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/parts.h"
#include "redis/part.h"
#include "status.h"
#include "time/clock.h"

#define FRESH_MS 1000 /* An older number of parts is read again. */

/* Sets exists[i] for the ids that belong to this part, and no others. */
static int exist_part(stint *s, const char *group, int part,
                      const char *const *ids, size_t n, unsigned char *exists,
                      struct stint_err *err)
{
    const char *some[CHUNK_TASKS_MAX];
    size_t which[CHUNK_TASKS_MAX], k = 0;
    group_name base;
    int parts = parts_of(s, group);
    part_name(base, group, part);
    for (size_t i = 0; i < n; i++) {
        if (part_of_id(ids[i], parts) == part) {
            some[k] = ids[i];
            which[k++] = i;
        }
        if (k == 0 || (k < CHUNK_TASKS_MAX && i + 1 < n))
            continue;
        struct redisReply *r = status_call(s, base, "there", some, k, err);
        if (r == NULL)
            return -1;
        for (size_t at = 0; at < k; at++) {
            size_t len;
            reply_str(r, 1 + 5 * at + 1, &len);
            exists[which[at]] = len > 0;
        }
        client_reply_free(r);
        k = 0;
    }
    return 0;
}

static int exist_all(stint *s, const char *group, const char *const *ids,
                     size_t n, unsigned char *exists, struct stint_err *err)
{
    for (int k = 0; k < parts_of(s, group); k++)
        if (exist_part(s, group, k, ids, n, exists, err))
            return -1;
    return 0;
}

int stint_ids_exist(stint *s, const char *group, const char *const *ids,
                    size_t n, unsigned char *exists, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || has_null(ids, n) || (exists == NULL && n > 0))
        return err_null(err, "s, ids, exists");
    group = group != NULL ? group : "main";
    if (exist_all(s, group, ids, n, exists, err))
        return -1;
    if (n == 0 || memchr(exists, 0, n) == NULL)
        return 0;
    const struct group_known *row = parts_row(s, group);
    if (row == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    int fresh = row->sure && clock_mono_ms() - row->heard_ms < FRESH_MS;
    int news = fresh ? 0 : parts_refresh(s, group, err);
    return news > 0 ? exist_all(s, group, ids, n, exists, err) : news;
}
