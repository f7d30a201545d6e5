/* SPDX-License-Identifier: MIT */
/* set_breaker: what docs/scheduling.md promises of circuit breakers. */
#include "rules.h"

#define DOWN       "FAILED #aa @f"
#define WELL       "COMPLETED @f"
#define TAKES(ids) assert_string_equal(take(), ids)

/* As a worker does, it asks again after tasks were only moved. */
static const char *take(void)
{
    const char *ids = "";
    for (int i = 0; i < 3 && *ids == '\0'; i++)
        ids = rules_assign("w1", 50, 0, "f g f@7");
    return ids;
}

static void run(const char *id, const char *status)
{
    rules_queue(id, "");
    assert_string_equal(rules_run_once(id, status), "OK");
}

static int is_open(void)
{
    return strstr(ASK("breakers"), " f open ") != NULL;
}

static void trip(void)
{
    EXPECT("OK", "set_breaker", "1", "60000");
    run("first", DOWN);
    assert_true(is_open());
}

TEST(test_counts_the_same_error_within_the_window)
{
    EXPECT("OK", "set_breaker", "3", "1000");
    run("a", DOWN);
    rules_now += 600;
    run("b", DOWN);
    assert_string_equal(rules_report("b", DOWN), "AGAIN");
    run("c", "FAILED #bb @f");
    run("d", "FAILED #aa @g");
    run("e", "FAILED @f"); /* of an older worker */
    rules_now += 400;
    run("f", DOWN);
    run("g", WELL);
    assert_false(is_open());
    rules_now += 599;
    run("h", "TIMEOUT ~30 #aa @f");
    assert_true(is_open());
    assert_string_equal(rules_status("h"), "TIMEOUT");
}

TEST(test_what_ran_meanwhile_loses_no_attempt)
{
    EXPECT("OK", "set_breaker", "2", "1000");
    for (char id[] = "a"; *id <= 'e'; ++*id)
        rules_queue(id, "");
    TAKES("a b c d e");
    EXPECT("OK OK OK", "report", "w1", "a", rules_ticket("a"), DOWN, "", "b",
           rules_ticket("b"), DOWN, "", "c", rules_ticket("c"), DOWN, "");
    assert_string_equal(rules_report("c", DOWN), "AGAIN");
    rules_report("d", "FAILED !never #aa @f");
    ASK("stop_task", "e");
    rules_report("e", DOWN);
    assert_string_equal(rules_status("b"), "FAILED");
    assert_string_equal(rules_status("c"), "QUEUED");
    assert_string_equal(rules_field("c", "failed"), "");
    assert_string_equal(rules_status("d"), "FAILED");
    assert_string_equal(rules_status("e"), "STOPPED");
}

TEST(test_trials_take_turns_and_slow_down)
{
    trip();
    rules_queue("a", "level=5");
    rules_now++;
    rules_queue("b", "");
    rules_queue_at("other", "g", "+0", "", "");
    TAKES("other");
    EXPECT_START("2 0 ", "stats"); /* queued, not unknown */
    static const int at_s[] = {1, 2, 4, 8, 16, 32, 64, 124, 184};
    for (int i = 0; i < 9; i++) {
        rules_now = RULES_START + at_s[i] * 1000 - 1;
        rules_redis("DEL {stint:main}:wake:f");
        EXPECT("0 0", "assign", "w1", "t", "9", "0", "f");
        REDIS(rules_text("%lld", (long long)++rules_now),
              "ZSCORE {stint:main}:wake:f w");
        TAKES(i % 2 ? "b" : "a");
        rules_report(i % 2 ? "b" : "a", "TIMEOUT #cc @f");
        TAKES("");
    }
    assert_string_equal(rules_field("a", "failed"), "");
}

TEST(test_the_others_follow_spread_out)
{
    trip();
    for (char id[] = "a"; *id <= 'k'; ++*id)
        rules_queue(id, "");
    rules_now += 1000;
    TAKES("a");
    rules_report("a", WELL);
    assert_false(is_open());
    TAKES("");
    rules_now += 100;
    TAKES("b");
    TAKES("");
    rules_now += 3900;
    TAKES("c d e f");
    rules_now += 16000;
    TAKES("g h i j k");
    TAKES("");
    REDIS("0", "EXISTS {stint:main}:breakers {stint:main}:levels");
}

TEST(test_neither_a_lost_trial_nor_the_clock_blocks)
{
    trip();
    rules_queue_at("a", "f", "-7200000", "", "");
    rules_queue_at("b", "f", "-7100000", "", "");
    rules_queue_at("c", "f", "-7000000", "", "");
    rules_now += 1000;
    TAKES("a");
    rules_now += 1000;
    TAKES("b");
    rules_now -= HOUR;
    TAKES("c");
}

TEST(test_held_tasks_keep_their_order_but_no_shared_slot)
{
    trip();
    ASK("set_limit", "one", "running", "1");
    ASK("set_limit", "two", "running", "2");
    rules_queue("a", "limit=one");
    rules_now++;
    rules_queue("b", "limit=two");
    rules_queue("c", "limit=two");
    rules_queue_at("x", "g", "+0", "", "limit=one");
    rules_queue_at("y", "g", "+0", "", "limit=two");
    TAKES("y");
    rules_now += 1000;
    TAKES("a");
    rules_report("a", WELL);
    TAKES("x");
}

TEST(test_encrypted_tasks_are_held_with_their_function)
{
    trip();
    rules_queue("keyless", "seal=1");
    rules_now++;
    rules_queue("a", "seal=7");
    rules_queue("b", "seal=7");
    TAKES("");
    EXPECT("0 0", "assign", "w1", "t", "9", "0", "f", "f@7");
    rules_now += 1000;
    TAKES("a");
    rules_redis("DEL {stint:main}:wake:f@7");
    rules_report("a", WELL);
    REDIS("1", "EXISTS {stint:main}:wake:f@7");
}

TEST(test_who_collects_gets_one_trial_and_rests)
{
    trip();
    rules_queue("a", "");
    rules_queue("b", "");
    TAKES("");
    EXPECT("0 0", "assign", "w1", "t", "9 so 0", "0", "f");
    rules_now += 1000;
    EXPECT_START("0 0 a ", "assign", "w1", "t", "9 so 0", "0", "f");
    assert_string_equal(rules_status("b"), "QUEUED");
}

TEST(test_held_tasks_can_be_changed)
{
    trip();
    rules_queue("a", "");
    rules_queue("b", "");
    rules_queue_at("c", "f", "+0", "+500", "");
    rules_queue("d", "");
    TAKES("");
    EXPECT("STOPPED", "stop_task", "a");
    ASK("delete_task", "b");
    ASK("disable_task", "d");
    rules_now += 1000;
    TAKES("");
    assert_string_equal(rules_status("c"), "EXPIRED");
    ASK("enable_task", "d");
    TAKES("d");
}

TEST(test_switched_off)
{
    trip();
    EXPECT_START("-INVALID", "set_breaker", "1001", "1");
    EXPECT_START("-INVALID", "set_breaker", "-1", "1");
    EXPECT_START("-INVALID", "set_breaker", "1", "0");
    EXPECT("OK", "set_breaker", "0", "0");
    rules_now += 100;
    run("a", DOWN);
    assert_false(is_open());
    REDIS("0", "EXISTS {stint:main}:failures");
}

RULES_MAIN()
