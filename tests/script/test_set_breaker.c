/* SPDX-License-Identifier: MIT */
/* set_breaker: what docs/guides/retries.md promises of circuit breakers. */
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
    run("e", "FAILED @f"); /* without a digest */
    rules_now += 400;
    run("f", DOWN);
    run("g", WELL);
    assert_false(is_open());
    rules_now += 599;
    run("h", "TIMEOUT ~30 #aa @f");
    assert_true(is_open());
    assert_string_equal(rules_status("h"), "TIMEOUT");
}

static void lateness_check(int64_t wait_ms)
{
    assert_non_null(
        strstr(ASK("schedules", "", "1"), "down\"} failing FAILED:0:0 "));
    const char *row = strstr(ASK("backlog"), "breaker f ");
    long long wait = 0;
    assert_non_null(row);
    assert_int_equal(sscanf(row, "breaker f %*s %lld", &wait), 1);
    assert_int_equal(wait, wait_ms);
    /* The oldest due time, and behind it the number of workers. */
    assert_non_null(
        strstr(ASK("stats"),
               rules_text(" %lld 2 ", (long long)(rules_now - wait_ms))));
}

TEST(test_failed_trials_hide_no_lateness)
{
    EXPECT("OK", "set_breaker", "1", "60000");
    rules_queue("a", "repeats=0 period=1 onward=1");
    assert_string_equal(rules_run_once("a", WELL), "OK");
    run("first", DOWN);
    for (int64_t i = 1; i <= 3; i++) {
        rules_now += 70000;
        ASK("heartbeat", "w1", "999999999", "0");
        TAKES("a");
        if (i > 1)
            lateness_check(i * 70000);
        EXPECT("OK", "report", "w1", "a", rules_ticket("a"), DOWN,
               "{\"error\":\"down\"}");
        lateness_check(i * 70000);
    }
    assert_string_equal(rules_field("a", "recent"), "F0F0F0C0");
    assert_int_equal(rules_number("a", "trials"), 3);
    REDIS("3", "HGET {stint:main}:measures gF");
    rules_now += 70000;
    TAKES("a");
    assert_string_equal(rules_report("a", WELL), "OK");
    EXPECT("", "schedules", "", "1");
    assert_string_equal(rules_field("a", "trials"), "");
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

TEST(test_broken_tasks_do_not_hold_up_a_good_one)
{
    trip();
    for (char id[] = "a"; *id <= 'l'; ++*id)
        rules_queue(id, "");
    rules_queue("well", "");
    TAKES("");
    rules_now += 1000;
    TAKES("a");
    rules_report("a", DOWN);
    TAKES("");
    rules_now += 1000;
    TAKES("well");
    rules_report("well", WELL);
    assert_false(is_open());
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
        EXPECT(rules_text("%lld 0", (long long)rules_now + 1), "assign", "w1",
               "t", "9", "0", "f");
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
    TAKES("c");
    rules_now -= HOUR;
    TAKES("b");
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

/* Lets the next trial come, and returns it. Tasks may first go back to their line. */
static const char *next_trial(void)
{
    const char *ids = "";
    rules_now += 60000;
    ASK("heartbeat", "w1", "100000", "0");
    for (int i = 0; i < 5 && *ids == '\0'; i++)
        ids = take();
    return ids;
}

static void queue_held_backlog(void)
{
    for (char id[] = "e"; *id >= 'a'; --*id)
        rules_queue(id, "limit=k");
    for (int i = 0; i < 3; i++, rules_now++)
        TAKES("");
}

static void backlog_runs_in_order(void)
{
    for (char id[] = "e"; *id >= 'a'; --*id) {
        assert_string_equal(next_trial(), id);
        rules_report(id, WELL);
    }
    REDIS("", "KEYS *:naming:*");
}

/* After the trial of x, the breaker wants the newest task. */
TEST(test_lowered_to_1_while_tasks_are_held)
{
    trip();
    ASK("set_limit", "k", "running", "2");
    rules_queue("x", "");
    TAKES("");
    assert_string_equal(next_trial(), "x");
    rules_report("x", "FAILED !86400000 #aa @f");
    queue_held_backlog();
    ASK("set_limit", "k", "running", "1");
    backlog_runs_in_order();
}

TEST(test_raised_or_deleted_and_lowered_again_while_tasks_are_held)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        trip();
        ASK("set_limit", "k", "running", "1");
        queue_held_backlog();
        assert_string_equal(next_trial(), "e");
        rules_report("e", DOWN);
        ASK("set_limit", "k", "running", i ? "2" : "");
        for (int k = 0; k < 3; k++)
            TAKES("");
        ASK("set_limit", "k", "running", "1");
        backlog_runs_in_order();
    }
}

TEST(test_encrypted_tasks_are_held_with_their_function)
{
    trip();
    rules_queue("keyless", "seal=1");
    rules_now++;
    rules_queue("a", "seal=7");
    rules_queue("b", "seal=7");
    TAKES("");
    EXPECT("1000000001000 0", "assign", "w1", "t", "9", "0", "f", "f@7");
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

TEST(test_a_final_error_does_not_count)
{
    EXPECT("OK", "set_breaker", "2", "60000");
    for (char id[] = "a"; *id <= 'e'; ++*id)
        run(id, "FAILED !never #aa @f");
    run("x", DOWN);
    assert_false(is_open());
}

TEST(test_a_final_error_uses_up_no_trial)
{
    trip();
    for (char id[] = "a"; *id <= 'd'; ++*id)
        rules_queue(id, "");
    TAKES("");
    rules_now += 1000;
    for (char id[] = "a"; *id <= 'd'; *id += 3) { /* the oldest, the newest */
        TAKES(id);
        rules_redis("DEL {stint:main}:wake:f");
        rules_report(id, "FAILED !never #aa @f");
        REDIS("1", "EXISTS {stint:main}:wake:f");
    }
    TAKES("b");
    rules_report("b", DOWN);
    TAKES("");
}

/* Lets the task fail in each trial until it has ended. Returns how often it did. */
static int fail_to_its_end(const char *id)
{
    int n = 0;
    for (; strcmp(rules_status(id), "FAILED") != 0 && n < 100; n++) {
        TAKES(id);
        rules_report(id, DOWN);
        TAKES("");
        rules_now += 60000;
        ASK("heartbeat", "w1", "100000", "0");
    }
    return n;
}

TEST(test_a_bad_task_does_not_hold_up_its_key_for_ever)
{
    EXPECT("OK", "set_breaker", "3", "60000");
    ASK("set_limit", "one", "running", "1");
    rules_queue("bad", "limit=one retry=3 delay=0");
    rules_queue("bad2", "limit=one");
    rules_queue("good", "limit=one");
    for (int i = 0; i < 3; i++) {
        TAKES("bad");
        rules_report("bad", DOWN);
    }
    TAKES("");
    rules_now += 1000;
    assert_int_equal(fail_to_its_end("bad"), 3 + 1);
    assert_int_equal(fail_to_its_end("bad2"), 30 + 1);
    TAKES("good");
    rules_report("good", WELL);
    assert_false(is_open());
}

TEST(test_a_task_that_holds_up_nobody_is_tried_for_a_day)
{
    trip();
    ASK("set_limit", "one", "running", "1");
    rules_queue("a", "limit=one");
    rules_queue_at("later", "f", "+86400000", "", "limit=one");
    rules_redis("HSET {stint:main}:state a %s",
                rules_text("%s spared=1438", rules_record("a")));
    rules_now += 1000;
    assert_int_equal(fail_to_its_end("a"), 2 + 1);
}

TEST(test_held_tasks_count_as_waiting)
{
    trip();
    ASK("set_limit", "api", "running", "2", "waiting", "1");
    rules_queue("a", "limit=api");
    TAKES("");
    EXPECT_START("0 STATE limits ", "queue_task", "0", "d", "f", "+0", "",
                 "limit=api", "{}");
}

TEST(test_a_breaker_goes_when_its_tasks_are_gone)
{
    trip();
    rules_now += 59999;
    ASK("wake", "w1");
    assert_true(is_open());
    rules_queue("a", "");
    rules_queue("b", "");
    TAKES("a");
    ASK("stop_task", "b");
    rules_now += 60000;
    ASK("wake", "w1");
    assert_true(is_open()); /* its trial goes on */
    rules_report("a", DOWN);
    TAKES("a");
    ASK("stop_task", "a");
    rules_report("a", "STOPPED @f");
    rules_now += 60000;
    ASK("wake", "w1");
    REDIS("0", "EXISTS {stint:main}:breakers");
}

TEST(test_other_functions_are_handed_over)
{
    trip();
    ASK("offer", "w1", "-1", "f", "g");
    rules_queue_at("other", "g", "+0", "", "");
    assert_string_equal(rules_status("other"), "RUNNING");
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
