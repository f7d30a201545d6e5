/* SPDX-License-Identifier: MIT */
/* GET /metrics. Each family of metrics is a row of a table. */
#include "metrics.h"

#include <event2/buffer.h>
#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "metric_writer.h"
#include "metrics_late.h"
#include "metrics_memory.h"
#include "metrics_schedules.h"
#include "metrics_troubles.h"
#include "snapshot.h"

/* ---- Counts of groups ------------------------------------------------------ */

static int64_t scheduled_of(const struct snapshot_group *g)
{
    return g->stats.queued - g->stats.due;
}

/* Each row has the name, the value for a group `g`, and the help. */
#define GROUP_GAUGES(X)                                                        \
    X("tasks_queued", g->stats.queued,                                         \
      "Tasks that wait to be assigned, due or scheduled.")                     \
    X("tasks_due", g->stats.due, "Of the queued tasks: due now.")              \
    X("demand_slots", scale_slots(g),                                          \
      "Slots of workers that the group asks for.")                             \
    X("demand_tasks", g->stats.demand,                                         \
      "Due tasks that more workers would get done.")                           \
    X("tasks_scheduled", scheduled_of(g), "Of the queued tasks: due later.")   \
    X("tasks_unknown", g->stats.unknown,                                       \
      "Due tasks of a function that no worker knew or had room for.")          \
    X("tasks_disabled", g->stats.disabled, "Queued tasks that are disabled.")  \
    X("tasks_waiting", g->stats.waiting, "Queued tasks that wait for others.") \
    X("tasks_broadcast", g->stats.broadcasts,                                  \
      "Broadcasts, queued or running.")                                        \
    X("tasks_assigned", g->stats.assigned, "Tasks a worker has prefetched.")   \
    X("tasks_running", g->stats.running, "Tasks that run.")                    \
    X("tasks_retained", g->stats.retained, "Finished tasks that are kept.")    \
    X("tasks_failed_kept", g->stats.failed_kept,                               \
      "Of the retained tasks: failed.")                                        \
    X("group_workers", g->stats.workers, "Live workers of the group.")         \
    X("group_paused", g->stats.paused != 0, "1: nothing of it is handed out.")

/* Autoscalers read the first gauges, so even a group with is_brief has them. */
#define GAUGES_ALWAYS 3

static int64_t gauge_value(const struct snapshot_group *g, size_t i)
{
#define GAUGE_VALUE(name, value, help) value,
    const int64_t values[] = {GROUP_GAUGES(GAUGE_VALUE)};
#undef GAUGE_VALUE
    return values[i];
}

static const struct {
    const char *name, *help;
} group_gauges[] = {
#define GAUGE_ROW(name, value, help) {"stint_" name, help},
    GROUP_GAUGES(GAUGE_ROW)
#undef GAUGE_ROW
};

static void groups_show(struct metric_writer *e, const struct snapshot *s)
{
    for (size_t i = 0; i < sizeof(group_gauges) / sizeof(group_gauges[0]);
         i++) {
        metric_family(e, group_gauges[i].name, METRIC_GAUGE,
                      group_gauges[i].help);
        for (size_t k = 0; k < s->n_groups; k++) {
            const struct metric_label group = {"group", s->groups[k].name};
            int64_t n = gauge_value(&s->groups[k], i);
            if (n != 0 || i < GAUGES_ALWAYS || !s->groups[k].is_brief)
                metric_count(e, &group, 1, n);
        }
    }
}

static void ended_show(struct metric_writer *e, const struct snapshot *s)
{
    metric_family(e, "stint_tasks_ended", METRIC_COUNTER,
                  "Tasks that have come to an end, by their last status.");
    for (size_t k = 0; k < s->n_groups; k++) {
        const struct stint_stats *t = &s->groups[k].stats;
        const struct {
            const char *word;
            int64_t n;
        } rows[] = {{"COMPLETED", t->completed},
                    {"FAILED", t->failed},
                    {"TIMEOUT", t->timeout},
                    {"STOPPED", t->stopped},
                    {"EXPIRED", t->expired}};
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
            const struct metric_label labels[] = {{"group", s->groups[k].name},
                                                  {"status", rows[i].word}};
            /* An alert notices the first failure only if the count has existed
             * before, so FAILED is always written. */
            if (rows[i].n != 0 || !s->groups[k].is_brief ||
                strcmp(rows[i].word, "FAILED") == 0)
                metric_count(e, labels, 2, rows[i].n);
        }
    }
}

/* ---- Times and rates of groups ---------------------------------------------- */

/* The time until all due tasks are started; +Inf if none starts. */
static double clear_s(const struct snapshot_group *g)
{
    return g->rate.time_to_clear_s < 0 ? INFINITY : g->rate.time_to_clear_s;
}

static void rates_show(struct metric_writer *e, const struct snapshot *s)
{
    static const struct {
        const char *name, *help;
    } rows[] = {
        {"stint_oldest_due_seconds",
         "Since when the oldest due task has been due; 0: nothing is due."},
        {"stint_time_to_clear_seconds",
         "Until all that is due is started, at the rate of the last minute."},
        {"stint_tasks_queued_per_second",
         "Tasks that came into the group, in about the last minute."},
        {"stint_runs_started_per_second",
         "Runs that were started, in about the last minute."}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        metric_family(e, rows[i].name, METRIC_GAUGE, rows[i].help);
        for (size_t k = 0; k < s->n_groups; k++) {
            const struct snapshot_group *g = &s->groups[k];
            const struct metric_label group = {"group", g->name};
            const double values[] = {(double)g->stats.oldest_due_ms / 1000,
                                     clear_s(g), g->rate.queued_per_s,
                                     g->rate.started_per_s};
            if (!g->is_brief)
                metric_number(e, &group, 1, values[i]);
        }
    }
}

static void outboxes_show(struct metric_writer *e, const struct snapshot *s)
{
    metric_family(e, "stint_outbox_oldest_unsent_seconds", METRIC_GAUGE,
                  "How long the oldest unsent row of the outbox has waited.");
    for (size_t k = 0; k < s->n_groups; k++) {
        const struct stint_stats *t = &s->groups[k].stats;
        const struct metric_label group = {"group", s->groups[k].name};
        if (t->has_outbox)
            metric_number(e, &group, 1, (double)t->outbox_wait_ms / 1000);
    }
}

static void archives_show(struct metric_writer *e, const struct snapshot *s)
{
    static const char *const families[][2] = {
        {"stint_tasks_unarchived", "Finished tasks that wait for an archiver."},
        {"stint_archive_lag_seconds",
         "How long ago the first of them has ended."}};
    for (size_t i = 0; i < 2; i++) {
        metric_family(e, families[i][0], METRIC_GAUGE, families[i][1]);
        for (size_t k = 0; k < s->n_groups; k++) {
            const struct stint_stats *t = &s->groups[k].stats;
            const struct metric_label group = {"group", s->groups[k].name};
            if (t->has_archive)
                metric_number(e, &group, 1,
                              i == 0 ? (double)t->unarchived
                                     : (double)t->archive_lag_ms / 1000);
        }
    }
}

/* ---- Runs by function ------------------------------------------------------- */

static void runs_ended_show(struct metric_writer *e, const struct snapshot *s)
{
    static const char *const words[] = {"COMPLETED", "FAILED", "TIMEOUT",
                                        "STOPPED", "LOST"};
    metric_family(e, "stint_runs_ended", METRIC_COUNTER,
                  "Runs, each try of a task, by how they ended.");
    for (size_t k = 0; k < s->n_functions; k++) {
        const struct snapshot_measure *m = &s->functions[k];
        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
            const struct metric_label labels[] = {
                {"group", s->groups[m->group].name},
                {"function", m->function},
                {"status", words[i]}};
            metric_count(e, labels, 3, m->ended[i]);
        }
    }
}

static void schedule_runs_show(struct metric_writer *e,
                               const struct snapshot *s)
{
    static const char *const words[] = {"COMPLETED", "FAILED", "TIMEOUT"};
    metric_family(e, "stint_schedule_runs", METRIC_COUNTER,
                  "Runs after which a schedule went on, without retried ones.");
    for (size_t k = 0; k < s->n_functions; k++) {
        const struct snapshot_measure *m = &s->functions[k];
        if (m->of_schedules[0] + m->of_schedules[1] + m->of_schedules[2] == 0)
            continue;
        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
            const struct metric_label labels[] = {
                {"group", s->groups[m->group].name},
                {"function", m->function},
                {"status", words[i]}};
            metric_count(e, labels, 3, m->of_schedules[i]);
        }
    }
}

static void undos_show(struct metric_writer *e, const struct snapshot *s)
{
    metric_family(e, "stint_workflows_undoing", METRIC_COUNTER,
                  "Workflows that have begun to undo their work.");
    for (size_t k = 0; k < s->n_groups; k++) {
        const struct metric_label group = {"group", s->groups[k].name};
        if (!s->groups[k].is_brief)
            metric_count(e, &group, 1, s->groups[k].in_all.undone);
    }
}

static void breakers_show(struct metric_writer *e, const struct snapshot *s)
{
    static const struct {
        const char *name, *help;
    } rows[] = {{"stint_breaker_open",
                 "1: the function's breaker is open; 0: closing."},
                {"stint_breaker_tasks_held", "Tasks that the breaker holds."}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        metric_family(e, rows[i].name, METRIC_GAUGE, rows[i].help);
        for (size_t k = 0; k < s->n_breakers; k++) {
            const struct snapshot_breaker *b = &s->breakers[k];
            const struct metric_label labels[] = {
                {"group", s->groups[b->group].name}, {"function", b->function}};
            const int64_t values[] = {b->is_open, b->n_held};
            metric_count(e, labels, 2, values[i]);
        }
    }
}

static void times_show(struct metric_writer *e, const struct snapshot *s,
                       int is_run)
{
    size_t n;
    const double *bounds = stint_measure_bounds(&n);
    metric_family(e,
                  is_run ? "stint_group_run_time_seconds"
                         : "stint_group_queue_time_seconds",
                  METRIC_HISTOGRAM,
                  is_run ? "From the start of a run to its report."
                         : "From when a task was due to the start of its run.");
    for (size_t k = 0; k < s->n_groups; k++) {
        const struct snapshot_measure *m = &s->groups[k].in_all;
        const struct metric_label group = {"group", s->groups[k].name};
        if (s->groups[k].is_brief)
            continue;
        metric_histogram(e, &group, 1, bounds, n, is_run ? m->run : m->queue,
                         is_run ? m->run_sum_s : m->queue_sum_s);
    }
    metric_family(
        e, is_run ? "stint_run_time_seconds" : "stint_queue_time_seconds",
        METRIC_HISTOGRAM,
        is_run ? "From the start of a run to its report, by function."
               : "From due to the start of the run, by function.");
    for (size_t k = 0; k < s->n_functions; k++) {
        const struct snapshot_measure *m = &s->functions[k];
        const struct metric_label labels[] = {
            {"group", s->groups[m->group].name}, {"function", m->function}};
        metric_histogram(e, labels, 2, bounds, n, is_run ? m->run : m->queue,
                         is_run ? m->run_sum_s : m->queue_sum_s);
    }
}

/* ---- Workers ---------------------------------------------------------------- */

static void worker_states_show(struct metric_writer *e,
                               const struct snapshot *s)
{
    static const char *const words[] = {"ACTIVE", "DISABLED", "TERMINATING",
                                        "KILLED", "DEAD",     "LOADING"};
    metric_family(e, "stint_workers", METRIC_GAUGE, "Workers by their status.");
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        const struct metric_label status = {"status", words[i]};
        int64_t n = 0;
        for (size_t k = 0; k < s->n_workers; k++)
            n += strcmp(s->workers[k].status, words[i]) == 0;
        metric_count(e, &status, 1, n);
    }
}

/* Each row has the name, the type, the member of stint_worker_status, its unit,
 * and the help. */
#define WORKER_ROWS(X)                                                         \
    X("running", METRIC_GAUGE, running, 1, "Tasks it runs.")                   \
    X("concurrency", METRIC_GAUGE, concurrency, 1, "Tasks it runs at most.")   \
    X("heartbeat_age_seconds", METRIC_GAUGE, heartbeat_age_ms, 1e-3,           \
      "Since its last sign of life.")                                          \
    X("outbox", METRIC_GAUGE, outbox, 1,                                       \
      "Finished tasks that Redis does not know of yet.")                       \
    X("troubles", METRIC_GAUGE, n_troubles, 1,                                 \
      "Causes that keep it from doing all of its work.")                       \
    X("resident_memory_bytes", METRIC_GAUGE, rss_kb, 1024,                     \
      "Memory of all its processes.")                                          \
    X("reconnects", METRIC_COUNTER, reconnects, 1,                             \
      "Its connection came back.")                                             \
    X("leases_lost", METRIC_COUNTER, leases_lost, 1,                           \
      "Leases of its groups that ended.")                                      \
    X("script_calls", METRIC_COUNTER, calls, 1, "Script calls it made.")       \
    X("script_seconds", METRIC_COUNTER, calls_us, 1e-6,                        \
      "Time to their answers, in all.")                                        \
    X("reaper_calls", METRIC_COUNTER, reaper_calls, 1,                         \
      "Of its script calls, those for the duties of time.")                    \
    X("reaped_tasks", METRIC_COUNTER, reaped, 1,                               \
      "Tasks it expired, recovered and pruned.")

static const struct {
    const char *name, *help;
    enum metric_type type;
    size_t member;
    double unit;
} worker_rows[] = {
#define WORKER_ROW(name, type, member, unit, help)                             \
    {"stint_worker_" name, help, type,                                         \
     offsetof(struct stint_worker_status, member), unit},
    WORKER_ROWS(WORKER_ROW)
#undef WORKER_ROW
};

static void workers_show(struct metric_writer *e, const struct snapshot *s)
{
    for (size_t i = 0; i < sizeof(worker_rows) / sizeof(worker_rows[0]); i++) {
        size_t shown = 0;
        metric_family(e, worker_rows[i].name, worker_rows[i].type,
                      worker_rows[i].help);
        for (size_t k = 0; k < s->n_workers && shown < SNAPSHOT_WORKERS_MAX;
             k++) {
            const struct snapshot_worker *w = &s->workers[k];
            const struct metric_label labels[] = {{"worker", w->name},
                                                  {"host", w->host}};
            int64_t n;
            if (strcmp(w->status, "DEAD") == 0)
                continue;
            shown++;
            memcpy(&n, (const char *)&w->is + worker_rows[i].member, sizeof(n));
            metric_number(e, labels, 2, (double)n * worker_rows[i].unit);
        }
    }
}

/* ---- All of it -------------------------------------------------------------- */

static void self_show(struct metric_writer *e, int is_up)
{
    const struct metric_label version = {"version", stint_version()};
    metric_family(e, "stint_build", METRIC_INFO,
                  "The program that tells this.");
    metric_count(e, &version, 1, 1);
    metric_family(e, "stint_up", METRIC_GAUGE,
                  "Redis has told all that is here; 0: something is missing.");
    metric_count(e, NULL, 0, is_up);
}

static void left_out_show(struct metric_writer *e, const struct snapshot *s)
{
    metric_family(
        e, "stint_functions_left_out", METRIC_GAUGE,
        "Functions that are not shown one by one: there are too many.");
    metric_count(e, NULL, 0, (int64_t)s->n_functions_left);
}

/* Always answers. If Redis does not, stint_up is 0 and the other metrics are
 * left out. */
int metrics_get(stint *s, struct http_call *c, struct stint_err *err)
{
    struct metric_writer e = {.out = evbuffer_new(),
                              .is_open = metric_wants_open(call_accept(c))};
    struct snapshot snap = {0};
    struct stint_err why = {0};
    const char *bytes = NULL;
    if (e.out != NULL) {
        int rc = snapshot_take(
            &snap, s, SNAPSHOT_RATES | SNAPSHOT_MEASURES | SNAPSHOT_WORKERS,
            &why);
        int is_up = rc == 0 && snap.missing.code == STINT_OK;
        is_up &= metrics_late_show(&e, s, &snap, is_up) == 0;
        int answers = rc == 0 || why.code == STINT_REDIS;
        is_up &= metrics_troubles_show(&e, answers ? s : NULL) == 0;
        self_show(&e, is_up);
        metrics_memory_show(&e, rc == 0 ? s : NULL);
        groups_show(&e, &snap);
        ended_show(&e, &snap);
        rates_show(&e, &snap);
        outboxes_show(&e, &snap);
        archives_show(&e, &snap);
        runs_ended_show(&e, &snap);
        schedule_runs_show(&e, &snap);
        undos_show(&e, &snap);
        breakers_show(&e, &snap);
        times_show(&e, &snap, 0);
        times_show(&e, &snap, 1);
        worker_states_show(&e, &snap);
        workers_show(&e, &snap);
        schedules_show(&e, rc == 0 ? s : NULL);
        left_out_show(&e, &snap);
        metric_end(&e);
        if (!e.failed)
            bytes = (const char *)evbuffer_pullup(e.out, -1);
    }
    if (bytes != NULL)
        call_bytes(c, 200, metric_content_type(e.is_open), bytes,
                   evbuffer_get_length(e.out));
    snapshot_close(&snap);
    if (e.out != NULL)
        evbuffer_free(e.out);
    if (bytes != NULL)
        return 0;
    err->code = STINT_NOMEM;
    snprintf(err->text, sizeof(err->text), "out of memory");
    return -1;
}
