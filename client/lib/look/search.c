/* SPDX-License-Identifier: MIT */
#include "search.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "handle/parts.h"
#include "redis/part.h"
#include "sized.h"
#include "text/buf.h"

enum { SCAN = 2000, SCAN_SCHEDULED = 100000 }; /* Schedules are few. */
enum { ROW_ID = 1, ROW_RECORD, ROW_OUTCOME = 5, ROW_PART, ROW_AFTER, ROW_RANK };
enum { REQUEST_AWAY = 1, REQUEST_PARTS = 3 }; /* the places of two values */

/* ---- Going through groups --------------------------------------------------- */

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

int tour_open(struct tour *t, const struct stint_search_options *filter,
              const struct group_list *groups, struct stint_err *err)
{
    stint *s = t->p.s;
    struct group_list own = {0};
    struct buf parts;
    const char *group = filter->group && *filter->group ? filter->group : NULL;
    missing_init(&t->missing, s, 0);
    if (groups == NULL &&
        (own.names = client_groups_wanted(s, group, &own.n, err)) == NULL)
        return -1;
    groups = groups != NULL ? groups : &own;
    missing_init(&t->missing, s, group == NULL && groups->n > 0);
    if (groups->n > 0) {
        qsort(groups->names, groups->n, sizeof(group_name), by_name);
        memcpy(t->p.part, groups->names[0], sizeof(group_name));
    }
    int rc = 0;
    buf_init(&parts, SIZE_MAX / 2);
    for (size_t i = 0; i < groups->n; i++)
        for (int k = 0; k < parts_of(s, groups->names[i]); k++) {
            group_name part;
            part_name(part, groups->names[i], k);
            rc |= buf_printf(&parts, "%s ", part) < 0;
        }
    t->p.request = json_array();
    rc = rc || search_request_add(t->p.request, "away", " ") ||
         search_request_add(t->p.request, "parts", parts.len ? parts.data : "");
    buf_close(&parts);
    free(own.names);
    return rc ? err_set(err, STINT_NOMEM, "out of memory")
              : search_filter_add(t->p.request, filter, err);
}

/* Notes that the group of the next call is away, and aims that call at the first
 * group that is not. Returns 0 if there is none, and -1 without memory. */
static int tour_avoid(struct tour *t, const char *group)
{
    json_t *request = t->p.request;
    json_t *away = json_sprintf(
        "%s%s ", json_string_value(json_array_get(request, REQUEST_AWAY)),
        group);
    if (json_array_set_new(request, REQUEST_AWAY, away))
        return -1;
    const char *at = json_string_value(json_array_get(request, REQUEST_PARTS));
    for (; *at != '\0'; at += strcspn(at, " ") + 1) {
        char word[sizeof(group_name) + 2];
        int len = (int)strcspn(at, "~ ");
        snprintf(word, sizeof(word), " %.*s ", len, at);
        snprintf(t->p.part, sizeof(t->p.part), "%.*s", len, at);
        if (strstr(json_string_value(away), word) == NULL)
            return 1;
    }
    return 0;
}

const struct redisReply *tour_step(struct tour *t, struct stint_err *err)
{
    const struct redisReply *told;
    while ((told = procedure_step(&t->p, err)) == NULL) {
        group_name group;
        snprintf(group, sizeof(group), "%.*s", (int)part_group_len(t->p.part),
                 t->p.part);
        if (missing_note(&t->missing, group, -1, err))
            break;
        int rc = tour_avoid(t, group);
        if (rc < 0)
            err_set(err, STINT_NOMEM, "out of memory");
        if (rc <= 0)
            break;
    }
    return told;
}

int tour_close(struct tour *t, int rc, struct stint_err *err)
{
    procedure_close(&t->p);
    /* A step fails without an error if all groups are missing. */
    return missing_end(&t->missing, rc && err->code != STINT_OK ? -1 : 0, err);
}

int search_row_read(struct status_box *b, struct task_state *st,
                    const struct redisReply *row)
{
    size_t len;
    *b = (struct status_box){0};
    if (status_fill(b, st, reply_str(row, ROW_PART, &len),
                    reply_str(row, ROW_ID, &len), row, ROW_RECORD))
        return -1;
    const char *outcome = reply_str(row, ROW_OUTCOME, &len);
    b->pub.reason = status_reason(b, st, reply_i64(row, 0) / 1000);
    status_error(b, outcome, len);
    return b->failed ? -1 : 0;
}

/* ---- Searching ---------------------------------------------------------------- */

struct ranked {
    const struct redisReply *row;
    double rank;
    size_t index;
};

/* The rows that wait until their window is complete, and their replies. */
struct window {
    struct ranked *rows;
    struct redisReply **replies;
    size_t n, room, n_replies, replies_room;
};

static int by_rank(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;
    return x->rank > y->rank     ? -1
           : x->rank < y->rank   ? 1
           : x->index < y->index ? -1
                                 : 1;
}

/* Takes the procedure's reply. Returns -1 without memory. */
static int window_add(struct window *w, struct procedure *p,
                      const struct redisReply *told)
{
    if (ARRAY_RESERVE(&w->replies, &w->replies_room, w->n_replies + 1) ||
        ARRAY_RESERVE(&w->rows, &w->room, w->n + reply_n(told) + 1))
        return -1;
    w->replies[w->n_replies++] = p->reply;
    p->reply = NULL;
    for (size_t i = 2, len; i < reply_n(told); i++, w->n++) {
        const struct redisReply *row = reply_at(told, i);
        w->rows[w->n] = (struct ranked){
            row, strtod(reply_str(row, ROW_RANK, &len), NULL), w->n};
    }
    return 0;
}

/* Frees all replies but the last, which has the procedure's state. */
static void window_clear(struct window *w, struct procedure *p)
{
    for (; w->n_replies > 0; w->n_replies--)
        if (p->reply == NULL)
            p->reply = w->replies[w->n_replies - 1];
        else
            client_reply_free(w->replies[w->n_replies - 1]);
    w->n = 0;
}

/* Passes the rows that fit to fn. Returns 1 if the page is full, and then sets
 * *position to that of its last row. Errors: NOMEM, and STATE if a key is missing. */
static int window_show(struct search *q, struct window *w,
                       const char **position, struct stint_err *err)
{
    int rc = 0;
    qsort(w->rows, w->n, sizeof(*w->rows), by_rank);
    for (size_t i = 0, len; i < w->n && rc == 0; i++) {
        struct status_box b;
        struct task_state st;
        q->st = &st;
        rc = search_row_read(&b, &st, w->rows[i].row)
                 ? -1
                 : search_texts_fit(&q->o, &b.pub);
        if (rc < 0)
            err_set(err, STINT_NOMEM, "out of memory");
        else if (rc == 0 && search_is_locked(&q->o, &b.pub))
            rc = err_set(err, STINT_STATE,
                         "the filters text and error need the key of encrypted "
                         "tasks, such as %.64s. Other filters do not",
                         b.pub.id);
        if (rc == 1) {
            q->n++;
            rc = q->fn(&b.pub, q->arg) != 0 || q->n == q->o.limit;
        }
        if (rc == 1)
            *position = reply_str(w->rows[i].row, ROW_AFTER, &len);
        status_box_clear(&b);
        q->st = NULL;
    }
    return rc;
}

static int search_steps(struct search *q, struct tour *t, struct window *w,
                        struct stint_err *err)
{
    for (;;) {
        size_t len;
        const struct redisReply *told = tour_step(t, err);
        if (told == NULL)
            return -1;
        const char *position = reply_str(told, 0, &len);
        q->scanned += (uint64_t)reply_i64(told, 1);
        int rc = window_add(w, &t->p, told);
        if (rc == 0 && *position == '\0' && !t->p.is_done)
            continue;
        if (rc < 0)
            return err_set(err, STINT_NOMEM, "out of memory");
        if (rc == 0 && (rc = window_show(q, w, &position, err)) < 0)
            return -1;
        if (rc > 0 || t->p.is_done || q->scanned >= q->o.scan) {
            snprintf(q->cursor, sizeof(q->cursor), "%s",
                     strcmp(position, "end") != 0 ? position : "");
            return 0;
        }
        window_clear(w, &t->p);
    }
}

int search_page(struct search *q, struct stint_err *err)
{
    struct tour t = {.p = {.s = q->s, .verb = SCRIPT_FIND_TASKS}};
    struct window w = {0};
    struct stint_err why = {0};
    char scan[24];
    const char *cursor = q->o.cursor && *q->o.cursor ? q->o.cursor : NULL;
    snprintf(scan, sizeof(scan), "%zu", q->o.scan);
    int rc = tour_open(&t, &q->o, NULL, &why);
    if (rc == 0 &&
        (search_request_add(t.p.request, "scan", scan) ||
         search_request_add(t.p.request, "cursor", cursor) ||
         search_request_add(t.p.request, "errors", q->errors ? "1" : NULL) ||
         search_request_add(t.p.request, "failed", q->failed ? "1" : NULL) ||
         search_request_add(t.p.request, "failing", q->failing ? "1" : NULL) ||
         search_request_add(t.p.request, "retries", q->retries ? "1" : NULL)))
        rc = err_set(&why, STINT_NOMEM, "out of memory");
    rc = rc ? rc : search_steps(q, &t, &w, &why);
    window_clear(&w, &t.p);
    free(w.rows);
    free(w.replies);
    return tour_close(&t, rc, &why) ? err_set(err, why.code, "%s", why.text)
                                    : 0;
}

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
    return 0;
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
    q.errors = 1;
    if (rc == 0)
        rc = search_page(&q, err);
    if (scanned != NULL)
        *scanned = q.scanned;
    if (q.cursor[0] != '\0' && (*cursor = strdup(q.cursor)) == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    return rc;
}
