/* SPDX-License-Identifier: MIT */
/* What is known of the runs of a schedule, and when it is in trouble. */
#include "rules.h"

#define MINUTE INT64_C(60000)
#define HOURLY "repeats=0 period=3600000 onward=1"

/* Returns what the verb says about the only schedule, behind its payload:
 * usual, outcome, trouble and runs. */
static const char *health(const char *only_trouble)
{
    const char *at = strstr(ASK("schedules", "", only_trouble), "f {}");
    if (at == NULL)
        return "none";
    at += strlen("f {}");
    at += strspn(at, " ");
    size_t len = strlen(at);
    while (len > 0 && at[len - 1] == ' ')
        len--;
    return rules_text("%.*s", (int)len, at);
}

static void run(int64_t ms, const char *status, const char *outcome)
{
    if (rules_now < rules_number("a", "next"))
        rules_now = rules_number("a", "next");
    ASK("heartbeat", "w1", "999999999", "0");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    rules_now += ms;
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), status, outcome);
}

TEST(test_a_task_that_is_no_schedule_leaves_no_trace)
{
    rules_queue("a", "retry=1 delay=1");
    run(5, "FAILED", "");
    run(5, "COMPLETED", "");
    assert_null(strstr(rules_record("a"), "recent"));
    ASSERT_NO_WRITE(assert_string_equal(health("0"), "none"));
    REDIS("0", "EXISTS {stint:main}:schedules");
}

TEST(test_a_schedule_is_failing_from_a_failed_run_to_its_next_success)
{
    rules_queue("a", HOURLY " retry=1 delay=10");
    run(7, "COMPLETED", "");
    run(5, "FAILED", "{1}");
    assert_string_equal(health("1"), "7 {1} failing FAILED:5:1 COMPLETED:7:0");
    assert_int_equal(rules_number("a", "planned"), RULES_START + HOUR);
    run(6, "TIMEOUT", "{2}");
    assert_string_equal(health("1"),
                        "7 {2} failing TIMEOUT:6:0 FAILED:5:1 COMPLETED:7:0");
    assert_int_equal(rules_number("a", "good"), RULES_START + 7);
    assert_string_equal(rules_field("a", "planned"), "");
    EXPECT("OK", "disable_task", "a");
    assert_string_equal(health("1"), "none");
    EXPECT("OK", "enable_task", "a");
    run(9, "COMPLETED", "");
    assert_string_equal(health("1"), "none");
}

TEST(test_a_schedule_is_late_after_a_minute)
{
    rules_queue("a", HOURLY);
    rules_now += MINUTE;
    assert_string_equal(health("1"), "none");
    rules_now += 1;
    assert_string_equal(health("1"), "late");
}

TEST(test_a_skipped_run_leaves_its_schedule_in_no_trouble)
{
    rules_queue("a", HOURLY);
    for (int i = 0; i < 3; i++) {
        run(0, "STOPPED !skipped", "");
        assert_string_equal(rules_field("a", "good"), "");
        rules_now += HOUR;
        assert_string_equal(health("1"), "none");
    }
    assert_non_null(strstr(health("0"), "STOPPED:0:0 STOPPED:0:0"));
}

TEST(test_a_run_that_hangs_makes_its_schedule_overdue)
{
    rules_queue("a", HOURLY);
    run(0, "COMPLETED", "");
    rules_now += HOUR;
    ASK("heartbeat", "w1", "999999999", "0");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    rules_now += HOUR;
    assert_string_equal(health("1"), "none");
    rules_now += 1;
    assert_string_equal(health("1"), "0  overdue COMPLETED:0:0");
}

TEST(test_so_does_one_that_waits_for_longer_than_usual)
{
    rules_queue("a", HOURLY);
    run(0, "COMPLETED", "");
    run(0, "CONTINUED !1800000", "0:");
    run(0, "CONTINUED !signal5400000", "0:");
    rules_now += 30 * MINUTE;
    assert_string_equal(health("1"), "none");
    rules_now += 1;
    assert_non_null(strstr(health("1"), "overdue"));
    EXPECT_START("-STATE its run waits", "stop_run", "a");
    run(0, "COMPLETED", "");
    assert_string_equal(health("1"), "none");
    assert_non_null(strstr(health("0"), "COMPLETED:7200000"));
}

TEST(test_a_schedule_that_has_never_succeeded_becomes_overdue)
{
    static const struct {
        const char *rules, *json;
        int64_t after_ms;
    } cases[] = {{"period=10000", "{}", 5 * MINUTE},
                 {"cron=1", "{\"cronline\":\"* * * * *\"}", 5 * MINUTE},
                 {"cron=1", "{\"cronline\":\"*/20 * * * *\"}", 20 * MINUTE},
                 {"cron=1", "{\"cronline\":\"7 * * * *\"}", HOUR},
                 {"cron=1", "{\"cronline\":\"0 3 * * *\"}", DAY}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        rules_clean(NULL);
        EXPECT("", "queue_task", "0", "a", "f", "+0", "",
               rules_text("repeats=0 retry=-1 %s", cases[i].rules),
               cases[i].json);
        run(0, "CONTINUED !999999999", "0:");
        rules_now += cases[i].after_ms;
        assert_null(strstr(ASK("schedules", "", "1"), "overdue"));
        rules_now += 1;
        assert_non_null(strstr(ASK("schedules", "", "1"), "overdue"));
    }
}

TEST(test_runs_count_like_ended_tasks_also_if_they_are_retried)
{
    rules_queue("a", "repeats=0 period=100 onward=1 retry=1 delay=1");
    run(1, "FAILED", "{1}");
    run(1, "TIMEOUT", "{2}");
    run(1, "FAILED", "{3}");
    run(1, "COMPLETED", "");
    run(1, "FAILED", "{4}");
    run(1, "FAILED", "{5}");
    REDIS("1 1 1", "HMGET {stint:main}:measures gC gF gT");
    /* One task was queued, one run has completed, four failed and one timed out. */
    assert_non_null(strstr(ASK("history", "hour", "0"), " 1 1 4 1 0 0 "));
    REDIS("0", "HEXISTS {stint:main}:ended FAILED");
}

TEST(test_twenty_runs_are_noted_in_few_bytes)
{
    rules_queue("a", HOURLY);
    for (int i = 0; i < 21; i++)
        run(i % 2 ? 999999 : 3 * DAY, "COMPLETED", "");
    assert_int_equal(strlen(rules_field("a", "recent")), 140);
    assert_non_null(
        strstr(health("0"), "COMPLETED:99999000:0 COMPLETED:999999:0"));
}

TEST(test_a_declaration_restarts_what_a_failure_has_ended)
{
    const char *rules = "repeats=0 period=100 declare=+0";
    EXPECT("", "queue_task", "0", "a", "f", "+0", "", rules, "{}");
    run(1, "FAILED", "{1}");
    assert_string_equal(health("1"), "{1} failing FAILED:1:0");
    EXPECT("0 REPLACED restarted a", "queue_task", "0", "a", "f", "+0", "",
           rules, "{}");
    run(1, "COMPLETED", "");
    EXPECT("STOPPED", "stop_task", "a");
    rules_now += 30 * DAY;
    ASK("prune", "10", "10");
    EXPECT("0 KEPT stopped a", "queue_task", "0", "a", "f", "+0", "", rules,
           "{}");
    assert_string_equal(health("0"), "1   COMPLETED:1:0 FAILED:1:0");
}

RULES_MAIN()
