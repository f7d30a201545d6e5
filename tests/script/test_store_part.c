/* SPDX-License-Identifier: MIT */
/* store_part: the ids and results of a call. */
#include "flow.h"

TEST(test_a_part_can_be_overwritten_while_its_call_is_open)
{
    flow_start("");
    flow_call("c#2");
    STEP_IS("1 part COMPLETED 1 +0 +0 0 c#2#ids0  g/k1 g/k2", "store_part",
            "c#2#ids0", "", "", "g/k1", "g/k2");
    STEP_OK("store_part", "c#2#results0", "", "a long value");
    const int64_t bytes = rules_number("a", "bytes");
    STEP_IS("2 part COMPLETED 1 +0 +0 0 c#2#results0", "store_part",
            "c#2#results0", "", "short");
    assert_int_equal(rules_number("a", "bytes"), bytes - 7);
    DONE("c#2");
    ASSERT_NO_WRITE(STEP_IS("2 part COMPLETED 1 +0 +0 0 c#2#results0 short",
                            "store_part", "c#2#results0", "", "late"));
    STEP_REFUSED("-INVALID", "store_part", "c#2#results1", "", "late");
}

TEST(test_the_defaults_of_the_arguments_need_no_call_and_stay)
{
    flow_start("");
    STEP_OK("store_part", "values#defaults0", "", "first");
    STEP_IS("0 part COMPLETED 1 +0 +0 0 values#defaults0 first", "store_part",
            "values#defaults0", "", "second");
    STEP_REFUSED("-INVALID a part needs", "store_part", "c#defaults0", "", "");
}

TEST(test_a_requeue_from_a_step_owes_the_undos_of_a_completed_workflow)
{
    flow_start("");
    STEP_OK("store_part", "x#owed", "", "{}");
    DONE("x");
    DONE("y");
    ENDS("COMPLETED");
    FIELD_IS("undos", "");
    EXPECT("OK", "requeue_task", "a", "=y");
    EXPECT("STOPPING", "stop_task", "a");
    FIELD_IS("ending", "STOPPED");
}

TEST(test_a_part_needs_its_call)
{
    flow_start("");
    STEP_OK("sleep_step", "nap", "+5", "");
    STEP_REFUSED("-INVALID a part needs", "store_part", "c#ids0", "", "");
    STEP_REFUSED("-INVALID a part needs", "store_part", "nap#ids0", "", "");
    flow_call("c");
    STEP_REFUSED("-INVALID the name", "store_part", "c", "", "");
    STEP_REFUSED("-INVALID the name", "store_part", "c#2", "", "");
    STEP_REFUSED("-INVALID each child", "store_part", "c#ids0", "", "", "k");
    STEP_REFUSED("-INVALID each child", "store_part", "c#ids0", "", "",
                 "g/k 2");
}

TEST(test_a_run_whose_child_is_lost_stores_no_ids)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    const char *ticket = rules_text("%s 1", rules_ticket("a"));
    ASSERT_NO_WRITE(EXPECT("STALE", "store_part", "a", ticket, "c#ids0", "", "",
                           "main/k", "main/lost"));
    EXPECT_START("OK", "store_part", "a", ticket, "c#ids0", "", "", "main/k");
    EXPECT_START("OK", "store_part", "a", ticket, "c#ids1", "", "", "other/k");
}

TEST(test_up_to_250_children)
{
    flow_start("");
    flow_call("c");
    const char *args[5 + 251] = {"a", rules_ticket("a"), "c#ids0", "", ""};
    for (int i = 0; i < 251; i++)
        args[5 + i] = "g/k";
    assert_memory_equal(rules_call("store_part", 5 + 251, args), "-TOOBIG", 7);
    assert_memory_equal(rules_call("store_part", 5 + 250, args), "OK", 2);
}

RULES_MAIN()
