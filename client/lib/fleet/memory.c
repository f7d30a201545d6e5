/* SPDX-License-Identifier: MIT */
/* Reads and sets when ended tasks are deleted early, and lists the shards that
 * the reaper has found short of memory (reaper/reaper_memory.c). */
#include <hiredis/hiredis.h>
#include <string.h>

#include "err.h"
#include "handle/ask.h"
#include "handle/audit.h"
#include "sized.h"

enum { SHARE = 1, BUDGET, FIRST_ROW };         /* in the reply */
enum { SHARD, USED, LIMIT, KEPT, STUCK, ROW }; /* in each of its rows */

int stint_memory(stint *s, struct stint_memory *memory, stint_shortage_fn fn,
                 void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    if (memory != NULL && sized_check(memory, "stint_memory", err))
        return -1;
    struct args none;
    args_init(&none);
    struct redisReply *r =
        client_call(s, SCRIPT_FLEET_MEMORY, NULL, &none, err);
    args_close(&none);
    if (r == NULL)
        return -1;
    struct stint_memory found = {sizeof(found), (int)reply_i64(r, SHARE),
                                 reply_i64(r, BUDGET)};
    sized_write(memory, &found);
    for (size_t i = FIRST_ROW; fn != NULL && i + ROW <= reply_n(r); i += ROW) {
        size_t len;
        const char *shard = reply_str(r, i + SHARD, &len);
        const struct stint_shortage shortage = {
            .size = sizeof(shortage),
            .shard = strcmp(shard, "-") != 0 ? shard : "",
            .used_bytes = reply_i64(r, i + USED),
            .limit_bytes = reply_i64(r, i + LIMIT),
            .kept_s = (double)reply_i64(r, i + KEPT) / 1000,
            .is_stuck = reply_i64(r, i + STUCK) > 0,
            .is_full_of_failed = reply_i64(r, i + STUCK) == 2};
        if (fn(&shortage, arg) != 0)
            break;
    }
    client_reply_free(r);
    return 0;
}

int stint_memory_use(stint *s, int64_t *used_bytes, int64_t *max_bytes,
                     struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || used_bytes == NULL || max_bytes == NULL)
        return err_null(err, "s, used_bytes, max_bytes");
    struct stint_err why = {0};
    struct redisReply *r = ask_server(s, "INFO", "memory", NULL, &why);
    if (r == NULL && why.code != STINT_REDIS)
        return err_set(err, why.code, "%s", why.text);
    const char *info = r != NULL && r->str != NULL ? r->str : "";
    *used_bytes = info_count(info, "used_memory");
    *max_bytes = info_count(info, "maxmemory");
    client_reply_free(r);
    return 0;
}

static void value_add(struct args *a, int64_t value)
{
    if (value == -1)
        args_add_str(a, "");
    else
        args_add_i64(a, value);
}

/* A smaller budget is refused, because its unit was probably forgotten. */
#define BUDGET_MIN (1 << 20)

int stint_set_memory(stint *s, int share, int64_t budget_bytes,
                     struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    if (budget_bytes > 0 && budget_bytes < BUDGET_MIN)
        return err_set(err, STINT_INVALID,
                       "budget: %d bytes is below the least budget, 1 MiB",
                       (int)budget_bytes);
    struct args a;
    args_init(&a);
    args_add_str(&a, "limits");
    value_add(&a, share);
    value_add(&a, budget_bytes);
    struct redisReply *r =
        client_call(s, SCRIPT_FLEET_SET_MEMORY, NULL, &a, err);
    args_close(&a);
    client_reply_free(r);
    return audit_change(s, r != NULL ? 0 : -1,
                        (struct audited){"set", "memory", .name = "all"});
}
