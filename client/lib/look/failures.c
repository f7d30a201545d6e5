/* SPDX-License-Identifier: MIT */
/* Searches for failed and retried tasks, and groups them by their errors. Redis
 * keeps no index of errors. So reports pay nothing, and the counts agree with
 * lists after every requeue, deletion and pruning. */
#include "failures.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "failed_runs.h"
#include "search.h"
#include "sized.h"
#include "status.h"
#include "text/error_digest.h"
#include "text/json_text.h"
#include "text/last_line.h"
#include "text/name_map.h"
#include "time/clock.h"

enum {
    ROWS_MAX = 500,
    LIMITS_MAX = 200, /* that are counted in one row */
    LINE_BYTES_MAX = 300,
    SCAN_USUAL = 100000,
    SCAN_PAGE = 5000, /* The time is checked after each page. */
    PAGE_FAILURES = 1000,
    LOOK_MS_MAX = 3000,
    HOUR_MS = 3600000,
    KEY_CAP = ERROR_DIGEST_LEN + STINT_NAME_LEN + 1 + sizeof(group_name)
};

/* A row and the memory of its strings. */
struct row {
    struct stint_failure pub;
    char key[KEY_CAP]; /* the digest, the function, and perhaps " GROUP" */
    char function[STINT_NAME_LEN + 1];
    char digest[ERROR_DIGEST_LEN + 1];
    group_name group;
    char id[STINT_ID_LEN + STINT_NAME_LEN + 2]; /* ID@WORKER of a broadcast */
    char line[LINE_BYTES_MAX + 1];
    char first_worker[STINT_NAME_LEN + 1];
    group_name first_group;
    char first_id[STINT_ID_LEN + 1];
    json_t *limits; /* owned: how many tasks name each limit with a key */
    json_t *ended;  /* owned: the same for the tasks that have ended */
    /* The task that has failed most often, and so may have failed first. */
    struct {
        group_name group;
        char id[STINT_ID_LEN + 1];
        int64_t failures, last_ms;
    } oldest;
};

struct tally {
    struct search q;
    struct run_filter filter; /* what the caller has asked for */
    struct row *rows;         /* room for ROWS_MAX */
    size_t n;
    struct name_map by_key;
    int64_t now_ms;
    bool by_group, is_cut, lacks_memory;
};

static void row_set_latest(struct row *r, const struct stint_status *t)
{
    error_line(r->line, sizeof(r->line), t->error);
    snprintf(r->group, sizeof(r->group), "%s", t->group_name);
    snprintf(r->id, sizeof(r->id), "%s", t->id);
    r->pub.locked = t->error == NULL && t->locked != NULL;
}

static void row_set_first(struct row *r, const struct stint_status *t,
                          int64_t ms)
{
    if (ms < r->pub.first_ms ||
        (ms == r->pub.first_ms && r->first_worker[0] == '\0')) {
        r->pub.first_ms = ms;
        snprintf(r->first_worker, sizeof(r->first_worker), "%s", t->worker);
        snprintf(r->first_group, sizeof(r->first_group), "%s", t->group_name);
        snprintf(r->first_id, sizeof(r->first_id), "%s", t->id);
    }
}

static void key_write(const struct tally *y, char key[static KEY_CAP],
                      const struct stint_status *t)
{
    error_digest(t->error, key);
    snprintf(key + ERROR_DIGEST_LEN, KEY_CAP - ERROR_DIGEST_LEN, "%s %s",
             t->function, y->by_group ? t->group_name : "");
}

/* Finds or adds the row of a task. Returns NULL if there is no room. */
static struct row *tally_row(struct tally *y, const struct stint_status *t)
{
    char key[KEY_CAP] = "";
    key_write(y, key, t);
    struct row *r = name_map_get(&y->by_key, key);
    if (r != NULL || y->n == ROWS_MAX)
        return r;
    r = &y->rows[y->n++];
    *r = (struct row){.pub = {.size = sizeof(r->pub), .first_ms = INT64_MAX}};
    memcpy(r->key, key, sizeof(key));
    snprintf(r->function, sizeof(r->function), "%s", t->function);
    memcpy(r->digest, key, ERROR_DIGEST_LEN);
    y->lacks_memory |= name_map_put(&y->by_key, r->key, r) != 0;
    return r;
}

/* Returns the new count, 0 if there is no room, and -1 without memory. */
static int64_t count_raise(json_t **counts, const char *limit)
{
    if (*counts == NULL)
        *counts = json_object();
    json_t *before = json_object_get(*counts, limit);
    if (before == NULL && json_object_size(*counts) == LIMITS_MAX)
        return 0;
    int64_t n = json_integer_value(before) + 1;
    return json_object_set_new(*counts, limit, json_integer(n)) ? -1 : n;
}

/* Counts one more task of this limit. Returns -1 without memory. */
static int row_note_limit(struct row *r, const char *limit, bool has_ended)
{
    int64_t n = count_raise(&r->limits, limit);
    if (n < 0 || (has_ended && count_raise(&r->ended, limit) < 0))
        return -1;
    if (n > r->pub.limit_count) {
        r->pub.limit_count = n;
        r->pub.limit_key =
            json_object_iter_key(json_object_iter_at(r->limits, limit));
    }
    return 0;
}

/* Counts the limits of a task that have a key. Returns -1 without memory. */
static int row_note_limits(struct row *r, const struct stint_status *t,
                           bool has_ended)
{
    if (t->options == NULL || strstr(t->options, "\"limits\":") == NULL)
        return 0;
    json_t *options = json_read(t->options, strlen(t->options), 0, NULL);
    if (options == NULL)
        return errno == ENOMEM ? -1 : 0;
    const json_t *limits = json_object_get(options, "limits");
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < json_array_size(limits); i++) {
        const json_t *one = json_array_get(limits, i);
        size_t first = 0; /* A task may name a limit twice. */
        while (!json_equal(json_array_get(limits, first), one))
            first++;
        if (first == i && json_is_string(one) &&
            strchr(json_string_value(one), '/') != NULL)
            rc = row_note_limit(r, json_string_value(one), has_ended);
    }
    json_decref(options);
    return rc;
}

/* Counts a failure that happened at `ms`. Returns its row, or NULL. */
static struct row *tally_count(struct tally *y, const struct stint_status *t,
                               int64_t ms, bool has_ended)
{
    struct row *r = tally_row(y, t);
    if (r == NULL) {
        y->is_cut = true;
        return NULL;
    }
    if (r->pub.count++ == 0 || ms > r->pub.last_ms) {
        r->pub.last_ms = ms;
        row_set_latest(r, t);
    }
    row_set_first(r, t, ms);
    y->lacks_memory |= row_note_limits(r, t, has_ended) != 0;
    int64_t hours = ms < y->now_ms ? (y->now_ms - ms) / HOUR_MS : 0;
    if (hours < STINT_FAILURE_HOURS)
        r->pub.hours[STINT_FAILURE_HOURS - 1 - hours]++;
    if (hours / 24 < STINT_FAILURE_DAYS)
        r->pub.days[STINT_FAILURE_DAYS - 1 - hours / 24]++;
    return r;
}

static bool task_is_schedule(const struct task_state *st)
{
    return st->cron || st->repeats != 1;
}

static void row_note_runs(struct row *r, const struct stint_status *t,
                          const struct task_state *st)
{
    /* The earlier runs of a schedule are counted one by one. */
    int64_t n = task_is_schedule(st) ? 1 : task_attempt(st) - 1;
    r->pub.failed_runs += n > 1 ? n : 1;
    if (n < r->oldest.failures ||
        (n == r->oldest.failures && st->stop_ms >= r->oldest.last_ms))
        return;
    snprintf(r->oldest.group, sizeof(r->oldest.group), "%s", t->group_name);
    snprintf(r->oldest.id, sizeof(r->oldest.id), "%s", t->id);
    r->oldest.failures = n;
    r->oldest.last_ms = st->stop_ms;
}

static int tally_add(const struct stint_status *t, void *arg)
{
    struct tally *y = arg;
    struct row *r = tally_count(y, t, y->q.st->stop_ms, true);
    if (r != NULL)
        row_note_runs(r, t, y->q.st);
    return y->lacks_memory;
}

/* Counts a task that has not ended, if it is being retried. The filter applies
 * as if the task had ended with its last run. */
static int tally_add_retried(const struct stint_status *t, void *arg)
{
    struct tally *y = arg;
    struct task_state st = *y->q.st;
    struct stint_status failed = *t;
    if (task_is_schedule(&st) || task_attempt(&st) <= 1)
        return 0;
    snprintf(st.status, sizeof(st.status), "FAILED");
    failed.status = st.status;
    st.stop_ms = st.stop_ms != 0 ? st.stop_ms : st.next_ms;
    int fits = run_filter_fits(&y->filter, &failed, st.stop_ms);
    struct row *r = fits == 1 ? tally_count(y, t, st.stop_ms, false) : NULL;
    if (r != NULL) {
        r->pub.retrying++;
        row_note_runs(r, t, &st);
    }
    return y->lacks_memory |= fits < 0;
}

static void tally_add_run(const struct stint_status *t, int64_t ms, void *arg)
{
    struct row *r = tally_count(arg, t, ms, false);
    if (r != NULL) {
        r->pub.runs++;
        r->pub.failed_runs++;
    }
}

static void tally_note_first(const struct stint_status *t, int64_t ms,
                             void *arg)
{
    struct tally *y = arg;
    char key[KEY_CAP] = "";
    key_write(y, key, t);
    struct row *r = name_map_get(&y->by_key, key);
    if (r != NULL)
        row_set_first(r, t, ms);
}

static int tally_runs(struct tally *y, stint *s, const char *group,
                      struct stint_err *err)
{
    struct failed_runs runs = {&y->filter, tally_add_run, tally_note_first, y,
                               0};
    if (failed_runs_find(s, group, &runs, err))
        return -1;
    y->is_cut |= runs.is_cut;
    return y->lacks_memory ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

static int tally_search(struct tally *y, stint *s,
                        struct stint_search_options o, int retries,
                        stint_list_fn fn, struct stint_err *err)
{
    char cursor[sizeof(y->q.cursor)] = "";
    size_t left = o.scan != 0 ? o.scan : SCAN_USUAL;
    int64_t end_ms =
        o.scan == SIZE_MAX ? INT64_MAX : clock_mono_ms() + LOOK_MS_MAX;
    int rc = 0;
    o.limit = PAGE_FAILURES;
    o.cursor = cursor;
    do {
        struct stint_err why = {0};
        o.scan = left < SCAN_PAGE ? left : SCAN_PAGE;
        if (search_open(&y->q, s, &o, fn, y, err))
            return -1;
        y->q.errors = y->q.failing = 1;
        y->q.retries = retries;
        y->q.failed = fn == tally_add;
        if (search_page(&y->q, &why) && rc == 0)
            rc = err_set(err, why.code, "%s", why.text);
        if (y->lacks_memory)
            return err_set(err, STINT_NOMEM, "out of memory");
        left -= y->q.scanned < left ? (size_t)y->q.scanned : left;
        memcpy(cursor, y->q.cursor, sizeof(cursor));
    } while (*cursor && left > 0 && clock_mono_ms() < end_ms);
    y->is_cut |= *cursor != '\0';
    return rc;
}

/* Finds the QUEUED tasks by the index of retries, so that no flood of other tasks
 * hides them. */
static int tally_retried(struct tally *y, stint *s,
                         struct stint_search_options o, struct stint_err *err)
{
    o.error_digest = o.from = o.until = NULL;
    o.status = "QUEUED";
    if (tally_search(y, s, o, 1, tally_add_retried, err))
        return -1;
    o.status = "ASSIGNED,RUNNING";
    return tally_search(y, s, o, 0, tally_add_retried, err);
}

static void tally_note_runs_of(struct tally *y, stint *s, const char *group,
                               const char *id)
{
    struct stint_status *t = stint_task_status(
        s, group, id, STINT_WITH_RUNS | STATUS_ERRORS_ONLY, NULL);
    for (size_t i = 0; t != NULL && i < t->n_runs; i++) {
        struct stint_status run = *t;
        int64_t ms = t->runs[i].stop_time_ms;
        run.error = t->runs[i].error;
        run.worker = t->runs[i].worker;
        if (run.error != NULL && ms >= y->filter.from_ms)
            tally_note_first(&run, ms, y);
    }
    stint_status_free(t);
}

/* Finds when and on which worker the error of each row first came. A search
 * knows only the last run of a task, and no worker of a QUEUED one. */
static void tally_find_firsts(struct tally *y, stint *s)
{
    int64_t end_ms = clock_mono_ms() + LOOK_MS_MAX;
    for (struct row *r = y->rows; r < y->rows + y->n; r++) {
        if ((r->oldest.failures <= 1 && r->pub.retrying == 0) ||
            clock_mono_ms() > end_ms)
            continue;
        tally_note_runs_of(y, s, r->oldest.group, r->oldest.id);
        if (r->first_worker[0] == '\0' && r->pub.retrying > 1)
            tally_note_runs_of(y, s, r->first_group, r->first_id);
    }
}

static int tally_all(struct tally *y, stint *s,
                     const struct stint_search_options *o,
                     struct stint_err *err)
{
    if (run_filter_read(&y->filter, o, y->now_ms, err))
        return -1;
    if (tally_search(y, s, *o, 0, tally_add, err) ||
        (o->status == NULL && tally_retried(y, s, *o, err)) ||
        tally_runs(y, s, o->group, err))
        return -1;
    tally_find_firsts(y, s);
    return y->lacks_memory ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

static int row_compare(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    if (x->pub.count != y->pub.count)
        return x->pub.count > y->pub.count ? -1 : 1;
    return strcmp(x->key, y->key);
}

static void tally_tell(struct tally *y, stint_failure_fn fn, void *arg)
{
    qsort(y->rows, y->n, sizeof(*y->rows), row_compare);
    for (struct row *r = y->rows; r < y->rows + y->n; r++) {
        r->pub.function = r->function;
        r->pub.error_digest = r->digest;
        r->pub.group_name = r->group;
        r->pub.id = r->id;
        r->pub.error = r->line;
        r->pub.first_release = stint_release_of(r->first_worker);
        if (fn(&r->pub, arg) != 0)
            return;
    }
}

static int failures_count(stint *s, const struct stint_search_options *o,
                          bool by_group, stint_failure_fn fn, void *arg,
                          int *complete, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct stint_search_options full = STINT_SEARCH_OPTIONS_INIT;
    if (sized_read(&full, o, "stint_search_options", err))
        return -1;
    struct tally y = {.now_ms = client_redis_now_ms(s, err),
                      .by_group = by_group};
    if (y.now_ms < 0)
        return -1;
    y.rows = malloc(ROWS_MAX * sizeof(*y.rows));
    if (y.rows == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    int rc = tally_all(&y, s, &full, err);
    name_map_close(&y.by_key);
    tally_tell(&y, fn, arg);
    if (complete != NULL)
        *complete = rc == 0 && !y.is_cut;
    for (size_t i = 0; i < y.n; i++) {
        json_decref(y.rows[i].limits);
        json_decref(y.rows[i].ended);
    }
    free(y.rows);
    return rc;
}

int stint_failures(stint *s, const struct stint_search_options *o,
                   stint_failure_fn fn, void *arg, int *complete,
                   struct stint_err *err)
{
    return failures_count(s, o, false, fn, arg, complete, err);
}

json_t *stint_private_failure_keys(const struct stint_failure *f)
{
    return ((const struct row *)f)->ended;
}

int stint_private_failures_by_group(stint *s,
                                    const struct stint_search_options *o,
                                    stint_failure_fn fn, void *arg,
                                    int *complete, struct stint_err *err)
{
    return failures_count(s, o, true, fn, arg, complete, err);
}
