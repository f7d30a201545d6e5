/* SPDX-License-Identifier: MIT */
/* expire: QUEUED, ASSIGNED -> EXPIRED, past their stop_time. */
#include "rules.h"

TEST(test_from_every_state)
{
    static const char *const froms[] = {"QUEUED",    "ASSIGNED", "RUNNING",
                                        "COMPLETED", "FAILED",   "TIMEOUT",
                                        "STOPPED"};

    for (int i = 0; i < 7; i++) {
        for (int ruled = 0; ruled < 2; ruled++) {
            rules_clean(NULL);
            rules_queue_at("a", "f", "+0", "+1000", ruled ? "level=2" : "");
            if (i > 0)
                rules_assign("w1", i != 1, i == 1, "f");
            if (i > 2)
                assert_string_equal(rules_report("a", froms[i]), "OK");
            assert_string_equal(rules_status("a"), froms[i]);
            rules_now += 1000; /* exactly then is not past it */
            EXPECT("0 0", "expire", "100");
            rules_now += 1;
            EXPECT(i < 2 ? "1 0" : "0 0", "expire", "100");
            assert_string_equal(rules_status("a"),
                                i < 2 ? "EXPIRED" : froms[i]);
            ASSERT_NO_WRITE(EXPECT("0 0", "expire", "100"));
            if (i < 2) {
                assert_int_equal(rules_number("a", "stop"), rules_now);
                REDIS("1", "HGET {stint:main}:ended EXPIRED");
            }
        }
    }
}

TEST(test_prefetched_is_stale_then)
{
    rules_queue_at("a", "f", "+0", "+1000", "");
    rules_assign("w1", 0, 1, "f");
    const char *ticket = rules_text("%s", rules_ticket("a"));
    rules_now += 1001;
    EXPECT("1 0", "expire", "100");
    const char *before = rules_digest();
    EXPECT("STALE", "start", "w1", "a", ticket);
    EXPECT("STALE", "release", "w1", "a", ticket);
    EXPECT("STALE", "report", "w1", "a", ticket, "COMPLETED", "{}");
    assert_string_equal(rules_digest(), before);
}

static void run_with_stop_time(const char *rules)
{
    rules_clean(NULL);
    rules_queue_at("a", "f", "+0", "+1000", rules);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
}

static void expire_and_count(const char *n_failed)
{
    rules_now += 1001;
    EXPECT("1 0", "expire", "100");
    assert_string_equal(rules_status("a"), "EXPIRED");
    REDIS(n_failed, "ZCARD {stint:main}:failed");
}

TEST(test_after_a_lost_run_it_counts_as_failed)
{
    for (int has_crashed = 0; has_crashed < 2; has_crashed++) {
        run_with_stop_time("");
        EXPECT("1 0", "recover", "100", "0", "w1",
               has_crashed ? "{\"signal\":11}" : "");
        expire_and_count("1");
    }
}

TEST(test_after_a_released_run_it_counts_as_failed_if_that_began)
{
    for (int has_begun = 0; has_begun < 2; has_begun++) {
        run_with_stop_time("");
        EXPECT(
            "OK", "release", "w1", "a",
            rules_text("%s%s", rules_ticket("a"), has_begun ? "" : " unrun"));
        expire_and_count(has_begun ? "1" : "0");
    }
}

TEST(test_a_success_makes_up_for_a_released_run)
{
    run_with_stop_time("repeats=2 period=500");
    EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    assert_string_equal(rules_report("a", "COMPLETED"), "OK");
    expire_and_count("0");
}

TEST(test_limit)
{
    for (int i = 0; i < 5; i++)
        rules_queue_at(rules_text("t%d", i), "f", "+0", "+1000",
                       i == 4 ? "disabled=1" : "");
    rules_now += 1001;
    EXPECT("2 1", "expire", "2");
    EXPECT("2 1", "expire", "2");
    EXPECT("1 0", "expire", "2");
    REDIS("5", "HGET {stint:main}:ended EXPIRED");
    REDIS("5", "ZCARD {stint:main}:finished");
}

TEST(test_above_maxmemory)
{
    rules_queue_at("a", "f", "+0", "+1000", "");
    rules_now += 1001;
    REDIS("OK", "CONFIG SET maxmemory 1");
    EXPECT("1 0", "expire", "100");
    assert_string_equal(rules_status("a"), "EXPIRED");
}

/* A large task that nobody knows stands where only its function tells. */
TEST(test_large_and_parked)
{
    const char *large = rules_text("{\"args\":[\"%03000d\"]}", 0);

    EXPECT("", "queue_task", "0", "a", "odd", "+0", "+1000", "", large);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    REDIS("a", "ZRANGE {stint:main}:queued:0:odd 0 -1");
    rules_now += 1001;
    EXPECT("1 0", "expire", "100");
    assert_string_equal(rules_status("a"), "EXPIRED");
    REDIS("0", "EXISTS {stint:main}:queued:0:odd {stint:main}:levels");
}

RULES_MAIN()
