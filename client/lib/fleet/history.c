/* SPDX-License-Identifier: MIT */
/* Reads the history and the rates of a group. Both come from the samples that
 * sample.lua takes. A sample has the counts since the group began, so the
 * difference of two samples tells what happened in between. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/client.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "measures.h"
#include "redis/part.h"

#define RATE_MS      60000 /* the time that a rate covers */
#define RATE_LATE_MS 15000 /* how much older its first sample may be */
#define RATE_SAMPLES 16    /* These cover more than a minute. */

/* The rings, as in lua/features/observing/measures.lua. */
static const struct {
    const char *name;
    int n;
} spans[] = {[STINT_HOUR] = {"hour", 360},
             [STINT_DAY] = {"day", 288},
             [STINT_MONTH] = {"month", 720}};

/* ---- A sample -------------------------------------------------------------- */

enum { GAUGE_QUEUED, GAUGE_DUE, GAUGE_RUNNING, GAUGE_N };
enum {
    COUNT_QUEUED,
    COUNT_COMPLETED,
    COUNT_FAILED,
    COUNT_TIMEOUT,
    COUNT_STOPPED,
    COUNT_EXPIRED,
    COUNT_N
};

struct sample {
    int64_t at_ms; /* 0 if there is no sample */
    int64_t gauge[GAUGE_N];
    /* Since when the oldest due task has been due, or 0 if none is. */
    int64_t oldest_ms;
    int64_t count[COUNT_N];
    struct durations queue, run;
    /* Only the present sample of a rate has these: see samples.load. */
    int64_t run_age_ms, worker_slots;
};

/* Reads the count of one bucket: qI=n for queue times, or rI=n for run
 * times. */
static int sample_bucket(struct sample *s, const char *text, const char **rest)
{
    const char *equals = strchr(text, '=');
    if (equals == NULL || (text[0] != 'q' && text[0] != 'r'))
        return -1;
    int i = measure_index(text + 1, (size_t)(equals - text - 1));
    int64_t n = measure_number(equals + 1, ' ', rest);
    if (i < 0 || n < 0)
        return -1;
    (text[0] == 'q' ? &s->queue : &s->run)->bucket[i] = n;
    return 0;
}

/* Reads a word of the form LETTER=n. */
static int sample_named(int64_t *n, const char *text, const char **rest)
{
    *n = measure_number(text + 2, ' ', rest);
    return *n < 0 ? -1 : 0;
}

static int sample_word(struct sample *s, const char *text, const char **rest)
{
    if (strncmp(text, "a=", 2) == 0)
        return sample_named(&s->run_age_ms, text, rest);
    if (strncmp(text, "s=", 2) == 0)
        return sample_named(&s->worker_slots, text, rest);
    return sample_bucket(s, text, rest);
}

/* Reads a time, followed by the words that sample_of in
 * lua/features/observing/measures.lua writes. Returns -1 if the text is no
 * sample. */
static int sample_read(struct sample *s, const char *text)
{
    int64_t *const numbers[] = {&s->at_ms,
                                &s->gauge[GAUGE_QUEUED],
                                &s->gauge[GAUGE_DUE],
                                &s->gauge[GAUGE_RUNNING],
                                &s->oldest_ms,
                                &s->count[COUNT_QUEUED],
                                &s->count[COUNT_COMPLETED],
                                &s->count[COUNT_FAILED],
                                &s->count[COUNT_TIMEOUT],
                                &s->count[COUNT_STOPPED],
                                &s->count[COUNT_EXPIRED],
                                &s->queue.sum_ms,
                                &s->run.sum_ms};
    *s = (struct sample){0};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        *numbers[i] = measure_number(text, ' ', &text);
        if (*numbers[i] < 0)
            return -1;
    }
    while (*text != '\0')
        if (sample_word(s, text, &text))
            return -1;
    return 0;
}

static void sample_add(struct sample *to, const struct sample *more)
{
    for (int i = 0; i < GAUGE_N; i++)
        to->gauge[i] += more->gauge[i];
    for (int i = 0; i < COUNT_N; i++)
        to->count[i] += more->count[i];
    if (more->oldest_ms != 0 &&
        (to->oldest_ms == 0 || more->oldest_ms < to->oldest_ms))
        to->oldest_ms = more->oldest_ms;
    durations_add(&to->queue, &more->queue);
    durations_add(&to->run, &more->run);
}

/* Subtracts an earlier count. A count may have shrunk, because the group was
 * forgotten or Redis came back with older data. The difference is 0 then. */
static void count_less(int64_t *n, int64_t before)
{
    *n = *n > before ? *n - before : 0;
}

static void durations_less(struct durations *d, const struct durations *before)
{
    count_less(&d->sum_ms, before->sum_ms);
    for (int i = 0; i < MEASURE_BUCKETS; i++)
        count_less(&d->bucket[i], before->bucket[i]);
}

/* Leaves in *s only what was counted since `before`. */
static void sample_less(struct sample *s, const struct sample *before)
{
    for (int i = 0; i < COUNT_N; i++)
        count_less(&s->count[i], before->count[i]);
    durations_less(&s->queue, &before->queue);
    durations_less(&s->run, &before->run);
}

static struct redisReply *history_call(stint *s, const char *group, int part,
                                       enum stint_span span, int n,
                                       int with_load, struct stint_err *err)
{
    group_name base;
    struct args a;
    part_name(base, group, part);
    args_init(&a);
    args_add_str(&a, spans[span].name);
    args_add_i64(&a, n);
    if (with_load)
        args_add_str(&a, "load");
    struct redisReply *r = client_call(s, SCRIPT_HISTORY, base, &a, err);
    args_close(&a);
    return r;
}

/* Reads sample i of the reply. Sample 0 has the present counts. Returns 0 if it
 * has succeeded. */
static int history_sample(const struct redisReply *r, size_t i,
                          struct sample *s)
{
    size_t len;
    return sample_read(s, reply_str(r, 2 + i, &len));
}

/* ---- History --------------------------------------------------------------- */

/* The time steps of a history, for the present part and for the sum of all
 * parts. */
struct steps {
    int64_t step_ms, first; /* number of the first step since the epoch */
    int n;
    struct sample *of_part, *sum; /* n samples each; owned */
};

/* Puts each sample into the step in which it was taken. The reply has the
 * newest sample first. */
static void steps_align(struct steps *t, const struct redisReply *r)
{
    struct sample s;
    memset(t->of_part, 0, (size_t)t->n * sizeof(*t->of_part));
    for (size_t i = reply_n(r) - 3; i > 0; i--) {
        if (history_sample(r, i, &s))
            continue;
        int64_t at = s.at_ms / t->step_ms - t->first;
        if (at >= 0 && at < t->n)
            t->of_part[at] = s;
    }
}

/* Adds the present part to the sum. A step without a sample counts as
 * unchanged, and what the next sample has counted belongs to that sample's
 * step. */
static void steps_add(struct steps *t, const struct sample *now)
{
    const struct sample *before = NULL;
    for (int i = 0; i < t->n; i++) {
        struct sample one = {0};
        int is_there = t->of_part[i].at_ms != 0;
        if (is_there)
            one = t->of_part[i];
        else if (before != NULL)
            one = *before;
        if (before != NULL)
            sample_less(&one, before);
        else
            sample_less(&one, &t->of_part[i]);
        if (is_there)
            before = &t->of_part[i];
        if (i == t->n - 1) { /* The last step gets the present values. */
            memcpy(one.gauge, now->gauge, sizeof(one.gauge));
            one.oldest_ms = now->oldest_ms;
        }
        sample_add(&t->sum[i], &one);
        if (before != NULL || i == t->n - 1)
            t->sum[i].at_ms = (t->first + i) * t->step_ms;
    }
}

static int steps_open(struct steps *t, const struct redisReply *r,
                      enum stint_span span, struct stint_err *err)
{
    t->n = spans[span].n;
    t->step_ms = reply_i64(r, 1);
    if (t->step_ms <= 0)
        return err_set(err, STINT_PROTOCOL, "history: no step");
    t->first = reply_i64(r, 0) / 1000 / t->step_ms - t->n + 1;
    t->of_part = calloc((size_t)t->n, sizeof(*t->of_part));
    t->sum = calloc((size_t)t->n, sizeof(*t->sum));
    return t->of_part != NULL && t->sum != NULL
               ? 0
               : err_set(err, STINT_NOMEM, "out of memory");
}

static int steps_part(stint *s, const char *group, int part,
                      enum stint_span span, struct steps *t,
                      struct stint_err *err)
{
    struct sample now;
    struct redisReply *r =
        history_call(s, group, part, span, spans[span].n, 0, err);
    if (r == NULL)
        return -1;
    int rc = t->sum == NULL ? steps_open(t, r, span, err) : 0;
    if (rc == 0 && history_sample(r, 0, &now))
        rc = err_set(err, STINT_PROTOCOL, "history: no sample of now");
    if (rc == 0) {
        steps_align(t, r);
        steps_add(t, &now);
    }
    client_reply_free(r);
    return rc;
}

static void steps_tell(const struct steps *t, stint_point_fn fn, void *arg)
{
    for (int i = 0; i < t->n; i++) {
        const struct sample *s = &t->sum[i];
        struct stint_point p = {.size = sizeof(p),
                                .at_ms = s->at_ms,
                                .queued = s->gauge[GAUGE_QUEUED],
                                .due = s->gauge[GAUGE_DUE],
                                .running = s->gauge[GAUGE_RUNNING],
                                .oldest_due_ms =
                                    s->oldest_ms != 0 && s->oldest_ms < s->at_ms
                                        ? s->at_ms - s->oldest_ms
                                        : 0,
                                .queued_total = s->count[COUNT_QUEUED],
                                .completed = s->count[COUNT_COMPLETED],
                                .failed = s->count[COUNT_FAILED],
                                .timeout = s->count[COUNT_TIMEOUT],
                                .stopped = s->count[COUNT_STOPPED],
                                .expired = s->count[COUNT_EXPIRED]};
        durations_tell(&s->queue, &p.queue_time);
        durations_tell(&s->run, &p.run_time);
        if (s->at_ms != 0 && fn(&p, arg) != 0)
            return;
    }
}

int stint_history(stint *s, const char *group, enum stint_span span,
                  int64_t *step_ms, stint_point_fn fn, void *arg,
                  struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    size_t n = 0;
    int rc = 0;
    struct steps t = {0};
    if (group == NULL || (unsigned)span > STINT_MONTH)
        return err_set(err, STINT_INVALID, "history of which group and span?");
    group_name *one = client_groups_wanted(s, group, &n, err);
    if (one == NULL)
        return -1;
    int parts = parts_counted(s, group, err);
    rc = parts < 0 ? -1 : 0;
    for (int k = 0; k < parts && rc == 0; k++)
        rc = steps_part(s, group, k, span, &t, err);
    if (rc == 0) {
        if (step_ms != NULL)
            *step_ms = t.step_ms;
        steps_tell(&t, fn, arg);
    }
    free(t.of_part);
    free(t.sum);
    free(one);
    return rc;
}

/* ---- Rates ------------------------------------------------------------------ */

/* Adds one part's present counts to *sum, and its rates to *rate. */
static int rate_part(stint *s, const char *group, int part, struct sample *sum,
                     struct stint_rate *rate, struct stint_err *err)
{
    struct sample now, before = {0};
    struct redisReply *r =
        history_call(s, group, part, STINT_HOUR, RATE_SAMPLES, 1, err);
    if (r == NULL)
        return -1;
    int rc = history_sample(r, 0, &now);
    int64_t window_ms = 0;
    for (size_t i = 1; rc == 0 && i + 2 < reply_n(r); i++) {
        struct sample one;
        if (history_sample(r, i, &one) || one.at_ms >= now.at_ms)
            continue;
        before = one;
        window_ms = now.at_ms - one.at_ms;
        if (window_ms >= RATE_MS)
            break;
    }
    client_reply_free(r);
    if (rc)
        return err_set(err, STINT_PROTOCOL, "history: no sample of now");
    if (window_ms > 0)
        sample_less(&now, &before);
    /* If the earlier sample is much older, its counts still held when the last
     * minute began. */
    if (window_ms > RATE_MS + RATE_LATE_MS)
        window_ms = RATE_MS;
    double window_s = (double)window_ms / 1000;
    if (window_ms > 0) {
        struct stint_quantiles started, reported;
        durations_tell(&now.queue, &started);
        durations_tell(&now.run, &reported);
        rate->queued_per_s += (double)now.count[COUNT_QUEUED] / window_s;
        /* A task that became due has started since, or is still due. */
        int64_t n_due =
            started.count + now.gauge[GAUGE_DUE] - before.gauge[GAUGE_DUE];
        rate->due_per_s += n_due > 0 ? (double)n_due / window_s : 0;
        rate->started_per_s += (double)started.count / window_s;
        rate->reported_per_s += (double)reported.count / window_s;
    } else {
        now.queue = now.run = (struct durations){0};
    }
    rate->running_s +=
        (double)now.run_age_ms * (double)now.gauge[GAUGE_RUNNING] / 1000;
    if (now.worker_slots > rate->worker_slots)
        rate->worker_slots = now.worker_slots;
    if (window_s > rate->window_s)
        rate->window_s = window_s;
    if (now.at_ms > sum->at_ms)
        sum->at_ms = now.at_ms;
    sample_add(sum, &now);
    return 0;
}

struct rate_teller {
    stint_rate_fn fn;
    void *arg;
};

static int demand_keep(const struct stint_stats *t, void *arg)
{
    int64_t *tasks = arg;
    *tasks = t->demand > t->due ? t->demand : *tasks;
    return 0;
}

/* Returns 1 if fn wants no more. */
static int rate_group(stint *s, const char *group, void *arg,
                      struct stint_err *err)
{
    const struct rate_teller *to = arg;
    struct sample sum = {0};
    struct stint_rate r = {.size = sizeof(r), .group_name = group};
    for (int k = 0; k < parts_of(s, group); k++)
        if (rate_part(s, group, k, &sum, &r, err))
            return -1;
    durations_tell(&sum.queue, &r.queue_time);
    durations_tell(&sum.run, &r.run_time);
    r.due = sum.gauge[GAUGE_DUE];
    r.running = sum.gauge[GAUGE_RUNNING];
    if (sum.oldest_ms != 0 && sum.oldest_ms < sum.at_ms)
        r.oldest_due_ms = sum.at_ms - sum.oldest_ms;
    /* Samples lack the tasks behind limits, which are among the other queued
     * ones. */
    int64_t tasks = r.due;
    if (tasks > 0 && sum.gauge[GAUGE_QUEUED] > tasks &&
        stint_stats(s, group, demand_keep, &tasks, err))
        return -1;
    if (tasks > 0)
        r.time_to_clear_s =
            r.started_per_s > 0 ? (double)tasks / r.started_per_s : -1;
    return to->fn(&r, to->arg) != 0;
}

int stint_rates(stint *s, const char *group, stint_rate_fn fn, void *arg,
                struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct rate_teller to = {fn, arg};
    return missing_each_group(s, group, rate_group, &to, err);
}
