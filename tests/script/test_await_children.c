/* SPDX-License-Identifier: MIT */
/* await_children: a workflow waits for the tasks that it has called. */
#include "flow.h"

#define JOINS(...) STEP_OK("await_children", "c", "", "", __VA_ARGS__)

static void begin(const char *rules)
{
    flow_start(rules);
    const char *rule = flow_call("c");
    flow_queue("main", "near", rule);
    flow_queue("other", "far", rule);
}

TEST(test_it_goes_on_when_all_have_ended_in_any_way)
{
    begin("");
    JOINS("main/near", "other/far", "main/near", "main/gone", "other/gone");
    ASSERT_NO_WRITE(JOINS("main/near", "other/far", "main/a"));
    PAUSES();
    flow_deliver_all();
    FIELD_IS("wait", "2");
    EXPECT_START("-STATE it waits for its children", "run_now", "a");
    flow_run("main", "near", "FAILED");
    TAKES("");
    rules_group = "other";
    EXPECT("OK", "delete_task", "far");
    flow_deliver_all();
    FIELD_IS("joins", "");
    TAKES("a");
}

/* The end comes by the deadline, by the signal, and by the signal in the run. */
TEST(test_the_end_of_a_call_wakes_it_beside_a_detached_child)
{
    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        flow_start("");
        STEP_OK("open_call", "c", "+1000 until=cancel#", "{}");
        flow_queue("main", "shared", "");
        STEP_IS("0 call WAITING 1 +0 0 0 c {}", "await_children", "c",
                "detached", "", "main/shared");
        if (i < 2) {
            PAUSES();
            TAKES("");
        }
        flow_wait(1000);
        if (i == 0)
            ASK("expire", "9");
        else
            ASK("signal_task", "a", "1", "{}", "cancel");
        if (i == 2)
            PAUSES();
        TAKES("a");
        STEP_IS("0 call WAITING 1 +0 +1000 0 c {}", "await_children", "c",
                "detached", "", "main/shared");
        FIELD_IS("joins", "");
        STATUS_IS("shared", "QUEUED");
    }
}

TEST(test_they_may_end_before_the_pause)
{
    begin("");
    JOINS("main/near", "other/far");
    flow_run("main", "near", "COMPLETED");
    flow_run("other", "far", "COMPLETED");
    flow_deliver_all();
    STATUS_IS("a", "RUNNING");
    JOINS("main/near");
    PAUSES();
    TAKES("a");
}

TEST(test_the_pause_has_its_worker_deliver_the_links)
{
    begin("");
    JOINS("other/far");
    EXPECT("OK MORE", "report", "w1", "a", rules_ticket("a"),
           "CONTINUED !flow0", "0:");
}

TEST(test_a_child_may_end_in_the_report_of_the_pause)
{
    begin("");
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "near");
    JOINS("main/near");
    EXPECT("OK OK", "report", "w1", "near", rules_ticket("near"), "COMPLETED",
           "", "a", rules_ticket("a"), "CONTINUED !flow0", "0:");
    TAKES("a");
}

TEST(test_a_task_without_a_record)
{
    flow_start("");
    flow_call("c");
    flow_queue("main", "k", "");
    JOINS("main/k");
    PAUSES();
    TAKES("");
    flow_run("main", "k", "COMPLETED");
    TAKES("a");
}

/* A step beside the call may have been lost with the run. */
TEST(test_after_a_lost_run_it_joins_again)
{
    begin("");
    JOINS("main/near");
    EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
    TAKES("a");
    JOINS("main/near");
    PAUSES();
    TAKES("");
    flow_run("main", "near", "COMPLETED");
    TAKES("a");
}

TEST(test_its_end_ends_the_wait)
{
    begin("");
    JOINS("main/near", "other/far");
    ENDS("FAILED");
    REDIS("0", "EXISTS {stint:main}:parents:a");
    EXPECT("OK", "requeue_task", "a", "0");
    rules_now++;
    TAKES("a");
    JOINS("other/far");
    PAUSES();
    flow_run("main", "near", "COMPLETED");
    flow_deliver_all();
    TAKES("");
    flow_run("other", "far", "COMPLETED");
    flow_deliver_all();
    TAKES("a");
}

TEST(test_it_gives_its_limit_to_its_children)
{
    ASK("set_limit", "one", "running", "1");
    flow_start("limit=one");
    flow_queue("main", "k", rules_text("%s limit=one", flow_call("c")));
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "");
    JOINS("main/k");
    PAUSES();
    flow_run("main", "k", "COMPLETED");
    TAKES("a");
}

TEST(test_disabled_while_it_waits)
{
    begin("");
    JOINS("main/near");
    PAUSES();
    EXPECT("OK", "disable_task", "a");
    flow_run("main", "near", "STOPPED");
    TAKES("");
    EXPECT("OK", "enable_task", "a");
    TAKES("a");
}

TEST(test_it_needs_a_call)
{
    flow_start("");
    STEP_REFUSED("-INVALID", "await_children", "c", "", "", "main/k");
}

TEST(test_without_children_no_other_wait_delays_the_next_run)
{
    flow_start("");
    flow_call("c");
    STEP_OK("await_children", "c", "", "");
    STEP_OK("await_signal", "w", "", "");
    PAUSES();
    TAKES("a");
}

/* Lets the workflow wait for a signal, too, and pause after the clock has gone
 * back. */
static void goes_on_after_a_jump(void)
{
    STEP_OK("await_signal", "w", "", "");
    rules_now -= 500;
    PAUSES();
    DUE_IN(0);
}

TEST(test_a_child_ends_before_the_join_and_the_clock_goes_back)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    flow_run("main", "k", "COMPLETED");
    STEP_OK("await_children", "c", "", "", "main/k");
    goes_on_after_a_jump();
}

TEST(test_a_child_ends_after_the_join_and_the_clock_goes_back)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    STEP_OK("await_children", "c", "", "", "main/k");
    flow_run("main", "k", "COMPLETED");
    goes_on_after_a_jump();
}

TEST(test_a_stop_waits_for_a_child_whose_announcement_is_under_way)
{
    flow_start("");
    flow_queue("other", "k", flow_call("c"));
    rules_group = "other";
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "k");
    rules_group = "main";
    STEP_OK("await_children", "c", "", "", "other/k");
    PAUSES();
    EXPECT("STOPPING", "stop_task", "a");
    flow_deliver_all();
    STATUS_IS("a", "QUEUED");
    rules_group = "other";
    EXPECT_START("OK", "report", "w1", "k", rules_ticket("k"), "STOPPED", "");
    flow_deliver_all();
    STATUS_IS("a", "STOPPED");
}

TEST(test_an_undo_after_the_end_of_the_children_leaves_no_fault)
{
    flow_start("");
    STEP_OK("store_part", "c#owed", "", "{}");
    flow_queue("main", "k", flow_call("c"));
    flow_run("main", "k", "COMPLETED");
    DONE("c");
    ENDS("FAILED !final");
    FIELD_IS("ending", "FAILED");
}

RULES_MAIN()
