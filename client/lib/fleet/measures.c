/* SPDX-License-Identifier: MIT */
/* Reads the counts and durations of runs, by function. It reads each part of a
 * group in bounded steps, and adds the parts up. */
#include "measures.h"

#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "handle/client.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "redis/part.h"

#define STEP_FIELDS 2000
/* The most steps for one part. The 201 functions that a part can have need
 * fewer. */
#define STEPS_MAX 1000
/* The functions that get rows of their own, as in each part. */
#define FUNCTIONS_MAX 200
#define OTHER         "(other)"

/* ---- Buckets ------------------------------------------------------------- */

static const double bounds_s[MEASURE_BOUNDS] = {
    0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5,
    1,     2,     5,     10,   30,   60,   300, 900, 3600};

const double *stint_measure_bounds(size_t *n)
{
    if (n != NULL)
        *n = MEASURE_BOUNDS;
    return bounds_s;
}

int64_t measure_number(const char *text, char end, const char **rest)
{
    int64_t n = 0;
    const char *p = text;
    for (; *p >= '0' && *p <= '9'; p++) {
        if (n > (INT64_MAX - 9) / 10)
            return -1;
        n = n * 10 + (*p - '0');
    }
    if (p == text || (*p != '\0' && *p != end))
        return -1;
    *rest = *p == '\0' ? p : p + 1;
    return n;
}

int measure_index(const char *digits, size_t len)
{
    int n = 0;
    if (len < 1 || len > 2)
        return -1;
    for (size_t i = 0; i < len; i++) {
        if (digits[i] < '0' || digits[i] > '9')
            return -1;
        n = n * 10 + (digits[i] - '0');
    }
    return n >= 1 && n <= MEASURE_BUCKETS ? n - 1 : -1;
}

void durations_add(struct durations *to, const struct durations *more)
{
    to->sum_ms += more->sum_ms;
    for (int i = 0; i < MEASURE_BUCKETS; i++)
        to->bucket[i] += more->bucket[i];
}

/* Estimates a quantile as Prometheus does: as if the values were evenly spread
 * within a bucket. */
static double quantile_s(const struct durations *d, int64_t count, double q)
{
    double rank = q * (double)count, below = 0;
    for (int i = 0; i < MEASURE_BOUNDS; i++) {
        double n = (double)d->bucket[i];
        if (n > 0 && below + n >= rank) {
            double low = i > 0 ? bounds_s[i - 1] : 0;
            return low + (bounds_s[i] - low) * (rank - below) / n;
        }
        below += n;
    }
    return bounds_s[MEASURE_BOUNDS - 1];
}

/* Returns a lower bound of the longest time. It assumes that all times in lower
 * buckets are as long as their buckets allow, and divides the rest of the sum
 * among the times in the highest bucket. */
static double longest_s(const struct durations *d)
{
    int top = MEASURE_BUCKETS - 1;
    while (top > 0 && d->bucket[top] == 0)
        top--;
    if (top == 0)
        return bounds_s[0]; /* Times are measured in whole ms. */
    double rest_s = (double)d->sum_ms / 1000;
    for (int i = 0; i < top; i++)
        rest_s -= bounds_s[i] * (double)d->bucket[i];
    double mean_s = rest_s / (double)d->bucket[top];
    return mean_s > bounds_s[top - 1] ? mean_s : bounds_s[top - 1];
}

/* The highest bucket may reach far beyond the times that it holds. */
static double estimate_s(const struct durations *d, int64_t count, double q)
{
    double even_s = quantile_s(d, count, q), most_s = longest_s(d);
    return even_s < most_s ? even_s : most_s;
}

void durations_tell(const struct durations *d, struct stint_quantiles *q)
{
    int64_t count = 0;
    *q = (struct stint_quantiles){0};
    for (int i = 0; i < MEASURE_BUCKETS; i++)
        count += d->bucket[i];
    if (count == 0)
        return;
    q->count = count;
    q->sum_s = (double)d->sum_ms / 1000;
    q->p50_s = estimate_s(d, count, 0.5);
    q->p95_s = estimate_s(d, count, 0.95);
    q->p99_s = estimate_s(d, count, 0.99);
}

void stint_quantiles_of(const int64_t *buckets, double sum_s,
                        struct stint_quantiles *q)
{
    struct durations d = {.sum_ms = (int64_t)(sum_s * 1000 + 0.5)};
    if (buckets != NULL)
        memcpy(d.bucket, buckets, sizeof(d.bucket));
    if (q != NULL)
        durations_tell(&d, q);
}

/* ---- A group's functions -------------------------------------------------- */

enum end_kind { END_COMPLETED, END_FAILED, END_TIMEOUT, END_STOPPED, END_N };

struct function_measure {
    char name[STINT_NAME_LEN + 1]; /* "" for the whole group */
    struct durations queue, run;
    int64_t ended[END_N], went_on[END_N], recent[END_N], lost, undone;
};

struct measures {
    struct function_measure *at; /* owned, and sorted by name */
    size_t n, cap;
};

/* Returns the index of the name, or the index at which it would be inserted. */
static size_t measures_find(const struct measures *m, const char *name)
{
    size_t low = 0, high = m->n;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (strcmp(m->at[middle].name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the row of a function, or NULL without memory. The parts of a group
 * may know different functions, so there may be too many: the rest share the
 * row OTHER. */
static struct function_measure *measures_row(struct measures *m,
                                             const char *name)
{
    size_t i = measures_find(m, name);
    if (i < m->n && strcmp(m->at[i].name, name) == 0)
        return &m->at[i];
    if (m->n >= FUNCTIONS_MAX + 2 && name[0] != '\0' &&
        strcmp(name, OTHER) != 0)
        return measures_row(m, OTHER);
    if (ARRAY_RESERVE(&m->at, &m->cap, m->n + 1))
        return NULL;
    memmove(&m->at[i + 1], &m->at[i], (m->n - i) * sizeof(*m->at));
    m->n++;
    m->at[i] = (struct function_measure){0};
    memcpy(m->at[i].name, name, strlen(name) + 1);
    return &m->at[i];
}

/* Adds one field, which is KIND or KIND FUNCTION: see
 * features/observing/measures.lua. It ignores unknown kinds, which come from a
 * newer version. */
static void row_add(struct function_measure *f, const char *kind, size_t len,
                    int64_t n)
{
    static const char ends[END_N + 1] = "CFTS";
    const char *end = strchr(ends, kind[0]);
    int i = measure_index(kind + 1, len - 1);
    if (len == 1 && kind[0] == 'L') {
        f->lost += n;
    } else if (len == 1 && kind[0] == 'U') {
        f->undone += n;
    } else if (len == 2 && (kind[0] == 'g' || kind[0] == 'w')) {
        end = memchr(ends, kind[1], END_N);
        if (end != NULL)
            (kind[0] == 'g' ? f->went_on : f->recent)[end - ends] += n;
    } else if (len == 2 && kind[1] == 's') {
        if (kind[0] == 'q')
            f->queue.sum_ms += n;
        else if (kind[0] == 'r')
            f->run.sum_ms += n;
    } else if (i >= 0 && kind[0] == 'q') {
        f->queue.bucket[i] += n;
    } else if (i >= 0 && end != NULL) {
        f->run.bucket[i] += n;
        f->ended[end - ends] += n;
    }
}

static int measures_add(struct measures *m, const char *field, size_t len,
                        int64_t n)
{
    char name[STINT_NAME_LEN + 1] = "";
    const char *blank = memchr(field, ' ', len);
    size_t kind_len = blank != NULL ? (size_t)(blank - field) : len;
    if (blank != NULL) {
        size_t name_len = len - kind_len - 1;
        if (name_len == 0 || name_len > STINT_NAME_LEN)
            return 0; /* No function has such a name. */
        memcpy(name, blank + 1, name_len);
        name[name_len] = '\0';
    }
    struct function_measure *f = measures_row(m, name);
    if (f == NULL)
        return -1;
    if (kind_len > 0)
        row_add(f, field, kind_len, n);
    return 0;
}

/* ---- Reading -------------------------------------------------------------- */

/* One field of a part, as a scan has returned it. */
struct field {
    const char *text; /* borrowed from a reply */
    size_t len;
    int64_t n;
    size_t order; /* A higher number means a newer value. */
};

struct fields {
    struct field *at; /* owned */
    size_t n, cap;
    struct redisReply *replies[STEPS_MAX]; /* owned */
    int n_replies;
};

static int field_order(const void *a, const void *b)
{
    const struct field *x = a, *y = b;
    size_t len = x->len < y->len ? x->len : y->len;
    int order = memcmp(x->text, y->text, len);
    if (order == 0)
        order = x->len < y->len ? -1 : x->len > y->len;
    return order != 0 ? order : x->order < y->order ? -1 : 1;
}

static int fields_keep(struct fields *f, struct redisReply *r)
{
    size_t more = reply_n(r) / 2, len;
    f->replies[f->n_replies++] = r;
    if (ARRAY_RESERVE(&f->at, &f->cap, f->n + more))
        return -1;
    for (size_t i = 2; i + 1 < reply_n(r); i += 2) {
        const char *text = reply_str(r, i, &len);
        f->at[f->n] = (struct field){text, len, reply_i64(r, i + 1), f->n};
        f->n++;
    }
    return 0;
}

static int fields_read(stint *s, const char *base, struct fields *f,
                       struct stint_err *err)
{
    char cursor[32] = "0";
    do {
        struct args a;
        size_t len;
        args_init(&a);
        args_add_str(&a, cursor);
        args_add_i64(&a, STEP_FIELDS);
        struct redisReply *r = client_call(s, SCRIPT_MEASURES, base, &a, err);
        args_close(&a);
        if (r == NULL)
            return -1;
        const char *next = reply_str(r, 1, &len);
        memcpy(cursor, next, len < sizeof(cursor) ? len + 1 : 1);
        cursor[sizeof(cursor) - 1] = '\0';
        if (fields_keep(f, r))
            return err_set(err, STINT_NOMEM, "out of memory");
    } while (strcmp(cursor, "0") != 0 && cursor[0] != '\0' &&
             f->n_replies < STEPS_MAX);
    return 0;
}

/* A scan may return a field twice. Only the newer value counts. */
static int fields_add_up(struct fields *f, struct measures *m)
{
    if (f->n > 0)
        qsort(f->at, f->n, sizeof(*f->at), field_order);
    for (size_t i = 0; i < f->n; i++) {
        const struct field *one = &f->at[i];
        int is_told_again = i + 1 < f->n && one->len == one[1].len &&
                            memcmp(one->text, one[1].text, one->len) == 0;
        if (!is_told_again && measures_add(m, one->text, one->len, one->n))
            return -1;
    }
    return 0;
}

static int measures_part(stint *s, const char *group, int part,
                         struct measures *m, struct stint_err *err)
{
    group_name base;
    struct fields *f = calloc(1, sizeof(*f));
    if (f == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    part_name(base, group, part);
    int rc = fields_read(s, base, f, err);
    if (rc == 0 && fields_add_up(f, m))
        rc = err_set(err, STINT_NOMEM, "out of memory");
    for (int i = 0; i < f->n_replies; i++)
        client_reply_free(f->replies[i]);
    free(f->at);
    free(f);
    return rc;
}

/* ---- Telling -------------------------------------------------------------- */

static int measures_tell(const struct measures *m, const char *group,
                         stint_measure_fn fn, void *arg)
{
    int stop = 0;
    for (size_t i = 0; i < m->n && !stop; i++) {
        const struct function_measure *f = &m->at[i];
        struct stint_measure one = {.size = sizeof(one),
                                    .group_name = group,
                                    .function = f->name,
                                    .completed = f->ended[END_COMPLETED],
                                    .failed = f->ended[END_FAILED],
                                    .timeout = f->ended[END_TIMEOUT],
                                    .stopped = f->ended[END_STOPPED],
                                    .lost = f->lost,
                                    .queue_buckets = f->queue.bucket,
                                    .run_buckets = f->run.bucket};
        one.schedule_completed = f->went_on[END_COMPLETED];
        one.schedule_failed = f->went_on[END_FAILED];
        one.schedule_timeout = f->went_on[END_TIMEOUT];
        one.undone = f->name[0] == '\0' ? f->undone : 0;
        one.recent_failed = f->recent[END_FAILED];
        one.recent_completed = f->recent[END_COMPLETED];
        durations_tell(&f->queue, &one.queue_time);
        durations_tell(&f->run, &one.run_time);
        one.started = one.queue_time.count;
        stop = fn(&one, arg) != 0;
    }
    return stop;
}

struct measures_teller {
    stint_measure_fn fn;
    void *arg;
};

/* Returns 1 if fn wants no more. */
static int measures_group(stint *s, const char *group, void *arg,
                          struct stint_err *err)
{
    const struct measures_teller *to = arg;
    struct measures m = {0};
    int rc = measures_row(&m, "") != NULL
                 ? 0
                 : err_set(err, STINT_NOMEM, "out of memory");
    int parts = rc == 0 ? parts_counted(s, group, err) : -1;
    rc = parts < 0 ? -1 : rc;
    for (int k = 0; k < parts && rc == 0; k++)
        rc = measures_part(s, group, k, &m, err);
    if (rc == 0)
        rc = measures_tell(&m, group, to->fn, to->arg);
    free(m.at);
    return rc;
}

int stint_measures(stint *s, const char *group, stint_measure_fn fn, void *arg,
                   struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct measures_teller to = {fn, arg};
    return missing_each_group(s, group, measures_group, &to, err);
}
