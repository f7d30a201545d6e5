/* SPDX-License-Identifier: MIT */
/* Searches for tasks in bounded steps. It goes through the groups in the order
 * of their names, and through each group part by part. Redis leaves out the
 * tasks that certainly do not fit, and the client decides about the rest. In a
 * listing the ended tasks come last: see search_ended.c. */
#include "search.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "names/key_text.h"
#include "redis/part.h"
#include "sized.h"
#include "status.h"

#define STEP 150 /* tasks that Redis looks at in a call: about 1 ms */
/* the same if ids or records alone decide most cases */
#define STEP_IDS       500
#define SCAN_SCHEDULED 100000 /* Schedules are few, and cheap to recognize. */
#define SCAN           2000
/* The length of an id from task_id_make. Nobody types half of one by chance. */
#define ID_MADE_LEN 26

/* ---- The cursor ------------------------------------------------------------ */

/* Reads a cursor such as "main~3,…". Returns -1 if it is not one of ours. */
static int cursor_read(const char *cursor, group_name group, int *part,
                       char rest[static SEARCH_CURSOR_CAP])
{
    static const char known[] = "abcdefghijklmnopqrstuvwxyz"
                                "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "_.:/~@,+-!%";
    size_t len = strlen(cursor), name = strcspn(cursor, ",");
    if (len >= SEARCH_CURSOR_CAP || strspn(cursor, known) != len ||
        name > STINT_NAME_LEN || cursor[name] != ',')
        return -1;
    snprintf(group, sizeof(group_name), "%.*s", (int)name, cursor);
    const char *number = strchr(group, '~');
    *part = number != NULL ? (int)strtol(number + 1, NULL, 10) : 0;
    group[part_group_len(group)] = '\0';
    if (*part < 0 || !task_group_is_valid(group, strlen(group)))
        return -1;
    snprintf(rest, SEARCH_CURSOR_CAP, "%s", cursor + name + 1);
    if (*rest == '\0')
        return 0;
    const char *at = rest + strspn(rest, "0123456789");
    const char *sub = *at == ',' && at > rest ? strchr(at + 1, ',') : NULL;
    if (sub == NULL)
        return -1;
    at = sub + 1 + strspn(sub + 1, "0123456789.e+-");
    return *at == ',' && strchr(at + 1, ',') == NULL ? 0 : -1;
}

static void cursor_set(struct search *q, const char *part, const char *rest)
{
    snprintf(q->cursor, sizeof(q->cursor), "%.*s,%.*s", STINT_NAME_LEN, part,
             SEARCH_CURSOR_CAP - STINT_NAME_LEN - 2, rest);
}

/* ---- Tasks ------------------------------------------------------------------ */

/* Checks whether a task fits, and passes it on if so. Element i of the reply is
 * its record, followed by the task, its due time and its outcome. Returns -1
 * without memory. */
static int search_meet(struct search *q, const char *part, const char *id,
                       const struct redisReply *r, size_t i)
{
    struct status_box b = {0};
    struct task_state st;
    size_t len;
    int fits = -1;
    if (status_fill(&b, &st, part, id, r, i) == 0) {
        const char *outcome = reply_str(r, i + 3, &len);
        b.pub.reason = status_reason(&b, &st, reply_i64(r, 0) / 1000);
        status_error(&b, outcome, len);
        fits = b.failed ? -1
               : q->is_marked && q->is_marked(&st, q->arg)
                   ? 1
                   : search_fits(&q->f, &b.pub, &st, reply_i64(r, 0) / 1000);
    }
    if (fits == 1) {
        q->st = &st;
        q->record = reply_str(r, i, &len);
        q->now_ms = reply_i64(r, 0) / 1000;
        q->stopped = q->fn(&b.pub, q->arg) != 0;
        q->n++;
        q->stopped |= q->o.limit != 0 && q->n >= q->o.limit;
    }
    status_box_clear(&b);
    return fits;
}

int search_show(struct search *q, const char *part, const struct redisReply *r,
                size_t i, struct stint_err *err)
{
    size_t len;
    if (search_meet(q, part, reply_str(r, i, &len), r, i + 1) < 0)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (q->stopped)
        cursor_set(q, part, reply_str(r, i + SEARCH_ROW - 1, &len));
    return 0;
}

int search_is_spent(struct search *q, const char *part, const char *rest)
{
    if (q->scanned < q->o.scan)
        return 0;
    cursor_set(q, part, rest);
    q->stopped = 1;
    return 1;
}

static void time_add(struct args *a, int64_t ms)
{
    if (ms >= 0)
        args_add_i64(a, ms);
    else
        args_add_str(a, "");
}

enum { WORD_CAP = STINT_NAME_LEN + 3 };

/* Adds a JSON string that the task must contain, unless the word is "". `end`
 * is the closing quote, or "" if the string only has to begin with the word. */
static void word_add(struct args *a, char text[static WORD_CAP],
                     const char *word, const char *end)
{
    int n = snprintf(text, WORD_CAP, "\"%s%s", word, end);
    for (int i = 0; i < n; i++)
        if (text[i] >= 'A' && text[i] <= 'Z')
            text[i] = (char)(text[i] - 'A' + 'a');
    if (*word)
        args_add_str(a, text);
}

struct redisReply *search_call(struct search *q, const char *part,
                               const char *rest, uint64_t most,
                               struct stint_err *err)
{
    const struct search_filter *f = &q->f;
    char tag[WORD_CAP], batch[WORD_CAP], limit[WORD_CAP];
    char states[sizeof(f->states) + sizeof(f->kinds) + 96 + KEY_STORED_CAP];
    char stored[KEY_STORED_CAP], plain[STINT_NAME_LEN + 1];
    /* JSON may spell the rest of the limit's key in several ways. */
    snprintf(plain, sizeof(plain), "%.*s",
             (int)strcspn(key_limit_encode(stored, f->limit), "%"), f->limit);
    int has_line =
        !strcmp(f->waits_for, "LIMIT") && strchr(f->limit, '/') != NULL;
    struct args a;
    uint64_t step = *f->id || f->scheduled ? STEP_IDS : STEP;
    if (step > most)
        step = most;
    if (q->scanned < q->o.scan && step > q->o.scan - q->scanned)
        step = q->o.scan - q->scanned;
    snprintf(states, sizeof(states), "%s%s%s%s%s%s%s%s%s", f->states, f->kinds,
             *f->states && f->workflows ? " WORKFLOWS" : "",
             *f->states && !q->is_listing && !f->whole_errors ? " BRIEF" : "",
             q->how != NULL ? q->how : "", *f->waits_for ? " " : "",
             f->waits_for, has_line ? " /" : "", has_line ? stored : "");
    args_init(&a);
    args_add_i64(&a, (int64_t)step);
    args_add_str(&a, rest);
    args_add_str(&a, states);
    args_add_str(&a, f->function);
    args_add_str(&a, f->id);
    time_add(&a, f->from_ms);
    time_add(&a, f->until_ms);
    args_add_str(&a, f->scheduled ? "1" : "");
    args_add_str(&a, f->error);
    args_add_str(&a, f->text);
    if (f->name[0])
        args_add_str(&a, f->name);
    word_add(&a, tag, f->tag, "\"");
    word_add(&a, batch, f->batch, "\"");
    word_add(&a, limit, plain, "");
    struct redisReply *r = client_call(q->s, SCRIPT_SEARCH, part, &a, err);
    args_close(&a);
    if (r != NULL)
        q->scanned += reply_i64(r, 2) > 0 ? (uint64_t)reply_i64(r, 2) : 1;
    return r;
}

/* Searches one part, from the cursor `rest` on. */
static int search_part(struct search *q, const char *part,
                       char rest[static SEARCH_CURSOR_CAP],
                       struct stint_err *err)
{
    size_t len;
    do {
        if (search_is_spent(q, part, rest))
            return 0;
        struct redisReply *r = search_call(q, part, rest, q->o.scan, err);
        if (r == NULL)
            return -1;
        snprintf(rest, SEARCH_CURSOR_CAP, "%s", reply_str(r, 1, &len));
        int rc = 0;
        for (size_t i = SEARCH_FIRST;
             i + SEARCH_ROW <= reply_n(r) && rc == 0 && !q->stopped;
             i += SEARCH_ROW)
            rc = search_show(q, part, r, i, err);
        client_reply_free(r);
        if (rc)
            return -1;
    } while (*rest != '\0' && !q->stopped);
    return 0;
}

static int search_group(struct search *q, const char *group, int first,
                        char rest[static SEARCH_CURSOR_CAP],
                        struct stint_err *err)
{
    int rc = 0;
    for (int k = first; k < parts_of(q->s, group) && rc == 0 && !q->stopped;
         k++) {
        group_name part;
        part_name(part, group, k);
        rc = search_part(q, part, rest, err);
        *rest = '\0';
    }
    return rc;
}

/* ---- By an id ---------------------------------------------------------------- */

/* Looks for the task with exactly that id in each group. Returns 1 if there is
 * one, even if it does not fit the other filters. Returns 0 if there is none,
 * and -1 after an error. */
static int search_id(struct search *q, group_name *groups, size_t n,
                     struct stint_err *err)
{
    int found = 0;
    for (size_t i = 0; i < n && !q->stopped; i++) {
        group_name part;
        size_t len;
        parts_route(q->s, groups[i], q->f.id, part);
        struct redisReply *r = status_call(q->s, part, "2", &q->f.id, 1, err);
        if (r == NULL)
            return -1;
        const char *task = reply_str(r, 2, &len);
        int fits = 0;
        q->scanned++;
        if (len > 0 && strcmp(task, "-") != 0) {
            found = q->is_exact = 1;
            fits = search_meet(q, part, q->f.id, r, 1);
        }
        client_reply_free(r);
        if (fits < 0)
            return err_set(err, STINT_NOMEM, "out of memory");
    }
    return found;
}

/* ---- The call ----------------------------------------------------------------- */

int search_open(struct search *q, stint *s,
                const struct stint_search_options *o, stint_list_fn fn,
                void *arg, struct stint_err *err)
{
    struct stint_search_options full = STINT_SEARCH_OPTIONS_INIT;
    if (sized_read(&full, o, "stint_search_options", err))
        return -1;
    if (full.scan == 0)
        full.scan = full.scheduled ? SCAN_SCHEDULED : SCAN;
    *q = (struct search){.s = s, .o = full, .fn = fn, .arg = arg};
    if (search_filter_read(&q->f, &full, err))
        return -1;
    if (search_filter_is_relative(&q->f)) {
        int64_t now_ms = client_redis_now_ms(s, err);
        if (now_ms < 0)
            return -1;
        search_filter_settle(&q->f, now_ms);
    }
    return 0;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Where a page begins. */
struct start {
    group_name group; /* "" means the first group. */
    int part;
    char rest[SEARCH_CURSOR_CAP];
};

static int search_each(struct search *q, group_name *groups, size_t n,
                       struct start *at, struct missing *m,
                       struct stint_err *err)
{
    int rc = 0;
    for (size_t i = 0; i < n && rc == 0 && !q->stopped; i++) {
        int order = strcmp(groups[i], at->group);
        if (order < 0)
            continue;
        if (order > 0)
            *at->rest = '\0';
        rc = missing_note(m, groups[i],
                          search_group(q, groups[i], order == 0 ? at->part : 0,
                                       at->rest, err),
                          err);
    }
    return rc;
}

/* Lists the tasks that have not ended, group by group, and then the ended tasks
 * of all groups. */
static int search_listing(struct search *q, group_name *groups, size_t n,
                          struct start *at, struct missing *m,
                          struct stint_err *err)
{
    const struct search_filter all = q->f;
    group_name part;
    if (search_is_ended(at->rest)) {
        part_name(part, at->group, at->part);
        return search_ended(q, groups, n, part, at->rest, m, err);
    }
    if (search_filter_narrow(&q->f, "QUEUED ASSIGNED RUNNING") &&
        search_each(q, groups, n, at, m, err))
        return -1;
    q->f = all;
    if (q->stopped || n == 0 ||
        !search_filter_narrow(&q->f,
                              "COMPLETED FAILED TIMEOUT STOPPED EXPIRED"))
        return 0;
    return search_ended(q, groups, n, groups[0], SEARCH_ENDED ",", m, err);
}

static int search_groups(struct search *q, group_name *groups, size_t n,
                         struct stint_err *err)
{
    struct start at = {0};
    struct missing m;
    qsort(groups, n, sizeof(*groups), by_name);
    if (q->o.cursor != NULL && *q->o.cursor != '\0' &&
        cursor_read(q->o.cursor, at.group, &at.part, at.rest))
        return err_set(err, STINT_INVALID,
                       "cursor: is not a cursor that a search has returned");
    if (q->o.group != NULL && *at.group && strcmp(q->o.group, at.group) != 0)
        return err_set(err, STINT_INVALID, "cursor: belongs to another group");
    if (*q->f.id && !*at.group && !q->is_prefix) {
        int found = search_id(q, groups, n, err);
        q->is_exact |= strlen(q->f.id) == ID_MADE_LEN;
        if (found != 0 || q->is_exact)
            return found < 0 ? -1 : 0;
    }
    missing_init(&m, q->s, q->o.group == NULL);
    int rc = q->is_listing ? search_listing(q, groups, n, &at, &m, err)
                           : search_each(q, groups, n, &at, &m, err);
    return missing_end(&m, rc, err);
}

int search_page(struct search *q, struct stint_err *err)
{
    if (q->groups != NULL)
        return search_groups(q, q->groups->names, q->groups->n, err);
    size_t n = 0;
    group_name *groups = client_groups_wanted(q->s, q->o.group, &n, err);
    if (groups == NULL)
        return -1;
    int rc = search_groups(q, groups, n, err);
    free(groups);
    return rc;
}

int stint_search(stint *s, const struct stint_search_options *o,
                 stint_list_fn fn, void *arg, char **cursor, uint64_t *scanned,
                 struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL || cursor == NULL)
        return err_null(err, "s, fn, cursor");
    struct search q = {0};
    *cursor = NULL;
    int rc = search_open(&q, s, o, fn, arg, err);
    q.is_listing = 1;
    if (rc == 0)
        rc = search_page(&q, err);
    if (scanned != NULL)
        *scanned = q.scanned;
    if (q.cursor[0] != '\0' && (*cursor = strdup(q.cursor)) == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    return rc;
}
