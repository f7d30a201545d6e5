/* SPDX-License-Identifier: MIT */
/* Sessions and the audit log of brokers. */
#include <hiredis/hiredis.h>
#include <stdlib.h>

#include "client.h"
#include "err.h"

int stint_set_session(stint *s, const char *name, int64_t lasts_ms, int is_new,
                      struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || name == NULL)
        return err_null(err, "s, name");
    struct args a;
    args_init(&a);
    args_add_str(&a, name);
    args_add_i64(&a, lasts_ms);
    args_add_i64(&a, is_new != 0);
    struct redisReply *r =
        client_call(s, SCRIPT_FLEET_SET_SESSION, NULL, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    client_reply_free(r);
    return 0;
}

int stint_session(stint *s, const char *name, int64_t *left_ms,
                  struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || name == NULL)
        return err_null(err, "s, name");
    struct args a;
    args_init(&a);
    args_add_str(&a, name);
    struct redisReply *r = client_call(s, SCRIPT_FLEET_SESSION, NULL, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    size_t len;
    if (left_ms != NULL)
        *left_ms = strtoll(reply_str(r, 1, &len), NULL, 10);
    client_reply_free(r);
    return 0;
}

int stint_add_audit(stint *s, const char *entry, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || entry == NULL)
        return err_null(err, "s, entry");
    struct args a;
    args_init(&a);
    args_add_str(&a, entry);
    struct redisReply *r =
        client_call(s, SCRIPT_FLEET_ADD_AUDIT, NULL, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    client_reply_free(r);
    return 0;
}

int stint_audit(stint *s, int64_t before_us, stint_audit_fn fn, void *arg,
                struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct args a;
    args_init(&a);
    args_add_i64(&a, before_us);
    struct redisReply *r = client_call(s, SCRIPT_FLEET_AUDIT, NULL, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    for (size_t i = 1, len; i + 1 < r->elements; i += 2) {
        int64_t at_us = strtoll(reply_str(r, i + 1, &len), NULL, 10);
        if (fn(reply_str(r, i, &len), at_us, arg) != 0)
            break;
    }
    client_reply_free(r);
    return 0;
}
