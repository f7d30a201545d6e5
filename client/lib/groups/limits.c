/* SPDX-License-Identifier: MIT */
/* Limits by key: lua/features/limits.lua has the rules. */
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/audit.h"
#include "handle/client.h"
#include "handle/parts.h"
#include "names/key_text.h"
#include "names/task_name.h"
#include "sized.h"
#include "task/limit_settings.h"

static int limit_check(const char *group, const char *limit,
                       struct stint_err *err)
{
    if (group == NULL || !task_group_is_valid(group, strlen(group)))
        return err_set(err, STINT_INVALID,
                       "that is not a valid name of a group");
    if (limit != NULL && !key_limit_is_valid(limit, strlen(limit)))
        return err_set(err, STINT_INVALID, "a limit is " LIMIT_TEXT_RULE);
    return 0;
}

/* Calls set_limit, and closes `a`. */
static int settings_send(stint *s, const char *group, struct args *a,
                         struct stint_err *err)
{
    int rc = client_register(s, group, err);
    struct redisReply *r =
        rc == 0 ? client_call(s, SCRIPT_SET_LIMIT, group, a, err) : NULL;
    args_close(a);
    client_reply_free(r);
    return r != NULL ? 0 : -1;
}

/* Returns the settings for the audit log, as users write them. */
static json_t *words_json(const struct limit_word *words, int n)
{
    json_t *o = json_object();
    for (int i = 0; i < n; i++) {
        const char *name = words[i].name;
        json_int_t value = strtoll(words[i].value, NULL, 10);
        bool is_time = strcmp(name, "per") == 0 || strcmp(name, "hold") == 0;
        json_object_set_new(o, name,
                            is_time ? json_real((double)value / 1000)
                            : strcmp(words[i].value, "0") == 0
                                ? json_string("none")
                                : json_integer(value));
    }
    return o;
}

int stint_set_limit(stint *s, const char *group, const char *limit,
                    const struct stint_limit_options *o, struct stint_err *err)
{
    ERR_OWN(err);
    struct stint_limit_options full = STINT_LIMIT_OPTIONS_INIT;
    struct args a;
    if (s == NULL || limit == NULL)
        return err_null(err, "s, limit");
    if (o != NULL && sized_read(&full, o, "stint_limit_options", err))
        return -1;
    if (limit_check(group, limit, err))
        return -1;
    if (!(full.per_s <= 1e9 && full.hold_s <= 1e9))
        return err_set(err, STINT_INVALID,
                       "per_s and hold_s must be at most 31 days");
    /* In the struct of 0.3.0, which ends before `weight`, 0 lifts a setting. */
    bool is_old =
        o != NULL && o->size <= offsetof(struct stint_limit_options, weight);
    struct limit_word words[LIMIT_WORDS_MAX];
    int n = limit_settings_write(&full, words);
    args_init(&a);
    args_add_str(&a, limit);
    for (int i = 0; i < n; i++) {
        args_add_str(&a, words[i].name);
        args_add_str(&a, is_old && strcmp(words[i].value, "zero") == 0
                             ? "none"
                             : words[i].value);
    }
    return audit_change(s, settings_send(s, group, &a, err),
                        (struct audited){n > 0 ? "change" : "delete", "limits",
                                         limit, group,
                                         .details = words_json(words, n)});
}

static int pause_set(stint *s, const char *group, const char *limit,
                     int is_paused, struct stint_err *err)
{
    struct args a;
    if (s == NULL || limit == NULL)
        return err_null(err, "s, limit");
    if (limit_check(group, limit, err))
        return -1;
    args_init(&a);
    args_add_str(&a, limit);
    args_add_str(&a, "paused");
    args_add_i64(&a, is_paused);
    return audit_change(s, settings_send(s, group, &a, err),
                        (struct audited){is_paused ? "pause" : "resume",
                                         "limits", limit, .part = group});
}

int stint_pause_limit(stint *s, const char *group, const char *limit,
                      struct stint_err *err)
{
    ERR_OWN(err);
    return pause_set(s, group, limit, 1, err);
}

int stint_resume_limit(stint *s, const char *group, const char *limit,
                       struct stint_err *err)
{
    ERR_OWN(err);
    return pause_set(s, group, limit, 0, err);
}

/* ---- What is set, and who waits ------------------------------------------- */

/* Returns the named value from a text such as "running=5 rate=100 per=60000",
 * or -1 if it is missing. A stored 0 means no restriction. */
static int64_t value_of(const char *text, const char *name)
{
    size_t len = strlen(name);
    for (; *text != '\0'; text += strcspn(text, " "), text += *text == ' ')
        if (strncmp(text, name, len) == 0 && text[len] == '=')
            return text[len + 1] == '0' ? STINT_LIMIT_NONE
                                        : strtoll(text + len + 1, NULL, 10);
    return -1;
}

/* Passes the limits in a reply of limits.lua to fn. Returns fn's last
 * result. */
static int limits_tell(const struct redisReply *r, stint_limit_fn fn, void *arg)
{
    size_t len;
    int rc = 0;
    for (size_t i = 2; rc == 0 && i + 5 < reply_n(r); i += 6) {
        const char *set = reply_str(r, i + 1, &len);
        int64_t per_ms = value_of(set, "per"), held_ms = value_of(set, "held");
        int64_t n_running = reply_i64(r, i + 3);
        struct stint_limit t = {
            .name = reply_str(r, i, &len),
            .running = value_of(set, "running"),
            .rate = value_of(set, "rate"),
            .per_s = per_ms < 0 ? -1 : (double)per_ms / 1000,
            .burst = value_of(set, "burst"),
            .waiting = value_of(set, "waiting"),
            .n_running = n_running,
            .n_waiting = reply_i64(r, i + 4),
            .n_ready = reply_i64(r, i + 2) - n_running,
            .n_started = reply_i64(r, i + 5),
            .is_paused = value_of(set, "paused") > 0,
            .weight = value_of(set, "weight"),
            .held_s = held_ms < 0 ? 0 : (double)held_ms / 1000};
        rc = fn(&t, arg);
    }
    return rc;
}

int stint_limits(stint *s, const char *group, const char *limit,
                 stint_limit_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    char cursor[24] = "0";
    int is_done = 0;
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    if (limit_check(group, limit, err))
        return -1;
    while (!is_done) {
        struct args a;
        size_t len;
        args_init(&a);
        args_add_str(&a, cursor);
        if (limit != NULL)
            args_add_str(&a, limit);
        struct redisReply *r = client_call(s, SCRIPT_LIMITS, group, &a, err);
        args_close(&a);
        if (r == NULL)
            return -1;
        snprintf(cursor, sizeof(cursor), "%s", reply_str(r, 1, &len));
        is_done = limits_tell(r, fn, arg) != 0 || strcmp(cursor, "0") == 0;
        client_reply_free(r);
    }
    return 0;
}
