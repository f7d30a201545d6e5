/* SPDX-License-Identifier: MIT */
/* fail_step: each step has the task's retries, and its last error is stored. */
#include "flow.h"

#define FAILS(name, retry)                                                     \
    assert_non_null(                                                           \
        strstr(STEP("fail_step", name, "0 retry=" retry, "e"), " RETRYING "))
#define RUN_LOADS(text) STEP_IS(" " text, "load_steps", "0")

static void fail_and_retry(const char *name)
{
    assert_non_null(strstr(STEP("fail_step", name, "0", "e"), " RETRYING "));
    ENDS("FAILED");
    TAKES("a");
}

TEST(test_it_is_retried_as_often_as_the_task)
{
    flow_start("retry=2 delay=0");
    STEP_IS("0 step RETRYING 1 -3 +0 0 x", "fail_step", "x", "3", "e1");
    ASSERT_NO_WRITE(
        STEP_IS("0 step RETRYING 1 -3 +0 0 x", "fail_step", "x", "3", "e1"));
    ENDS("FAILED");
    rules_now += 10;
    TAKES("a");
    fail_and_retry("x");
    STEP_IS("0 step FAILED 3 -3 +10 0 x", "fail_step", "x", "3", "e3");
    ASSERT_NO_WRITE(STEP_IS("0 step FAILED 3 -3 +10 0 x e3", "complete_step",
                            "x", "3", "value"));

    /* The step that undoes the work has all the retries, too. */
    fail_and_retry("undo");
    fail_and_retry("undo");
    STEP_IS("1 step COMPLETED 3 +10 +10 0 undo", "complete_step", "undo", "0",
            "v");
    JOURNAL_IS("  0 step FAILED 3 -3 +10 0 x e3  "
               "1 step COMPLETED 3 +10 +10 0 undo v");
}

TEST(test_a_timeout_uses_up_a_retry_of_the_step)
{
    flow_start("retry=1 delay=0");
    ENDS("TIMEOUT");
    TAKES("a");
    STEP_IS("0 step FAILED 1 +0 +0 0 x", "fail_step", "x", "0", "e");
}

TEST(test_progress_of_an_earlier_step_gives_a_later_one_no_more_retries)
{
    flow_start("retry=1 delay=0");
    FAILS("flaky", ",,,");
    FAILS("x", ",,,");
    ENDS("FAILED");
    TAKES("a");
    STEP_OK("complete_step", "flaky", "0", "v");
    STEP_IS("1 step FAILED 2 +0 +0 0 x", "fail_step", "x", "0 retry=,,,", "e");
}

/* A workflow with many steps would otherwise look as if most runs failed. */
TEST(test_the_first_failure_of_a_step_is_no_sign_of_trouble)
{
    flow_start("retry=2 delay=0");
    FAILS("x", ",,,");
    ENDS("FAILED @f");
    TAKES("a");
    DONE("x");
    FAILS("y", ",,,");
    ENDS("TIMEOUT @f");
    assert_null(strstr(ASK("measures", "0", "999"), "wF"));
    assert_non_null(strstr(ASK("history", "hour", "1"), " 1 0 0 0 0 0 "));
    assert_non_null(strstr(ASK("stats", "breakers"), " 0 2 "));
    TAKES("a");
    FAILS("y", ",,,");
    ENDS("FAILED @f");
    assert_non_null(strstr(ASK("measures", "0", "999"), "wF f 1 wC f 0"));
    assert_non_null(strstr(ASK("history", "hour", "1"), " 1 0 1 0 0 0 "));
}

TEST(test_a_timeout_that_the_workflow_gets_counts_only_if_it_ends_that)
{
    flow_start("");
    STEP_OK("fail_step", "x", "0 unseen", "e");
    ENDS("TIMEOUT @f");
    assert_null(strstr(ASK("measures", "0", "999"), "wF"));
    TAKES("a");
    ENDS("TIMEOUT !never @f");
    assert_non_null(strstr(ASK("measures", "0", "999"), "wF f 1 wC f 0"));
}

TEST(test_never_and_without_end)
{
    flow_start("retry=-1 delay=0");
    fail_and_retry("x");
    STEP_IS("0 step FAILED 2 +0 +0 0 x", "fail_step", "x", "0 never", "e");
    STEP_REFUSED("-INVALID", "fail_step", "y", "0 always", "e");
}

TEST(test_a_call_fails_at_once)
{
    flow_start("retry=5");
    flow_call("c");
    STEP_IS("0 call FAILED 1 +0 +0 0 c", "fail_step", "c", "0", "e");
}

TEST(test_an_error_during_a_stop_is_not_final)
{
    flow_start("");
    EXPECT("STOPPING", "stop_task", "a");
    STEP_IS("0 step RETRYING 1 +0 +0 0 x", "fail_step", "x", "0", "e");
}

TEST(test_earlier_runs_of_a_series_use_up_no_retry)
{
    flow_start("repeats=0 period=0 retry=1 delay=0 onward=1");
    fail_and_retry("x");
    STEP_IS("0 step FAILED 2 +0 +0 0 x", "fail_step", "x", "0", "e");
    ENDS("FAILED !never");
    JOURNAL_IS("");
    TAKES("a");
    DONE("first");
    fail_and_retry("x");
    JOURNAL_IS("  0 step COMPLETED 1 +0 +0 0 first {}  "
               "1 step RETRYING 1 +0 +0 0 x e");
}

TEST(test_a_run_that_ends_in_a_step_replays_after_the_last_try)
{
    flow_start("retry=1 delay=50");
    STEP_IS("0 step RETRYING 1 +0 +0 0 x", "fail_step", "x", "0 unseen", "e");
    ENDS("TIMEOUT");
    DUE_IN(50);
    flow_wait(50);
    TAKES("a");
    STEP_IS("0 step FAILED 2 +0 +50 0 x", "fail_step", "x", "0 unseen", "e");
    ENDS("TIMEOUT");
    DUE_IN(0);
    FIELD_IS("failed", "");
    TAKES("a");
    ENDS("TIMEOUT !never"); /* The function has not caught it. */
    STATUS_IS("a", "TIMEOUT");
}

TEST(test_a_step_that_completes_after_its_timeout_lets_the_workflow_go_on)
{
    flow_start("");
    DONE("x");
    STEP_IS("0 step COMPLETED 1 +0 +0 0 x {}", "fail_step", "x", "0 unseen",
            "e");
    ENDS("TIMEOUT");
    TAKES("a");
    ENDS("TIMEOUT"); /* between two steps */
    STATUS_IS("a", "TIMEOUT");
}

TEST(test_retries_of_its_own)
{
    flow_start("");
    STEP_IS("0 step RETRYING 1 +0 +0 +70 x", "fail_step", "x", "0 retry=1,70,,",
            "e");
    ENDS("FAILED !never");
    DUE_IN(70);
    flow_wait(70);
    TAKES("a");
    STEP_IS("0 step FAILED 2 +0 +70 0 x", "fail_step", "x", "0 retry=1,70,,",
            "e");
    STEP_REFUSED("-INVALID", "fail_step", "y", "0 retry=1", "e");
    STEP_REFUSED("-INVALID", "fail_step", "y", "0 retry=-,,1..2,", "e");
    ENDS("FAILED !never");
    STATUS_IS("a", "FAILED");
}

TEST(test_the_failures_of_other_steps_cost_a_step_no_retry)
{
    flow_start("retry=1 delay=0");
    FAILS("flaky", "5,,,");
    ENDS("FAILED");
    TAKES("a");
    FAILS("x", ",,,");
}

TEST(test_a_step_whose_name_changes_runs_out_of_retries)
{
    flow_start("retry=1 delay=0");
    for (int i = 0; i < 2; i++) {
        FAILS(rules_text("x%d", i), ",,,");
        ENDS("FAILED");
        TAKES("a");
    }
    STEP_IS("2 step FAILED 1 +0 +0 0 z", "fail_step", "z", "0 retry=,,,", "e");
}

TEST(test_each_step_keeps_its_delay)
{
    flow_start("");
    FAILS("slow", "1,500,,");
    FAILS("quick", "1,70,,");
    ENDS("FAILED !9"); /* The steps know better. */
    DUE_IN(70);
    flow_wait(70);
    TAKES("a");
    RUN_LOADS("0 step RETRYING 1 +0 +0 +500 slow e  "
              "1 step RETRYING 1 +0 +0 0 quick e");
    STEP_OK("sleep_step", "slow", "retry", "");
    STEP_REFUSED("-INVALID", "sleep_step", "slow", "+5", "");
    STEP_REFUSED("-INVALID", "sleep_step", "new", "retry", "");
    STEP_IS("1 step COMPLETED 2 +0 +70 0 quick", "complete_step", "quick", "0",
            "v");
    PAUSES();
    DUE_IN(430);
}

TEST(test_other_waits_go_on_beside_a_retry)
{
    flow_start("");
    FAILS("x", "9,500,,");
    STEP_OK("sleep_step", "nap", "+70", "");
    ENDS("FAILED");
    DUE_IN(70);
    flow_wait(70);
    TAKES("a");
    STEP_OK("sleep_step", "x", "retry", "");
    STEP_OK("await_signal", "go", "", "");
    PAUSES();
    DUE_IN(430);
    EXPECT("WOKEN", "signal_task", "a", "1", "1", "go");
    TAKES("a");

    flow_queue("main", "child", flow_call("c"));
    STEP_OK("await_children", "c", "", "", "main/child");
    FAILS("y", "9,200,,");
    ENDS("FAILED");
    DUE_IN(200);
    flow_run("main", "child", "COMPLETED");
    TAKES("a");
}

TEST(test_run_now_ends_all_delays_and_no_wait)
{
    flow_start("");
    FAILS("x", "9,500,,");
    FAILS("y", "9,900,,");
    STEP_OK("await_signal", "go", "", "");
    ENDS("FAILED");
    EXPECT("QUEUED", "run_now", "a");
    TAKES("a");
    RUN_LOADS("0 step RETRYING 1 +0 +0 0 x e  1 step RETRYING 1 +0 +0 0 y e  "
              "2 signal WAITING 1 +0 0 0 go");
    FAILS("x", "9,500,,");
    ENDS("FAILED");
    DUE_IN(500);
}

TEST(test_a_requeue_counts_anew_and_ends_the_delay)
{
    flow_start("");
    FAILS("x", "1,500,,");
    STEP_OK("await_signal", "go", "", "");
    ENDS("FAILED");
    EXPECT_START("STOPPED", "stop_task", "a");
    EXPECT_START("OK", "requeue_task", "a", "0");
    TAKES("a");
    RUN_LOADS("0 step RETRYING 0 +0 +0 0 x e  1 signal WAITING 1 +0 0 0 go");
}

RULES_MAIN()
