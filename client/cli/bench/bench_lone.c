/* SPDX-License-Identifier: MIT */
/* latency --ceiling: what one task alone takes and costs. A round has three
 * turns: the bare hand-over loop (bench/ceiling_pickup.c), Stint's pick-up, and
 * the time to the result. All are timed from just before the client's call. A
 * sender that is late does not catch up, so that the worker stays idle. */
#include "bench.h"

#include <stdlib.h>
#include <sys/prctl.h>

#include "time/clock.h"

struct lone {
    const struct bench *bench;
    struct crew crew;
    struct bench_counts before;
    int64_t warm_up, tasks; /* of a turn; tasks: with those of the warm-up */
    char *args;
    stint *s;
};

static int lone_call(stint *s, const struct stint_task_options *o, bool wait)
{
    struct stint_errors errors = {0};
    struct stint_err err = {0};
    char id[STINT_ID_LEN + 1];
    if (!wait)
        return stint_queue_task(s, o, id, &errors, &err) ? error_print(&err)
                                                         : EXIT_DONE;
    struct stint_status *ended =
        stint_queue_and_wait(s, o, BENCH_PATIENCE_S, id, &errors, &err);
    if (!ended)
        return error_print(&err);
    stint_status_free(ended);
    return EXIT_DONE;
}

/* With `results`, waits for each task and records that time. Otherwise the
 * worker records the pick-up. */
static int lone_send(struct lone *l, struct histogram *results)
{
    const struct bench *b = l->bench;
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    int64_t sent_us = clock_mono_us();
    int status = EXIT_DONE;
    o.function = BENCH_TIMED;
    o.args = l->args;
    prctl(PR_SET_TIMERSLACK, 1000UL);
    for (int64_t i = 0; i < l->tasks && !status; i++) {
        bool counts = i >= l->warm_up;
        o.group_name = b->names[i % b->groups];
        bench_sleep_until(sent_us + bench_gap_us(b));
        sent_us = clock_mono_us();
        args_time(l->args, (size_t)b->payload, sent_us,
                  counts && !results ? MARK_DUE : MARK_NONE);
        status = lone_call(l->s, &o, results != NULL);
        if (counts && results)
            histogram_record(results, clock_mono_us() - sent_us);
    }
    prctl(PR_SET_TIMERSLACK, 0UL); /* the next workers would inherit it */
    return status;
}

static int lone_pickup(struct lone *l, struct measures *m)
{
    struct stint_server_usage from, to;
    double waits_from = 0, waits_to = 0, n = (double)l->tasks;
    int status = ceiling_waits(l->bench, &waits_from);
    if (!status)
        status = bench_usage(l->s, &from);
    if (!status)
        status = lone_send(l, NULL);
    if (!status)
        status = groups_wait_completed(l->s, l->bench, &l->before, l->tasks);
    if (!status)
        status = bench_usage(l->s, &to);
    if (!status)
        status = ceiling_waits(l->bench, &waits_to);
    if (status)
        return status;
    measures_times(m, crew_times(&l->crew));
    measures_usage(m, &from, &to, n);
    /* Redis does not count these by themselves. Outside of scripts, a task
     * causes only script calls and blocking pops. */
    m->at[M_SCRIPT_COMMANDS] =
        m->at[M_COMMANDS] - m->at[M_SCRIPT_CALLS] - (waits_to - waits_from) / n;
    m->at[M_WARM_UP] = (double)l->warm_up;
    m->at[M_PICKUP_RATIO] = m->at[M_P50_MS] / m->at[M_BARE_P50_MS];
    return EXIT_DONE;
}

static int lone_result(struct lone *l, struct measures *m)
{
    struct histogram *times = memory_new(1, sizeof *times);
    int status = lone_send(l, times);
    m->at[M_RESULT_P50_MS] = (double)histogram_quantile_us(times, 0.5) / 1e3;
    m->at[M_RESULT_P99_MS] = (double)histogram_quantile_us(times, 0.99) / 1e3;
    m->at[M_RESULT_RATIO] = m->at[M_RESULT_P50_MS] / m->at[M_BARE_P50_MS];
    free(times);
    return status;
}

static int lone_run(struct lone *l, struct measures *m)
{
    const struct bench *b = l->bench;
    int status = groups_refuse_live(l->s, b, &l->before);
    if (!status)
        status = ceiling_pickup(b, m);
    if (!status)
        status = crew_go(&l->crew, l->s);
    if (!status)
        status = lone_pickup(l, m);
    if (!status)
        status = lone_result(l, m);
    if (!status)
        status = crew_end(&l->crew, true);
    if (!status)
        status = groups_check(l->s, b, &l->before, 2 * l->tasks, 2 * l->tasks,
                              crew_runs(&l->crew));
    return status ? status : groups_clean(l->s, b);
}

int bench_lone(const struct bench *b, struct measures *m,
               struct histogram *times)
{
    struct lone l = {.bench = b, .warm_up = b->tasks / 10 + 1};
    l.tasks = l.warm_up + b->tasks;
    int status = crew_start(&l.crew, b, 2 * l.tasks, false);
    l.args = args_timed((size_t)b->payload);
    if (!status)
        l.s = common_open(&b->common, &status);
    if (!status)
        status = lone_run(&l, m);
    if (!status)
        histogram_merge(times, crew_times(&l.crew));
    crew_free(&l.crew);
    stint_close(l.s);
    free(l.args);
    return status;
}
