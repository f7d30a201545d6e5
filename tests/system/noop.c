/* SPDX-License-Identifier: MIT */
/* A module for the system tests: C functions that take no time, a given time,
 * fail, or crash. Loaded by workers with {"module": ".../noop.so"}. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <stint/stint.h>

extern STINT_API const struct stint_module stint_module;

static int noop(stint_run *run, void *arg)
{
    (void)run;
    (void)arg;
    return 0;
}

/* args[0]: milliseconds, a number. Ends early when cancelled. */
static int sleep_ms(stint_run *run, void *arg)
{
    (void)arg;
    const char *digits = strpbrk(stint_run_args(run), "0123456789");
    if (!digits) {
        stint_run_set_error(run, "args[0]: milliseconds wanted");
        return 1;
    }
    long left_ms = strtol(digits, NULL, 10);
    while (left_ms > 0 && !stint_run_is_cancelled(run)) {
        long step_ms = left_ms < 10 ? left_ms : 10;
        struct timespec step = {0, step_ms * 1000000};
        nanosleep(&step, NULL);
        left_ms -= step_ms;
    }
    return left_ms > 0;
}

/* Its own process, for who wants to look at it; and what it starts stays
 * behind: args[0] marks it. */
static int pid(stint_run *run, void *arg)
{
    char json[32];
    (void)arg;
    snprintf(json, sizeof(json), "%ld", (long)getpid());
    if (!strpbrk(stint_run_args(run), "0123456789"))
        return stint_run_set_result(run, json);
    char *mark = strdup(strpbrk(stint_run_args(run), "0123456789"));
    mark[strcspn(mark, "\"],")] = '\0';
    if (fork() == 0) {
        setsid();
        execle("/bin/sleep", "sleep", mark, (char *)NULL, (char *[]){NULL});
        _exit(127);
    }
    free(mark);
    return stint_run_set_result(run, json);
}

static int fail(stint_run *run, void *arg)
{
    (void)arg;
    stint_run_set_error(run, "fails always");
    return 1;
}

/* Of who queued it, "none" without. */
static int trace(stint_run *run, void *arg)
{
    char json[80];
    const char *parent = stint_run_traceparent(run);
    (void)arg;
    snprintf(json, sizeof(json), "\"%s\"", parent ? parent : "none");
    return stint_run_set_result(run, json);
}

/* Takes the worker with it. */
static int crash(stint_run *run, void *arg)
{
    (void)run;
    (void)arg;
    fputs("about to crash\n", stderr);
    abort();
}

/* For "collect". The result of a task is how many the call has, unless args[0]
 * says: bad (fail), skip (no answer), crash, stay (until it is cancelled), hang
 * (until there is a file "go"). */
static int many(stint_run *call, void *arg)
{
    char count[32];
    (void)arg;
    snprintf(count, sizeof(count), "%zu", stint_run_count(call));
    for (size_t i = 0; i < stint_run_count(call); i++) {
        stint_run *run = stint_run_at(call, i);
        const char *args = stint_run_args(run);
        stint_run_log(run, "seen %s", stint_run_id(run));
        if (strstr(args, "crash"))
            _exit(3);
        while ((strstr(args, "stay") && !stint_run_is_cancelled(run)) ||
               (strstr(args, "hang") && access("go", F_OK) != 0)) {
            stint_run_progress(run, 1, "stays");
            nanosleep(&(struct timespec){0, 10000000}, NULL);
        }
        if (strstr(args, "bad")) {
            stint_run_set_error(run, "bad");
            stint_run_set_retry(run, STINT_RETRY_NEVER);
            stint_run_answer(run, 1);
        } else if (!strstr(args, "skip")) {
            stint_run_answer(run, stint_run_set_result(run, count));
        }
    }
    return 0;
}

/* As the functions in test_steps.sh. */
static int steps(stint_run *run, void *arg)
{
    const char *state = stint_run_state(run);
    const char *data = stint_run_signal_data(run);
    if (state == NULL)
        return stint_run_save(run, "0") || stint_run_save(run, "1") ||
               sleep_ms(run, arg);
    if (strcmp(state, "1") == 0)
        return stint_run_again(run, 0.01, "2");
    if (strcmp(state, "2") == 0)
        return stint_run_await_signal(run, 0.01, "3");
    if (data == NULL)
        return stint_run_await_signal(run, STINT_NO_DEADLINE, "4");
    return stint_run_set_result(run, data);
}

/* args: [MS, N, VALUE]. Emits the value N times, and then sleeps. */
static int emit(stint_run *run, void *arg)
{
    char *value;
    long n = strtol(strchr(stint_run_args(run), ',') + 1, &value, 10);
    int rc = 0;
    value = strndup(value + 1, strlen(value) - 2);
    for (; n > 0; n--)
        rc |= stint_run_emit(run, value);
    free(value);
    return rc || sleep_ms(run, arg);
}

static const struct stint_function functions[] = {
    {"crash", crash, NULL},
    {"noop", noop, NULL},
    {"sleep_ms", sleep_ms, NULL},
    {"fail", fail, NULL},
    {"pid", pid, NULL},
    {"trace", trace, NULL},
    {"steps_thread", steps, NULL},
    {"steps_process", steps, NULL},
    {"emit_thread", emit, NULL},
    {"emit_process", emit, NULL},
    {"many", many, NULL},
};

const struct stint_module stint_module = {
    STINT_MODULE_ABI,
    sizeof(functions) / sizeof(functions[0]),
    functions,
};
