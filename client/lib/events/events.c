/* SPDX-License-Identifier: MIT */
/* Reads events, and merges the streams of several groups and parts into one. It
 * shows only what happened before the earliest moment at which one of the
 * streams was read. So no event can come later that belongs in between. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "event_page.h"
#include "handle/parts.h"
#include "names/task_name.h"
#include "redis/part.h"
#include "sized.h"
#include "task/task.h"

/* The most events that one call asks for. Their entries take 100 KB. */
#define CALL_EVENTS_MAX 2000
#define BASE_CALLS_MAX  10   /* the most calls for one stream in one read */
#define NEWEST_MAX      1000 /* events.lua reads no more entries than this */

struct reading {
    stint *s;
    const char *task_id;         /* NULL means any task. */
    int to_end;                  /* The cursor is "$". */
    int only;                    /* Only one stream is read. */
    struct event_position after; /* valid unless from_start */
    int from_start;
    struct event_page page;
    struct event_position
        horizon; /* Events after this position may be incomplete. */
    int has_horizon;
};

static void horizon_lower(struct reading *g, const struct event_position *p)
{
    if (!g->has_horizon || event_position_order(p, &g->horizon) < 0)
        g->horizon = *p;
    g->has_horizon = 1;
}

/* Lowers the horizon for a stream that was read to its end. `at` is its last
 * event, or NULL. */
static void end_note(struct reading *g, const struct event_position *at,
                     int64_t now_us)
{
    struct event_position end = {.ms = (uint64_t)(now_us / 1000), .is_time = 1};
    if (g->only && at != NULL)
        end = *at;
    else if (g->only && !g->to_end)
        return; /* The cursor stays where it is. */
    horizon_lower(g, &end);
}

static struct redisReply *events_call(struct reading *g, const char *base,
                                      const char *from, int64_t want,
                                      struct stint_err *err)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, from);
    args_add_i64(&a, want);
    args_add_str(&a, g->task_id != NULL ? g->task_id : "");
    struct redisReply *r = client_call(g->s, SCRIPT_EVENTS, base, &a, err);
    args_close(&a);
    return r;
}

/* Adds the entries of a reply to the page, and sets *at to the last event that
 * Redis has looked at. Of the cursor's own entry, it leaves out the events up to
 * number `behind`. Returns 0 if there was none, 1 if there was one, or -1. */
static int reply_take(struct reading *g, const char *base,
                      const struct redisReply *r, int64_t behind,
                      struct event_position *at, struct stint_err *err)
{
    size_t len;
    struct event_position entry;
    if (event_entry_read(at, reply_str(r, 2, &len)))
        return 0;
    at->n = EVENT_N_MAX; /* This holds if Redis has left that entry out. */
    snprintf(at->base, sizeof(at->base), "%s", base);
    for (size_t i = 3; i + 2 < reply_n(r); i += 3) {
        uint32_t last;
        if (event_entry_read(&entry, reply_str(r, i, &len)))
            continue;
        memcpy(entry.base, at->base, sizeof(entry.base));
        int is_own = entry.ms == g->after.ms && entry.seq == g->after.seq;
        if (event_page_add(&g->page, &entry, reply_str(r, i + 1, &len),
                           reply_str(r, i + 2, &len), is_own ? behind : -1,
                           &last))
            return err_set(err, STINT_NOMEM, "out of memory");
        if (entry.ms == at->ms && entry.seq == at->seq)
            at->n = last;
    }
    return 1;
}

/* Reads one stream from the cursor on. It stops when it has enough events, at
 * the end of the stream, or after BASE_CALLS_MAX calls. */
static int base_read(struct reading *g, const char *base, struct stint_err *err)
{
    char from[48] = "-";
    int64_t behind = -1, now_us = 0;
    struct event_position at = {0}, before;
    int found = 1, has_at = 0, calls = 0;
    size_t n = g->page.n;
    if (!g->from_start)
        behind = event_position_from(from, &g->after, base, g->only);
    while (g->page.n - n < g->page.want && found > 0 &&
           calls++ < BASE_CALLS_MAX) {
        size_t want = g->page.want + (size_t)(behind + 1);
        struct redisReply *r = events_call(
            g, base, from,
            want < CALL_EVENTS_MAX ? (int64_t)want : CALL_EVENTS_MAX, err);
        if (r == NULL)
            return -1;
        before = at;
        found = reply_take(g, base, r, behind, &at, err);
        behind = -1;
        now_us = reply_i64(r, 0);
        client_reply_free(r);
        at = found > 0 ? at : before;
        has_at |= found > 0;
        snprintf(from, sizeof(from), "(%llu-%llu", (unsigned long long)at.ms,
                 (unsigned long long)at.seq);
    }
    if (found < 0)
        return -1;
    if (found == 0) {
        struct event_position *end = has_at ? &at : NULL;
        end_note(g, end, now_us);
    } else {
        horizon_lower(g, &at);
    }
    if (g->page.n > 2 * g->page.want)
        event_page_sort(&g->page);
    return 0;
}

static int base_end(struct reading *g, const char *base, struct stint_err *err)
{
    struct event_position at;
    size_t len;
    struct redisReply *r = events_call(g, base, "$", 1, err);
    if (r == NULL)
        return -1;
    int there = event_entry_read(&at, reply_str(r, 2, &len)) == 0;
    at.n = EVENT_N_MAX;
    end_note(g, there ? &at : NULL, reply_i64(r, 0));
    client_reply_free(r);
    return 0;
}

/* Adds the last events of a stream, back to the oldest one of a full page. */
static int base_newest(struct reading *g, const char *base,
                       struct stint_err *err)
{
    struct event_page *p = &g->page;
    struct event_position at;
    char from[48];
    snprintf(from, sizeof(from), "<%llu",
             p->n == p->want ? (unsigned long long)p->rows[0].at.ms : 0);
    struct redisReply *r = events_call(g, base, from, (int64_t)p->want, err);
    if (r == NULL)
        return -1;
    int found = reply_take(g, base, r, -1, &at, err);
    event_page_sort(p);
    end_note(g, p->n > 0 ? &p->rows[p->n - 1].at : NULL, reply_i64(r, 0));
    client_reply_free(r);
    return found < 0 ? -1 : 0;
}

/* Reads the streams of all parts of n groups. For one task, it reads only the
 * part that would have the task. */
static int groups_read(struct reading *g, group_name *groups, size_t n,
                       struct stint_err *err)
{
    int rc = 0;
    g->only = n == 1 && (parts_of(g->s, groups[0]) == 1 || g->task_id);
    for (size_t i = 0; i < n; i++) {
        int parts = parts_of(g->s, groups[i]);
        int one = g->task_id != NULL ? part_of_id(g->task_id, parts) : -1;
        for (int k = 0; k < parts && rc == 0; k++) {
            group_name base;
            part_name(base, groups[i], k);
            if (one < 0 || one == k)
                rc = g->to_end           ? base_end(g, base, err)
                     : g->page.is_newest ? base_newest(g, base, err)
                                         : base_read(g, base, err);
        }
    }
    return rc;
}

/* Drops the events after the horizon. The next call shows them. */
static void page_cut(struct reading *g)
{
    struct event_page *p = &g->page;
    event_page_sort(p);
    size_t keep = 0;
    while (keep < p->n &&
           (!g->has_horizon ||
            event_position_order(&p->rows[keep].at, &g->horizon) <= 0))
        keep++;
    g->page.want = keep < g->page.want ? keep : g->page.want;
    event_page_sort(p);
}

/* Passes the events to fn. If fn stops, this returns the position of the last one
 * that it got, and otherwise NULL. */
static const struct event_position *page_show(struct reading *g,
                                              stint_event_fn fn, void *arg)
{
    char cursor[STINT_CURSOR_LEN + 1];
    for (size_t i = 0; i < g->page.n; i++) {
        struct event_row *row = &g->page.rows[i];
        struct event_position at = row->at;
        group_name group;
        snprintf(group, sizeof(group), "%.*s",
                 (int)part_group_len(row->at.base), row->at.base);
        if (g->only)
            *at.base = '\0';
        event_position_write(cursor, &at);
        struct stint_event e = {sizeof(e),
                                cursor,
                                group,
                                (int64_t)row->at.ms,
                                row->verb,
                                row->id,
                                row->function != NULL ? row->function : "",
                                row->status,
                                row->worker,
                                row->fence};
        if (fn != NULL && fn(&e, arg))
            return &row->at;
    }
    return NULL;
}

/* Writes where the next call goes on. If there may be more events, that is
 * after the last one shown, and otherwise at the horizon. The cursor never
 * moves back. */
static void cursor_write(struct reading *g,
                         const struct event_position *stopped, size_t limit,
                         char cursor[STINT_CURSOR_LEN + 1])
{
    struct event_position to = {.is_time = 1};
    if (stopped == NULL && g->page.n == limit && limit > 0 &&
        !g->page.is_newest)
        stopped = &g->page.rows[g->page.n - 1].at;
    if (!g->from_start)
        to = g->after;
    if (stopped != NULL)
        to = *stopped;
    else if (g->has_horizon &&
             (g->from_start || event_position_order(&to, &g->horizon) < 0))
        to = g->horizon;
    if (g->only)
        *to.base = '\0';
    event_position_write(cursor, &to);
}

static int options_read(struct reading *g, const struct stint_events_options *o,
                        struct stint_err *err)
{
    *g = (struct reading){.task_id = o->task_id};
    g->page.want = o->limit > 0 ? o->limit : 100;
    g->page.task_id = o->task_id;
    g->page.ended = o->ended;
    g->to_end = o->after != NULL && strcmp(o->after, "$") == 0;
    g->page.is_newest = o->after != NULL && strcmp(o->after, "newest") == 0;
    g->from_start = o->after == NULL || g->to_end || g->page.is_newest;
    if (g->page.is_newest && (o->task_id || o->ended || o->limit > NEWEST_MAX))
        return err_set(err, STINT_INVALID,
                       "newest: at most %d events, and no filter but the group",
                       NEWEST_MAX);
    if (o->limit > EVENTS_MAX)
        return err_set(err, STINT_INVALID, "at most %d events at once",
                       EVENTS_MAX);
    if (o->task_id != NULL && !task_id_is_valid(o->task_id, strlen(o->task_id)))
        return err_set(err, STINT_INVALID, "that is not a valid id");
    if (!g->from_start && event_position_read(&g->after, o->after))
        return err_set(err, STINT_INVALID,
                       "this is not a valid cursor of events");
    return 0;
}

int stint_events(stint *s, const struct stint_events_options *o,
                 stint_event_fn fn, void *arg,
                 char cursor[STINT_CURSOR_LEN + 1], struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || cursor == NULL)
        return err_null(err, "s, cursor");
    struct stint_events_options full = STINT_EVENTS_OPTIONS_INIT;
    struct reading g;
    group_name named;
    size_t n;
    if (sized_read(&full, o, "stint_events_options", err))
        return -1;
    if (full.task_id != NULL)
        task_ref_split(&full.group, &full.task_id, named);
    if (options_read(&g, &full, err))
        return -1;
    g.s = s;
    size_t limit = g.page.want;
    group_name *groups = client_groups_wanted(s, full.group, &n, err);
    if (groups == NULL)
        return -1;
    int rc = groups_read(&g, groups, n, err);
    free(groups);
    if (rc == 0) {
        if (!g.page.is_newest)
            page_cut(&g);
        rc = event_page_functions(&g.page, s, err);
    }
    if (rc == 0)
        cursor_write(&g, page_show(&g, fn, arg), limit, cursor);
    event_page_close(&g.page);
    return rc;
}
