/* SPDX-License-Identifier: MIT */
#include "rules.h"

TEST(test_an_open_offer_goes)
{
    EXPECT("", "offer", "w1", "-7", "f");
    EXPECT("", "close_offer", "w1", "7");
    ASSERT_NO_WRITE(EXPECT("", "close_offer", "w1", "7"));
    rules_queue("a", "");
    assert_string_equal(rules_status("a"), "QUEUED");
}

TEST(test_a_taken_offer_brings_its_own_task)
{
    EXPECT("", "offer", "w1", "-7", "f");
    rules_queue("a", "");
    EXPECT("", "offer", "w1", "77", "f");
    rules_queue("b", "");
    EXPECT_START("b RUNNING 1000000000000000 h77 w1", "close_offer", "w1",
                 "77");
    REDIS("0", "EXISTS {stint:main}:signal:w1");
    EXPECT("", "close_offer", "w1", "8");
}

TEST(test_a_list_ends_an_offer_and_gives_its_task_back)
{
    EXPECT("", "offer", "w1", "-7", "f");
    rules_queue("a", "");
    EXPECT("", "offer", "w1", "8", "f");
    ASK("heartbeat", "w1", "1000", "1");
    assert_string_equal(rules_status("a"), "QUEUED");
    REDIS("0", "EXISTS {stint:main}:idle");
    REDIS("1", "HEXISTS {stint:main}:offers w1");
}

RULES_MAIN()
