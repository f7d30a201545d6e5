/* SPDX-License-Identifier: MIT */
/* assign: QUEUED -> RUNNING or ASSIGNED. Order, what is never assigned,
 * fences, functions nobody knows, the lease. */
#include "rules.h"

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        for (int prefetch = 0; prefetch < 2; prefetch++) {
            for (int ruled = 0; ruled < 2; ruled++) {
                rules_clean(NULL);
                rules_bring("a", rules_states[i], ruled ? "level=5" : "");
                int queued = strcmp(rules_states[i], "QUEUED") == 0;
                const char *record = rules_text("%s", rules_record("a"));
                assert_string_equal(
                    rules_assign("w2", !prefetch, prefetch, "f"),
                    queued ? "a" : "");
                if (!queued) {
                    assert_string_equal(rules_record("a"), record);
                    continue;
                }
                assert_string_equal(rules_status("a"),
                                    prefetch ? "ASSIGNED" : "RUNNING");
                assert_string_equal(rules_field("a", "worker"), "w2");
                assert_int_equal(rules_number("a", "start"),
                                 prefetch ? 0 : rules_now);
                assert_int_equal(rules_number("a", "fence"), rules_now * 1000);
            }
        }
    }
}

/* The worker asks for three tasks, and only one of them can begin at once. */
TEST(test_what_must_not_wait_as_running_is_assigned)
{
    static const struct {
        const char *stop_time, *rules, *word, *status;
    } rows[] = {{"", "", "!wait:g", "RUNNING"},
                {"", "", "!wait:f", "ASSIGNED"},
                {"", "level=5", "!wait:f", "ASSIGNED"},
                {"", "crashes=1", "!wait:g", "ASSIGNED"},
                {"", "crashes=1 level=5", "!wait:g", "ASSIGNED"},
                {"", "crashes=10", "!wait:g", "RUNNING"},
                {"+60000", "", "!wait:g", "RUNNING"},
                {"+1000", "", "!wait:g", "ASSIGNED"},
                {"+1000", "level=5", "!wait:g", "ASSIGNED"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        rules_queue_at("a", "f", "-2", rows[i].stop_time, rows[i].rules);
        rules_queue_at("b", "f", "-1", rows[i].stop_time, rows[i].rules);
        ASK("assign", "w1", "token", "3", "0", "f", rows[i].word, "!ready:1");
        assert_string_equal(rules_status("a"), "RUNNING");
        assert_string_equal(rules_status("b"), rows[i].status);
    }
}

TEST(test_who_collects_leaves_other_functions)
{
    rules_queue_at("x", "ff", "-50", "", "");
    rules_queue_at("a", "f", "-40", "", "");
    rules_queue_at("y", "g", "-30", "", "");
    rules_queue_at("b", "f", "-20", "", "");
    rules_queue_at("urgent", "f", "-10", "", "level=5");
    ASK("assign", "w1", "token", "2 so 0", "0", "f");
    assert_string_equal(rules_status("urgent"), "RUNNING");
    assert_string_equal(rules_status("a"), "RUNNING");
    assert_null(strstr(rules_record("x"), "parked"));
    assert_string_equal(rules_assign("w2", 9, 0, "f ff g"), "x y b");
}

TEST(test_order)
{
    rules_queue_at("p0late", "f", "-10", "", "");
    rules_queue_at("p0early", "f", "-20", "", "");
    rules_queue_at("p0now", "f", "-5", "", "level=0.5");
    rules_queue_at("p7", "f", "-1", "", "level=7");
    rules_queue_at("p7now", "f", "-0", "", "level=7.5");
    rules_queue_at("p10", "f", "+0", "", "level=10");
    rules_queue_at("p100", "f", "+0", "", "level=100");
    rules_queue_at("n1", "f", "-900", "", "level=-1");
    rules_queue_at("n1now", "f", "-1", "", "level=-0.5");
    rules_queue_at("n100", "f", "-9000", "", "level=-100");
    rules_queue_at("p99soon", "f", "+1", "", "level=99");
    assert_string_equal(rules_assign("w1", 2, 2, "f"), "p100 p10 p7now p7");
    assert_string_equal(rules_status("p10"), "RUNNING");
    assert_string_equal(rules_status("p7now"), "ASSIGNED");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "p0now");
    assert_string_equal(rules_assign("w1", 20, 0, "f"),
                        "p0early p0late n1now n1 n100");
    rules_now += 1;
    assert_string_equal(rules_assign("w1", 20, 0, "f"), "p99soon");
    /* Levels that nothing waits on leave nothing behind. */
    REDIS("0", "ZCARD {stint:main}:levels");
}

TEST(test_not_due)
{
    static const char *const rules[] = {"", "level=9", "level=0.5"};

    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        rules_queue_at("a", "f", "+1000", "", rules[i]);
        EXPECT(rules_text("%lld 0", (long long)rules_now + 1000), "assign",
               "w1", "t", "1", "1", "f");
        rules_now += 999;
        assert_string_equal(rules_assign("w1", 1, 1, "f"), "");
        rules_now += 1;
        assert_string_equal(rules_assign("w1", 1, 1, "f"), "a");
    }
}

TEST(test_disabled)
{
    rules_queue("a", "disabled=1");
    rules_queue("b", "disabled=1 level=50");
    rules_now += DAY;
    assert_string_equal(rules_assign("w1", 9, 9, "f"), "");
    assert_string_equal(rules_status("a"), "QUEUED");
    REDIS("2", "ZCARD {stint:main}:held");
}

TEST(test_past_stop_time)
{
    rules_queue_at("a", "f", "+0", "+1000", "");
    rules_queue_at("b", "f", "+0", "+1001", "level=9");
    rules_queue_at("c", "f", "+0", "+1000", "disabled=1");
    rules_now += 1001;
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "b");
    assert_string_equal(rules_status("a"), "EXPIRED");
    assert_string_equal(rules_status("c"), "EXPIRED");
    REDIS("2", "HGET {stint:main}:ended EXPIRED");
}

/* More of them than assign clears away in passing. */
TEST(test_many_past_stop_time)
{
    for (int i = 0; i < 300; i++)
        REDIS("1000000000000000",
              "FCALL stint_queue_task 1 {stint:main} 1 %s "
              "0 t%d f +0 +1000 %s {}",
              "1000000000000", i, "");
    rules_now += 2000;
    for (int i = 0; i < 3; i++)
        assert_string_equal(rules_assign("w1", 300, 0, "f"), "");
    REDIS("300", "HGET {stint:main}:ended EXPIRED");
}

TEST(test_fences_grow)
{
    static const char *const rules[] = {"", "level=4"};
    static const int64_t steps[] = {1, 0, 0, -5000, 1, -DAY, 2 * DAY};

    for (int k = 0; k < 2; k++) {
        int64_t last = 0;
        rules_clean(NULL);
        rules_queue_at("a", "f", "-99999999", "", rules[k]);
        rules_queue_at("b", "f", "-99999999", "", "");
        rules_now += DAY;
        for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
            rules_now += steps[i];
            ASK("heartbeat", "w1", "1000000000000", "0");
            assert_non_null(
                strstr(rules_assign("w1", i % 2 == 0, 1, "f"), "a"));
            int64_t fence = rules_number("a", "fence");
            assert_true(fence > last);
            last = fence;
            EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
        }
    }
}

TEST(test_lease)
{
    rules_queue("a", "");
    const char *before = rules_digest();
    EXPECT_START("-LEASE", "assign", "w3", "t", "1", "0", "f");
    EXPECT("NEW 0 0 0 0", "heartbeat", "w3", "1000", "0");
    before = rules_digest();
    rules_now += 1001;
    EXPECT_START("-LEASE", "assign", "w3", "t", "1", "0", "f");
    assert_string_equal(rules_digest(), before);
    rules_now -= 1;
    assert_string_equal(rules_assign("w3", 1, 0, "f"), "a");
}

TEST(test_unknown_function)
{
    rules_queue_at("a", "ns:g/x", "-3", "", "");
    rules_queue_at("b", "ns:g/x", "-2", "", "level=5");
    rules_queue_at("c", "f", "-1", "", "");
    /* One slot: what is in the way is parked, and the same call goes on. */
    REDIS("1", "DEL {stint:main}:wake");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "c");
    REDIS("999999999998", "ZSCORE {stint:main}:queued:5:ns:g/x b");
    REDIS("999999999997", "ZSCORE {stint:main}:queued:0:ns:g/x a");
    REDIS("999999999997", "ZSCORE {stint:main}:wake:ns:g/x w");
    assert_int_equal(rules_number("a", "parked"), 1);
    assert_string_equal(rules_assign("w1", 5, 0, "f"), "");
    REDIS("1", "DEL {stint:main}:wake:ns:g/x");
    EXPECT("0 0", "assign", "w2", "t", "0", "0", "f", "ns:g/x");
    REDIS("999999999997", "ZSCORE {stint:main}:wake:ns:g/x w");
    assert_string_equal(rules_assign("w2", 1, 0, "f ns:g/x"), "b");
    assert_string_equal(rules_assign("w2", 1, 0, "f ns:g/x"), "a");
    assert_string_equal(rules_field("a", "parked"), "");
    /* Given back it waits with all the others again. */
    EXPECT("OK", "release", "w2", "a", rules_ticket("a"));
    REDIS("999999999997", "ZSCORE {stint:main}:queued a");
}

TEST(test_parked_tasks_pass_no_earlier_one)
{
    rules_queue_at("g1", "g", "-30", "", "");
    rules_queue_at("g2", "g", "-10", "", "");
    assert_string_equal(rules_assign("w1", 5, 0, "f"), "");
    rules_queue_at("f", "f", "-20", "", "");
    assert_string_equal(rules_assign("w2", 5, 0, "f g"), "g1 f");
    assert_string_equal(rules_assign("w2", 5, 0, "f g"), "g2");
}

/* More functions that nobody knows than a script looks through. */
TEST(test_many_unknown_functions)
{
    const int n = 1001;
    char late[8];

    rules_is_quick = 1;
    for (int i = 0; i < n; i++)
        REDIS("1000000000000000",
              "FCALL stint_queue_task 1 {stint:main} 1 "
              "1000000000000 0 u%d u%d -1 %s level=1 {}",
              i, i, "");
    for (int i = 0; i < 3; i++)
        assert_string_equal(rules_assign("w1", 999, 0, "f"), "");
    REDIS("1001", "ZCARD {stint:main}:levels");
    rules_queue("now", "level=0.5");
    rules_queue("first", "level=1");
    rules_queue("last", "level=-5");
    assert_string_equal(rules_assign("w1", 3, 0, "f"), "first now last");
    snprintf(late, sizeof(late), "u%d", n - 1);
    assert_string_equal(rules_assign("w1", 1, 0, late), late);
    EXPECT_START("0 1000 ", "stats");
    for (int i = 0; i < n - 1; i++)
        REDIS("1000000000000000 OK",
              "FCALL stint_delete_task 1 {stint:main} "
              "1 1000000000000 u%d",
              i);
    REDIS("0", "EXISTS {stint:main}:levels");
    rules_is_quick = 0;
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
}

TEST(test_parked_ends)
{
    rules_queue_at("a", "g", "+0", "+1000", "");
    rules_queue_at("b", "g", "+0", "", "level=1");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    EXPECT("STOPPED", "stop_task", "b");
    rules_now += 1001;
    EXPECT("1 0", "expire", "9");
    assert_string_equal(rules_status("a"), "EXPIRED");
    assert_string_equal(rules_status("b"), "STOPPED");
    assert_string_equal(rules_assign("w1", 9, 0, "g"), "");
}

TEST(test_next_and_more)
{
    EXPECT("0 0", "assign", "w1", "t", "1", "0", "f");
    rules_queue_at("a", "f", "-1", "", "");
    rules_queue_at("b", "f", "+0", "", "");
    rules_queue_at("c", "f", "+70", "", "level=-3");
    assert_memory_equal(ASK("assign", "w1", "t", "1", "0", "f"),
                        "1000000000000 1 a ", 18);
    REDIS("1", "DEL {stint:main}:wake");
    assert_memory_equal(ASK("assign", "w1", "t", "9", "0", "f"),
                        "1000000000070 0 b ", 18);
    REDIS("1000000000070", "ZSCORE {stint:main}:wake w");
}

/* Returns what a worker that finds nothing is told, and whether it leaves the
 * marker for another. */
static const char *look_in_vain(const char *worker, const char *room)
{
    rules_redis("DEL {stint:main}:wake");
    const char *told =
        rules_text("%s", ASK("assign", worker, "t", room, "0", "f"));
    return rules_text("%s %s", told, rules_redis("EXISTS {stint:main}:wake"));
}

TEST(test_two_workers_get_an_alarm)
{
    ASK("heartbeat", "w3", "60000", "0");
    rules_queue_at("a", "f", "+70", "", "");
    assert_string_equal(look_in_vain("w1", "1"), "1000000000070 0 1");
    assert_string_equal(look_in_vain("w2", "1"), "1000000000070 0 0");
    assert_string_equal(look_in_vain("w3", "1"), "0 0 0");
    rules_queue_at("later", "f", "+80", "", "");
    REDIS("0", "EXISTS {stint:main}:wake");
    /* A worker that rests gives its alarm up. */
    assert_string_equal(look_in_vain("w1", "0 r"), "0 0 1");
    assert_string_equal(look_in_vain("w3", "1"), "1000000000070 0 0");
    rules_queue_at("sooner", "f", "+60", "", "");
    REDIS("1000000000060", "ZSCORE {stint:main}:wake w");
}

/* 512 KiB of tasks a reply, but always one, and small ones are not counted
 * until there was a large one. */
TEST(test_bytes)
{
    static char rest[600001];

    memset(rest, 'x', sizeof(rest) - 1);
    memcpy(rest, "{\"args\":[\"", 10);
    memcpy(rest + sizeof(rest) - 4, "\"]}", 4);
    rules_queue("s1", "");
    REDIS("0", "EXISTS {stint:main}:large");
    EXPECT("", "queue_task", "0", "b1", "f", "+0", "", "", rest);
    EXPECT("", "queue_task", "0", "b2", "f", "+0", "", "level=1", rest);
    memcpy(rest + 200000, "\"]}", 4);
    for (int i = 3; i < 8; i++)
        EXPECT("", "queue_task", "0", rules_text("b%d", i), "f", "+0", "", "",
               rest);
    REDIS("1", "GET {stint:main}:large");
    assert_string_equal(rules_assign("w1", 100, 0, "f"), "b2");
    assert_string_equal(rules_assign("w1", 100, 0, "f"), "s1");
    assert_string_equal(rules_assign("w1", 100, 0, "f"), "b1");
    assert_string_equal(rules_assign("w1", 100, 0, "f"), "b3 b4");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "b5");
    assert_string_equal(rules_assign("w1", 100, 0, "f"), "b6 b7");
}

TEST(test_above_maxmemory)
{
    rules_queue("a", "");
    REDIS("OK", "CONFIG SET maxmemory 1");
    /* A full Redis has to drain. */
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
}

RULES_MAIN()
