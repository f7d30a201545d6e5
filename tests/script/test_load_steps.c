/* SPDX-License-Identifier: MIT */
/* load_steps: the pages of a journal. */
#include "flow.h"

TEST(test_for_a_run_and_for_a_client)
{
    EXPECT_START("-NOTFOUND", "load_steps", "a", "-", "0");
    rules_queue("a", "");
    JOURNAL_IS("");
    TAKES("a");
    const char *ticket = rules_ticket("a");
    DONE("x");
    flow_call("c");
    STEP_OK("store_part", "c#ids0", "", "", "g/k");
    JOURNAL_IS(
        "  0 step COMPLETED 1 +0 +0 0 x {}  1 call WAITING 1 +0 0 0 c {}  "
        "2 part COMPLETED 1 +0 +0 0 c#ids0  g/k");
    ASSERT_NO_WRITE(
        STEP_IS(" 2 part COMPLETED 1 +0 +0 0 c#ids0  g/k", "load_steps", "2"));
    EXPECT("OK ", "load_steps", "a", ticket, "999");
    EXPECT_START("-INVALID", "load_steps", "a", ticket, "-1");
    ENDS("COMPLETED");
    EXPECT("STALE", "load_steps", "a", ticket, "0");
    EXPECT_START("OK  0 step", "load_steps", "a", "-", "");
}

TEST(test_a_page_has_at_most_250_steps)
{
    flow_start("");
    rules_is_quick = 1;
    for (int i = 0; i < 251; i++)
        STEP_OK("complete_step", rules_text("%d", i), "0", "");
    EXPECT_START("OK 250 0 step", "load_steps", "a", "-", "0");
    EXPECT_START("OK  250 step", "load_steps", "a", "-", "250");
}

TEST(test_a_page_is_bounded_in_bytes)
{
    static char value[300000];
    static const size_t sizes[] = {60000, 60000, 299999, 1};
    flow_start("");
    for (int i = 0; i < 4; i++) {
        memset(value, 'x', sizes[i]);
        value[sizes[i]] = '\0';
        STEP_OK("complete_step", rules_text("%d", i), "0", value);
    }
    EXPECT_START("OK 2 0 step", "load_steps", "a", "-", "0");
    EXPECT_START("OK  3 step", "load_steps", "a", "-", "3");
}

TEST(test_lost_steps_are_not_taken_for_new_ones)
{
    flow_start("");
    DONE("x");
    rules_is_quick = 1;
    rules_redis("DEL " JOURNAL);
    EXPECT_START("-STATE Redis has lost", "load_steps", "a", rules_ticket("a"),
                 "0");
}

RULES_MAIN()
