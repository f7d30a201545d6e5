/* SPDX-License-Identifier: MIT */
/* stint stats --functions: the runs of each function, and their times. */
#include "stats_functions.h"

static const char *share_text(double s, char text[TIME_TEXT_LEN])
{
    if (s < 0.9995)
        snprintf(text, TIME_TEXT_LEN, "%.3g ms", s * 1000);
    else if (s < 119.5)
        snprintf(text, TIME_TEXT_LEN, "%.3g s", s);
    else
        snprintf(text, TIME_TEXT_LEN, "%.0f min", s / 60);
    return text;
}

static json_t *times_json(const struct stint_quantiles *q)
{
    const struct {
        const char *name;
        double s;
    } rows[] = {{"sum_s", q->sum_s},
                {"p50_s", q->p50_s},
                {"p95_s", q->p95_s},
                {"p99_s", q->p99_s}};
    char text[40];
    json_t *o = json_new_object();
    json_put(o, "count", json_of_number(q->count));
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        snprintf(text, sizeof text, "%.6f", rows[i].s);
        json_put(o, rows[i].name, json_of_value(text));
    }
    return o;
}

static int function_json(const struct stint_measure *m, void *arg)
{
    (void)arg;
    json_t *o = json_new_object();
    json_put(o, "group", json_of_text(m->group_name));
    json_put(o, "function", json_of_text(m->function));
    json_put(o, "started", json_of_number(m->started));
    json_put(o, "completed", json_of_number(m->completed));
    json_put(o, "failed", json_of_number(m->failed));
    json_put(o, "timeout", json_of_number(m->timeout));
    json_put(o, "stopped", json_of_number(m->stopped));
    json_put(o, "lost", json_of_number(m->lost));
    json_put(o, "queue_time", times_json(&m->queue_time));
    json_put(o, "run_time", times_json(&m->run_time));
    json_print(o);
    return ferror(stdout);
}

static void times_add(struct table *t, const struct stint_quantiles *q)
{
    char text[TIME_TEXT_LEN];
    table_add_right(t, q->count ? share_text(q->p50_s, text) : NULL,
                    PAINT_NONE);
    table_add_right(t, q->count ? share_text(q->p95_s, text) : NULL,
                    PAINT_NONE);
}

static int function_add(const struct stint_measure *m, void *arg)
{
    struct table *t = arg;
    if (!*m->function)
        return 0; /* the group in all: stint stats */
    table_add(t, m->group_name);
    table_add(t, m->function);
    table_add_count(t, m->started, PAINT_NONE);
    table_add_count(t, m->completed, PAINT_GOOD);
    table_add_count(t, m->failed, PAINT_BAD);
    table_add_count(t, m->timeout, PAINT_BAD);
    table_add_count(t, m->stopped, PAINT_NONE);
    table_add_count(t, m->lost, PAINT_WARN);
    times_add(t, &m->queue_time);
    times_add(t, &m->run_time);
    return 0;
}

int functions_show(const struct common *common, const char *group)
{
    static const char *const heads[] = {
        "GROUP",   "FUNCTION", "STARTED",    "COMPLETED", "FAILED",  "TIMEOUT",
        "STOPPED", "LOST",     "QUEUED P50", "P95",       "RAN P50", "P95"};
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct table t = {.colour = colour_on(common)};
    table_heads(&t, heads, sizeof heads / sizeof *heads);
    if (stint_measures(s, group, common->json ? function_json : function_add,
                       &t, &err))
        status = ferror(stdout) ? EXIT_FAILED : error_print(&err);
    if (!common->json && (status == EXIT_DONE || t.n > t.columns))
        table_print(&t);
    table_free(&t);
    stint_close(s);
    return status;
}
