/* SPDX-License-Identifier: MIT */
/* stint_backlog: adds up what the verb backlog says of each part of a group. */
#include "backlog.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "names/key_text.h"
#include "redis/part.h"

enum { ROW = 6, ROWS_MAX = 1000 };

/* The reasons, in the order in which they are shown. */
static const char *const reasons[] = {"worker",  "paused", "function",
                                      "breaker", "limit",  "parent"};
enum { REASONS = sizeof(reasons) / sizeof(*reasons) };

struct row {
    size_t reason;
    char name[LIMIT_TEXT_CAP];
    char function[STINT_NAME_LEN + 1];
    struct stint_late pub;
};

struct backlog {
    struct row *rows; /* the rows of one group */
    size_t n, cap;
    int wants_held;
    int64_t any_wait_ms; /* see backlog_all */
    stint_late_fn fn;
    void *arg;
};

/* Finds the row, or adds it. Returns 0 and no row for a reason of a later
 * version, and for a name beyond ROWS_MAX. Returns -1 without memory. */
static int row_find(struct backlog *b, const char *word, const char *name,
                    struct row **found)
{
    size_t reason = 0;
    while (reason < REASONS && strcmp(reasons[reason], word) != 0)
        reason++;
    *found = NULL;
    for (size_t i = 0; i < b->n && *found == NULL; i++)
        if (b->rows[i].reason == reason && strcmp(b->rows[i].name, name) == 0)
            *found = &b->rows[i];
    if (*found != NULL || reason == REASONS ||
        (b->n >= ROWS_MAX && *name != '\0'))
        return 0;
    if (ARRAY_RESERVE(&b->rows, &b->cap, b->n + 1))
        return -1;
    struct row *row = *found = &b->rows[b->n++];
    *row = (struct row){reason, .pub = {sizeof(row->pub), .is_complete = 1}};
    snprintf(row->name, sizeof(row->name), "%s", name);
    return 0;
}

/* Takes "FUNCTION LIMIT", which follows the row of that limit. */
static void function_note(struct backlog *b, const char *text)
{
    int len = (int)strcspn(text, " ");
    for (size_t i = 0; i < b->n && text[len] != '\0'; i++) {
        struct row *row = &b->rows[i];
        if (strcmp(reasons[row->reason], "limit") == 0 &&
            strcmp(row->name, text + len + 1) == 0)
            snprintf(row->function, sizeof(row->function), "%.*s", len, text);
    }
}

/* Takes a function from which a worker stands back, after the rows that it has. */
static void standing_note(struct backlog *b, const char *function)
{
    for (size_t i = 0; i < b->n; i++) {
        struct row *row = &b->rows[i];
        if (strcmp(reasons[row->reason], "limit") != 0 &&
            strcmp(row->name, function) == 0)
            row->pub.has_standing_back = 1;
    }
}

static int part_add(stint *s, struct backlog *b, const char *part,
                    struct stint_err *err)
{
    struct args a;
    size_t len;
    int rc = 0;
    args_init(&a);
    args_add_str(&a, b->wants_held ? "1" : "0");
    args_add_str(&a, b->wants_held ? "0" : "1");
    struct redisReply *r = client_call(s, SCRIPT_BACKLOG, part, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    for (size_t i = 1; i + ROW <= reply_n(r) && rc == 0; i += ROW) {
        struct row *row;
        if (strcmp(reply_str(r, i, &len), "mostly") == 0)
            function_note(b, reply_str(r, i + 1, &len));
        if (strcmp(reply_str(r, i, &len), "back") == 0)
            standing_note(b, reply_str(r, i + 1, &len));
        if (strcmp(reply_str(r, i, &len), "any") == 0 &&
            reply_i64(r, i + 3) > b->any_wait_ms)
            b->any_wait_ms = reply_i64(r, i + 3);
        rc =
            row_find(b, reply_str(r, i, &len), reply_str(r, i + 1, &len), &row);
        if (row == NULL)
            continue;
        row->pub.tasks += reply_i64(r, i + 2);
        if (reply_i64(r, i + 3) > row->pub.wait_ms)
            row->pub.wait_ms = reply_i64(r, i + 3);
        if (reply_i64(r, i + 4) > row->pub.age_ms)
            row->pub.age_ms = reply_i64(r, i + 4);
        row->pub.is_complete &= reply_i64(r, i + 5) != 0;
    }
    client_reply_free(r);
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

static int row_compare(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    if (x->reason != y->reason)
        return x->reason < y->reason ? -1 : 1;
    if (*x->name && *y->name && x->pub.tasks != y->pub.tasks)
        return x->pub.tasks > y->pub.tasks ? -1 : 1;
    return strcmp(x->name, y->name);
}

/* Returns 1 if fn wants no more. */
static int group_tell(stint *s, const char *group, struct backlog *b,
                      struct stint_err *err)
{
    b->n = 0;
    for (int k = 0; k < parts_of(s, group); k++) {
        group_name part;
        part_name(part, group, k);
        if (part_add(s, b, part, err))
            return -1;
    }
    if (b->n > 1)
        qsort(b->rows, b->n, sizeof(*b->rows), row_compare);
    for (size_t i = 0; i < b->n; i++) {
        struct row *row = &b->rows[i];
        row->pub.group_name = group;
        row->pub.reason = reasons[row->reason];
        row->pub.name = row->name;
        row->pub.function = row->function;
        if (b->fn(&row->pub, b->arg) != 0)
            return 1;
    }
    return 0;
}

int backlog_held(stint *s, const char *group, stint_late_fn fn, void *arg,
                 struct stint_err *err)
{
    struct backlog b = {.wants_held = 1, .fn = fn, .arg = arg};
    int rc = group_tell(s, group, &b, err);
    free(b.rows);
    return rc < 0 ? -1 : 0;
}

int backlog_all(stint *s, const char *group, stint_late_fn fn, void *arg,
                int64_t *any_wait_ms, struct stint_err *err)
{
    struct backlog b = {.fn = fn, .arg = arg};
    int rc = group_tell(s, group, &b, err);
    *any_wait_ms = b.any_wait_ms;
    free(b.rows);
    return rc < 0 ? -1 : 0;
}

static int name_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

int stint_backlog(stint *s, const char *group, stint_late_fn fn, void *arg,
                  struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct backlog b = {.fn = fn, .arg = arg};
    struct missing m;
    size_t n = 0;
    int rc = 0;
    group_name *groups = client_groups_wanted(s, group, &n, err);
    if (groups == NULL)
        return -1;
    qsort(groups, n, sizeof(*groups), name_compare);
    missing_init(&m, s, group == NULL);
    for (size_t i = 0; i < n && rc == 0; i++)
        rc =
            missing_note(&m, groups[i], group_tell(s, groups[i], &b, err), err);
    free(groups);
    free(b.rows);
    return missing_end(&m, rc < 0 ? -1 : 0, err);
}
