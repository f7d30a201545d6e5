/* SPDX-License-Identifier: MIT */
#include "sessions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/client.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "names/key_text.h"
#include "names/task_name.h"
#include "redis/part.h"
#include "task/seal.h"
#include "text/json_text.h"
#include "text/time_text.h"

enum { VERDICT = 1, VALUE, STORED, EXPIRES, BLOCKER, IS_DECLARED };
enum { ROW = 5 }; /* the words of a key in a reply of the verb sessions */

static const char *word_of(const struct redisReply *r, size_t i)
{
    size_t len;
    return reply_str(r, i, &len);
}

static int names_check(const char *group, const char *limit, bool has_key,
                       struct stint_err *err)
{
    if (!task_group_is_valid(group, strlen(group)))
        return err_set(err, STINT_INVALID,
                       "that is not a valid name of a group");
    if (limit != nullptr && (!key_limit_is_valid(limit, strlen(limit)) ||
                             (strchr(limit, '/') != nullptr) != has_key))
        return err_set(err, STINT_INVALID, "name a session as %s",
                       has_key ? "NAME/KEY" : "NAME or NAME/KEY");
    return 0;
}

/* Calls a verb in the part of the key. `more` is NULL, or two arguments. */
static struct redisReply *key_call(stint *s, enum script_id verb,
                                   const char *group, const char *limit,
                                   const char *const *more,
                                   struct stint_err *err)
{
    char customer[KEY_STORED_CAP];
    group_name part;
    struct args a;
    if (names_check(group, limit, true, err) ||
        parts_refresh(s, group, err) < 0)
        return nullptr;
    parts_route(s, group, key_customer_encode(customer, strchr(limit, '/') + 1),
                part);
    args_init(&a);
    args_add_str(&a, limit);
    for (int i = 0; more != nullptr && i < 2; i++)
        args_add_str(&a, more[i]);
    struct redisReply *r = client_call(s, verb, part, &a, err);
    args_close(&a);
    if (r == nullptr || strcmp(word_of(r, VERDICT), "MOVED") != 0)
        return r;
    client_reply_free(r);
    err_set(err, STINT_STATE, "the group's parts have just changed: try again");
    return nullptr;
}

static json_t *time_json(int64_t ms)
{
    char text[TIME_TEXT_LEN];
    return ms > 0 ? json_string(time_text_write(ms, text)) : json_null();
}

/* The reply has the times of the key from its element `at` on. */
static json_t *key_json(const char *group, const char *limit, int64_t bytes,
                        const struct redisReply *r, size_t at)
{
    return json_pack("{s:s, s:s, s:I, s:o, s:o}", "session", limit,
                     "group_name", group, "bytes", (json_int_t)bytes,
                     "stored_time", time_json(reply_i64(r, at)), "expires_time",
                     time_json(reply_i64(r, at + 1)));
}

/* Returns the value as an object with "result" or "locked", or NULL. */
static json_t *value_open(const struct keyring *keys, const char *text)
{
    char why[KEYRING_WHY] = "the value is damaged";
    json_t *o = json_read(text, strlen(text), 0, nullptr);
    if (o != nullptr && seal_open(keys, "", o, why) == 0)
        return o;
    json_decref(o);
    return json_pack("{s:s}", "locked", why);
}

json_t *stint_private_session(stint *s, const char *group, const char *limit,
                              struct stint_err *err)
{
    ERR_OWN(err);
    struct redisReply *r =
        key_call(s, SCRIPT_SESSION, group, limit, nullptr, err);
    if (r == nullptr)
        return nullptr;
    const char *text = word_of(r, VALUE), *blocker = word_of(r, BLOCKER);
    json_t *o = key_json(group, limit, (int64_t)strlen(text), r, STORED);
    int rc = 0;
    if (*text == '\0' && reply_i64(r, IS_DECLARED) == 0)
        rc = err_set(err, STINT_NOT_FOUND, "group %.60s has no session %.*s",
                     group, (int)strcspn(limit, "/"), limit);
    else if (json_object_set_new(o, "blocked_by",
                                 *blocker ? json_string(blocker)
                                          : json_null()) ||
             (*text && json_object_update_new(o, value_open(nullptr, text))))
        rc = err_set(err, STINT_NOMEM, "out of memory");
    client_reply_free(r);
    if (rc == 0)
        return o;
    json_decref(o);
    return nullptr;
}

int stint_private_delete_session(stint *s, const char *group, const char *limit,
                                 struct stint_err *err)
{
    ERR_OWN(err);
    struct redisReply *r =
        key_call(s, SCRIPT_DELETE_SESSION, group, limit, nullptr, err);
    int rc = r == nullptr ? -1 : strcmp(word_of(r, VERDICT), "OK") == 0;
    client_reply_free(r);
    return rc;
}

/* Returns the stored text of a value, encrypted with the first key, or NULL. */
static char *value_seal(const struct keyring *keys, const char *limit,
                        const char *text, struct stint_err *err)
{
    json_t *o = value_open(keys, text), *sealed = nullptr;
    const char *locked = json_string_value(json_object_get(o, "locked"));
    char *plain = o != nullptr ? json_write(o, JSON_COMPACT) : nullptr;
    if (locked != nullptr)
        err_set(err, STINT_AUTH, "%s", locked);
    else if (plain != nullptr)
        sealed = seal_make(keys, "", limit, plain);
    char *out = sealed != nullptr ? json_write(sealed, JSON_COMPACT) : nullptr;
    if (out == nullptr && locked == nullptr)
        err_set(err, STINT_NOMEM, "out of memory");
    free(plain);
    json_decref(sealed);
    json_decref(o);
    return out;
}

int stint_private_seal_session(stint *s, const struct keyring *keys,
                               const char *group, const char *limit,
                               struct stint_err *err)
{
    ERR_OWN(err);
    struct redisReply *done = nullptr, *r = key_call(s, SCRIPT_SESSION, group,
                                                     limit, nullptr, err);
    if (r == nullptr)
        return -1;
    bool is_gone = *word_of(r, VALUE) == '\0';
    char *text =
        is_gone ? nullptr : value_seal(keys, limit, word_of(r, VALUE), err);
    if (text != nullptr) /* A task that stores meanwhile encrypts by itself. */
        done = key_call(s, SCRIPT_SEAL_SESSION, group, limit,
                        (const char *[]){word_of(r, STORED), text}, err);
    int rc = is_gone || done != nullptr ? 0 : -1;
    free(text);
    client_reply_free(done);
    client_reply_free(r);
    return rc;
}

/* ---- Listing ------------------------------------------------------------- */

static int rows_tell(const char *group, const struct redisReply *r,
                     session_fn fn, void *arg, struct stint_err *err)
{
    for (size_t i = 2; i + ROW <= reply_n(r); i += ROW) {
        json_t *o =
            key_json(group, word_of(r, i), reply_i64(r, i + 3), r, i + 1);
        int64_t key = reply_i64(r, i + 4);
        bool is_whole =
            o != nullptr &&
            (key == 0 ||
             json_object_set_new(o, "encryption_key", json_integer(key)) == 0);
        if (is_whole)
            fn(o, arg);
        json_decref(o);
        if (!is_whole)
            return err_set(err, STINT_NOMEM, "out of memory");
    }
    return 0;
}

/* A cursor is "PART.CURSOR", where the second half is that of the verb. */
int stint_private_sessions_page(stint *s, const char *group, const char *name,
                                char cursor[static SESSION_CURSOR_CAP],
                                session_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    char *dot;
    long k = strtol(cursor, &dot, 10);
    group_name part;
    struct args a;
    if (names_check(group, name, false, err) ||
        parts_refresh(s, group, err) < 0)
        return -1;
    if (*cursor != '\0' && (*dot != '.' || k < 0 || k >= parts_of(s, group)))
        return err_set(err, STINT_INVALID, "cursor: is not that of a page");
    part_name(part, group, (int)k);
    args_init(&a);
    args_add_str(&a, *cursor != '\0' ? dot + 1 : "0");
    if (name != nullptr)
        args_add_str(&a, name);
    struct redisReply *r = client_call(s, SCRIPT_SESSIONS, part, &a, err);
    args_close(&a);
    if (r == nullptr)
        return -1;
    k += strcmp(word_of(r, 1), "0") == 0;
    *cursor = '\0';
    if (k < parts_of(s, group))
        snprintf(cursor, SESSION_CURSOR_CAP, "%d.%.19s", (int)k, word_of(r, 1));
    int rc = rows_tell(group, r, fn, arg, err);
    client_reply_free(r);
    return rc;
}

struct listing {
    const char *name;
    session_fn fn;
    void *arg;
};

static int group_list(stint *s, const char *group, void *arg,
                      struct stint_err *err)
{
    const struct listing *l = arg;
    char cursor[SESSION_CURSOR_CAP] = "";
    do {
        if (stint_private_sessions_page(s, group, l->name, cursor, l->fn,
                                        l->arg, err))
            return -1;
    } while (*cursor != '\0');
    return 0;
}

int stint_private_sessions(stint *s, const char *group, const char *name,
                           session_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    return missing_each_group(s, group, group_list,
                              &(struct listing){name, fn, arg}, err);
}
