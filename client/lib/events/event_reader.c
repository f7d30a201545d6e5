/* SPDX-License-Identifier: MIT */
/* Where a reader of events is. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "handle/client.h"

#define AT_LEN_MAX 256

static struct redisReply *reader_call(stint *s, const char *name,
                                      const char *who, int64_t lease_ms,
                                      const char *at, struct stint_err *err)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, name);
    args_add_str(&a, who);
    args_add_i64(&a, lease_ms);
    args_add_str(&a, at != NULL ? at : "");
    struct redisReply *r = client_call(s, SCRIPT_FLEET_READER, NULL, &a, err);
    args_close(&a);
    return r;
}

/* Copies the position and frees the reply. Returns whether the lease is held. */
static int reader_take(struct redisReply *r, char *to, size_t cap)
{
    size_t len;
    if (r == NULL)
        return -1;
    int held = strcmp(reply_str(r, 1, &len), "HELD") == 0;
    snprintf(to, cap, "%s", reply_str(r, 2, &len));
    client_reply_free(r);
    return held;
}

int stint_event_reader(stint *s, const char *name, const char *who,
                       int64_t lease_ms, const char *at,
                       char cursor[STINT_CURSOR_LEN + 1], struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || name == NULL || who == NULL || cursor == NULL)
        return err_null(err, "s, name, who, cursor");
    if (at != NULL && strlen(at) > AT_LEN_MAX)
        return err_set(err, STINT_INVALID, "at: is too long for a cursor");
    return reader_take(reader_call(s, name, who, lease_ms, at, err), cursor,
                       STINT_CURSOR_LEN + 1);
}

int stint_reader_notes(stint *s, const char *name, const char *who,
                       int64_t lease_ms, const char *at,
                       char notes[STINT_NOTES_LEN + 1], int64_t *now_ms,
                       struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || name == NULL || who == NULL || notes == NULL)
        return err_null(err, "s, name, who, notes");
    struct redisReply *r = reader_call(s, name, who, lease_ms, at, err);
    if (r != NULL && now_ms != NULL)
        *now_ms = reply_i64(r, 0) / 1000;
    return reader_take(r, notes, STINT_NOTES_LEN + 1);
}
