/* SPDX-License-Identifier: MIT */
/* start: ASSIGNED -> RUNNING, or EXPIRED; started by an earlier call, whose
 * answer got lost: OK; all else is STALE and unchanged. */
#include "rules.h"

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        for (int ruled = 0; ruled < 2; ruled++) {
            rules_clean(NULL);
            const char *ticket =
                rules_bring("a", rules_states[i], ruled ? "level=5" : "");
            const char *before = rules_digest();
            if (strcmp(rules_states[i], "ASSIGNED") == 0) {
                EXPECT("OK", "start", "w1", "a", ticket);
                assert_string_equal(rules_status("a"), "RUNNING");
                assert_int_equal(rules_number("a", "start"), rules_now);
                assert_string_equal(rules_ticket("a"), ticket);
                before = rules_digest();
            }
            EXPECT(strcmp(rules_status("a"), "RUNNING") == 0 ? "OK" : "STALE",
                   "start", "w1", "a", ticket);
            assert_string_equal(rules_digest(), before);
        }
    }
}

TEST(test_stale)
{
    const char *old = rules_bring("a", "ASSIGNED", "");
    EXPECT("OK", "release", "w1", "a", old);
    assert_string_equal(rules_assign("w2", 0, 1, "f"), "a");
    const char *record = rules_text("%s", rules_record("a"));
    const char *before = rules_digest();
    EXPECT("STALE STALE STALE", "start", "w1", "a", old, "none", old, "a", "");
    assert_string_equal(rules_record("a"), record);
    assert_string_equal(rules_digest(), before);
    EXPECT("OK STALE", "start", "w2", "a", rules_ticket("a"), "a",
           rules_ticket("a"));
}

/* An old ticket and the good one in one call, whichever comes first. */
TEST(test_stale_beside_a_good_one)
{
    const char *old = rules_bring("a", "ASSIGNED", "");
    EXPECT("OK", "release", "w1", "a", old);
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
    EXPECT("STALE OK STALE", "start", "w1", "a", old, "a", rules_ticket("a"),
           "a", rules_ticket("a"));
    assert_string_equal(rules_status("a"), "RUNNING");
}

/* A ticket of w2's in the hands of w1 must not part record and index. */
TEST(test_of_another_worker)
{
    rules_queue("a", "");
    assert_string_equal(rules_assign("w2", 0, 1, "f"), "a");
    ASSERT_NO_WRITE(EXPECT("STALE", "start", "w1", "a", rules_ticket("a")));
}

TEST(test_in_a_paused_group_tasks_go_back_in_their_order)
{
    rules_queue("b", "");
    rules_queue("a", "");
    assert_string_equal(rules_assign("w1", 0, 2, "f"), "b a");
    ASK("pause_group");
    EXPECT("STALE STALE", "start", "w1", "b", rules_ticket("b"), "a",
           rules_ticket("a"));
    assert_string_equal(rules_status("a"), "QUEUED");
    ASK("resume_group");
    assert_string_equal(rules_assign("w2", 2, 0, "f"), "b a");
}

TEST(test_no_start_before_start_time_if_the_clock_has_gone_back)
{
    for (int limited = 0; limited < 2; limited++) {
        rules_clean(NULL);
        rules_queue_at("a", "f", "+1000", "", limited ? "limit=l" : "");
        rules_now += 1000;
        assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
        rules_now -= 1;
        EXPECT("STALE", "start", "w1", "a", rules_ticket("a"));
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
        rules_now += 1;
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    }
}

TEST(test_a_retry_starts_although_the_clock_has_gone_back)
{
    rules_queue("a", "retry=1 delay=0");
    rules_run_once("a", "FAILED");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
    rules_now -= 1000;
    EXPECT("OK", "start", "w1", "a", rules_ticket("a"));
}

TEST(test_so_does_a_task_that_was_stopped_and_requeued)
{
    rules_queue("a", "");
    ASK("stop_task", "a");
    ASK("requeue_task", "a", "0");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
    rules_now -= 1000;
    EXPECT("OK", "start", "w1", "a", rules_ticket("a"));
}

TEST(test_past_stop_time)
{
    rules_queue_at("a", "f", "+0", "+1000", "");
    rules_queue_at("b", "f", "+0", "+2000", "");
    assert_string_equal(rules_assign("w1", 0, 2, "f"), "a b");
    rules_now += 1001;
    EXPECT("EXPIRED OK", "start", "w1", "a", rules_ticket("a"), "b",
           rules_ticket("b"));
    assert_string_equal(rules_status("a"), "EXPIRED");
    assert_string_equal(rules_status("b"), "RUNNING");
    REDIS("0", "ZCARD {stint:main}:expiry");
}

RULES_MAIN()
