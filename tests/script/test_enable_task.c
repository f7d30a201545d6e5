/* SPDX-License-Identifier: MIT */
/* enable_task: what was held back may run; where it was disabled, see
 * test_disable_task.c. */
#include "rules.h"

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "level=5");
        const char *before = rules_digest();
        EXPECT(i < 3 ? "OK" : rules_text("-STATE it is %s", rules_states[i]),
               "enable_task", "a");
        assert_string_equal(rules_digest(), before); /* was not disabled */
    }
    const char *before = rules_digest();
    EXPECT_START("-NOTFOUND", "enable_task", "b");
    assert_string_equal(rules_digest(), before);
}

TEST(test_runs_then)
{
    static const char *const rules[] = {"disabled=1", "disabled=1 level=-3",
                                        "disabled=1 level=2.5 retry=1"};

    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        rules_queue("a", rules[i]);
        assert_string_equal(rules_assign("w1", 1, 1, "f"), "");
        rules_redis("DEL {stint:main}:wake");
        EXPECT("OK", "enable_task", "a");
        REDIS("1000000000000", "ZSCORE {stint:main}:wake w");
        REDIS("0", "ZCARD {stint:main}:held");
        ASSERT_NO_WRITE(EXPECT("OK", "enable_task", "a"));
        assert_string_equal(rules_assign("w1", 1, 1, "f"), "a");
    }
}

TEST(test_only_its_own_mark_makes_a_call_a_repeated_one)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        rules_queue("a", i ? "" : "disabled=1");
        EXPECT("OK", "enable_task", "a", "7");
        rules_run_once("a", "COMPLETED");
        ASSERT_NO_WRITE(EXPECT("AGAIN", "enable_task", "a", "7"));
        EXPECT("-STATE it is COMPLETED", "enable_task", "a", "8");
        EXPECT_START("-INVALID", "enable_task", "a", "x");
    }
}

TEST(test_when_it_is_due)
{
    rules_queue_at("a", "f", "+5000", "", "disabled=1");
    EXPECT("OK", "enable_task", "a");
    rules_now += 4999;
    assert_string_equal(rules_assign("w1", 1, 1, "f"), "");
    rules_now += 1;
    assert_string_equal(rules_assign("w1", 1, 1, "f"), "a");
}

/* Past its stop_time meanwhile. */
TEST(test_stop_time)
{
    rules_queue_at("a", "f", "+0", "+1000", "disabled=1");
    rules_now += 1001;
    EXPECT("OK", "enable_task", "a");
    assert_string_equal(rules_assign("w1", 1, 1, "f"), "");
    assert_string_equal(rules_status("a"), "EXPIRED");
}

RULES_MAIN()
