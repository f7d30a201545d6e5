/* SPDX-License-Identifier: MIT */
/* Sessions at brokers, and the audit log. */
#include "err.h"
#include "handle/client.h"

/* Calls a script of the fleet, and closes `a`. Returns the reply's number, 0 if
 * it has none; -1: err. */
static int64_t access_call(stint *s, enum script_id id, struct args *a,
                           struct stint_err *err)
{
    struct redisReply *r = client_call(s, id, NULL, a, err);
    int64_t n = r != NULL ? reply_i64(r, 1) : -1;
    args_close(a);
    client_reply_free(r);
    return n < 0 ? err_set(err, STINT_PROTOCOL, "a reply that makes no sense")
                 : n;
}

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
    /* A renewal gets one try: a reader must not wait for a Redis that refuses
     * writes, and its next request renews again. */
    int64_t timeout_ms = s->timeout_ms;
    if (!is_new && lasts_ms > 0)
        s->timeout_ms = 0;
    int64_t n = access_call(s, SCRIPT_FLEET_SET_SESSION, &a, err);
    s->timeout_ms = timeout_ms;
    return n < 0 ? -1 : 0;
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
    int64_t n = access_call(s, SCRIPT_FLEET_SESSION, &a, err);
    if (n >= 0 && left_ms != NULL)
        *left_ms = n;
    return n < 0 ? -1 : 0;
}

int stint_add_audit(stint *s, const char *entry, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || entry == NULL)
        return err_null(err, "s, entry");
    struct args a;
    args_init(&a);
    args_add_str(&a, entry);
    return access_call(s, SCRIPT_FLEET_ADD_AUDIT, &a, err) < 0 ? -1 : 0;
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
    for (size_t i = 1, len; i + 1 < reply_n(r); i += 2)
        if (fn(reply_str(r, i, &len), reply_i64(r, i + 1), arg) != 0)
            break;
    client_reply_free(r);
    return 0;
}
