/* SPDX-License-Identifier: MIT */
/* Changes the settings of a group. A change is made in part 0, whose settings
 * are the valid ones, and is then copied to the other parts. After copying, the
 * client reads part 0 again. So the last change wins in all parts, even if
 * several clients make changes at once.
 *
 * A client that changes the number of parts gives the new parts the settings
 * before they open (regroup.c). A call that has failed halfway may be
 * repeated. */
#include "settings.h"

#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/audit.h"
#include "handle/parts.h"
#include "redis/part.h"
#include "stand_back.h"
#include "task/task.h"

#define SPREAD_TRIES 20 /* how often it copies while others make changes */
/* The timeout for each further part, once one part could not be reached. */
#define MISSING_MS 500

/* Calls set_parts with `verb`. `text` has the settings that the part is to take
 * over. */
static struct redisReply *settings_call(struct stint *s, const char *base,
                                        const char *verb, const char *text,
                                        struct stint_err *err)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, verb);
    /* The next three arguments matter only for "close" and "open". */
    args_add_str(&a, "-");
    args_add_str(&a, "1");
    args_add_str(&a, "1");
    args_add_str(&a, text);
    struct redisReply *r = client_call(s, SCRIPT_SET_PARTS, base, &a, err);
    args_close(&a);
    return r;
}

int settings_see(struct stint *s, const char *group,
                 char text[static SETTINGS_CAP], struct stint_err *err)
{
    size_t len;
    struct redisReply *r = settings_call(s, group, "settings", "", err);
    if (r == NULL)
        return -1;
    int news = parts_learn(s, group, (int)reply_i64(r, 2), 1);
    const char *set = reply_str(r, 8, &len);
    int rc = news < 0 ? err_set(err, STINT_NOMEM, "out of memory") : 0;
    if (rc == 0 && len >= SETTINGS_CAP)
        rc = err_set(err, STINT_PROTOCOL,
                     "the settings of group %.60s cannot "
                     "be read",
                     group);
    if (rc == 0)
        memcpy(text, set, len + 1);
    client_reply_free(r);
    return rc;
}

int settings_give(struct stint *s, const char *group, int part,
                  const char *text, struct stint_err *err)
{
    group_name base;
    part_name(base, group, part);
    struct redisReply *r = settings_call(s, base, "take", text, err);
    client_reply_free(r);
    return r != NULL ? 0 : -1;
}

/* In a cluster some parts may be away. The others must not wait for them. */
static int settings_give_all(struct stint *s, const char *group,
                             const char *text, struct stint_err *err)
{
    int64_t timeout_ms = s->timeout_ms;
    int rc = 0;
    for (int k = 1; k < parts_of(s, group); k++) {
        struct stint_err why = {0};
        if (settings_give(s, group, k, text, &why) == 0)
            continue;
        /* The first error stays. */
        rc = err_set(err, why.code, "%s", why.text);
        if (!store_is_cluster(s->store) || !client_may_retry(why.code))
            break;
        if (s->timeout_ms > MISSING_MS)
            s->timeout_ms = MISSING_MS;
    }
    s->timeout_ms = timeout_ms;
    return rc;
}

int settings_spread(struct stint *s, const char *group, struct stint_err *err)
{
    char text[SETTINGS_CAP], after[SETTINGS_CAP];
    int rc = settings_see(s, group, after, err);
    for (int i = 0; rc == 0 && i < SPREAD_TRIES; i++) {
        int parts = parts_of(s, group);
        memcpy(text, after, sizeof(text));
        if (parts == 1)
            return 0;
        rc = settings_give_all(s, group, text, err);
        if (rc == 0)
            rc = settings_see(s, group, after, err);
        if (strcmp(text, after) == 0 && parts_of(s, group) == parts)
            break;
    }
    return rc;
}

/* ---- Changing them --------------------------------------------------------- */

/* Calls a script on one part, and drops the reply. */
static int part_tell(struct stint *s, enum script_id script, const char *group,
                     int part, const struct args *args, struct stint_err *err)
{
    group_name base;
    part_name(base, group, part);
    struct redisReply *r = client_call(s, script, base, args, err);
    client_reply_free(r);
    return r != NULL ? 0 : -1;
}

static int group_check(struct stint *s, const char *group,
                       struct stint_err *err)
{
    if (group == NULL || !task_group_is_valid(group, strlen(group)))
        return err_set(err, STINT_INVALID,
                       "that is not a valid name of a group");
    return parts_refresh(s, group, err) < 0 ? -1 : 0;
}

static int pause_change(struct stint *s, enum script_id script,
                        const char *group, int is_new, struct stint_err *err)
{
    struct args a;
    args_init(&a);
    if (is_new)
        args_add_i64(&a, 1);
    int rc = group_check(s, group, err) ||
             part_tell(s, script, group, 0, &a, err) ||
             client_register(s, group, err) || settings_spread(s, group, err);
    args_close(&a);
    return audit_change(
        s, rc ? -1 : 0,
        (struct audited){script == SCRIPT_PAUSE_GROUP ? "pause" : "resume",
                         "groups", .name = group});
}

int stint_pause_group(stint *s, const char *group, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    return pause_change(s, SCRIPT_PAUSE_GROUP, group, 0, err);
}

int stint_pause_new_group(stint *s, const char *group, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    return pause_change(s, SCRIPT_PAUSE_GROUP, group, 1, err);
}

int stint_resume_group(stint *s, const char *group, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    return pause_change(s, SCRIPT_RESUME_GROUP, group, 0, err);
}

int stint_keep_events(stint *s, const char *group, int64_t keep,
                      struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    struct args a;
    args_init(&a);
    args_add_i64(&a, keep);
    int rc = group_check(s, group, err) ||
             part_tell(s, SCRIPT_KEEP_EVENTS, group, 0, &a, err) ||
             client_register(s, group, err) || settings_spread(s, group, err);
    /* The other parts also drop their surplus events at once. */
    for (int k = 1; rc == 0 && k < parts_of(s, group); k++)
        rc = part_tell(s, SCRIPT_KEEP_EVENTS, group, k, &a, err);
    args_close(&a);
    return audit_change(
        s, rc ? -1 : 0,
        (struct audited){"events", "groups", group,
                         .details =
                             json_pack("{s:I}", "keep", (json_int_t)keep)});
}

int stint_set_retention(stint *s, const char *group, int64_t seconds,
                        struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    struct args a;
    args_init(&a);
    args_add_i64(&a, seconds);
    int rc = group_check(s, group, err) ||
             part_tell(s, SCRIPT_SET_RETENTION, group, 0, &a, err) ||
             client_register(s, group, err) || settings_spread(s, group, err);
    args_close(&a);
    return audit_change(
        s, rc ? -1 : 0,
        (struct audited){
            "retention", "groups", group,
            .details = json_pack("{s:I}", "seconds", (json_int_t)seconds)});
}

int stint_retention(stint *s, const char *group, int64_t *seconds,
                    struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || seconds == NULL)
        return err_null(err, "s, seconds");
    static const char mark[] = "retention=";
    char text[SETTINGS_CAP];
    if (group_check(s, group, err) || settings_see(s, group, text, err))
        return -1;
    const char *at = strstr(text, mark);
    *seconds = at != NULL ? strtoll(at + sizeof(mark) - 1, NULL, 10) : 0;
    return 0;
}

int stint_private_set_stand_back(stint *s, const char *group, bool is_on,
                                 struct stint_err *err)
{
    ERR_OWN(err);
    struct args a;
    args_init(&a);
    args_add_i64(&a, is_on);
    int rc = group_check(s, group, err) ||
             part_tell(s, SCRIPT_SET_STAND_BACK, group, 0, &a, err) ||
             client_register(s, group, err) || settings_spread(s, group, err);
    args_close(&a);
    return rc ? -1 : 0;
}

int stint_private_stand_back(stint *s, const char *group, bool *is_on,
                             struct stint_err *err)
{
    ERR_OWN(err);
    char text[SETTINGS_CAP];
    if (group_check(s, group, err) || settings_see(s, group, text, err))
        return -1;
    *is_on = strstr(text, "standback=0") == NULL;
    return 0;
}

int stint_set_breaker(stint *s, const char *group, int64_t failures,
                      double window_s, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    /* The script checks the exact bounds. */
    int fits = window_s > 0 && window_s < 1e9;
    struct args a;
    args_init(&a);
    args_add_i64(&a, failures);
    args_add_i64(&a, fits ? (int64_t)(window_s * 1000 + 0.5) : 0);
    int rc = group_check(s, group, err) ||
             part_tell(s, SCRIPT_SET_BREAKER, group, 0, &a, err) ||
             client_register(s, group, err) || settings_spread(s, group, err);
    args_close(&a);
    return audit_change(
        s, rc ? -1 : 0,
        (struct audited){"breaker", "groups", group,
                         .details = json_pack("{s:I, s:f}", "failures",
                                              (json_int_t)failures, "window",
                                              window_s)});
}

int stint_close_breaker(stint *s, const char *group, const char *function,
                        struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || function == NULL)
        return err_null(err, "s, function");
    if (!task_name_is_valid(function, strlen(function)))
        return err_set(err, STINT_INVALID,
                       "that is not a valid name of a function");
    struct args a;
    args_init(&a);
    args_add_str(&a, function);
    int rc = group_check(s, group, err);
    for (int k = 0; rc == 0 && k < parts_of(s, group); k++)
        rc = part_tell(s, SCRIPT_CLOSE_BREAKER, group, k, &a, err);
    args_close(&a);
    return audit_change(
        s, rc,
        (struct audited){"close-breaker", "groups", group,
                         .details = json_pack("{s:s}", "function", function)});
}
