/* SPDX-License-Identifier: MIT */
/* A program that was compiled against the headers of an earlier release
 * (tests/golden/VERSION/include) and runs with today's library. Structs may have
 * grown since: what it reads is where it was, and nothing is written behind what
 * it has room for. */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <stint/stint.h>

#include "../test.h"
#include "server.h"

#define GUARD "behind it"

static struct server server;
static stint *s;
static pid_t worker;
static struct stint_err err;

static int seven(stint_run *run, void *arg)
{
    (void)arg;
    return stint_run_set_result(run, "7");
}

static _Noreturn void work(void)
{
    struct stint_worker_options o = STINT_WORKER_OPTIONS_INIT;
    struct stint_function_options f = STINT_FUNCTION_OPTIONS_INIT;
    o.name = "old";
    stint_worker *w = stint_worker_new(&o, &err);
    _exit(w == NULL ||
          stint_worker_register(w, "seven", seven, NULL, &f, &err) ||
          stint_worker_run(w, &err));
}

static int setup(void **state)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    (void)state;
    server_start(&server);
    setenv("STINT_URL", server.url, 1);
    setenv("STINT_HOME", server.dir, 1);
    worker = fork();
    if (worker == 0)
        work();
    s = stint_open(&o, &err);
    return s != NULL ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    kill(worker, SIGKILL);
    waitpid(worker, NULL, 0);
    stint_close(s);
    server_stop(&server);
    return 0;
}

static int see_task(const struct stint_status *t, void *arg)
{
    assert_string_equal(t->id, "twice");
    assert_int_equal(t->repeats, 2); /* the last field of that release */
    ++*(int *)arg;
    return 0;
}

static int see_group(const struct stint_stats *t, void *arg)
{
    assert_string_equal(t->group, "main");
    assert_int_equal(t->completed, 1);
    assert_int_equal(t->events, -1);
    ++*(int *)arg;
    return 0;
}

static int see_worker(const struct stint_worker_status *w, void *arg)
{
    assert_string_equal(w->shown, "old");
    assert_string_equal(w->runs, "[]");
    ++*(int *)arg;
    return 0;
}

TEST(tasks_are_queued_and_seen)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    struct stint_list_options l = STINT_LIST_OPTIONS_INIT;
    struct stint_errors errors = {0};
    char id[STINT_ID_LEN + 1];
    const char *ids[] = {id};
    size_t failed = 1;
    int n = 0;
    o.function = "seven";
    o.id = "twice";
    o.repeats = 2;
    o.period_s = 0.01;
    assert_int_equal(stint_queue_task(s, &o, id, &errors, &err), 0);
    assert_int_equal(
        stint_wait(s, "main", ids, 1, 60, NULL, NULL, &failed, &err), 0);
    assert_int_equal(failed, 0);
    struct stint_status *t = stint_task_status(
        s, "main", id, STINT_WITH_OUTPUT | STINT_WITH_RUNS, &err);
    assert_non_null(t);
    assert_int_equal(t->n_runs, 2);
    for (size_t i = 0; i < t->n_runs; i++) {
        assert_string_equal(t->runs[i].status, "COMPLETED");
        assert_string_equal(t->runs[i].result, "7");
        assert_null(t->runs[i].error);
    }
    stint_status_free(t);
    assert_int_equal(stint_list(s, &l, see_task, &n, &err), 0);
    assert_int_equal(stint_stats(s, "main", see_group, &n, &err), 0);
    assert_int_equal(stint_workers(s, see_worker, &n, &err), 0);
    assert_int_equal(n, 3);
}

/* Structs without a size that the program has on its stack. */
TEST(nothing_is_written_behind_a_struct)
{
    struct {
        struct stint_why of;
        char guard[sizeof(GUARD)];
    } why = {.guard = GUARD};
    struct {
        struct stint_embedded_status of;
        char guard[sizeof(GUARD)];
    } embedded = {.guard = GUARD};
    struct {
        struct stint_cron_time of[3];
        char guard[sizeof(GUARD)];
    } times = {.guard = GUARD};
    struct {
        struct stint_errors of;
        char guard[sizeof(GUARD)];
    } errors = {.guard = GUARD};
    struct {
        struct stint_err of;
        char guard[sizeof(GUARD)];
    } why_not = {.guard = GUARD};
    struct stint_cron_options cron = STINT_CRON_OPTIONS_INIT;
    struct stint_task_options bad = STINT_TASK_OPTIONS_INIT;
    assert_int_equal(stint_why(s, "main", "twice", &why.of, &err), 0);
    assert_string_equal(why.of.status, "COMPLETED");
    assert_string_equal(why.guard, GUARD);
    assert_int_equal(stint_embedded_status(&embedded.of, &err), 0);
    assert_int_equal(embedded.of.running, 0);
    assert_memory_equal(embedded.of.url, "unix://", 7);
    assert_string_equal(embedded.guard, GUARD);
    cron.expression = "@daily";
    cron.from = "2026-01-01T12:00:00Z";
    assert_int_equal(stint_cron_next(&cron, times.of, 3, &err), 0);
    assert_int_equal(times.of[2].ms - times.of[0].ms, 2 * 86400000);
    assert_string_equal(times.guard, GUARD);
    assert_null(stint_task_new(&bad, &errors.of, &why_not.of));
    assert_int_equal(why_not.of.code, STINT_INVALID);
    assert_int_equal(errors.of.n, 1);
    assert_string_equal(errors.of.at[0].field, "function");
    assert_string_equal(errors.guard, GUARD);
    assert_string_equal(why_not.guard, GUARD);
}

TEST_MAIN(.up = setup, .down = teardown)
