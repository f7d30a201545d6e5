/* SPDX-License-Identifier: MIT */
/* Reads a result that is stored in pieces. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/parts.h"
#include "status.h"
#include "task/large.h"
#include "text/buf.h"

/* Adds the piece `name` to `to`, and fills in how many there are. The first piece
 * tells the digest, by which all others are of the same value. */
static int piece_load(stint *s, const char *part, struct piece_name *name,
                      char digest[static LARGE_DIGEST_CAP], struct buf *to,
                      struct stint_err *err)
{
    struct args a;
    size_t len;
    args_init(&a);
    args_add_str(&a, name->id);
    args_add_str(&a, name->step);
    args_add_str(&a, digest);
    args_add_i64(&a, name->k);
    struct redisReply *r = client_call(s, SCRIPT_GET_PIECE, part, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    name->n = reply_i64(r, 1);
    snprintf(digest, LARGE_DIGEST_CAP, "%s", reply_str(r, 3, &len));
    const char *stored = reply_str(r, 2, &len);
    int rc = piece_read(NULL, name, stored, len, to, err);
    client_reply_free(r);
    return rc;
}

/* With `fn`, it empties `to` after each piece. */
static int pieces_load(stint *s, const char *part, const char *id,
                       const char *step, struct buf *to, stint_piece_fn fn,
                       void *arg, struct stint_err *err)
{
    char digest[LARGE_DIGEST_CAP] = "";
    struct piece_name name = {.id = id, .step = step, .digest = digest, .n = 1};
    for (; name.k < name.n; name.k++) {
        if (piece_load(s, part, &name, digest, to, err))
            return -1;
        if (fn != NULL && fn(to->data, to->len, arg) != 0)
            return 1;
        if (fn != NULL)
            buf_clear(to);
    }
    return 0;
}

char *large_value_load(struct stint *s, const char *part, const char *id,
                       const char *step, struct stint_err *err)
{
    struct buf text;
    buf_init(&text, LARGE_BYTES_MAX);
    if (pieces_load(s, part, id, step, &text, NULL, NULL, err))
        buf_close(&text);
    return buf_take(&text);
}

char *large_result_load(struct stint *s, const char *part, const char *id,
                        struct stint_err *err)
{
    return large_value_load(s, part, id, "", err);
}

int stint_task_result(stint *s, const struct stint_status *t, stint_piece_fn fn,
                      void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || t == NULL || fn == NULL)
        return err_null(err, "s, t, fn");
    if (t->result == NULL && t->result_bytes == 0 && t->locked != NULL)
        return err_set(err, STINT_AUTH, "task %.60s: %.150s", t->id, t->locked);
    if (t->result_bytes == 0) {
        const char *text = t->result != NULL ? t->result : "null";
        return fn(text, strlen(text), arg) != 0;
    }
    struct buf piece;
    group_name part;
    buf_init(&piece, LARGE_BYTES_MAX);
    parts_route(s, t->group_name, t->id, part);
    int rc = pieces_load(s, part, t->id, "", &piece, fn, arg, err);
    buf_close(&piece);
    return rc;
}
