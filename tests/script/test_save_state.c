/* SPDX-License-Identifier: MIT */
/* save_state, load_state, and reports of runs that are CONTINUED. */
#include "rules.h"

#define TAKES(ids)  assert_string_equal(rules_assign("w1", 9, 0, "f"), ids)
#define GETS(words) EXPECT("OK " words, "load_state", "a", rules_ticket("a"))
#define ENDS(status, payload)                                                  \
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), status, payload)
#define SAVES(state)                                                           \
    EXPECT("OK", "save_state", "a", rules_ticket("a"), "1", state)

TEST(test_continued_is_no_success_and_no_failure)
{
    const char *ticket = rules_bring("a", "RUNNING", "");
    EXPECT_START("-INVALID", "report", "w1", "a", ticket, "CONTINUED", "0:");
    EXPECT_START("-INVALID", "report", "w1", "a", ticket, "CONTINUED !1",
                 "2:x");
    ENDS("CONTINUED !500 @f", "3:one{}");
    ASSERT_NO_WRITE(
        EXPECT("AGAIN", "report", "w1", "a", ticket, "CONTINUED !9", "1:x"));
    assert_string_equal(rules_field("a", "run"), "");
    assert_string_equal(rules_field("a", "failed"), "");
    rules_now += 499;
    TAKES("");
    rules_now++;
    TAKES("a");
    ENDS("CONTINUED !0", "0:");
    TAKES("a");
    GETS("one ");
    ENDS("COMPLETED", "");
    REDIS("0", "EXISTS {stint:main}:step:a");
}

TEST(test_fenced_and_in_order)
{
    const char *old = rules_bring("a", "RUNNING", "");
    EXPECT("OK", "save_state", "a", old, "2", "two");
    ASSERT_NO_WRITE(EXPECT("AGAIN", "save_state", "a", old, "1", "one"));
    EXPECT("OK", "release", "w1", "a", old);
    ASSERT_NO_WRITE(EXPECT("STALE", "save_state", "a", old, "3", "late"));
    TAKES("a");
    ASSERT_NO_WRITE(EXPECT("STALE", "save_state", "a", old, "3", "late"));
    EXPECT("STALE", "load_state", "a", old);
    GETS("two ");
    SAVES("new");
    GETS("new ");
}

TEST(test_each_run_of_a_series_begins_anew)
{
    rules_bring("a", "RUNNING", "repeats=0 period=0 retry=1 onward=1");
    SAVES("one");
    ENDS("FAILED", "");
    TAKES("a");
    GETS("one ");
    ENDS("FAILED", "");
    TAKES("a");
    GETS(" ");
}

TEST(test_requeue_goes_on_unless_reset)
{
    rules_bring("a", "RUNNING", "");
    SAVES("one");
    ENDS("FAILED", "");
    EXPECT("OK", "requeue_task", "a", "0");
    TAKES("a");
    GETS("one ");
    EXPECT("STOPPING", "stop_task", "a");
    ENDS("CONTINUED !0", "0:");
    assert_string_equal(rules_status("a"), "STOPPED");
    EXPECT("OK", "requeue_task", "a", "1");
    TAKES("a");
    GETS(" ");
}

TEST(test_the_state_goes_with_its_task)
{
    rules_bring("a", "RUNNING", "");
    ENDS("CONTINUED !9", "1:x");
    EXPECT("OK", "delete_task", "a");
    REDIS("0", "EXISTS {stint:main}:step:a");
    rules_bring("a", "RUNNING", "fttl=1");
    SAVES("x");
    ENDS("FAILED", "");
    rules_now += 2;
    rules_bring("b", "COMPLETED", ""); /* its report prunes */
    REDIS("0", "EXISTS {stint:main}:step:a");
}

TEST(test_one_by_one_means_all_steps)
{
    ASK("set_limit", "one", "running", "1");
    rules_queue("a", "limit=one");
    rules_queue("b", "limit=one");
    TAKES("a");
    ENDS("CONTINUED !signal500", "0:");
    TAKES("");
    EXPECT("WOKEN", "signal_task", "a", "k", "x");
    TAKES("a");
    ENDS("COMPLETED", "");
    TAKES("b");
}

RULES_MAIN()
