/* SPDX-License-Identifier: MIT */
/* Calls that wait: for a task's end, and for a Redis that does not answer. */
#include <event2/event.h>
#include <math.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <stint/stint.h>

#include "../test.h"
#include "server.h"
#include "time/clock.h"

static struct server server;
static stint *s;

static int setup(void **state)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    (void)state;
    server_start(&server);
    o.url = server.url;
    o.timeout_s = 600;
    s = stint_open(&o, &err);
    return s ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    stint_close(s);
    server_stop(&server);
    return 0;
}

static int seven(stint_run *run, void *arg)
{
    (void)arg;
    return stint_run_set_result(run, "7");
}

static void queue(const char *id)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    struct stint_err err = {0};
    o.function = "f";
    o.id = id;
    o.start_time = "+1h";
    assert_int_equal(stint_queue_task(s, &o, NULL, NULL, &err), 0);
}

/* ---- Redis does not answer ---------------------------------------------------- */

/* A second was asked for; the handle alone would try for ten minutes. */
static void wait_in_vain(const char *id)
{
    struct stint_err err = {0};
    int64_t begun_ms = clock_mono_ms();
    assert_int_equal(stint_wait(s, "main", &id, 1, 1, NULL, NULL, NULL, &err),
                     -1);
    assert_int_equal(err.code, STINT_TIMEOUT);
    assert_true(clock_mono_ms() - begun_ms < 90000);
}

TEST(a_wait_ends_in_time_without_redis)
{
    queue("long");
    wait_in_vain("long");
    kill(server.pid, SIGSTOP);
    wait_in_vain("long");
    kill(server.pid, SIGCONT);
    server_kill(&server);
    wait_in_vain("long");
    server_restart(&server);
    wait_in_vain("long");
}

struct waited {
    struct event_base *base;
    enum stint_code code;
};

static void on_waited(int rc, size_t n_not_completed,
                      const struct stint_err *err, void *arg)
{
    struct waited *w = arg;
    (void)rc, (void)n_not_completed;
    w->code = err->code;
    event_base_loopbreak(w->base);
}

TEST(so_does_one_on_a_loop)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct waited w = {.base = event_base_new()};
    struct stint_err err = {0};
    const char *id = "loop";
    o.url = server.url;
    o.timeout_s = 600;
    queue(id);
    stint_async *a = stint_async_open(&o, w.base, &err);
    assert_non_null(a);
    for (int stopped = 0; stopped < 2; stopped++) {
        int64_t begun_ms = clock_mono_ms();
        if (stopped)
            kill(server.pid, SIGSTOP);
        assert_int_equal(
            stint_async_wait(a, "main", &id, 1, 1, on_waited, &w, NULL, &err),
            0);
        event_base_dispatch(w.base);
        assert_int_equal(w.code, STINT_TIMEOUT);
        assert_true(clock_mono_ms() - begun_ms < 90000);
    }
    kill(server.pid, SIGCONT);
    stint_async_close(a);
    event_base_free(w.base);
}

TEST(what_is_no_number_is_no_time)
{
    struct stint_worker_options w = STINT_WORKER_OPTIONS_INIT;
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    const char *id = "long";
    assert_int_equal(stint_wait(s, "main", &id, 1, NAN, NULL, NULL, NULL, &err),
                     -1);
    assert_int_equal(err.code, STINT_INVALID);
    o.url = server.url;
    o.timeout_s = NAN;
    assert_null(stint_open(&o, &err));
    assert_int_equal(err.code, STINT_INVALID);
    double *const times[] = {&w.heartbeat_s, &w.grace_s, &w.shutdown_s};
    for (size_t i = 0; i < sizeof(times) / sizeof(*times); i++) {
        *times[i] = NAN;
        assert_null(stint_worker_new(&w, &err));
        assert_int_equal(err.code, STINT_INVALID);
        *times[i] = 0;
    }
    struct stint_function_options f = STINT_FUNCTION_OPTIONS_INIT;
    stint_worker *worker = stint_worker_new(&w, &err);
    f.timeout_s = NAN;
    assert_int_equal(
        stint_worker_register(worker, "seven", seven, NULL, &f, &err), -1);
    assert_int_equal(err.code, STINT_INVALID);
    stint_worker_free(worker);
}

static int count(const struct stint_stats *t, void *arg)
{
    *(int64_t *)arg = t->queued;
    return 0;
}

/* The answer is lost: whoever tries again with that id queues no second task. */
TEST(an_id_is_told_whatever_comes_of_it)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_task_options t = STINT_TASK_OPTIONS_INIT;
    struct stint_err err = {0};
    char id[STINT_ID_LEN + 1] = "";
    int64_t queued = 0;
    o.url = server.url;
    o.timeout_s = 0.2;
    stint *hasty = NULL;
    for (int i = 0; i < 300 && hasty == NULL; i++) /* on a busy machine */
        hasty = stint_open(&o, NULL);
    assert_non_null(hasty);
    t.function = "f";
    t.group_name = "once";
    t.start_time = "+1h";
    kill(server.pid, SIGSTOP);
    assert_int_equal(stint_queue_task(hasty, &t, id, NULL, &err), -1);
    assert_true(err.code == STINT_UNKNOWN || err.code == STINT_UNREACHABLE);
    assert_string_not_equal(id, "");
    kill(server.pid, SIGCONT);
    t.id = id;
    int rc = stint_queue_task(s, &t, id, NULL, &err);
    assert_true(rc == 0 || err.code == STINT_EXISTS);
    assert_string_equal(id, t.id);
    assert_int_equal(stint_stats(s, "once", count, &queued, &err), 0);
    assert_int_equal(queued, 1);
    stint_close(hasty);
}

/* ---- From options to a result -------------------------------------------------- */

/* Where a run's function takes a pointer, it may be NULL. */
static int no_json(stint_run *run, void *arg)
{
    const char *none = arg;
    if (stint_run_var(run, NULL) != NULL ||
        stint_run_set_result_json(run, NULL) != -1 ||
        stint_run_set_result(run, NULL) != -1)
        return 0;
    stint_run_set_error(run, NULL);
    stint_run_progress(run, 1, NULL);
    stint_run_log(run, none, 1);
    return stint_run_set_result(run, "no JSON");
}

static pid_t worker_start(void)
{
    struct stint_worker_options o = STINT_WORKER_OPTIONS_INIT;
    struct stint_err err = {0};
    pid_t pid = fork();
    if (pid != 0)
        return pid;
    o.url = server.url;
    stint_worker *w = stint_worker_new(&o, &err);
    _exit(w == NULL ||
          stint_worker_register(w, "seven", seven, NULL, NULL, &err) ||
          stint_worker_register(w, "no_json", no_json, NULL, NULL, &err) ||
          stint_worker_run(w, &err));
}

static struct stint_status *run(const char *name, const char *start,
                                double timeout_s, char *id,
                                struct stint_err *err)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    o.function = name;
    o.start_time = start;
    o.id = *id != '\0' ? id : NULL;
    return stint_queue_and_wait(s, &o, timeout_s, id, NULL, err);
}

TEST(one_call_queues_waits_and_tells)
{
    struct stint_err err = {0};
    char id[STINT_ID_LEN + 1] = "", bad[STINT_ID_LEN + 1] = "";
    char late[STINT_ID_LEN + 1] = "";
    pid_t worker = worker_start();
    for (int i = 0; i < 2; i++) { /* again: it is the same task */
        struct stint_status *t = run("seven", NULL, 60, id, &err);
        assert_non_null(t);
        assert_string_equal(t->status, "COMPLETED");
        assert_string_equal(t->result, "7");
        assert_string_equal(t->id, id);
        assert_int_equal(t->times_run, 1);
        stint_status_free(t);
    }
    struct stint_status *t = run("no_json", NULL, 60, bad, &err);
    assert_non_null(t);
    assert_string_equal(t->status, "FAILED");
    assert_non_null(strstr(t->error, "the result is not JSON"));
    stint_status_free(t);
    assert_null(run("seven", "+1h", 0.1, late, &err));
    assert_int_equal(err.code, STINT_TIMEOUT);
    assert_string_not_equal(late, "");
    kill(worker, SIGKILL);
    assert_int_equal(waitpid(worker, NULL, 0), worker);
}

TEST_MAIN(.up = setup, .down = teardown)
