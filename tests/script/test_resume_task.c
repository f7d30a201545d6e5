/* SPDX-License-Identifier: MIT */
/* A stopped schedule goes on as planned, without an extra run. */
#include "rules.h"

static void run_and_stop(const char *rules, const char *status)
{
    rules_queue("a", rules);
    rules_run_once("a", status);
    EXPECT("STOPPED", "stop_task", "a");
}

TEST(test_only_its_own_mark_makes_a_call_a_repeated_one)
{
    run_and_stop("repeats=0 cron=1", "COMPLETED 1000000000500");
    EXPECT_START("-INVALID", "resume_task", "a", "x");
    EXPECT("OK", "resume_task", "a", "7");
    EXPECT("-STATE it is QUEUED", "resume_task", "a", "8");
    EXPECT("STOPPED", "stop_task", "a");
    ASSERT_NO_WRITE(EXPECT("AGAIN", "resume_task", "a", "7"));
}

TEST(test_the_planned_run_stays)
{
    run_and_stop("repeats=0 cron=1", "COMPLETED 1000000000500");
    rules_now += 7;
    EXPECT("OK", "resume_task", "a");
    assert_string_equal(rules_status("a"), "QUEUED");
    assert_int_equal(rules_number("a", "next"), RULES_START + 500);
    assert_string_equal(rules_field("a", "dropped"), "");
    REDIS("1", "LLEN {stint:main}:run:a");
    ASSERT_NO_WRITE(EXPECT("-STATE it is QUEUED", "resume_task", "a"));
}

TEST(test_a_worker_skips_a_match_that_has_passed_and_a_retry)
{
    for (int has_failed = 0; has_failed < 2; has_failed++) {
        rules_clean(NULL);
        run_and_stop("repeats=0 cron=1 retry=1 delay=900",
                     has_failed ? "FAILED 1000000000500"
                                : "COMPLETED 1000000000500");
        rules_now += 600;
        EXPECT("OK", "resume_task", "a");
        assert_int_equal(rules_number("a", "next"), rules_now);
        assert_int_equal(rules_number("a", "dropped"), rules_now);
    }
}

TEST(test_an_interval_keeps_its_period_after_a_stopped_run)
{
    rules_queue("a", "repeats=0 period=100 limit=x");
    rules_queue("child", "after=a");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("STOPPING", "stop_task", "a");
    rules_report("a", "STOPPED");
    rules_now += 30;
    EXPECT("OK", "resume_task", "a");
    assert_int_equal(rules_number("a", "next"), RULES_START + 100);
    rules_now += 70;
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
}

TEST(test_other_tasks_are_refused)
{
    EXPECT_START("-NOTFOUND", "resume_task", "a");
    rules_bring("a", "STOPPED", "");
    ASSERT_NO_WRITE(
        EXPECT_START("-STATE it is no schedule", "resume_task", "a"));
    rules_bring("b", "STOPPED", "repeats=0 unique=k");
    ASSERT_NO_WRITE(EXPECT_START("-STATE it has parents", "resume_task", "b"));
    rules_queue_at("c", "f", "+0", "+5", "repeats=0");
    EXPECT("STOPPED", "stop_task", "c");
    rules_now += 6;
    ASSERT_NO_WRITE(EXPECT_START("-STATE its stop_time", "resume_task", "c"));
}

RULES_MAIN()
