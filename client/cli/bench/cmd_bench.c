/* SPDX-License-Identifier: MIT */
/* stint bench: a load generator. This file has the options, the table of kinds
 * and the rounds; see bench.h for the rest. */
#include "bench.h"

#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define PAYLOAD_MAX (512 * 1024)
#define TASKS_MAX   100000000
#define RATE_MAX    1e6
#define SECONDS_MAX 3600.0
#define NOT_GIVEN   INT64_MIN
#define TIMED_BYTES 32 /* [time,mark,""] */

const char cmd_bench_usage[] =
    "usage: stint bench drain|queue|latency|schedule|mixed|clean [options]\n"
    "\n"
    "Measures the speed with tasks that do nothing.\n"
    "\n"
    "  drain             Queue tasks, and measure how fast workers run\n"
    "                    them.\n"
    "  queue             Measure how fast tasks are queued in bulk. They\n"
    "                    are then run, unless you pass --keep.\n"
    "  latency           Queue tasks at a steady rate, and measure the time\n"
    "                    from when each should be sent to the start of its\n"
    "                    run.\n"
    "  schedule          Measure how late tasks with a start_time start.\n"
    "  mixed             Measure the latency of plain tasks in a mix. 60 %\n"
    "                    are plain, 15 % have a start_time, 10 % have a\n"
    "                    priority, 5 % fail once, 5 % run twice, and 5 %\n"
    "                    are ten times as large.\n"
    "  clean             Run and remove what an interrupted bench has left.\n"
    "\n"
    "  --tasks N         The number of tasks. Default: 100000 for drain and\n"
    "                    queue, 2000 for schedule.\n"
    "  --payload BYTES   The size of each task's arguments. Default: 100.\n"
    "  --groups N        Use N groups: bench, bench.2 and so on. Default:\n"
    "                    1.\n"
    "  --workers N       The number of worker processes. Default: 1.\n"
    "  --concurrency N   The concurrency of each worker. Default: 64.\n"
    "  --prefetch N      The prefetch of each worker. Default: 0.\n"
    "  --rate N          The tasks a second, for latency and mixed.\n"
    "                    Default: 200.\n"
    "  --seconds S       The duration of latency, mixed and schedule.\n"
    "                    Default: 10.\n"
    "  --ceiling         Compare Stint with the most that is possible, in\n"
    "                    turns. For drain and queue, that is the raw\n"
    "                    scripts. For latency, it measures a bare hand-over\n"
    "                    loop, Stint's pick-up and the time to the result,\n"
    "                    for --seconds each, from just before the client's\n"
    "                    call.\n"
    "  --rounds N        Repeat drain, queue or --ceiling N times, and\n"
    "                    print the medians. Default: 1, or 3 with\n"
    "                    --ceiling.\n"
    "  --keep            Leave the tasks in Redis. This needs a single\n"
    "                    round.\n"
    "  --fsck            Check the keys of the groups before removing them.\n"
    "\n"
    "The groups of a bench must have no unfinished tasks, and no other\n"
    "workers may serve them. The bench removes their finished tasks.\n"
    "\n"
    "Give the bench a Redis of its own. It takes all that Redis can give,\n"
    "and so slows other users down. Their work also shows in its figures,\n"
    "since Redis counts CPU, commands and script calls for all users\n"
    "together.\n"
    "\n"
    "The exit status is 1 if a task was lost or ran too often, or if the\n"
    "check has found faults.\n";

static const struct bench_kind kinds[] = {
    {"drain", bench_drain, 100000, 0, 0, 4, ceiling_bulk, false},
    {"queue", bench_queue, 100000, 0, 0, 4, ceiling_bulk, false},
    {"latency", bench_latency, 0, 200, 10, TIMED_BYTES, bench_lone, false},
    {"schedule", bench_schedule, 2000, 0, 10, TIMED_BYTES, NULL, false},
    {"mixed", bench_mixed, 0, 200, 10, TIMED_BYTES, NULL, false},
    {"clean", bench_clean, 0, 0, 0, 0, NULL, true},
};

/* ---- Rounds -------------------------------------------------------------- */

static int bench_round(const struct bench *b, struct measures *m,
                       struct histogram *times)
{
    measures_init(m);
    return (b->ceiling ? b->kind->ceiling : b->kind->run)(b, m, times);
}

bool bench_has_rounds(const struct bench *b)
{
    return b->kind->ceiling && (b->ceiling || b->kind->tasks > 0);
}

/* Checks early what would otherwise fail after the first round of the raw
 * scripts. */
static int bench_ready(const struct bench *b)
{
    struct bench_counts n;
    char path[4096];
    int status = b->ceiling ? ceiling_find(path) : EXIT_DONE;
    stint *s = b->ceiling && !status ? common_open(&b->common, &status) : NULL;
    if (s)
        status = groups_refuse_live(s, b, &n);
    stint_close(s);
    return status;
}

/* Each round opens a new connection, after it has forked the workers. */
static int bench_rounds(const struct bench *b)
{
    struct measures rounds[BENCH_ROUNDS_MAX], median;
    struct histogram *times = memory_new(1, sizeof *times);
    int status = bench_ready(b);
    for (int64_t i = 0; i < b->rounds && !status; i++)
        status = bench_round(b, &rounds[i], times);
    if (!status && !b->kind->no_figures) {
        measures_median(&median, rounds, (size_t)b->rounds);
        bench_show(b, &median, times);
    }
    free(times);
    return status;
}

/* ---- Options ------------------------------------------------------------- */

static const struct bench_kind *kind_find(const struct common *common)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (common->words.n == 1 && !strcmp(common->words.at[0], kinds[i].name))
            return &kinds[i];
    return NULL;
}

/* A count within its bounds; -1: it is. */
static int count_check(const struct command *c, const char *name, int64_t n,
                       int64_t least, int64_t most)
{
    if (n >= least && n <= most)
        return -1;
    return usage_fail(c, "--%s: must be %lld to %lld", name, (long long)least,
                      (long long)most);
}

/* Options that the kind does not take. */
static int bench_refuse(const struct command *c, const struct bench *b)
{
    const struct {
        const char *name;
        bool given, taken;
    } rows[] = {
        {"tasks", b->tasks != NOT_GIVEN, b->kind->tasks > 0},
        {"rate", !isnan(b->rate), b->kind->rate > 0},
        {"seconds", !isnan(b->seconds), b->kind->seconds > 0},
        {"ceiling", b->ceiling, b->kind->ceiling != NULL},
        {"rounds", b->rounds != NOT_GIVEN, bench_has_rounds(b)},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i].given && !rows[i].taken)
            return usage_fail(c, "--%s is not for bench %s", rows[i].name,
                              b->kind->name);
    return -1;
}

static void bench_defaults(struct bench *b)
{
    const struct bench_kind *kind = b->kind;
    if (isnan(b->rate))
        b->rate = kind->rate;
    if (isnan(b->seconds))
        b->seconds = kind->seconds;
    if (b->tasks == NOT_GIVEN)
        b->tasks = kind->tasks;
    if (b->rounds == NOT_GIVEN)
        b->rounds = b->ceiling ? 3 : 1;
}

static bool is_cluster(const struct bench *b)
{
    static const char scheme[] = "redis+cluster:";
    const char *url = b->common.url ? b->common.url : getenv("STINT_URL");
    return url && !strncmp(url, scheme, sizeof scheme - 1);
}

static int bench_check(const struct command *c, const struct bench *b)
{
    const struct {
        const char *name;
        int64_t n, least, most;
    } rows[] = {
        {"tasks", b->tasks, b->kind->tasks ? 1 : 0, TASKS_MAX},
        {"payload", b->payload, b->kind->payload_min,
         !strcmp(b->kind->name, "mixed") ? PAYLOAD_MAX / 10 : PAYLOAD_MAX},
        {"groups", b->groups, 1, BENCH_GROUPS_MAX},
        {"workers", b->workers, 1, BENCH_WORKERS_MAX},
        {"concurrency", b->concurrency, 1, INT_MAX},
        {"prefetch", b->prefetch, 0, INT_MAX},
        {"rounds", b->rounds, 1, BENCH_ROUNDS_MAX},
    };
    int status = -1;
    for (size_t i = 0; i < sizeof rows / sizeof *rows && status < 0; i++)
        status = count_check(c, rows[i].name, rows[i].n, rows[i].least,
                             rows[i].most);
    if (status < 0 && b->kind->rate > 0 &&
        !(b->rate > 0 && b->rate <= RATE_MAX))
        status =
            usage_fail(c, "--rate: must be over 0, at most %.0f", RATE_MAX);
    if (status < 0 && b->kind->seconds > 0 &&
        !(b->seconds > 0 && b->seconds <= SECONDS_MAX))
        status = usage_fail(c, "--seconds: must be over 0, at most %.0f",
                            SECONDS_MAX);
    if (status < 0 && b->keep && b->rounds > 1)
        status = usage_fail(c, "--keep is for one round");
    if (status < 0 && b->ceiling && is_cluster(b))
        status = usage_fail(c, "--ceiling needs one Redis, not a cluster");
    return status;
}

/* Derives values from the options after they were checked. */
static int bench_complete(const struct command *c, struct bench *b)
{
    if (!b->kind->tasks)
        b->tasks = (int64_t)ceil(b->rate * b->seconds);
    if (b->tasks > TASKS_MAX)
        return usage_fail(c, "--rate and --seconds: more than %d tasks",
                          TASKS_MAX);
    for (int64_t i = 0; i < b->groups; i++)
        snprintf(b->names[i], sizeof b->names[i],
                 i ? BENCH_GROUP ".%d" : BENCH_GROUP, (int)i + 1);
    return -1;
}

int cmd_bench_run(const struct command *c, int argc, char **argv)
{
    struct bench b = {.tasks = NOT_GIVEN,
                      .payload = 100,
                      .groups = 1,
                      .workers = 1,
                      .concurrency = 64,
                      .rounds = NOT_GIVEN,
                      .rate = NAN,
                      .seconds = NAN};
    const struct option_row rows[] = {
        {"tasks", OPTION_COUNT, &b.tasks},
        {"payload", OPTION_COUNT, &b.payload},
        {"groups", OPTION_COUNT, &b.groups},
        {"workers", OPTION_COUNT, &b.workers},
        {"concurrency", OPTION_COUNT, &b.concurrency},
        {"prefetch", OPTION_COUNT, &b.prefetch},
        {"rate", OPTION_NUMBER, &b.rate},
        {"seconds", OPTION_NUMBER, &b.seconds},
        {"rounds", OPTION_COUNT, &b.rounds},
        {"ceiling", OPTION_FLAG, &b.ceiling},
        {"keep", OPTION_FLAG, &b.keep},
        {"fsck", OPTION_FLAG, &b.fsck},
    };
    int status = options_parse(c, rows, sizeof rows / sizeof *rows, &b.common,
                               argc, argv);
    if (status < 0 && !(b.kind = kind_find(&b.common)))
        status = usage_fail(c, "bench needs one of drain, queue, latency, "
                               "schedule, mixed, clean");
    if (status < 0)
        status = bench_refuse(c, &b);
    if (status < 0)
        bench_defaults(&b);
    if (status < 0)
        status = bench_check(c, &b);
    if (status < 0)
        status = bench_complete(c, &b);
    if (status < 0)
        status = bench_rounds(&b);
    words_free(&b.common.words);
    return status;
}
