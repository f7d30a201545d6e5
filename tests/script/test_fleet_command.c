/* SPDX-License-Identifier: MIT */
/* fleet_command: a queue of commands for each worker, that survives until the
 * worker has carried them out. fleet_heartbeat brings them. */
#include "rules.h"

#define N1 "1000000000000000" /* the number of the first at RULES_START */
#define N2 "1000000000000001"
#define N3 "1000000000000002"

/* Returns what it says: '1' for the first one, who leads. */
static const char *beat(const char *worker, const char *lease)
{
    return ASK_ALL("fleet_heartbeat", worker, "{}", lease);
}

TEST(test_a_worker_is_told_once_that_it_was_forgotten)
{
    char known[40];
    snprintf(known, sizeof(known), "{\"heard_ms\":%lld}", (long long)rules_now);
    assert_string_equal(beat("a", "60000"), "1 []");
    assert_string_equal(ASK_ALL("fleet_heartbeat", "a", known, "60000"),
                        "1 []");
    rules_redis("ZADD {stint}:leases 1 a"); /* as in an older snapshot */
    assert_string_equal(ASK_ALL("fleet_heartbeat", "a", known, "60000"),
                        "1 [0 forgotten]");
    rules_redis("DEL {stint}:workers {stint}:leases");
    assert_string_equal(ASK_ALL("fleet_heartbeat", "a", known, "60000"),
                        "1 [0 forgotten]");
    assert_string_equal(ASK_ALL("fleet_heartbeat", "a", known, "60000"),
                        "1 []");
}

TEST(test_order)
{
    assert_string_equal(beat("a", "60000"), "1 []");
    EXPECT("OK", "fleet_command", "disable", "a");
    EXPECT("OK", "fleet_command", "resume", "a");
    EXPECT("OK", "fleet_command", "terminate", "a");
    for (int i = 0; i < 3; i++) { /* until it says that it did them */
        rules_now += 1000;
        assert_string_equal(beat("a", i ? "60000 0" : "60000"),
                            "1 [" N1 " disable," N2 " resume," N3
                            " terminate]");
    }
}

TEST(test_acknowledged_by_number)
{
    beat("a", "60000");
    EXPECT("OK", "fleet_command", "disable", "a");
    EXPECT("OK", "fleet_command", "resume", "a");
    EXPECT("OK", "fleet_command", "disable", "a");
    assert_string_equal(beat("a", "60000 " N2), "1 [" N3 " disable]");
    assert_string_equal(beat("a", "60000 " N1), "1 [" N3 " disable]");
    assert_string_equal(beat("a", "60000 " N3), "1 []");
    REDIS("0", "EXISTS {stint}:commands:a");
}

/* One that comes when the queue is empty stands above all before, also if
 * Redis's clock went back meanwhile. */
TEST(test_numbers_grow)
{
    beat("a", "9000000");
    EXPECT("OK", "fleet_command", "disable", "a");
    EXPECT("OK", "fleet_command", "resume", "a");
    assert_string_equal(beat("a", "9000000 " N2), "1 []");
    rules_now -= 5000;
    EXPECT("OK", "fleet_command", "kill", "a");
    const char *left = beat("a", "9000000 " N2);
    assert_non_null(strstr(left, " kill]"));
}

TEST(test_who_is_not_there)
{
    beat("a", "60000");
    beat("b", "1000");
    beat("c", "60000");
    beat("c", "0");
    rules_now += 1001;
    EXPECT("GONE OK GONE GONE", "fleet_command", "kill", "nobody", "a", "b",
           "c");
    REDIS("0", "EXISTS {stint}:commands:nobody {stint}:commands:b "
               "{stint}:commands:c {stint}:signal:b");
    REDIS("1", "EXISTS {stint}:signal:a");
}

TEST(test_no_such_command)
{
    beat("a", "60000");
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "fleet_command", "dance", "a"));
}

/* The newest hundred. */
TEST(test_bounded)
{
    beat("a", "60000");
    for (int i = 0; i < 150; i++) {
        rules_now++;
        EXPECT("OK", "fleet_command", i == 149 ? "kill" : "disable", "a");
    }
    REDIS("100", "ZCARD {stint}:commands:a");
    REDIS(rules_text("%lld000 kill", (long long)rules_now),
          "ZREVRANGE {stint}:commands:a 0 0");
}

TEST(test_leaving)
{
    beat("a", "60000");
    EXPECT("OK", "fleet_command", "terminate", "a");
    beat("a", "0");
    REDIS("", "KEYS {stint}:*:a");
    EXPECT("GONE", "fleet_command", "terminate", "a");
    assert_string_equal(beat("a", "60000"), "1 []"); /* a new life */
}

/* One that never came back is forgotten an hour later, by another's beat. */
TEST(test_forgotten)
{
    beat("a", "1000");
    EXPECT("OK", "fleet_command", "terminate", "a");
    rules_now += HOUR;
    beat("b", "1000");
    REDIS("1", "EXISTS {stint}:commands:a");
    rules_now += 2000;
    beat("b", "1000");
    REDIS("", "KEYS {stint}:*:a");
    REDIS("b", "HKEYS {stint}:workers");
}

RULES_MAIN()
