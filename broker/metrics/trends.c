/* SPDX-License-Identifier: MIT */
#include "trends.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "text/json_build.h"
#include "time/clock.h"

enum {
    BUCKETS = 19, /* the bounds of stint_measure_bounds, plus one */
    MINUTE_MS = 60000,
    RECENT_MINUTES = 5,
    EVERY_MS = 30000, /* between two readings that nobody has asked for */
    /* After a reading, the next one waits this many times as long as it took,
     * which bounds their share of Redis's time. */
    REST_FACTOR = 30,
    REST_MS_MAX = 120000
};

/* The places in a row of counts. The sums of times are in ms. */
enum {
    COMPLETED,
    FAILED,
    WAITS_MS,
    RUNS_MS,
    WAITS,
    RUNS = WAITS + BUCKETS,
    COUNTS = RUNS + BUCKETS
};

struct trend {
    char group[STINT_NAME_LEN + 1], function[STINT_NAME_LEN + 1];
    int64_t total[COUNTS]; /* as of the last reading */
    int64_t minutes[TRENDS_MINUTES][COUNTS];
    bool is_seen; /* by the present reading */
};

/* ---- Reading --------------------------------------------------------------- */

/* Returns NULL if there is no room. */
static struct trend *trend_of(struct trends *t, const struct stint_measure *m)
{
    for (size_t i = 0; i < t->n; i++)
        if (!strcmp(t->functions[i]->function, m->function) &&
            !strcmp(t->functions[i]->group, m->group_name))
            return t->functions[i];
    struct trend *f = t->n < TRENDS_FUNCTIONS_MAX ? calloc(1, sizeof *f) : NULL;
    if (!f)
        return NULL;
    snprintf(f->group, sizeof f->group, "%s", m->group_name);
    snprintf(f->function, sizeof f->function, "%s", m->function);
    /* Unless the last reading had all functions, its runs may be old. */
    f->total[COMPLETED] = t->read_ms && !t->is_cut ? 0 : INT64_MAX;
    t->functions[t->n++] = f;
    return f;
}

struct reading {
    struct trends *trends;
    bool is_cut;
};

static int measure_add(const struct stint_measure *m, void *arg)
{
    struct reading *r = arg;
    if (!*m->function)
        return 0; /* This row is for the whole group. */
    struct trend *f = trend_of(r->trends, m);
    r->is_cut |= !f;
    if (!f)
        return 0;
    int64_t total[COUNTS] = {
        [COMPLETED] = m->completed,
        [FAILED] = m->failed + m->timeout + m->lost,
        [WAITS_MS] = (int64_t)(m->queue_time.sum_s * 1000 + 0.5),
        [RUNS_MS] = (int64_t)(m->run_time.sum_s * 1000 + 0.5)};
    memcpy(total + WAITS, m->queue_buckets, BUCKETS * sizeof *total);
    memcpy(total + RUNS, m->run_buckets, BUCKETS * sizeof *total);
    /* If a total has shrunk, Redis has lost data. Then this reading only sets
     * the totals from which the next one counts. */
    bool has_grown = true;
    for (int i = 0; i < COUNTS; i++)
        has_grown &= total[i] >= f->total[i];
    int64_t *minute = f->minutes[r->trends->minute % TRENDS_MINUTES];
    for (int i = 0; i < COUNTS && has_grown; i++)
        minute[i] += total[i] - f->total[i];
    memcpy(f->total, total, sizeof total);
    f->is_seen = true;
    return 0;
}

/* Clears the minutes that have begun since the last reading. */
static void trends_advance(struct trends *t, int64_t minute)
{
    for (int64_t m = minute;
         m > t->minute && m > minute - TRENDS_MINUTES && m >= 0; m--) {
        t->covered_ms[m % TRENDS_MINUTES] = 0;
        for (size_t i = 0; i < t->n; i++)
            memset(t->functions[i]->minutes[m % TRENDS_MINUTES], 0,
                   COUNTS * sizeof(int64_t));
    }
    t->minute = minute;
}

static void trends_drop_unseen(struct trends *t)
{
    size_t n = 0;
    for (size_t i = 0; i < t->n; i++) {
        if (t->functions[i]->is_seen)
            t->functions[n++] = t->functions[i];
        else
            free(t->functions[i]);
    }
    t->n = n;
}

/* Does nothing while another reading is under way, or has just ended. */
static int trends_read(stint *s, void *arg, struct stint_err *err)
{
    struct trends *t = arg;
    struct reading r = {t, false};
    int64_t now_ms = clock_mono_ms();
    size_t n_bounds;
    stint_measure_bounds(&n_bounds);
    check(n_bounds + 1 == BUCKETS);
    if (t->is_reading || now_ms < t->rests_ms)
        return 0;
    t->is_reading = true;
    trends_advance(t, now_ms / MINUTE_MS);
    for (size_t i = 0; i < t->n; i++)
        t->functions[i]->is_seen = false;
    int rc = stint_measures(s, NULL, measure_add, &r, err);
    bool has_some = rc == 0;
    for (size_t i = 0; i < t->n; i++)
        has_some |= t->functions[i]->is_seen;
    if (has_some) {
        t->covered_ms[t->minute % TRENDS_MINUTES] +=
            t->read_ms ? now_ms - t->read_ms : 0;
        t->read_ms = now_ms;
        t->is_cut = r.is_cut || rc != 0;
    }
    if (rc == 0) {
        trends_drop_unseen(t);
        int64_t rest_ms = REST_FACTOR * (clock_mono_ms() - now_ms);
        t->rests_ms = now_ms + (rest_ms < REST_MS_MAX ? rest_ms : REST_MS_MAX);
    }
    t->is_reading = false;
    return has_some ? 0 : -1;
}

void trends_tick(struct trends *t, stint_async *async, int64_t now_ms)
{
    if (now_ms < t->due_ms)
        return;
    bool is_first = t->due_ms == 0;
    t->due_ms = now_ms + EVERY_MS;
    /* After an error, the next reading makes up for this one. */
    if (!is_first && stint_async_call(async, trends_read, NULL, t, NULL, NULL))
        return;
}

void trends_close(struct trends *t)
{
    while (t->n > 0)
        free(t->functions[--t->n]);
}

/* ---- The answer ------------------------------------------------------------ */

static json_t *seconds_json(const struct stint_quantiles *q, double seconds)
{
    return q->count > 0 ? json_of_real(seconds) : json_null();
}

static json_t *summary_json(const int64_t counts[static COUNTS])
{
    struct stint_quantiles wait, run;
    stint_quantiles_of(counts + WAITS, (double)counts[WAITS_MS] / 1000, &wait);
    stint_quantiles_of(counts + RUNS, (double)counts[RUNS_MS] / 1000, &run);
    json_t *o = json_new_object();
    json_put(o, "completed", json_of_number(counts[COMPLETED]));
    json_put(o, "failed", json_of_number(counts[FAILED]));
    json_put(o, "wait_p50_s", seconds_json(&wait, wait.p50_s));
    json_put(o, "wait_p95_s", seconds_json(&wait, wait.p95_s));
    json_put(o, "run_p50_s", seconds_json(&run, run.p50_s));
    json_put(o, "run_p95_s", seconds_json(&run, run.p95_s));
    return o;
}

/* Returns the index of the minute that lies `back` minutes before the last. */
static size_t minute_at(const struct trends *t, int back)
{
    return (size_t)((t->minute + TRENDS_MINUTES - back) % TRENDS_MINUTES);
}

/* Sums up the last n minutes. */
static json_t *span_json(const struct trends *t, const struct trend *f, int n)
{
    int64_t sum[COUNTS] = {0};
    for (int back = 0; back < n; back++)
        for (int i = 0; i < COUNTS; i++)
            sum[i] += f->minutes[minute_at(t, back)][i];
    return summary_json(sum);
}

static json_t *trend_json(const struct trends *t, const struct trend *f,
                          int n_minutes)
{
    static const int64_t none[COUNTS];
    json_t *o = json_new_object(), *minutes = json_new_array();
    for (int back = n_minutes; back-- > 0;) {
        const int64_t *counts = f->minutes[minute_at(t, back)];
        json_add(minutes, memcmp(counts, none, sizeof none)
                              ? summary_json(counts)
                              : json_null());
    }
    json_put(o, "group_name", json_of_text(f->group));
    json_put(o, "function", json_of_text(f->function));
    json_put(o, "recent", span_json(t, f, RECENT_MINUTES));
    json_put(o, "hour", span_json(t, f, TRENDS_MINUTES));
    json_put(o, "total", summary_json(f->total));
    json_put(o, "minutes", minutes);
    return o;
}

int trends_get(stint *s, struct http_call *c, struct stint_err *err)
{
    struct trends *t = call_trends(c);
    if (trends_read(s, t, err))
        return -1;
    int n_minutes = TRENDS_MINUTES;
    while (n_minutes > 0 && t->covered_ms[minute_at(t, n_minutes - 1)] == 0)
        n_minutes--;
    json_t *answer = json_new_object();
    json_t *covered = json_new_array(), *functions = json_new_array();
    for (int back = n_minutes; back-- > 0;)
        json_add(covered, json_of_seconds(t->covered_ms[minute_at(t, back)]));
    for (size_t i = 0; i < t->n; i++)
        json_add(functions, trend_json(t, t->functions[i], n_minutes));
    json_put(answer, "functions", functions);
    json_put(answer, "covered_s", covered);
    json_put(answer, "complete", json_boolean(t->read_ms && !t->is_cut));
    call_json(c, 200, answer);
    return 0;
}
