/* SPDX-License-Identifier: MIT */
/* Plays tests/vectors/scenarios.json with the worker of production.
 *
 * The function "act" notes each run as ID@SECOND, with :STATE if it has one and
 * ! after a signal. The Nth run of a task then does what its Nth argument says,
 * or succeeds. */
#include <jansson.h>
#include <stint/testing.h>

#include "../test.h"

#define START_MS      INT64_C(946684800000)
#define TEXT(step, i) json_string_value(json_array_get(step, i))
#define N(step, i)    json_integer_value(json_array_get(step, i))

static stint *s;
static stint_worker *worker;
static json_t *counts; /* of runs, by id */
static char ran[1024];
static struct stint_err err;

static int is(const char *word, const char *wanted)
{
    return word != NULL && strcmp(word, wanted) == 0;
}

static int run_act(stint_run *r, void *arg)
{
    (void)arg;
    const char *id = stint_run_id(r);
    const char *state = stint_run_state(r);
    size_t len = strlen(ran);
    snprintf(ran + len, sizeof(ran) - len, "%s%s@%d%s%s%s", len ? " " : "", id,
             (int)((stint_testing_now_ms(s) - START_MS) / 1000),
             state ? ":" : "", state ? state : "",
             stint_run_signal_data(r) ? "!" : "");
    json_int_t n = json_integer_value(json_object_get(counts, id));
    json_object_set_new(counts, id, json_integer(n + 1));
    const char *what = json_string_value(stint_run_arg(r, (size_t)n));
    if (is(what, "again"))
        return stint_run_again(r, 10, "1");
    if (is(what, "await"))
        return stint_run_await_signal(r, 100, NULL);
    if (is(what, "slow"))
        return stint_testing_advance(s, 30, &err);
    if (is(what, "stop"))
        return stint_stop_task(s, NULL, id, &err) > 0 &&
               stint_run_is_cancelled(r);
    if (is(what, "save"))
        assert_int_equal(stint_run_save(r, "2"), 0);
    if (is(what, "retry") || is(what, "never"))
        stint_run_set_retry(r, is(what, "retry") ? 7 : STINT_RETRY_NEVER);
    return what != NULL;
}

static int step_queue(const json_t *step)
{
    char *text = json_dumps(json_array_get(step, 1), 0);
    stint_task *t = stint_task_from_json(text, strlen(text), NULL, &err);
    int rc = t ? stint_queue_tasks(s, &t, 1, NULL, NULL, NULL, NULL, &err) : -1;
    stint_task_free(t);
    free(text);
    return rc;
}

/* Returns whether the step went as it says. */
static int step_play(const json_t *step)
{
    const char *verb = TEXT(step, 0);
    const char *name = TEXT(step, 1);
    int64_t later_ms = stint_testing_now_ms(s) + 1000 * N(step, 1);
    *ran = '\0';
    if (is(verb, "run"))
        return stint_testing_run_until(s, worker, later_ms, NULL, &err) == 0 &&
               is(ran, TEXT(step, 2));
    if (is(verb, "status")) {
        struct stint_status *t = stint_task_status(s, NULL, name, 0, &err);
        snprintf(ran, sizeof(ran), "%s", t != NULL ? t->status : "GONE");
        stint_status_free(t);
        return is(ran, TEXT(step, 2));
    }
    if (is(verb, "rate")) {
        struct stint_limit_options o = STINT_LIMIT_OPTIONS_INIT;
        o.rate = N(step, 2);
        o.per_s = (double)N(step, 3);
        return stint_set_limit(s, "main", name, &o, &err) == 0;
    }
    if (is(verb, "skip"))
        return stint_testing_set_now(s, later_ms, &err) == 0;
    if (is(verb, "breaker"))
        return stint_set_breaker(s, "main", N(step, 1), 60, &err) == 0;
    if (is(verb, "close_batch"))
        return stint_change_batch(s, name, "close", &err) == 0;
    if (is(verb, "signal"))
        return stint_signal_task(s, NULL, name, NULL, NULL, &err) >= 0;
    if (is(verb, "stop"))
        return stint_stop_task(s, NULL, name, &err) == 0;
    return is(verb, "queue") && step_queue(step) == 0;
}

static int scenario_count_faults(const json_t *scenario)
{
    static const char *const groups[] = {"main", "other", NULL};
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_worker_options wo = STINT_WORKER_OPTIONS_INIT;
    const json_t *step;
    size_t i;
    int n = 0;
    o.url = "memory:";
    wo.groups = groups;
    err = (struct stint_err)STINT_ERR_INIT;
    s = stint_open(&o, &err);
    worker = stint_worker_new(&wo, &err);
    counts = json_object();
    assert_true(s != NULL && worker != NULL);
    assert_int_equal(
        stint_worker_register(worker, "act", run_act, NULL, NULL, &err), 0);
    json_array_foreach (json_object_get(scenario, "steps"), i, step) {
        if (step_play(step))
            continue;
        print_error("%s, step %zu: %s %s\n",
                    json_string_value(json_object_get(scenario, "name")), i,
                    ran, err.text);
        n++;
    }
    json_decref(counts);
    stint_worker_free(worker);
    stint_close(s);
    return n;
}

static void scenarios_go_as_written(void **state)
{
    (void)state;
    json_t *all = json_load_file(VECTORS_DIR "/scenarios.json", 0, NULL);
    int n = 0;
    assert_true(json_array_size(all) > 0);
    for (size_t i = 0; i < json_array_size(all); i++)
        n += scenario_count_faults(json_array_get(all, i));
    json_decref(all);
    assert_int_equal(n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scenarios_go_as_written)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
