/* SPDX-License-Identifier: MIT */
/* Processes that stay: real ones, of a helper that misbehaves on demand. Each
 * test looks at what is reported, at whom it costs what, and at what is left
 * behind. */
#include "children_fixture.h"
#include "run/pool/pools.h"

#include <jansson.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "run/process/offspring.h"
#include "time/clock.h"

/* There are none. */
const struct function *function_find(const char *name, void *arg)
{
    (void)name, (void)arg;
    return NULL;
}

static int is_alive(pid_t pid)
{
    char path[40], line[200] = "";
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return 0;
    const char *end =
        fgets(line, sizeof(line), file) ? strrchr(line, ')') : NULL;
    fclose(file);
    return end != NULL && end[2] != 'Z' && end[2] != 'X';
}

/* A file that holds the helper up until the test removes it. */
struct gate {
    char path[32], args[40];
};

static struct gate gate_make(void)
{
    struct gate g = {"/tmp/stint-gate.XXXXXX", ""};
    assert_int_equal(close(mkstemp(g.path)), 0);
    snprintf(g.args, sizeof(g.args), "[\"%s\"]", g.path);
    return g;
}

/* ---- What goes well ------------------------------------------------------ */

TEST(run_gives_what_the_child_answers)
{
    struct fixture f;
    struct job j;
    setup(&f, "good", 1);
    job_run(&f, &j, "echo", "[1, \"\xc3\xa4\", {\"k\": [1.5]}]");
    assert_int_equal(j.r.outcome, RUN_COMPLETED);
    assert_string_equal(j.result, "[1,\"\xc3\xa4\",{\"k\":[1.5]}]");
    assert_null(j.output);
    assert_null(j.error);
    job_free(&j);
    job_run(&f, &j, "nothing", "[]");
    assert_int_equal(j.r.outcome, RUN_COMPLETED);
    assert_null(j.result);
    job_free(&j);
    job_run(&f, &j, "raw", "[\" [1.10 , false]\"]"); /* as it was written */
    assert_string_equal(j.result, "[1.10 , false]");
    job_free(&j);
    teardown(&f);
}

TEST(frame_has_timeout_and_deadline)
{
    struct fixture f;
    struct job j, first;
    setup(&f, "good", 1);
    job_start(&f, &first, 0, "progress", "[300]", 60000);
    job_start(&f, &j, 0, "frame", "[]", 20500);
    loop_all(&f);
    json_t *frame = json_loads(j.result, 0, NULL);
    assert_true(json_number_value(json_object_get(frame, "timeout")) == 20.5);
    /* It waited for 300 ms; only then its time began. */
    json_int_t deadline =
        json_integer_value(json_object_get(frame, "deadline"));
    assert_in_range(deadline, 1020500 + 290, 1020500 + j.end_ms - j.start_ms);
    json_decref(frame);
    job_free(&first);
    job_free(&j);
    teardown(&f);
}

TEST(environment_is_the_workers_and_ours)
{
    static const char *const cases[][2] = {
        {"[\"STINT_CHILD_FD\"]", "\"3\""},
        {"[\"STINT_PROTOCOL\"]", "\"1\""},
        {"[\"STINT_WORKER\"]", "\"w1.test\""},
        {"[\"STINT_URL\"]", "null"},
        {"[\"FOR_CHILDREN\"]", "\"yes\""}};
    struct fixture f;
    setenv("STINT_URL", "redis://secret", 1);
    setenv("STINT_CHILD_FD", "77", 1);
    setenv("FOR_CHILDREN", "yes", 1);
    setup(&f, "good", 1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct job j;
        job_run(&f, &j, "env", cases[i][0]);
        assert_string_equal(j.result, cases[i][1]);
        job_free(&j);
    }
    teardown(&f);
    unsetenv("STINT_URL");
    unsetenv("STINT_CHILD_FD");
    unsetenv("FOR_CHILDREN");
}

TEST(output_belongs_to_its_run)
{
    struct fixture f;
    struct job j;
    setup(&f, "good", 1);
    for (int i = 0; i < 20; i++) {
        job_run(&f, &j, "print", "[]");
        assert_int_equal(j.r.outcome, RUN_COMPLETED);
        assert_non_null(strstr(j.output, "to stdout\n"));
        assert_non_null(strstr(j.output, "to stderr\n"));
        assert_int_equal(strlen(j.output), 20);
        job_free(&j);
    }
    job_run(&f, &j, "flood", "[]");
    assert_true(j.r.output_len <= OUTPUT_BYTES_MAX &&
                j.r.output_len > OUTPUT_BYTES_MAX - 3000);
    assert_non_null(strstr(j.output, " bytes cut ...]\n"));
    job_free(&j);
    struct gate gate = gate_make();
    job_run(&f, &j, "stray", gate.args);
    unlink(gate.path);
    assert_null(j.output);
    job_free(&j);
    loop_until_logged(&f, "nobody's");
    teardown(&f);
}

TEST(progress_is_news)
{
    struct fixture f;
    struct job j;
    struct buf text;
    struct run_news news = {.output = &text};
    setup(&f, "good", 1);
    buf_init(&text, 4 * OUTPUT_BYTES_MAX);
    struct gate gate = gate_make();
    job_start(&f, &j, 0, "progress", gate.args, 60000);
    assert_int_equal(f.e->ops->news(f.e, &j.run, &news), 0);
    loop_until(&f, &f.n_progress);
    assert_int_equal(f.n_progress, 1);
    assert_int_equal(f.e->ops->news(f.e, &j.run, &news), 1);
    assert_true(news.has_progress && news.percent == 41.5);
    assert_string_equal(news.text, "halfway");
    assert_string_equal(text.data, "gone!clear!step one\n");
    assert_int_equal(f.e->ops->news(f.e, &j.run, &news), 0);
    unlink(gate.path);
    loop_all(&f);
    assert_string_equal(j.output, "gone!clear!step one\n");
    job_free(&j);
    buf_close(&text);
    teardown(&f);
}

TEST(failed_run_says_why_and_when_again)
{
    static const struct {
        const char *args;
        enum retry_advice retry;
        int64_t ms;
    } cases[] = {
        {"[]", RETRY_AS_ASKED, 0},          {"[\"now\"]", RETRY_AFTER, 0},
        {"[2.5]", RETRY_AFTER, 2500},       {"[\"never\"]", RETRY_NEVER, 0},
        {"[\"later\"]", RETRY_AS_ASKED, 0}, {"[-1]", RETRY_AS_ASKED, 0}};
    struct fixture f;
    setup(&f, "good", 1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct job j;
        job_run(&f, &j, "fail", cases[i].args);
        assert_int_equal(j.r.outcome, RUN_FAILED);
        assert_string_equal(j.error, "it does not work");
        assert_string_equal(j.output, "a warning\nline 1\nline 2\n");
        assert_string_equal(j.tail, "a warning");
        assert_int_equal(j.r.has_exit, 0);
        assert_int_equal(j.r.retry, cases[i].retry);
        assert_int_equal(j.r.retry_ms, cases[i].ms);
        job_free(&j);
    }
    teardown(&f);
}

/* ---- What goes wrong ----------------------------------------------------- */

TEST(result_that_is_none_fails_the_run_only)
{
    static const struct {
        const char *function, *args, *error;
    } cases[] = {
        {"raw", "[\"\\\"\\\\u0000\\\"\"]", "the result holds text with a NUL"},
        {"raw", "[\"123456789012345678901234567890\"]",
         "the result holds an integer of more than 64 bits"}};
    struct fixture f;
    struct job j, before, after;
    setup(&f, "good", 1);
    job_run(&f, &before, "pid", "[]");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        job_run(&f, &j, cases[i].function, cases[i].args);
        assert_int_equal(j.r.outcome, RUN_FAILED);
        assert_string_equal(j.error, cases[i].error);
        assert_int_equal(j.r.retry, RETRY_NEVER);
        assert_null(j.result);
        job_free(&j);
    }
    job_run(&f, &j, "large", "[2000000]");
    assert_int_equal(j.r.outcome, RUN_COMPLETED);
    assert_int_equal(strlen(j.result), 2000000);
    job_free(&j);
    job_run(&f, &after, "pid", "[]");
    assert_string_equal(before.result, after.result);
    job_free(&before);
    job_free(&after);
    teardown(&f);
}

TEST(end_in_a_run_costs_that_run)
{
    static const struct {
        const char *function, *args, *error;
        int has_exit, exit_status, signal;
    } cases[] = {
        {"exit", "[3]", "exit status 3: last words", 1, 3, 0},
        {"exit", "[0]", "exit status 0, without an answer", 1, 0, 0},
        {"abort", "[]", "killed by signal 6 (SIGABRT)", 2, 0, 6},
        {"half", "[]", "the child broke the protocol: it ended within a frame",
         1, 0, 0},
        {"huge", "[]",
         "the child broke the protocol: a frame of 4294967295 bytes", 2, 0, 9},
        {"empty", "[]", "the child broke the protocol: a frame of 0 bytes", 2,
         0, 9},
        {"garbage", "[]",
         "the child broke the protocol: a frame that is not a JSON object", 2,
         0, 9},
        {"untyped", "[]",
         "the child broke the protocol: a frame without a type", 2, 0, 9},
        {"foreign", "[]",
         "the child broke the protocol: it speaks of a run that it does not "
         "have",
         2, 0, 9},
    };
    struct fixture f;
    setup(&f, "good", 2);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct job j, other;
        job_start(&f, &j, 0, cases[i].function, cases[i].args, 60000);
        job_start(&f, &other, 0, "progress", "[30]", 60000);
        loop_all(&f);
        assert_int_equal(j.r.outcome, RUN_FAILED);
        assert_string_equal(j.error, cases[i].error);
        assert_int_equal(j.r.has_exit, cases[i].has_exit);
        assert_int_equal(j.r.exit_status, cases[i].exit_status);
        assert_int_equal(j.r.signal, cases[i].signal);
        assert_true(j.r.max_rss_kb > 0);
        assert_int_equal(other.r.outcome, RUN_COMPLETED);
        if (i == 0)
            assert_string_equal(j.tail, "last words");
        job_free(&j);
        job_free(&other);
    }
    works(&f, 0);
    teardown(&f);
}

TEST(second_answer_ends_the_child_not_the_run)
{
    struct fixture f;
    struct job j;
    setup(&f, "good", 1);
    job_run(&f, &j, "twice", "[]");
    assert_int_equal(j.r.outcome, RUN_COMPLETED);
    assert_string_equal(j.result, "1");
    job_free(&j);
    loop_until_logged(&f, "a run that it does not have");
    works(&f, 0);
    teardown(&f);
}

/* The run that was sent to it meanwhile was never read, and is not lost. */
TEST(end_between_runs_costs_none)
{
    enum { N = 40 };
    static struct job jobs[N];
    struct fixture f;
    setup(&f, "good", 1);
    for (int i = 0; i < N; i++)
        job_start(&f, &jobs[i], 0, "bye", "[]", 60000);
    loop_all(&f);
    for (int i = 0; i < N; i++) {
        assert_int_equal(jobs[i].r.outcome, RUN_COMPLETED);
        assert_string_equal(jobs[i].result, "\"bye\"");
        job_free(&jobs[i]);
    }
    teardown(&f);
}

TEST(death_from_outside_costs_one_run)
{
    struct fixture f;
    struct job victim, j;
    setup(&f, "good", 1);
    job_run(&f, &j, "pid", "[]");
    job_start(&f, &victim, 0, "progress", "[60000]", 60000);
    loop_until(&f, &f.n_progress);
    kill((pid_t)strtol(j.result, NULL, 10), SIGKILL);
    loop_all(&f);
    assert_string_equal(victim.error, "killed by signal 9 (SIGKILL)");
    job_free(&victim);
    job_free(&j);
    works(&f, 0);
    /* An idle one costs none. */
    job_run(&f, &j, "pid", "[]");
    kill((pid_t)strtol(j.result, NULL, 10), SIGKILL);
    job_free(&j);
    loop(&f, 100);
    works(&f, 0);
    teardown(&f);
}

TEST(timeout_is_a_cancel_then_a_kill)
{
    struct fixture f;
    struct job j;
    setup_patient(&f, "good");
    works(&f, 0);
    job_start(&f, &j, 0, "polite", "[]", 300);
    loop_all(&f);
    assert_int_equal(j.r.outcome, RUN_TIMEOUT);
    assert_string_equal(j.error, "timeout after 0.3 s");
    assert_int_equal(j.r.has_exit, 0); /* it lives */
    assert_in_range(j.end_ms - j.start_ms, 295, 300 + LATE_MS);
    job_free(&j);
    works(&f, 0);
    teardown(&f);
    setup(&f, "good", 1);
    works(&f, 0);
    job_start(&f, &j, 0, "deaf", "[]", 300);
    loop_all(&f);
    assert_int_equal(j.r.outcome, RUN_TIMEOUT);
    assert_int_equal(j.r.signal, SIGKILL);
    assert_in_range(j.end_ms - j.start_ms, 295 + GRACE_MS,
                    300 + GRACE_MS + LATE_MS);
    job_free(&j);
    works(&f, 0);
    teardown(&f);
}

TEST(stop_is_for_waiting_and_running)
{
    struct fixture f;
    struct job polite, deaf, waits, last;
    setup_patient(&f, "good");
    works(&f, 0);
    job_start(&f, &polite, 0, "polite", "[]", 60000);
    job_start(&f, &deaf, 0, "deaf", "[]", 60000);
    job_start(&f, &waits, 0, "pid", "[]", 60000);
    job_start(&f, &last, 0, "pid", "[]", 60000);
    loop(&f, 100);
    f.e->ops->stop(f.e, &waits.run, 0);
    f.e->ops->stop(f.e, &waits.run, 1); /* once is enough */
    assert_false(waits.is_done);
    loop_until(&f, &waits.is_done);
    assert_int_equal(waits.r.outcome, RUN_STOPPED);
    assert_string_equal(waits.error, "stopped");
    f.e->ops->stop(f.e, &polite.run, 0);
    loop_until(&f, &polite.is_done);
    assert_int_equal(polite.r.outcome, RUN_STOPPED);
    assert_string_equal(polite.error, "stopped"); /* the reason it was given */
    f.e->ops->stop(f.e, &deaf.run, 1);
    loop_all(&f);
    assert_int_equal(deaf.r.outcome, RUN_STOPPED);
    assert_int_equal(deaf.r.signal, SIGKILL);
    assert_in_range(deaf.end_ms - polite.end_ms, 0, LATE_MS); /* no grace */
    assert_int_equal(last.r.outcome, RUN_COMPLETED);
    job_free(&polite);
    job_free(&deaf);
    job_free(&waits);
    job_free(&last);
    teardown(&f);
}

TEST(what_it_started_dies_with_it)
{
    struct fixture f;
    struct job j;
    struct buf text;
    struct run_news news = {.output = &text};
    setup(&f, "good", 1);
    buf_init(&text, OUTPUT_BYTES_MAX);
    job_start(&f, &j, 0, "daemon", "[]", 60000);
    loop_until(&f, &f.n_progress);
    assert_int_equal(f.e->ops->news(f.e, &j.run, &news), 1);
    pid_t pid = (pid_t)strtol(news.text, NULL, 10);
    assert_true(pid > 1 && is_alive(pid));
    f.e->ops->stop(f.e, &j.run, 1);
    loop_all(&f);
    /* It was killed before the run was over; the kernel may be at it yet. */
    for (int i = 0; i < 10000 && is_alive(pid); i++)
        loop(&f, 2);
    assert_false(is_alive(pid));
    job_free(&j);
    buf_close(&text);
    teardown(&f);
}

/* ---- Starts -------------------------------------------------------------- */

TEST(start_that_fails_gives_waiting_runs_back)
{
    static const struct {
        const char *mode, *error;
    } cases[] = {
        {"dies", "the child did not start: exit status 3: no module named x"},
        {"version", "the child did not start: it does not speak version 1 of "
                    "the protocol"},
        {"early", "the child did not start: it speaks of a run that it does "
                  "not have"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        struct job j, second;
        setup(&f, cases[i].mode, 1);
        job_start(&f, &j, 0, "pid", "[]", 60000);
        job_start(&f, &second, 0, "pid", "[]", 60000);
        loop_all(&f);
        assert_true(j.r.is_unrun && second.r.is_unrun);
        assert_string_equal(j.error, cases[i].error);
        assert_non_null(strstr(f.log.data, "again_s=0.100"));
        job_free(&j);
        job_free(&second);
        teardown(&f);
    }
}

TEST(program_that_is_not_there_says_so)
{
    struct fixture f;
    struct job j, k;
    begin(&f);
    pool_add(&f, "x", NULL, 1);
    f.argv[0][0] = (char *)(uintptr_t)"/no/such/program";
    go(&f);
    job_start(&f, &j, 0, "pid", "[]", 60000);
    job_start(&f, &k, 0, "pid", "[]", 60000);
    loop_all(&f);
    assert_string_equal(j.error, "the child did not start: cannot run "
                                 "/no/such/program: No such file or "
                                 "directory");
    assert_string_equal(k.error, j.error);
    job_free(&j);
    job_free(&k);
    teardown(&f);
}

static int starts_count(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? (int)st.st_size : 0;
}

/* At 0, 100, 300 and 700 ms; the next would be at 1,500 ms. */
TEST(starts_that_fail_are_backed_off)
{
    char path[] = "/tmp/stint-children.XXXXXX";
    static const char *const modes[] = {"dies", "quits"};
    close(mkstemp(path));
    for (int i = 0; i < 2; i++) {
        struct fixture f;
        assert_int_equal(truncate(path, 0), 0);
        begin(&f);
        pool_add(&f, modes[i], path, 1);
        int64_t began_ms = clock_mono_ms();
        go(&f);
        loop_until_logged(&f, "again_s=0.800");
        assert_in_range(clock_mono_ms() - began_ms, 690, 700 + 2 * LATE_MS);
        /* Counted first: a fifth start needs 1,500 ms. */
        int n = starts_count(path);
        assert_in_range(n, 4, clock_mono_ms() - began_ms < 1490 ? 4 : 5);
        teardown(&f);
    }
    unlink(path);
}

TEST(hello_and_pong_have_their_time)
{
    struct fixture f;
    struct job j;
    begin(&f);
    pool_add(&f, "good", NULL, 1);
    pool_add(&f, "mute", NULL, 1)->start_timeout_ms = 30000;
    pool_add(&f, "nopong", NULL, 1);
    go(&f);
    works(&f, 0);
    works(&f, 2);
    job_start(&f, &j, 1, "pid", "[]", 60000);
    int64_t now_ms = clock_mono_ms();
    f.e->ops->tick(f.e, now_ms + 10500); /* pings */
    loop(&f, 200);
    assert_null(strstr(f.log.data, "ping"));
    f.e->ops->tick(f.e, now_ms + 21000);
    loop_until_logged(&f, "no answer to a ping within 10 s");
    assert_false(j.is_done);
    struct job k; /* the next one must be up, or it would be late, too */
    job_start(&f, &k, 2, "pid", "[]", 60000);
    loop_until(&f, &k.is_done);
    job_free(&k);
    f.e->ops->tick(f.e, now_ms + 30500);
    loop_until(&f, &j.is_done);
    assert_string_equal(j.error, "the child did not start: no hello within "
                                 "30 s");
    job_free(&j);
    works(&f, 0);
    teardown(&f);
}

TEST(functions_of_hello_are_all_it_knows)
{
    struct fixture f;
    struct job j;
    setup(&f, "picky", 1);
    job_run(&f, &j, "echo", "[1]");
    assert_int_equal(j.r.outcome, RUN_COMPLETED);
    job_free(&j);
    job_run(&f, &j, "pid", "[]");
    assert_true(j.r.is_unrun);
    assert_string_equal(j.error, "the child does not know it");
    job_free(&j);
    teardown(&f);
}

/* ---- Pools --------------------------------------------------------------- */

TEST(further_processes_end_after_a_minute_without_work)
{
    struct fixture f;
    struct job jobs[3];
    begin(&f);
    pool_add(&f, "good", NULL, 3)->n_kept = 1;
    go(&f);
    struct pool *pool = ((struct pools *)f.e)->pools;
    assert_int_equal(sharing_census(pool).n_staying, 1);
    (void)runs_count_pids(&f, jobs, 3);
    for (int i = 0; i < LATE_MS / 10 && sharing_census(pool).n_idle < 3; i++)
        loop(&f, 10);
    assert_int_equal(sharing_census(pool).n_staying, 3);
    (void)f.e->ops->tick(f.e, clock_mono_ms() + 61000);
    for (int i = 0; i < LATE_MS / 10 && sharing_census(pool).n_unused < 2; i++)
        loop(&f, 10);
    assert_int_equal(sharing_census(pool).n_staying, 1);
    works(&f, 0);
    teardown(&f);
}

TEST(max_tasks_is_kept)
{
    struct job jobs[12];
    struct fixture f;
    begin(&f);
    pool_add(&f, "good", NULL, 1)->max_tasks = 3;
    go(&f);
    assert_int_equal(runs_count_pids(&f, jobs, 12), 4);
    teardown(&f);
}

TEST(max_rss_is_kept)
{
    struct job small[4], big[2];
    struct fixture f;
    begin(&f);
    pool_add(&f, "good", NULL, 1)->max_rss_bytes = INT64_C(100) << 20;
    go(&f);
    assert_int_equal(runs_count_pids(&f, small, 4), 1);
    job_run(&f, &big[0], "hold", "[120]");
    job_run(&f, &big[1], "pid", "[]");
    assert_int_equal(big[0].r.outcome, RUN_COMPLETED);
    assert_int_equal(pids_count(big, 2), 2);
    job_free(&big[0]);
    job_free(&big[1]);
    teardown(&f);
}

TEST(task_over_a_frame_is_refused)
{
    struct fixture f;
    struct job j;
    setup(&f, "good", 1);
    char *text = malloc(FRAME_BYTES_MAX + 1);
    memset(text, ' ', FRAME_BYTES_MAX);
    text[FRAME_BYTES_MAX] = '\0';
    memcpy(text, "{}", 2);
    job_start(&f, &j, 0, "pid", "[]", 60000);
    loop_all(&f);
    job_free(&j);
    memset(&j, 0, sizeof(j));
    j.run = (struct run){.id = "t",
                         .function = "pid",
                         .timeout_ms = 1000,
                         .json = text,
                         .json_len = FRAME_BYTES_MAX,
                         .how = f.list[0]};
    j.json = text;
    f.n_open++;
    f.e->ops->start(f.e, &j.run);
    loop_all(&f);
    assert_string_equal(j.error, "the task, with the results of its parents, "
                                 "is over 4194304 bytes");
    job_free(&j);
    works(&f, 0);
    teardown(&f);
}

TEST(a_new_process_ends_the_quiet_between_failures)
{
    for (int i = 0; i < 20; i++) {
        (void)offspring_may_exist(0);
        usleep(2000);
        int64_t began_ms = clock_mono_ms();
        pid_t pid = fork();
        if (pid == 0)
            _exit(0);
        assert_int_equal(waitpid(pid, NULL, 0), pid);
        assert_true(offspring_may_exist(began_ms));
        usleep(2000);
        assert_true(offspring_may_exist(began_ms)); /* for a neighbour, too */
    }
}

TEST_MAIN(NO_FIXTURES)
