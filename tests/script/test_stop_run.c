/* SPDX-License-Identifier: MIT */
/* One run of a schedule is stopped, and the schedule goes on. */
#include "rules.h"

static void run_and_stop(const char *rules)
{
    rules_queue("a", rules);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("OK", "stop_run", "a");
    ASSERT_NO_WRITE(EXPECT("OK", "stop_run", "a"));
    REDIS("a", "ZRANGE {stint:main}:stops:w1 0 -1");
}

TEST(test_a_mark_stops_one_run_only)
{
    rules_queue("a", "repeats=0");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("OK", "stop_run", "a", "7");
    rules_report("a", "STOPPED");
    EXPECT("QUEUED", "run_now", "a");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    ASSERT_NO_WRITE(EXPECT("AGAIN", "stop_run", "a", "7"));
    EXPECT("OK", "stop_run", "a", "8");
}

TEST(test_a_mark_is_known_after_the_end)
{
    rules_queue("a", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("OK", "stop_run", "a", "7");
    rules_report("a", "STOPPED");
    ASSERT_NO_WRITE(EXPECT("AGAIN", "stop_run", "a", "7"));
    EXPECT("-STATE it is STOPPED", "stop_run", "a", "8");
}

TEST(test_the_next_run_follows_however_the_run_ends)
{
    static const char *const ends[] = {"STOPPED", "FAILED", "COMPLETED"};
    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        run_and_stop("repeats=0 cron=1 retry=3 delay=1 limit=x");
        rules_report("a", rules_text("%s 1000000000500", ends[i]));
        assert_string_equal(rules_status("a"), "QUEUED");
        assert_int_equal(rules_number("a", "next"), RULES_START + 500);
        assert_string_equal(rules_field("a", "skip"), "");
        REDIS("1", "LLEN {stint:main}:run:a");
        REDIS("0", "EXISTS {stint:main}:stops:w1 {stint:main}:ended");
    }
}

TEST(test_a_lost_worker_does_not_end_the_schedule)
{
    run_and_stop("repeats=0 period=100");
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    assert_int_equal(rules_number("a", "next"), RULES_START + 100);
    assert_string_equal(rules_status("a"), "QUEUED");
}

static void lose_stopped_cron_run(void)
{
    run_and_stop("repeats=0 cron=1");
    rules_now += 7;
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    assert_int_equal(rules_number("a", "next"), RULES_START + 7);
    assert_int_equal(rules_number("a", "dropped"), RULES_START + 7);
}

TEST(test_the_next_worker_skips_the_lost_run_of_a_cronline)
{
    lose_stopped_cron_run();
    assert_int_equal(rules_number("a", "planned"), RULES_START);
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
    EXPECT("OK", "report", "w2", "a", rules_ticket("a"),
           "STOPPED 1000000000500 !missed", "");
    assert_string_equal(rules_status("a"), "QUEUED");
    assert_int_equal(rules_number("a", "next"), RULES_START + 500);
    assert_string_equal(rules_field("a", "dropped"), "");
    assert_string_equal(rules_field("a", "planned"), "");
}

TEST(test_run_now_and_stop_task_win_over_a_dropped_run)
{
    lose_stopped_cron_run();
    EXPECT("QUEUED", "run_now", "a");
    assert_string_equal(rules_field("a", "dropped"), "");
    rules_clean(NULL);
    lose_stopped_cron_run();
    EXPECT("STOPPED", "stop_task", "a");
    assert_string_equal(rules_status("a"), "STOPPED");
    assert_string_equal(rules_field("a", "dropped"), "");
}

TEST(test_a_stop_of_the_task_wins_in_either_order)
{
    run_and_stop("repeats=0");
    EXPECT("STOPPING", "stop_task", "a");
    EXPECT("OK", "stop_run", "a");
    rules_report("a", "STOPPED");
    assert_string_equal(rules_status("a"), "STOPPED");
}

TEST(test_a_task_that_does_not_repeat_is_stopped)
{
    run_and_stop("");
    rules_report("a", "STOPPED");
    assert_string_equal(rules_status("a"), "STOPPED");
}

TEST(test_a_broadcast_goes_on)
{
    rules_queue("a", "cast=1 repeats=0 period=100");
    ASK("fire", "1");
    EXPECT("OK", "stop_run", "a");
    assert_string_equal(rules_status("a"), "QUEUED");
    assert_int_equal(rules_number("a", "next"), RULES_START + 100);
}

TEST(test_the_workers_skip_the_stopped_run_of_a_broadcast_with_a_cronline)
{
    static const char *const workers[] = {"w1", "w2"};
    rules_queue("a", "cast=1 repeats=0 cron=1 onward=1");
    ASK("fire", "1");
    rules_now += 7;
    EXPECT("OK", "stop_run", "a"); /* no worker has told the next match */
    rules_now += 7;
    ASK("fire", "1");
    for (int i = 0; i < 2; i++) {
        const char *copy = rules_assign(workers[i], 1, 0, "f");
        assert_int_equal(rules_number(copy, "dropped"), RULES_START + 7);
        assert_int_equal(rules_number(copy, "next"), RULES_START + 7);
        EXPECT_START("OK", "report", workers[i], copy, rules_ticket(copy),
                     "STOPPED 1000000000500 !missed", "");
    }
    assert_string_equal(rules_status("a"), "QUEUED");
    assert_int_equal(rules_number("a", "next"), RULES_START + 500);
    assert_string_equal(rules_field("a", "dropped"), "");
    assert_string_equal(rules_field("a", "failed"), "");
    rules_now = RULES_START + 500;
    ASK("fire", "1");
    assert_string_equal(rules_field("a@1", "dropped"), "");
}

TEST(test_only_a_run_that_is_under_way_is_stopped)
{
    rules_queue("a", "repeats=0");
    ASSERT_NO_WRITE(EXPECT_START("-STATE", "stop_run", "a"));
    EXPECT_START("-NOTFOUND", "stop_run", "b");
}

RULES_MAIN()
