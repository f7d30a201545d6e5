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
    SAMPLE_TASKS = 100,   /* completed ones, with which a row is compared */
    SAMPLES_SCAN = 20000, /* how many tasks are looked at for all samples */
    HOUR_MS = 3600000,
    KEY_CAP = ERROR_DIGEST_LEN + STINT_NAME_LEN + 1 + sizeof(group_name)
};

enum stage { ENDED, RETRIED, GONE_ON /* a schedule */ };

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
    json_t *by_stage[GONE_ON]; /* owned: the same for the tasks of one stage */
    bool has_rivals;           /* One of its tasks names several such limits. */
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

/* Returns -1 without memory. */
static int count_raise(json_t **counts, const char *limit)
{
    if (*counts == NULL)
        *counts = json_object();
    json_t *before = json_object_get(*counts, limit);
    if (before == NULL && json_object_size(*counts) == LIMITS_MAX)
        return 0;
    return json_object_set_new(*counts, limit,
                               json_integer(json_integer_value(before) + 1));
}

/* Counts the limits of a task that have a key in `all`, and in `some` unless that
 * is NULL. Returns how many it has, or -1 without memory. */
static int keys_count(const struct stint_status *t, json_t **all, json_t **some)
{
    if (t->options == NULL || strstr(t->options, "\"limits\":") == NULL)
        return 0;
    json_t *options = json_read(t->options, strlen(t->options), 0, NULL);
    if (options == NULL)
        return errno == ENOMEM ? -1 : 0;
    const json_t *limits = json_object_get(options, "limits");
    int n = 0;
    for (size_t i = 0; n >= 0 && i < json_array_size(limits); i++) {
        const json_t *one = json_array_get(limits, i);
        const char *limit = json_string_value(one);
        size_t first = 0; /* A task may name a limit twice. */
        while (!json_equal(json_array_get(limits, first), one))
            first++;
        if (first == i && limit != NULL && strchr(limit, '/') != NULL)
            n = count_raise(all, limit) || (some && count_raise(some, limit))
                    ? -1
                    : n + 1;
    }
    json_decref(options);
    return n;
}

/* Counts a failure that happened at `ms`. Returns its row, or NULL. */
static struct row *tally_count(struct tally *y, const struct stint_status *t,
                               int64_t ms, enum stage stage)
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
    int n_keys = keys_count(t, &r->limits,
                            stage != GONE_ON ? &r->by_stage[stage] : NULL);
    y->lacks_memory |= n_keys < 0;
    r->has_rivals |= n_keys > 1;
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
    struct row *r = tally_count(y, t, y->q.st->stop_ms, ENDED);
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
    struct row *r = fits == 1 ? tally_count(y, t, st.stop_ms, RETRIED) : NULL;
    if (r != NULL) {
        r->pub.retrying++;
        row_note_runs(r, t, &st);
    }
    return y->lacks_memory |= fits < 0;
}

static void tally_add_run(const struct stint_status *t, int64_t ms, void *arg)
{
    struct row *r = tally_count(arg, t, ms, GONE_ON);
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

/* The latest completed tasks of a function. */
struct sample {
    json_t *limits; /* owned: as in struct row */
    int64_t n;
};

static int sample_add(const struct stint_status *t, void *arg)
{
    struct sample *good = arg;
    good->n++;
    return keys_count(t, &good->limits, NULL) < 0;
}

/* Chooses the key that sets the row's tasks apart. Its share of them counts twice
 * as much as its share of the sample. So a key that all tasks name still wins
 * against one that just has much traffic. */
static void row_choose_key(struct row *r, const struct sample *good)
{
    const char *limit;
    json_t *value;
    int64_t best = INT64_MIN;
    json_object_foreach (r->limits, limit, value) {
        int64_t n = json_integer_value(value);
        int64_t n_good =
            json_integer_value(json_object_get(good->limits, limit));
        int64_t score =
            2 * n * (good->n > 0 ? good->n : 1) - n_good * r->pub.count;
        if (score > best || (score == best && n > r->pub.limit_count)) {
            best = score;
            r->pub.limit_key = limit;
            r->pub.limit_count = n;
        }
    }
}

/* If a sample cannot be read, its row gets the key that most of its tasks name. */
static void tally_choose_keys(struct tally *y, stint *s, const char *group)
{
    uint64_t scanned = 0;
    for (struct row *r = y->rows; r < y->rows + y->n; r++) {
        struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
        struct stint_err ignored = {0};
        struct sample good = {0};
        o.status = "COMPLETED";
        o.group = y->by_group ? r->group : group;
        o.function = r->function;
        o.limit = SAMPLE_TASKS;
        if (r->has_rivals && scanned < SAMPLES_SCAN &&
            search_open(&y->q, s, &o, sample_add, &good, &ignored) == 0)
            scanned +=
                search_page(&y->q, &ignored) ? SAMPLES_SCAN : y->q.scanned;
        row_choose_key(r, &good);
        json_decref(good.limits);
    }
}

static void tally_tell(struct tally *y, stint_failure_fn fn, void *arg)
{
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
    qsort(y.rows, y.n, sizeof(*y.rows), row_compare);
    tally_choose_keys(&y, s, full.group);
    tally_tell(&y, fn, arg);
    if (complete != NULL)
        *complete = rc == 0 && !y.is_cut;
    for (size_t i = 0; i < y.n; i++) {
        json_decref(y.rows[i].limits);
        json_decref(y.rows[i].by_stage[ENDED]);
        json_decref(y.rows[i].by_stage[RETRIED]);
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

json_t *stint_private_failure_keys(const struct stint_failure *f,
                                   bool are_retried)
{
    return ((const struct row *)f)->by_stage[are_retried ? RETRIED : ENDED];
}

int stint_private_failures_by_group(stint *s,
                                    const struct stint_search_options *o,
                                    stint_failure_fn fn, void *arg,
                                    int *complete, struct stint_err *err)
{
    return failures_count(s, o, true, fn, arg, complete, err);
}
