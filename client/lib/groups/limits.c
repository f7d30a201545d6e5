/* SPDX-License-Identifier: MIT */
/* Limits by key: lua/features/limits/limits.lua has the rules. */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "handle/audit.h"
#include "handle/client.h"
#include "handle/parts.h"
#include "limit_origin.h"
#include "names/key_text.h"
#include "names/task_name.h"
#include "redis/part.h"
#include "settings.h"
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

/* Writes the name of the part that has the original settings of the limit. */
static void limit_route(const stint *s, const char *group, const char *limit,
                        group_name part)
{
    char customer[KEY_STORED_CAP];
    const char *slash = strchr(limit, '/');
    if (slash != NULL)
        parts_route(s, group, key_customer_encode(customer, slash + 1), part);
    else
        part_name(part, group, 0);
}

/* Calls set_limit, and closes `a`. */
static int part_set(stint *s, const char *part, struct args *a,
                    struct stint_err *err)
{
    struct redisReply *r = client_call(s, SCRIPT_SET_LIMIT, part, a, err);
    args_close(a);
    client_reply_free(r);
    return r != NULL ? 0 : -1;
}

/* Lets all parts know the NAME of NAME/KEY, so that its other keys may start. */
static int name_spread(stint *s, const char *group, const char *limit,
                       struct stint_err *err)
{
    char text[SETTINGS_CAP], word[STINT_NAME_LEN + 3];
    int len = (int)strcspn(limit, "/");
    struct args a;
    if (settings_see(s, group, text, err))
        return -1;
    snprintf(word, sizeof(word), " %.*s(", len, limit);
    if (strstr(text, word) != NULL)
        return 0;
    args_init(&a);
    args_add(&a, limit, (size_t)len);
    args_add_str(&a, "hold");
    args_add_str(&a, "");
    return part_set(s, group, &a, err) ? -1 : settings_spread(s, group, err);
}

/* Sets the limit in all parts that need it, and closes `a`. */
static int settings_send(stint *s, const char *group, const char *limit,
                         struct args *a, struct stint_err *err)
{
    group_name part;
    if (parts_refresh(s, group, err) < 0 || client_register(s, group, err)) {
        args_close(a);
        return -1;
    }
    limit_route(s, group, limit, part);
    if (part_set(s, part, a, err))
        return -1;
    if (parts_of(s, group) == 1)
        return 0;
    return strchr(limit, '/') != NULL ? name_spread(s, group, limit, err)
                                      : settings_spread(s, group, err);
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
    struct limit_word words[LIMIT_WORDS_MAX];
    int n = limit_settings_write(&full, words);
    args_init(&a);
    args_add_str(&a, limit);
    for (int i = 0; i < n; i++) {
        args_add_str(&a, words[i].name);
        args_add_str(&a, words[i].value);
    }
    return audit_change(s, settings_send(s, group, limit, &a, err),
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
    return audit_change(s, settings_send(s, group, limit, &a, err),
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

/* What the parts other than part 0 count for a NAME. */
struct name_sum {
    char name[STINT_NAME_LEN + 1];
    int part; /* the last that was added, since pages may overlap */
    int64_t n_running, n_waiting, n_ready, n_started;
};

struct listing {
    stint_limit_fn fn;
    void *arg;
    int part;              /* the one that is being read; part 0 comes last */
    struct name_sum *sums; /* owned */
    size_t n, cap;
};

static struct name_sum *sum_find(const struct listing *l, const char *name)
{
    for (size_t i = 0; i < l->n; i++)
        if (strcmp(l->sums[i].name, name) == 0)
            return &l->sums[i];
    return NULL;
}

/* Passes a limit to the caller, or adds it to the sum of its NAME. Returns 1 if
 * the caller wants no more, and -1 without memory. */
static int limit_tell(struct listing *l, struct stint_limit *t)
{
    struct name_sum *sum = sum_find(l, t->name);
    if (l->part == 0 && sum != NULL) {
        t->n_running += sum->n_running;
        t->n_waiting += sum->n_waiting;
        t->n_ready += sum->n_ready;
        t->n_started += sum->n_started;
    }
    if (l->part == 0 || strchr(t->name, '/') != NULL)
        return l->fn(t, l->arg) != 0;
    if (sum == NULL) {
        if (ARRAY_RESERVE(&l->sums, &l->cap, l->n + 1))
            return -1;
        sum = &l->sums[l->n++];
        *sum = (struct name_sum){0};
        snprintf(sum->name, sizeof(sum->name), "%s", t->name);
    }
    if (sum->part != l->part) {
        sum->part = l->part;
        sum->n_running += t->n_running;
        sum->n_waiting += t->n_waiting;
        sum->n_ready += t->n_ready;
        sum->n_started += t->n_started;
    }
    return 0;
}

/* Takes the limits in a reply of limits.lua. Returns what limit_tell does. */
static int limits_tell(struct listing *l, const struct redisReply *r)
{
    size_t len;
    int rc = 0;
    for (size_t i = 2; rc == 0 && i + 5 < reply_n(r); i += 6) {
        const char *set = reply_str(r, i + 1, &len);
        int64_t per_ms = value_of(set, "per"), held_ms = value_of(set, "held");
        int64_t own_ms = value_of(set, "own"), n_running = reply_i64(r, i + 3);
        if (own_ms == -1)
            own_ms = held_ms;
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
            .held_s = held_ms < 0 ? 0 : (double)held_ms / 1000,
            .held_until_ms = own_ms < 0 ? 0 : reply_i64(r, 0) / 1000 + own_ms};
        rc = limit_tell(l, &t);
    }
    return rc;
}

/* Returns 1 if the caller wants no more. */
static int part_list(stint *s, const char *part, const char *limit,
                     struct listing *l, struct stint_err *err)
{
    char cursor[24] = "0";
    int rc;
    do {
        struct args a;
        size_t len;
        args_init(&a);
        args_add_str(&a, cursor);
        if (limit != NULL)
            args_add_str(&a, limit);
        struct redisReply *r = client_call(s, SCRIPT_LIMITS, part, &a, err);
        args_close(&a);
        if (r == NULL)
            return -1;
        snprintf(cursor, sizeof(cursor), "%s", reply_str(r, 1, &len));
        rc = limits_tell(l, r);
        client_reply_free(r);
    } while (rc == 0 && strcmp(cursor, "0") != 0);
    return rc < 0 ? err_set(err, STINT_NOMEM, "out of memory") : rc;
}

int stint_limits(stint *s, const char *group, const char *limit,
                 stint_limit_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    struct listing l = {.fn = fn, .arg = arg};
    group_name part;
    int rc = 0;
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    if (limit_check(group, limit, err) || parts_refresh(s, group, err) < 0)
        return -1;
    if (limit != NULL && strchr(limit, '/') != NULL) {
        limit_route(s, group, limit, part);
        return part_list(s, part, limit, &l, err) < 0 ? -1 : 0;
    }
    for (l.part = parts_of(s, group) - 1; rc == 0 && l.part >= 0; l.part--) {
        part_name(part, group, l.part);
        rc = part_list(s, part, limit, &l, err);
    }
    free(l.sums);
    return rc < 0 ? -1 : 0;
}

int stint_private_limit_origin(stint *s, const char *group, const char *limit,
                               struct limit_origin *origin,
                               struct stint_err *err)
{
    ERR_OWN(err);
    group_name part;
    struct args a;
    if (s == NULL || limit == NULL || origin == NULL)
        return err_null(err, "s, limit, origin");
    if (limit_check(group, limit, err) || parts_refresh(s, group, err) < 0)
        return -1;
    limit_route(s, group, limit, part);
    args_init(&a);
    args_add_str(&a, "origin");
    args_add_str(&a, limit);
    struct redisReply *r = client_call(s, SCRIPT_LIMITS, part, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    *origin = (struct limit_origin){.is_declared = reply_i64(r, 2) == 1,
                                    .has_own_hold = reply_i64(r, 3) == 1,
                                    .is_name_held = reply_i64(r, 4) == 1,
                                    .is_session = reply_i64(r, 5) == 1};
    client_reply_free(r);
    return 0;
}
