/* SPDX-License-Identifier: MIT */
/* Lists schedules. Redis decides which are in trouble (lua/features/
 * schedules.lua). This file collects the pages of all groups, and sorts them. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "redis/part.h"
#include "status.h"

enum { ROWS_MAX = 10000, BYTES_MAX = 64 << 20, RUNS_MAX = 20, FIRST_ROW = 2 };
/* How many calls may search for schedules that the index lacks. One call reads
 * up to 500 records. */
enum { SEARCHES_MAX = 10000, SEARCHES_FEW = 40 };
/* The elements of one schedule in a reply. */
enum { ID, RECORD, TASK, USUAL, OUTCOME, TROUBLE, RUNS, OWNER, MOVE, ROW_LEN };

struct row {
    struct redisReply *page; /* the row at FIRST_ROW owns it */
    size_t at;
    size_t number; /* a row with a higher one was read later */
    group_name group;
};

struct listing {
    struct row *rows;
    size_t n, room;
    int only_trouble;
    size_t rows_max, rows_left, bytes_left;
    size_t searches_left;
    int is_cut, is_search_cut;
};

static const char *row_text(const struct row *r, int element)
{
    size_t len;
    return reply_str(r->page, r->at + (size_t)element, &len);
}

/* ---- Reading -------------------------------------------------------------- */

/* Takes the page over. -1: out of memory. */
static int page_keep(struct listing *l, const char *group,
                     struct redisReply *page)
{
    size_t n =
        reply_n(page) > FIRST_ROW ? (reply_n(page) - FIRST_ROW) / ROW_LEN : 0;
    if (n == 0 || ARRAY_RESERVE(&l->rows, &l->room, l->n + n)) {
        client_reply_free(page);
        return n == 0 ? 0 : -1;
    }
    for (size_t i = 0; i < n; i++, l->n++) {
        struct row *r = &l->rows[l->n];
        *r = (struct row){page, FIRST_ROW + i * ROW_LEN, l->n, ""};
        snprintf(r->group, sizeof(r->group), "%s", group);
        size_t bytes = strlen(row_text(r, TASK)) + strlen(row_text(r, OUTCOME));
        l->bytes_left -= bytes < l->bytes_left ? bytes : l->bytes_left;
    }
    l->rows_left -= n < l->rows_left ? n : l->rows_left;
    return 0;
}

/* Returns a copy of the cursor with which to go on after a page. It leaves the
 * search for old schedules when that has had all its calls. NULL: out of memory. */
static char *cursor_next(struct listing *l, const struct redisReply *page)
{
    size_t len;
    const char *cursor = reply_str(page, 1, &len);
    if (*cursor != 'S' || strchr(cursor, ' ') != NULL)
        return strdup(cursor);
    if (l->searches_left == 0) {
        l->is_search_cut = 1;
        return strdup("I");
    }
    l->searches_left--;
    return strdup(cursor);
}

static int pages_read(stint *s, struct listing *l, const char *group,
                      const char *part, struct stint_err *err)
{
    char *cursor = NULL;
    int rc = 0;
    do {
        struct args a;
        l->is_cut |= l->rows_left == 0 || l->bytes_left == 0;
        if (l->is_cut)
            break;
        args_init(&a);
        args_add_str(&a, cursor != NULL ? cursor : "");
        args_add_i64(&a, l->only_trouble);
        struct redisReply *page =
            client_call(s, SCRIPT_SCHEDULES, part, &a, err);
        args_close(&a);
        free(cursor);
        if (page == NULL)
            return -1;
        cursor = cursor_next(l, page);
        if (page_keep(l, group, page) || cursor == NULL)
            rc = err_set(err, STINT_NOMEM, "out of memory");
    } while (rc == 0 && cursor != NULL && *cursor != '\0');
    free(cursor);
    return rc;
}

static int group_read(stint *s, const char *group, void *arg,
                      struct stint_err *err)
{
    for (int k = 0; k < parts_of(s, group); k++) {
        group_name part;
        part_name(part, group, k);
        if (pages_read(s, arg, group, part, err))
            return -1;
    }
    return 0;
}

static int groups_read(stint *s, struct listing *l, const char *group,
                       struct stint_err *err)
{
    l->rows_left = l->rows_max;
    l->bytes_left = BYTES_MAX;
    l->is_cut = 0;
    return missing_each_group(s, group, group_read, l, err);
}

/* ---- Sorting -------------------------------------------------------------- */

static int name_compare(const struct row *x, const struct row *y)
{
    int order = strcmp(x->group, y->group);
    return order != 0 ? order : strcmp(row_text(x, ID), row_text(y, ID));
}

/* Of the rows of one schedule, the one that was read last comes first. */
static int identity_compare(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    int order = name_compare(x, y);
    return order != 0 ? order : x->number > y->number ? -1 : 1;
}

static int row_rank(const struct row *r)
{
    static const char *const troubles[] = {"failing", "late", "overdue"};
    enum { N = sizeof(troubles) / sizeof(*troubles) };
    char status[12];
    for (int i = 0; i < N; i++)
        if (strcmp(row_text(r, TROUBLE), troubles[i]) == 0)
            return i;
    const char *record = row_text(r, RECORD);
    snprintf(status, sizeof(status), "%.*s", (int)strcspn(record, " "), record);
    return N + status_has_ended(status);
}

static int rank_compare(const void *a, const void *b)
{
    int order = row_rank(a) - row_rank(b);
    return order != 0 ? order : name_compare(a, b);
}

/* Sorts the rows, and returns how many different schedules they are. A schedule
 * that has run between two pages has come twice. Such rows go to the end. */
static size_t rows_sort(struct listing *l)
{
    size_t n = 0;
    if (l->n == 0)
        return 0;
    qsort(l->rows, l->n, sizeof(*l->rows), identity_compare);
    for (size_t i = 0; i < l->n; i++) {
        if (n > 0 && name_compare(&l->rows[n - 1], &l->rows[i]) == 0)
            continue;
        struct row other = l->rows[n];
        l->rows[n++] = l->rows[i];
        l->rows[i] = other;
    }
    qsort(l->rows, n, sizeof(*l->rows), rank_compare);
    return n;
}

/* ---- Showing -------------------------------------------------------------- */

struct runs {
    struct stint_schedule_run at[RUNS_MAX];
    char text[RUNS_MAX * 32]; /* the statuses point into it */
};

/* Reads "STATUS:MS:RETRIED ...", and returns how many runs that is. */
static size_t runs_read(struct runs *runs, const char *text)
{
    size_t n = 0;
    char *rest = NULL;
    snprintf(runs->text, sizeof(runs->text), "%s", text);
    for (char *word = strtok_r(runs->text, " ", &rest);
         word != NULL && n < RUNS_MAX; word = strtok_r(NULL, " ", &rest)) {
        char *at = strchr(word, ':');
        if (at == NULL)
            break;
        *at = '\0';
        runs->at[n].status = word;
        runs->at[n].duration_ms = strtoll(at + 1, &at, 10);
        runs->at[n++].is_retried = strcmp(at, ":1") == 0;
    }
    return n;
}

static const char *or_null(const char *text)
{
    return *text != '\0' ? text : NULL;
}

/* Reads the field began=DIGEST:MS:RELEASE of a record, and returns MS or 0. */
static int64_t began_read(const char *record,
                          char release[static STINT_RELEASE_LEN + 1])
{
    const char *at = strstr(record, " began=");
    char *end = NULL;
    at = at != NULL ? strchr(at, ':') : NULL;
    int64_t ms = at != NULL ? strtoll(at + 1, &end, 10) : 0;
    at = end != NULL && *end == ':' ? end + 1 : "";
    snprintf(release, STINT_RELEASE_LEN + 1, "%.*s", (int)strcspn(at, " "), at);
    return ms;
}

/* The counts in the record begin anew when a schedule starts over. Its runs do
 * not. */
static int64_t failures_of(const struct stint_schedule *c, const char *record)
{
    static const char key[] = " trials=";
    const char *trials = strstr(record, key);
    int64_t n = 0, counted = c->task->times_failed;
    if (trials != NULL)
        counted += strtol(trials + strlen(key), NULL, 10) & INT32_MAX;
    for (size_t i = 0;
         i < c->n_runs && strcmp(c->runs[i].status, "COMPLETED") != 0; i++)
        n += strcmp(c->runs[i].status, "FAILED") == 0 ||
             strcmp(c->runs[i].status, "TIMEOUT") == 0;
    return n > counted ? n : counted;
}

/* Returns 1 if fn wants no more, or -1 if memory is short. */
static int row_show(const struct row *r, stint_schedule_fn fn, void *arg)
{
    struct status_box b = {0};
    struct task_state st;
    struct runs runs;
    char release[STINT_RELEASE_LEN + 1];
    int64_t since_ms = began_read(row_text(r, RECORD), release);
    int rc = status_fill(&b, &st, r->group, row_text(r, ID), r->page,
                         r->at + RECORD);
    if (rc == 0) {
        b.pub.reason = status_reason(&b, &st, reply_i64(r->page, 0) / 1000);
        status_error(&b, row_text(r, OUTCOME), strlen(row_text(r, OUTCOME)));
        struct stint_schedule c = {
            .size = sizeof(c),
            .task = &b.pub,
            .trouble = or_null(row_text(r, TROUBLE)),
            .last_success_ms = st.succeeded_ms,
            .usual_ms =
                *row_text(r, USUAL) ? reply_i64(r->page, r->at + USUAL) : -1,
            .n_runs = runs_read(&runs, row_text(r, RUNS)),
            .runs = runs.at,
            .owner = or_null(row_text(r, OWNER)),
            .move = or_null(row_text(r, MOVE)),
            .error_since_ms = since_ms,
            .error_release = or_null(release)};
        c.failures = failures_of(&c, row_text(r, RECORD));
        rc = b.failed ? -1 : fn(&c, arg) != 0;
    }
    status_box_clear(&b);
    return rc;
}

int stint_schedules(stint *s, const char *group, unsigned flags,
                    stint_schedule_fn fn, void *arg, int *complete,
                    struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct listing l = {.only_trouble = (flags & STINT_ONLY_TROUBLE) != 0,
                        .rows_max = flags & STINT_FEW_SCHEDULES ? STINT_FEW_MAX
                                                                : ROWS_MAX};
    l.searches_left = flags & (STINT_FEW_SCHEDULES | STINT_SHORT_SEARCH)
                          ? SEARCHES_FEW
                          : SEARCHES_MAX;
    int rc = groups_read(s, &l, group, err), is_cut = l.is_cut, shown = 0;
    if (rc == 0 && is_cut &&
        !l.only_trouble) { /* the bound must hide no trouble */
        l.only_trouble = 1;
        rc = groups_read(s, &l, group, err);
    }
    for (size_t i = 0, n = rows_sort(&l); i < n && shown == 0; i++)
        shown = row_show(&l.rows[i], fn, arg);
    for (size_t i = 0; i < l.n; i++)
        if (l.rows[i].at == FIRST_ROW)
            client_reply_free(l.rows[i].page);
    free(l.rows);
    if (shown < 0 && rc == 0)
        rc = err_set(err, STINT_NOMEM, "out of memory");
    if (complete != NULL)
        *complete = rc == 0 && !is_cut && !l.is_search_cut;
    return rc;
}
