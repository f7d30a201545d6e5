/* SPDX-License-Identifier: MIT */
/* sleep_step, and the pause that follows it. */
#include "flow.h"

TEST(test_the_first_call_fixes_the_end)
{
    flow_start("");
    STEP_IS("0 sleep WAITING 1 +0 0 +500 nap", "sleep_step", "nap", "+500", "");
    rules_now += 100;
    ASSERT_NO_WRITE(STEP_IS("0 sleep WAITING 1 +0 0 +500 nap", "sleep_step",
                            "nap", "+500", ""));
    PAUSES();
    rules_now += 399;
    TAKES("");
    rules_now++;
    TAKES("a");
    FIELD_IS("at", "");
    STEP_IS("0 sleep COMPLETED 1 +0 +500 +500 nap", "sleep_step", "nap", "+500",
            "");
}

TEST(test_a_lost_run_does_not_cut_the_sleep_short)
{
    flow_start("");
    STEP_OK("sleep_step", "nap", "+500", "");
    EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
    rules_now += 100;
    TAKES("a");
    STEP_IS("0 sleep WAITING 1 +0 0 +500 nap", "sleep_step", "nap", "+500", "");
    PAUSES();
    DUE_IN(400);
}

TEST(test_a_requeue_follows_a_clock_that_has_gone_back)
{
    flow_start("");
    STEP_OK("sleep_step", "nap", "+500", "");
    PAUSES();
    EXPECT("STOPPED", "stop_task", "a");
    rules_now -= 9000;
    EXPECT("OK", "requeue_task", "a", "0");
    DUE_IN(500);
    rules_now += 500;
    TAKES("a");
    STEP_IS("0 sleep COMPLETED 1 -9000 -8500 -8500 nap", "sleep_step", "nap",
            "+500", "");
}

TEST(test_times_in_the_past_and_malformed_ones)
{
    flow_start("");
    STEP_IS("0 sleep COMPLETED 1 +0 +0 +0 x", "sleep_step", "x", "+0", "");
    STEP_IS("1 sleep COMPLETED 1 +0 +0 5 y", "sleep_step", "y", "5", "");
    STEP_IS("2 sleep WAITING 1 +0 0 +7 z", "sleep_step", "z", "1000000000007",
            "");
    STEP_REFUSED("-INVALID", "sleep_step", "w", "", "");
    STEP_REFUSED("-INVALID", "sleep_step", "w", "+99999999999999999", "");
}

TEST(test_the_earliest_of_several_sleeps_counts)
{
    flow_start("");
    STEP_OK("sleep_step", "long", "+900", "");
    STEP_OK("sleep_step", "short", "+100", "");
    STEP_OK("sleep_step", "middle", "+500", "");
    PAUSES();
    DUE_IN(100);
    FIELD_IS("at", "1");
}

TEST(test_run_now_ends_the_sleep)
{
    flow_start("");
    STEP_OK("sleep_step", "nap", "+500", "");
    PAUSES();
    rules_now += 7;
    EXPECT("QUEUED", "run_now", "a");
    TAKES("a");
    STEP_IS("0 sleep COMPLETED 1 +0 +7 +7 nap", "sleep_step", "nap", "+500",
            "");
}

TEST(test_run_now_of_a_retry_leaves_the_sleep_alone)
{
    flow_start("retry=1");
    STEP_OK("sleep_step", "nap", "+500", "");
    ENDS("FAILED");
    EXPECT("QUEUED", "run_now", "a");
    JOURNAL_IS("  0 sleep WAITING 1 +0 0 +500 nap");
}

RULES_MAIN()
