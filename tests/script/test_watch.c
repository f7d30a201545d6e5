/* SPDX-License-Identifier: MIT */
/* watch: each waiter is woken once, however its task ends. */
#include "rules.h"

#define WOKEN(name, words) REDIS(words, "ZPOPMIN {stint:main}:inbox:" name)
#define EXPIRES(key)                                                           \
    assert_in_range(strtol(rules_redis("PTTL {stint:main}:" key), NULL, 10),   \
                    1, 60000)

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "");
        EXPECT(i < 3 ? "OK" : "ENDED", "watch", "11", "end", "a");
        ASSERT_NO_WRITE(ASK("watch", "11", "end", "a"));
    }
    ASSERT_NO_WRITE(EXPECT("ENDED", "watch", "11", "end", "none"));
    EXPECT_START("-INVALID", "watch", "1 x=1", "end", "a");
    EXPECT_START("-INVALID", "watch", "11", "end");
}

TEST(test_each_kind_of_end)
{
    rules_queue("a", "retry=1 delay=0");
    rules_queue("b", "after=a");
    rules_queue_at("c", "f", "+9", "", "");
    rules_queue_at("d", "f", "+9", "", "");
    EXPECT("OK", "watch", "11", "end", "a", "b", "c", "d");
    rules_run_once("a", "FAILED");
    WOKEN("11", "");
    rules_run_once("a", "FAILED");
    ASK("stop_task", "c");
    ASK("delete_task", "d");
    REDIS("a b c d", "ZRANGE {stint:main}:inbox:11 0 9");
    EXPIRES("inbox:11");
    assert_string_equal(rules_field("a", "watch"), "");
}

TEST(test_the_woken_wake_the_rest_of_a_crowd)
{
    rules_is_quick = 1;
    rules_queue("a", "");
    for (int i = 100; i < 400; i++)
        EXPECT("OK", "watch", rules_text("%d", i), "end", "a");
    EXPIRES("watchers:a");
    ASK("delete_task", "a");
    WOKEN("100", "a 1");
    WOKEN("399", "");
    EXPECT("ENDED", "watch", "100", "end", "a");
    WOKEN("399", "a 0");
    REDIS("0", "EXISTS {stint:main}:watchers:a");
}

TEST(test_dead_waiters_make_room)
{
    rules_queue("a", "");
    ASK("watch", "11", "end", "a");
    ASK("watch", "12", "end", "a");
    rules_now += 60001;
    ASK("watch", "13", "end", "a");
    REDIS("13", "ZRANGE {stint:main}:watchers:a 0 9");
}

TEST(test_changes)
{
    rules_queue("a", "");
    ASK("watch", "11", "change", "a");
    rules_assign("w1", 1, 0, "f");
    WOKEN("11", "a 0");
    for (int i = 0; i < 2; i++) {
        ASK("watch", "11", "change", "a");
        EXPECT("OK", "progress", "w1", "a", rules_ticket("a"), "{}");
        WOKEN("11", "a 0");
    }
}

TEST(test_from_queueing_to_the_result)
{
    rules_queue("a", "watch=11");
    rules_assign("w1", 1, 0, "f");
    WOKEN("11", "");
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "COMPLETED @f", "{}");
    WOKEN("11", rules_text("a\n%s\n{} 0", rules_record("a")));
    rules_queue_at("b", "f", "+9", "", "watch=11");
    WOKEN("11", "b 0");
}

TEST(test_a_task_with_rules_brings_its_result_too)
{
    rules_queue("a", "retry=3 watch=11");
    rules_assign("w1", 1, 0, "f");
    WOKEN("11", "");
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "COMPLETED @f", "{}");
    WOKEN("11", rules_text("a\n%s\n{} 0", rules_record("a")));
    rules_queue("b", "discard=1 watch=11");
    rules_assign("w1", 1, 0, "f");
    EXPECT("OK", "report", "w1", "b", rules_ticket("b"), "COMPLETED @f", "{}");
    WOKEN("11", rules_text("b\n%s\n 0", rules_record("b")));
    rules_queue("c", "disabled=1 watch=11");
    WOKEN("11", "c 0");
}

RULES_MAIN()
