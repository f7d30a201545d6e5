/* SPDX-License-Identifier: MIT */
/* requeue_task: any end state -> QUEUED, due now, with its last run in the
 * history. */
#include "rules.h"

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        for (int ruled = 0; ruled < 2; ruled++) {
            rules_clean(NULL);
            const char *ticket =
                rules_bring("a", rules_states[i], ruled ? "level=5" : "");
            const char *fence = rules_text("%s", rules_field("a", "fence"));
            const char *before = rules_digest();
            if (i < 3) {
                EXPECT(rules_text("-STATE it is %s", rules_states[i]),
                       "requeue_task", "a", "0");
                assert_string_equal(rules_digest(), before);
                continue;
            }
            int is_late = strcmp(rules_states[i], "EXPIRED") == 0;
            EXPECT(is_late ? "ONCE" : "OK", "requeue_task", "a", "0");
            assert_string_equal(rules_status("a"), "QUEUED");
            assert_int_equal(rules_number("a", "next"), rules_now);
            REDIS("0", "ZCARD {stint:main}:finished");
            REDIS("0", "HEXISTS {stint:main}:run a");
            assert_non_null(
                strstr(rules_redis("ZSCORE {stint:main}:wake w"), "10000000"));
            before = rules_digest();
            EXPECT("-STATE it is QUEUED", "requeue_task", "a", "0");
            EXPECT("STALE", "report", "w1", "a", ticket, "COMPLETED", "");
            assert_string_equal(rules_digest(), before);
            assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
            assert_true(rules_number("a", "fence") > strtoll(fence, NULL, 10));
        }
    }
}

/* The answer was lost and the call is repeated when the task has ended once
 * more: that is not another life. */
TEST(test_the_same_call_again)
{
    rules_clean(NULL);
    rules_bring("a", "COMPLETED", "");
    EXPECT("OK", "requeue_task", "a", "1", "17");
    assert_string_equal(rules_status("a"), "QUEUED");
    ASSERT_NO_WRITE(EXPECT("OK", "requeue_task", "a", "1", "17"));
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "COMPLETED", "");
    ASSERT_NO_WRITE(EXPECT("OK", "requeue_task", "a", "1", "17"));
    assert_string_equal(rules_status("a"), "COMPLETED");
    EXPECT("OK", "requeue_task", "a", "1", "18");
    assert_string_equal(rules_status("a"), "QUEUED");
    EXPECT_START("-INVALID", "requeue_task", "a", "1", "x3");
}

TEST(test_a_parent_that_has_failed_again)
{
    rules_queue("p", "");
    rules_queue("c", "after=p");
    rules_run_once("p", "FAILED");
    EXPECT("OK", "requeue_task", "p", "0", "7");
    rules_run_once("p", "FAILED");
    EXPECT("OK", "requeue_task", "c", "0", "7", "requeued", "main/p");
    assert_string_equal(rules_status("c"), "FAILED");
    EXPECT("OK", "requeue_task", "c", "0", "8", "all", "main/p");
    assert_string_equal(rules_status("c"), "FAILED");
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "requeue_task", "c", "0", "9", "all", "p"));
    EXPECT("OK", "requeue_task", "c", "0", "9", "requeued", "main/p");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "c");
}

/* The caller has read the parents of an earlier task with this id. */
TEST(test_the_parents_of_another_life)
{
    static const char refusal[] =
        "-STATE it has ended while the requeue was under way";
    rules_queue("p", "");
    rules_queue("q", "");
    rules_queue("c", "after=p");
    EXPECT("STOPPED", "stop_task", "c");
    const char *old = rules_text("requeued @%lld", (long long)rules_now);
    EXPECT("OK", "delete_task", "c");
    rules_now += 1;
    rules_queue("c", "");
    EXPECT("STOPPED", "stop_task", "c");
    ASSERT_NO_WRITE(
        EXPECT(refusal, "requeue_task", "c", "0", "7", old, "main/p"));
    EXPECT("OK", "requeue_task", "c", "0", "7", "requeued @0");

    EXPECT("OK", "delete_task", "c");
    rules_queue("c", "after=q");
    EXPECT("STOPPED", "stop_task", "c");
    ASSERT_NO_WRITE(
        EXPECT(refusal, "requeue_task", "c", "0", "8", old, "main/p"));
    ASSERT_NO_WRITE(
        EXPECT(refusal, "requeue_task", "c", "0", "8", "requeued hold @0"));
    EXPECT("OK", "requeue_task", "c", "0", "8",
           rules_text("requeued hold @%lld", (long long)rules_now), "main/q");
    REDIS("main/q", "SMEMBERS {stint:main}:parents:c");
}

TEST(test_a_task_that_has_completed_since_it_was_chosen)
{
    static const char rule[] = "requeued hold +incomplete @0";
    rules_bring("a", "FAILED", "");
    EXPECT("OK", "requeue_task", "a", "0", "7", rule);
    rules_run_once("a", "COMPLETED");
    ASSERT_NO_WRITE(
        EXPECT("-STATE it is COMPLETED", "requeue_task", "a", "0", "8", rule));

    rules_queue("c", "caller=far/w@1");
    ASSERT_NO_WRITE(EXPECT("OK", "requeue_task", "c", "0", "8", rule));
    rules_run_once("c", "COMPLETED");
    ASSERT_NO_WRITE(EXPECT("OK", "requeue_task", "c", "0", "8", rule));
    ASSERT_NO_WRITE(
        EXPECT("-STATE it is COMPLETED", "requeue_task", "c", "1", "8", rule));
    EXPECT("OK", "requeue_task", "a", "0", "8", "requeued hold @0");
}

TEST(test_a_child_that_came_after_the_failure)
{
    rules_bring("p", "FAILED", "");
    rules_queue("c", "after=p");
    EXPECT("1", "deliver", "link", "p", "other/d", "@5");
    REDIS("2", "ZCOUNT {stint:main}:children:p 1 1");
    EXPECT("OK", "requeue_task", "c", "0");
    REDIS(rules_text("FAILED 0 - 0 %lld {\"error\":\"it depends on main/p, "
                     "which ended FAILED\"}",
                     (long long)rules_now),
          "LRANGE {stint:main}:run:c 0 -1");
    ASK("prune", "9", "0");
    rules_queue("e", "after=p");
    EXPECT("1", "deliver", "link", "p", "other/f", "@6");
    assert_string_equal(rules_status("e"), "FAILED");
    REDIS("0", "EXISTS {stint:main}:children:p");
}

TEST(test_not_there)
{
    ASSERT_NO_WRITE(EXPECT_START("-NOTFOUND", "requeue_task", "a", "0"));
    rules_bring("a", "COMPLETED", "");
    rules_now += 1;
    ASK("prune", "9", "0");
    ASSERT_NO_WRITE(EXPECT_START("-NOTFOUND", "requeue_task", "a", "0"));
}

/* Each run once, newest first, however often it is queued again. */
TEST(test_history)
{
    static const struct {
        const char *status, *runs;
    } rows[] = {{"COMPLETED", "1"},
                {"FAILED", "1"},
                {"TIMEOUT", "1"},
                {"STOPPED", "1"},
                {"EXPIRED", "1"}};

    for (int i = 0; i < 5; i++) {
        rules_clean(NULL);
        rules_bring("a", rows[i].status, "");
        EXPECT(i == 4 ? "ONCE" : "OK", "requeue_task", "a", "0");
        REDIS(rows[i].runs, "LLEN {stint:main}:run:a");
        if (i < 4)
            assert_string_equal(
                rules_redis("LINDEX {stint:main}:run:a 0"),
                rules_text("%s 1000000000000000 w1 1000000000000 1000000002000 "
                           "{\"r\":1}",
                           rows[i].status));
        EXPECT("STOPPED", "stop_task", "a"); /* no run of this life */
        EXPECT(i == 4 ? "ONCE" : "OK", "requeue_task", "a", "0");
        REDIS(rows[i].runs, "LLEN {stint:main}:run:a");
    }
    rules_clean(NULL);
    rules_queue("a", "repeats=2 period=0");
    for (int i = 0; i < 4; i++) {
        assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
        if (strcmp(rules_status("a"), "COMPLETED") == 0)
            EXPECT("OK", "requeue_task", "a", "1");
    }
    REDIS("4", "LLEN {stint:main}:run:a");
}

/* Ended by a run that is in the history already. */
TEST(test_history_of_the_lost_and_the_expired)
{
    rules_queue("a", "crashes=1");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    assert_string_equal(rules_status("a"), "FAILED");
    EXPECT("OK", "requeue_task", "a", "0");
    REDIS("1", "LLEN {stint:main}:run:a");
    rules_queue_at("b", "f", "+0", "+1000", "level=9 repeats=0");
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "b");
    EXPECT("OK", "report", "w2", "b", rules_ticket("b"), "COMPLETED", "");
    assert_string_equal(rules_status("b"), "EXPIRED");
    EXPECT("OK", "requeue_task", "b", "0");
    REDIS("1", "LLEN {stint:main}:run:b");
}

/* Stopped while it ran, and given back by its worker in the end. */
TEST(test_history_of_the_stopped)
{
    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        const char *ticket = rules_bring("a", "RUNNING", "");
        EXPECT("STOPPING", "stop_task", "a");
        if (i == 0)
            EXPECT("OK", "release", "w1", "a", ticket);
        else if (i == 1)
            EXPECT("1 0", "recover", "9", "0", "w1", "");
        else
            EXPECT("OK", "report", "w1", "a", ticket, "STOPPED", "");
        assert_string_equal(rules_status("a"), "STOPPED");
        EXPECT("OK", "requeue_task", "a", "0");
        REDIS("1", "LLEN {stint:main}:run:a");
        assert_memory_equal(rules_redis("LINDEX {stint:main}:run:a 0"),
                            i == 1 ? "LOST    " : "STOPPED ", i == 1 ? 5 : 8);
        assert_non_null(strstr(rules_redis("LINDEX {stint:main}:run:a 0"),
                               " 1000000000000000 w1 1000000000000 "));
    }
}

TEST(test_counters)
{
    for (int reset = 0; reset < 2; reset++) {
        rules_clean(NULL);
        rules_queue("a", "repeats=3 period=0 crashes=2");
        rules_run_once("a", "COMPLETED");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        EXPECT("1 0", "recover", "9", "0", "w1", "");
        ASK("heartbeat", "w1", "1000000", "0");
        rules_run_once("a", "FAILED");
        assert_string_equal(rules_status("a"), "FAILED");
        EXPECT("OK", "requeue_task", "a", reset ? "1" : "0");
        assert_string_equal(rules_field("a", "run"), reset ? "" : "1");
        assert_string_equal(rules_field("a", "failed"), "");
        assert_string_equal(rules_field("a", "lost"), "");
        rules_run_once("a", "COMPLETED");
        rules_run_once("a", "COMPLETED");
        assert_string_equal(rules_status("a"), reset ? "QUEUED" : "COMPLETED");
    }
}

TEST(test_stop_time)
{
    rules_queue_at("a", "f", "+0", "+1000", "");
    rules_run_once("a", "FAILED");
    EXPECT("OK", "requeue_task", "a", "0"); /* it has not passed */
    REDIS("a", "ZRANGE {stint:main}:expiry 0 -1");
    rules_run_once("a", "FAILED");
    rules_now += 1001;
    EXPECT("ONCE", "requeue_task", "a", "0");
    assert_int_equal(rules_number("a", "expire"), RULES_START + 1000);
    REDIS("0", "ZCARD {stint:main}:expiry");
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    assert_string_equal(rules_status("a"), "COMPLETED");
}

/* It has one run, with its retries, from wherever it is taken; then it has ended
 * as it had before. The call that is repeated says the same. */
TEST(test_series_behind_its_stop_time)
{
    rules_queue_at("a", "f", "+0", "+1000",
                   "repeats=0 period=1000 retry=1 onward=1");
    rules_now += 1001;
    EXPECT("1 0", "expire", "9");
    for (int i = 0; i < 2; i++) {
        const char *mark = rules_text("%d", 5 + i);
        EXPECT("ONCE", "requeue_task", "a", "0", mark);
        EXPECT("ONCE", "requeue_task", "a", "0", mark);
        rules_now += DAY / 2;
        EXPECT("0 0", "expire", "9");
        assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
        EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
        assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
        EXPECT("OK", "start", "w1", "a", rules_ticket("a"));
        assert_string_equal(rules_report("a", "FAILED"), "OK");
        assert_string_equal(rules_status("a"), "QUEUED");
        rules_now += 1000;
        rules_run_once("a", i ? "FAILED" : "COMPLETED");
        assert_string_equal(rules_status("a"), i ? "FAILED" : "EXPIRED");
        assert_int_equal(rules_number("a", "run"), 1);
    }
}

TEST(test_disabled_and_discard)
{
    rules_queue("a", "disabled=1");
    EXPECT("STOPPED", "stop_task", "a");
    EXPECT("OK", "requeue_task", "a", "0");
    REDIS("a", "ZRANGE {stint:main}:held 0 -1");
    rules_bring("b", "FAILED", "discard=1");
    EXPECT("OK", "requeue_task", "b", "0");
    REDIS("0", "EXISTS {stint:main}:run {stint:main}:run:b");
}

RULES_MAIN()
