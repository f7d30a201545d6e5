/* SPDX-License-Identifier: MIT */
/* A group's counts over time, its functions and its rates. */
#include <string.h>

#include <stint/measures.h>

#include "api.h"
#include "api_groups.h"
#include "api_json.h"

static json_t *quantiles(const struct stint_quantiles *q)
{
    json_t *o = json_new_object();
    json_put(o, "count", json_of_number(q->count));
    json_put(o, "sum_s", json_of_real(q->sum_s));
    json_put(o, "p50_s", json_of_real(q->p50_s));
    json_put(o, "p95_s", json_of_real(q->p95_s));
    json_put(o, "p99_s", json_of_real(q->p99_s));
    return o;
}

/* ---- Over time ------------------------------------------------------------- */

static int point_add(const struct stint_point *p, void *arg)
{
    json_t *o = json_new_object();
    json_put(o, "at", json_of_time(p->at_ms));
    json_put(o, "queued", json_of_number(p->queued));
    json_put(o, "due", json_of_number(p->due));
    json_put(o, "running", json_of_number(p->running));
    json_put(o, "oldest_due_s", json_of_seconds(p->oldest_due_ms));
    json_put(o, "queued_total", json_of_number(p->queued_total));
    json_put(o, "completed", json_of_number(p->completed));
    json_put(o, "failed", json_of_number(p->failed));
    json_put(o, "timeout", json_of_number(p->timeout));
    json_put(o, "stopped", json_of_number(p->stopped));
    json_put(o, "expired", json_of_number(p->expired));
    json_put(o, "queue_time", quantiles(&p->queue_time));
    json_put(o, "run_time", quantiles(&p->run_time));
    json_add(arg, o);
    return 0;
}

int api_group_history(stint *s, struct http_call *c, struct stint_err *err)
{
    static const char *const words[] = {
        [STINT_HOUR] = "hour", [STINT_DAY] = "day", [STINT_MONTH] = "month"};
    const char *word = call_query(c, "span");
    size_t span = 0, n = sizeof words / sizeof *words;
    while (word && span < n && strcmp(words[span], word))
        span++;
    if (span == n) {
        input_refuse(c, "span", "must be hour, day or month");
        return 0;
    }
    int64_t step_ms = 0;
    json_t *points = json_new_array();
    if (stint_history(s, call_segment(c, "group"), (enum stint_span)span,
                      &step_ms, point_add, points, err)) {
        json_decref(points);
        return -1;
    }
    json_t *o = json_new_object();
    json_put(o, "span", json_of_text(words[span]));
    json_put(o, "step_s", json_of_seconds(step_ms));
    json_put(o, "points", points);
    call_json(c, 200, o);
    return 0;
}

/* ---- By function ----------------------------------------------------------- */

static int measure_add(const struct stint_measure *m, void *arg)
{
    if (!*m->function)
        return 0; /* This row is for the whole group. */
    json_t *o = json_new_object();
    json_put(o, "function", json_of_text(m->function));
    json_put(o, "started", json_of_number(m->started));
    json_put(o, "completed", json_of_number(m->completed));
    json_put(o, "failed", json_of_number(m->failed));
    json_put(o, "timeout", json_of_number(m->timeout));
    json_put(o, "stopped", json_of_number(m->stopped));
    json_put(o, "lost", json_of_number(m->lost));
    json_put(o, "queue_time", quantiles(&m->queue_time));
    json_put(o, "run_time", quantiles(&m->run_time));
    json_add(arg, o);
    return 0;
}

int api_group_functions(stint *s, struct http_call *c, struct stint_err *err)
{
    json_t *functions = json_new_array();
    int rc = stint_measures(s, call_segment(c, "group"), measure_add, functions,
                            err);
    return api_answer_list(c, rc, "functions", functions);
}

/* ---- Rates ----------------------------------------------------------------- */

static int rate_put(const struct stint_rate *r, void *arg)
{
    json_t *by_name = arg, *o = json_new_object();
    bool known = r->window_s > 0;
    json_put(o, "queued_per_s",
             known ? json_of_real(r->queued_per_s) : json_null());
    json_put(o, "started_per_s",
             known ? json_of_real(r->started_per_s) : json_null());
    json_put(o, "reported_per_s",
             known ? json_of_real(r->reported_per_s) : json_null());
    json_put(o, "time_to_clear_s",
             r->time_to_clear_s < 0 ? json_null()
                                    : json_of_real(r->time_to_clear_s));
    json_put(o, "queue_time", quantiles(&r->queue_time));
    json_put(o, "run_time", quantiles(&r->run_time));
    json_put(by_name, r->group_name, o);
    return 0;
}

int api_rates(stint *s, const char *group, json_t *by_name,
              struct stint_err *err)
{
    return stint_rates(s, group, rate_put, by_name, err);
}

void api_rates_idle(const char *group, json_t *by_name)
{
    const struct stint_rate none = {.group_name = group, .window_s = 60};
    (void)rate_put(&none, by_name);
}
