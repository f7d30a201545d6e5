/* SPDX-License-Identifier: MIT */
/* close_breaker: an operator lets held tasks go; breakers shows it. */
#include "rules.h"

static void fail_once(const char *id)
{
    rules_queue(id, "");
    rules_run_once(id, "FAILED #aa @f");
}

TEST(test_closes_and_counts_anew)
{
    EXPECT("0 0 1", "breakers");
    ASK("set_breaker", "2", "60000");
    fail_once("a");
    fail_once("b");
    rules_queue("c", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    EXPECT("0", "close_breaker", "g");
    EXPECT("2 60000 1 f open 1000000000000 1000000001000 1 aa b", "breakers");
    EXPECT("1", "close_breaker", "f");
    EXPECT("0", "close_breaker", "f");
    rules_now += 100;
    rules_run_once("c", "FAILED #aa @f");
    EXPECT("2 60000 1 f closing 1000000000000 1000000000200 0 aa b",
           "breakers");
    rules_now += 100;
    fail_once("d");
    EXPECT("2 60000 1 f open 1000000000200 1000000001200 0 aa d", "breakers");
}

TEST(test_repair_removes_wrong_records)
{
    const char *const key[] = {":breakers"};
    rules_redis("HSET {stint:main}:breakers f junk g %s", "open 1 1 0 aa a");
    const char *faults = rules_raw("fsck_keys", 1, key);
    assert_non_null(strstr(faults, "\"f\""));
    assert_non_null(strstr(faults, "\"g\""));
    rules_raw("repair_keys", 1, key);
    REDIS("0", "EXISTS {stint:main}:breakers");
}

RULES_MAIN()
