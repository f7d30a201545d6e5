/* SPDX-License-Identifier: MIT */
/* release: ASSIGNED, RUNNING -> QUEUED, due as it was; nothing is burned. */
#include "rules.h"

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        for (int ruled = 0; ruled < 2; ruled++) {
            rules_clean(NULL);
            const char *ticket =
                rules_bring("a", rules_states[i], ruled ? "level=5" : "");
            int running = strcmp(rules_states[i], "RUNNING") == 0;
            if (running || strcmp(rules_states[i], "ASSIGNED") == 0) {
                EXPECT("OK", "release", "w1", "a", ticket);
                assert_string_equal(rules_status("a"), "QUEUED");
                assert_int_equal(rules_number("a", "next"), RULES_START);
                assert_string_equal(rules_field("a", "failed"), "");
                assert_string_equal(rules_field("a", "run"), "");
                assert_string_equal(rules_field("a", "lost"), "");
                REDIS(running ? "1" : "0", "LLEN {stint:main}:run:a");
            }
            ASSERT_NO_WRITE(EXPECT("STALE", "release", "w1", "a", ticket));
        }
    }
}

TEST(test_a_disturbed_task_runs_alone_until_it_succeeds)
{
    const char *ticket = rules_bring("a", "RUNNING", "repeats=2");
    EXPECT("OK", "progress", "w1", "a", rules_text("%s timeout", ticket), "{}");
    assert_string_equal(rules_field("a", "stuck"), "timeout");
    EXPECT("OK", "release", "w1", "a", rules_text("%s disturbed", ticket));
    assert_string_equal(rules_field("a", "failed"), "");
    assert_string_equal(rules_field("a", "stuck"), "");
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
    assert_string_equal(rules_field("a", "unshared"), "1");
    EXPECT("OK", "report", "w2", "a", rules_ticket("a"), "COMPLETED", "{}");
    assert_string_equal(rules_field("a", "unshared"), "");
}

TEST(test_stale)
{
    const char *old = rules_bring("a", "RUNNING", "");
    EXPECT("OK STALE STALE", "release", "w1", "a", old, "a", old, "none", old);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    const char *record = rules_text("%s", rules_record("a"));
    const char *before = rules_digest();
    EXPECT("STALE", "release", "w1", "a", old);
    assert_string_equal(rules_record("a"), record);
    assert_string_equal(rules_digest(), before);
}

/* An old ticket and the good one in one call, whichever comes first. */
TEST(test_stale_beside_a_good_one)
{
    const char *old = rules_bring("a", "RUNNING", "");
    EXPECT("OK", "release", "w1", "a", old);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("STALE OK STALE", "release", "w1", "a", old, "a", rules_ticket("a"),
           "a", rules_ticket("a"));
    assert_string_equal(rules_status("a"), "QUEUED");
    REDIS("2", "LLEN {stint:main}:run:a");
}

/* Releases the task for its zone, and has w1 ask again as such a worker does. */
static void release_for_zone(const char *id)
{
    EXPECT("OK", "release", "w1", id, rules_text("%s !zone", rules_ticket(id)));
    assert_string_equal(rules_status(id), "QUEUED");
    EXPECT("0 0", "assign", "w1", "t", "5", "0", "f", "!zone");
}

TEST(test_for_its_zone)
{
    for (int prefetched = 0; prefetched < 2; prefetched++) {
        rules_clean(NULL);
        rules_bring("a", prefetched ? "ASSIGNED" : "RUNNING",
                    "cron=1 missed=2");
        release_for_zone("a");
        assert_int_equal(rules_number("a", "next"), RULES_START);
        assert_string_equal(rules_field("a", "failed"), "");
        assert_string_equal(rules_field("a", "planned"), "");
        REDIS("0", "LLEN {stint:main}:run:a");
        REDIS("1", "DEL {stint:main}:wake:f");
        rules_queue("plain", "");
        EXPECT_START("0 0 plain ", "assign", "w1", "t", "5", "0", "f", "!zone");
        REDIS("1", "ZCARD {stint:main}:wake:f"); /* it is passed on */
        assert_string_equal(rules_assign("w1", 5, 0, "f"), "a");
        assert_string_equal(rules_field("a", "zoned"), "");
    }
}

/* With so many sets, assign looks up only those of the worker's functions. */
TEST(test_for_its_zone_among_many_parked_tasks)
{
    rules_bring("a", "RUNNING", "cron=1");
    for (int i = 0; i < 70; i++)
        ASK("queue_task", "1", rules_text("u%d", i), rules_text("g%d", i), "+0",
            "", "", "{}");
    ASK("assign", "w1", "t", "100", "0", "f");
    REDIS("70", "ZCARD {stint:main}:levels");
    release_for_zone("a");
    assert_string_equal(rules_assign("w1", 5, 0, "f"), "a");
}

TEST(test_burns_nothing)
{
    rules_queue("a", "retry=1 period=0");
    for (int i = 0; i < 9; i++) {
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
        rules_now += 1;
    }
    rules_run_once("a", "FAILED");
    assert_string_equal(rules_status("a"), "QUEUED");
    assert_int_equal(rules_number("a", "failed"), 1);
    rules_now += 1000;
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
    assert_int_equal(rules_number("a", "failed"), 1);
    rules_run_once("a", "FAILED");
    assert_string_equal(rules_status("a"), "FAILED");
}

TEST(test_stop_time_and_wake)
{
    rules_queue_at("a", "f", "+0", "+1000", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    REDIS("1", "DEL {stint:main}:wake");
    rules_now += 1001;
    EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
    REDIS("1000000000000", "ZSCORE {stint:main}:wake w");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    assert_string_equal(rules_status("a"), "EXPIRED");
}

TEST(test_above_maxmemory)
{
    const char *ticket = rules_bring("a", "RUNNING", "");
    REDIS("OK", "CONFIG SET maxmemory 1");
    EXPECT("OK", "release", "w1", "a", ticket);
    assert_string_equal(rules_status("a"), "QUEUED");
}

static void release_for(const char *worker, const char *reason)
{
    EXPECT("OK", "release", worker, "a",
           rules_text("%s %s", rules_ticket("a"), reason));
    assert_string_equal(rules_field("a", "failed"), "");
}

/* Each worker has one of the two keys that the run needs. */
TEST(test_a_task_waits_for_the_key_that_its_worker_lacks)
{
    rules_queue("a", "seal=7");
    assert_string_equal(rules_assign("w1", 1, 0, "f f@7"), "a");
    release_for("w1", "@8");
    assert_non_null(strstr(rules_redis("LINDEX {stint:main}:run:a 0"),
                           "its worker lacks key 8"));
    assert_string_equal(rules_assign("w1", 1, 0, "f f@7"), "");
    assert_string_equal(rules_assign("w2", 1, 0, "f f@8"), "a");
    release_for("w2", "@7");
    assert_string_equal(rules_assign("w1", 1, 0, "f f@7"), "");
    rules_now += 2000;
    ASK("heartbeat", "w1", "1000", "0");
    assert_string_equal(rules_assign("w1", 1, 0, "f f@7 f@8"), "a");
}

TEST(test_a_task_stays_apart_until_it_succeeds)
{
    rules_bring("a", "RUNNING", "repeats=2 period=0 retry=1 delay=0");
    release_for("w1", "apart");
    rules_run_once("a", "FAILED");
    assert_string_equal(rules_field("a", "apart"), "1");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(rules_field("a", "apart"), "");
}

/* Neither assign nor the reaper lets it start after its stop_time. */
TEST(test_a_task_that_expires_before_it_is_tried_alone_says_so)
{
    for (int by_reaper = 0; by_reaper < 2; by_reaper++) {
        rules_clean(NULL);
        rules_queue_at("a", "f", "+0", "+10", "");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        rules_now += 11;
        release_for("w1", "apart");
        if (by_reaper)
            EXPECT("1 0", "expire", "9");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
        assert_string_equal(rules_status("a"), "EXPIRED");
        assert_non_null(strstr(rules_redis("HGET {stint:main}:run a"),
                               "before it could be tried alone"));
    }
}

RULES_MAIN()
