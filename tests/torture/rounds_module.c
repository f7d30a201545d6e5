/* SPDX-License-Identifier: MIT */
/* The functions of the rounds. A task that completes returns its arguments. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>

#include "rounds.h"

#define STATE(n) "\"" ROUNDS_SECRET #n "\""

extern STINT_API const struct stint_module stint_module;

static int echo(stint_run *run, void *arg)
{
    (void)arg;
    nanosleep(&(struct timespec){0, 30000000}, NULL);
    stint_run_log(run, ROUNDS_SECRET);
    return stint_run_set_result(run, stint_run_args(run));
}

/* Each task has an error of its own, in letters: the breaker must stay closed. */
static int second_try(stint_run *run, void *arg)
{
    char error[16];
    if (stint_run_attempt(run) > 1)
        return echo(run, arg);
    snprintf(error, sizeof(error), "%s", stint_run_id(run));
    for (char *p = error; *p != '\0'; p++)
        *p = (char)(*p - '0' + 'g');
    stint_run_set_error(run, error);
    return 1;
}

static int collected(stint_run *call, void *arg)
{
    (void)arg;
    for (size_t i = stint_run_count(call); i-- > 0;) {
        stint_run *run = stint_run_at(call, i);
        stint_run_answer(run, stint_run_set_result(run, stint_run_args(run)));
    }
    return 1; /* the answers stand */
}

static int stepped(stint_run *run, void *arg)
{
    const char *state = stint_run_state(run);
    const char *data = stint_run_signal_data(run);
    if (state == NULL && stint_run_save(run, STATE(1)) < 0)
        return 1;
    if (state == NULL || strcmp(state, STATE(1)) == 0)
        return stint_run_again(run, 0.05, STATE(2));
    if (strcmp(state, STATE(2)) == 0)
        return stint_run_await_signal(run, STINT_NO_DEADLINE, STATE(3));
    if (strcmp(state, STATE(3)) == 0 && data != NULL &&
        strcmp(data, "\"" ROUNDS_SECRET "\"") == 0)
        return echo(run, arg);
    stint_run_set_error(run, "the state or the signal is wrong");
    return 1;
}

static int flaky(stint_run *run, void *arg)
{
    const char *path = getenv("TORTURE_CONTROL");
    struct control *c = control_map(path != NULL ? path : "", 0);
    int is_mended = atomic_load(&c->is_mended);
    munmap(c, sizeof(*c));
    if (is_mended)
        return echo(run, arg);
    stint_run_set_error(run, "the service is down");
    return 1;
}

static const struct stint_function functions[] = {
    {"echo", echo, NULL},
    {"second_try", second_try, NULL},
    {"collected", collected, NULL},
    {"stepped", stepped, NULL},
    {"flaky", flaky, NULL}};

const struct stint_module stint_module = {
    STINT_MODULE_ABI, sizeof(functions) / sizeof(*functions), functions};
