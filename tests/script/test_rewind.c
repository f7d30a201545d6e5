/* SPDX-License-Identifier: MIT */
/* rewind: after Redis's clock went back, leases end when they would have, and
 * what was due is due; what waits for a date of the calendar goes on waiting. */
#include "rules.h"

#define BACK      HOUR
#define BACK_TEXT "3600000"

static void clock_back(void)
{
    rules_now -= BACK;
}

TEST(test_leases)
{
    rules_queue("a", "");
    ASK("heartbeat", "w1", "5000", "0");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    clock_back();
    ASK("heartbeat", "w2", "5000", "0"); /* alive: renewed since */
    rules_now += 6000;
    ASK("heartbeat", "w2", "5000", "0");
    EXPECT("0 0", "recover", "100", "0"); /* as if w1 lived for an hour */
    EXPECT("1 0 0", "rewind", "100", BACK_TEXT, "1", "0");
    EXPECT("0 0 0", "rewind", "100", BACK_TEXT, "1", "0"); /* said again */
    EXPECT("1 0", "recover", "100", "0");
    assert_string_equal(rules_status("a"), "QUEUED");
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
}

/* What was taken was due, and is due when it is given back. */
TEST(test_given_back)
{
    rules_queue("a", "");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
    const char *ticket = rules_ticket("a");
    clock_back();
    EXPECT("OK", "release", "w1", "a", ticket);
    assert_int_equal(rules_number("a", "next"), rules_now);
}

/* In steps of so many tasks. */
static void rewind_by(const char *step, int changed)
{
    long long at = 1;
    int stay = 0, n = 0, more;
    for (int i = 0; at != 0 && i < 100; i++) {
        const char *const args[] = {step, BACK_TEXT, rules_text("%lld", at),
                                    rules_text("%d", stay)};
        const char *words = rules_raw("rewind", 4, args);
        assert_int_equal(sscanf(words, "%d %lld %d", &more, &at, &stay), 3);
        n += more;
    }
    assert_int_equal(at, 0);
    assert_int_equal(n, changed);
}

static void rewind_all(int changed)
{
    rewind_by("2", changed);
}

/* Nobody can tell whether its time was asked for. */
TEST(test_not_run)
{
    for (int i = 0; i < 5; i++) /* without a record, and with one */
        rules_queue(rules_text("plain%d", i), i < 3 ? "" : "level=3");
    rules_redis("DEL {stint:main}:workers"); /* no leases to mend */
    const char *before = rules_digest();
    clock_back();
    rewind_all(0);
    assert_string_equal(rules_digest(), before);
}

/* A next run counts from the one before, whose time is mended with it. */
TEST(test_series)
{
    rules_queue("a", "repeats=3 period=7200000 level=2");
    rules_run_once("a", "COMPLETED");
    int64_t next = rules_number("a", "next");
    rules_redis("DEL {stint:main}:workers");
    clock_back();
    rewind_all(1);
    assert_int_equal(rules_number("a", "next"), next - BACK);
    assert_true(rules_number("a", "start") <= rules_now);
    rewind_all(0);
}

/* It ran while the clock went back: the next run counts from now at the latest. */
TEST(test_reported_after)
{
    rules_queue("a", "repeats=3 period=5000");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    clock_back();
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "COMPLETED", "");
    assert_int_equal(rules_number("a", "next"), rules_now + 5000);
}

/* One that has run once, and whose function nobody knows any more. */
static void parked(int i)
{
    REDIS("1", "HSET {stint:main}:task p%d %s", i, rules_text("f%d {}", i));
    REDIS("1", "HSET {stint:main}:state p%d %s", i,
          "QUEUED 1 - - 1000003600000 1000000000000 1000000000000 repeats=2 "
          "period=3600000 run=1 parked=1");
    REDIS("1", "ZADD {stint:main}:queued:0:f%d 1000003600000 p%d", i, i);
    REDIS("1", "ZADD {stint:main}:levels 0 0:f%d", i);
}

/* Wherever a task waits: of any priority, parked, disabled, for a retry; and
 * however many functions there are that nobody knows. */
TEST(test_everywhere)
{
    static const char *const rules[] = {"",          "level=-3", "level=-2.5",
                                        "level=0.5", "level=1",  "level=7"};
    enum { N = sizeof(rules) / sizeof(*rules), STRANGE = 1200 };

    for (int i = 0; i < N; i++)
        rules_queue(rules_text("t%d", i),
                    rules_text("repeats=2 period=7200000 %s", rules[i]));
    for (int i = 0; i < N; i++) {
        const char *id = rules_assign("w1", 1, 0, "f");
        EXPECT("OK", "report", "w1", id, rules_ticket(id), "COMPLETED", "");
    }
    EXPECT("OK", "disable_task", "t1");
    for (int i = 0; i < N; i++)
        assert_int_equal(rules_number(rules_text("t%d", i), "next"),
                         RULES_START + 2 * HOUR);
    rules_redis("DEL {stint:main}:workers");
    for (int i = 0; i < STRANGE; i++)
        parked(i);
    clock_back();
    rewind_by("150", N + STRANGE);
    for (int i = 0; i < N; i++)
        assert_int_equal(rules_number(rules_text("t%d", i), "next"),
                         RULES_START + HOUR);
    assert_int_equal(rules_number("p0", "next"), RULES_START);
    assert_int_equal(rules_number(rules_text("p%d", STRANGE - 1), "next"),
                     RULES_START);
    rewind_by("150", 0);
}

TEST(test_broadcast)
{
    rules_queue("b", "cast=1 repeats=2 period=7200000");
    EXPECT("1 0", "fire", "9");
    for (int i = 1; i <= 2; i++) {
        const char *worker = i == 1 ? "w1" : "w2", *id = rules_text("b@%d", i);
        assert_string_equal(rules_assign(worker, 0, 0, "f"), id);
        EXPECT("OK", "report", worker, id, rules_ticket(id), "COMPLETED", "");
    }
    rules_redis("DEL {stint:main}:workers");
    clock_back();
    rewind_all(1);
    assert_int_equal(rules_number("b", "next"), rules_now + 2 * HOUR);
}

/* A part of a broadcast waits for its worker, or for its retry: by the clock that
 * there is now. */
TEST(test_parts)
{
    rules_queue("b", "cast=1 retry=1 delay=5000");
    EXPECT("1 0", "fire", "9");
    assert_string_equal(rules_assign("w1", 0, 0, "f"), "b@1");
    EXPECT("OK", "report", "w1", "b@1", rules_ticket("b@1"), "FAILED", "");
    clock_back();
    assert_string_equal(rules_assign("w2", 0, 0, "f"), "b@2");
    assert_string_equal(rules_assign("w1", 0, 0, "f"), "");
    assert_int_equal(rules_number("b@1", "next"), rules_now + 5000);
    rules_now += 4999;
    assert_string_equal(rules_assign("w1", 0, 0, "f"), "");
    rules_now += 1;
    assert_string_equal(rules_assign("w1", 0, 0, "f"), "b@1");
}

TEST(test_calendar)
{
    rules_queue("drift", "repeats=0 period=60000 drift=1");
    rules_run_once("drift", "COMPLETED");
    int64_t next = rules_number("drift", "next");
    rules_redis("DEL {stint:main}:workers");
    clock_back();
    rewind_all(0);
    assert_int_equal(rules_number("drift", "next"), next);
}

/* The fleet's leases are in another set. */
TEST(test_fleet)
{
    rules_redis("ZADD {stint}:leases %lld old %lld new",
                (long long)rules_now + 5000,
                (long long)rules_now - BACK + 5000);
    clock_back();
    rules_redis("FCALL stint_rewind 1 {stint} 1 %lld 100 " BACK_TEXT " 0 0",
                (long long)rules_now);
    REDIS(rules_text("%lld", (long long)rules_now + 5000),
          "ZSCORE {stint}:leases old");
    REDIS(rules_text("%lld", (long long)rules_now + 5000),
          "ZSCORE {stint}:leases new");
}

RULES_MAIN()
