/* SPDX-License-Identifier: MIT */
/* fleet_session, fleet_set_session, fleet_audit and fleet_add_audit. */
#include "rules.h"

#define US "1000000000000" /* RULES_START in us, but for three digits */

static const char *text_of(size_t len)
{
    static char text[2050];
    memset(text, 'x', len);
    text[len] = '\0';
    return text;
}

/* The members 1 to n, with the scores from + 1 to from + n. */
static void fill(const char *key, int n, const char *from)
{
    rules_redis("EVAL %s 1 %s %d %s",
                "for\ti=1,ARGV[1]+0\tdo\t"
                "redis.call('ZADD',KEYS[1],ARGV[2]+i,i)end",
                key, n, from);
}

TEST(test_session_ends_by_time)
{
    EXPECT("0", "fleet_session", "a");
    EXPECT("", "fleet_set_session", "a", "5000", "1");
    rules_now += 4999;
    EXPECT("1", "fleet_session", "a");
    EXPECT("", "fleet_set_session", "a", "5000", "0");
    EXPECT("5000", "fleet_session", "a");
    rules_now += 5000;
    ASSERT_NO_WRITE(EXPECT("", "fleet_set_session", "a", "5000", "0"));
    rules_now += 1;
    EXPECT("0", "fleet_session", "a");
}

TEST(test_renewal_does_not_undo_a_logout)
{
    EXPECT("", "fleet_set_session", "a", "5000", "1");
    EXPECT("", "fleet_set_session", "b", "5000", "1");
    EXPECT("", "fleet_set_session", "a", "0", "0");
    ASSERT_NO_WRITE(EXPECT("", "fleet_set_session", "a", "0", "0"));
    ASSERT_NO_WRITE(EXPECT("", "fleet_set_session", "a", "5000", "0"));
    EXPECT("0", "fleet_session", "a");
    EXPECT("5000", "fleet_session", "b");
}

TEST(test_refusals)
{
    const char *before = rules_digest();
    EXPECT_START("-INVALID", "fleet_set_session", "", "1", "1");
    EXPECT_START("-INVALID", "fleet_set_session", text_of(129), "1", "1");
    EXPECT_START("-INVALID", "fleet_set_session", "a", "-1", "1");
    EXPECT_START("-INVALID", "fleet_set_session", "a", "2592000001", "1");
    EXPECT_START("-INVALID", "fleet_add_audit", "");
    EXPECT_START("-INVALID", "fleet_add_audit", text_of(2049));
    assert_string_equal(rules_digest(), before);
    EXPECT("", "fleet_set_session", text_of(128), "2592000000", "1");
    EXPECT("", "fleet_add_audit", text_of(2048));
}

TEST(test_sessions_are_bounded)
{
    fill("{stint}:sessions", 10000, US);
    EXPECT("", "fleet_set_session", "a", "5000", "1");
    EXPECT("0", "fleet_session", "1");
    EXPECT("2", "fleet_session", "2");
    REDIS("10000", "ZCARD {stint}:sessions");
}

TEST(test_audit_keeps_its_order_whatever_the_clock_does)
{
    EXPECT("", "fleet_audit", "0");
    EXPECT("", "fleet_add_audit", "c");
    EXPECT("", "fleet_add_audit", "b");
    rules_now -= 5000;
    EXPECT("", "fleet_add_audit", "a");
    ASSERT_NO_WRITE(EXPECT("", "fleet_add_audit", "c"));
    EXPECT("a " US "002 b " US "001 c " US "000", "fleet_audit", "0");
    EXPECT("c " US "000", "fleet_audit", US "001");
}

TEST(test_declarations_push_no_other_entry_out)
{
    static const char *const declared[] = {
        "{\"details\":{\"action\":\"declare\"}}",
        "{\"details\":{\"action\":\"sync-remove\"}}",
        "{\"method\":\"PUT\",\"path\":\"/tasks/a\"}"};
    fill("{stint}:audit:declared", 10000, "0");
    EXPECT("", "fleet_add_audit", "stop");
    for (size_t i = 0; i < 3; i++)
        EXPECT("", "fleet_add_audit", declared[i]);
    REDIS("stop", "ZRANGE {stint}:audit 0 -1");
    REDIS("10000", "ZCARD {stint}:audit:declared");
    assert_non_null(strstr(ASK("fleet_audit", US "002"),
                           "declare\"}} " US "001 stop " US
                           "000 10000 10000 "));
}

TEST(test_audit_is_bounded)
{
    fill("{stint}:audit", 10000, "0");
    EXPECT("", "fleet_add_audit", "a");
    EXPECT("3 3 2 2", "fleet_audit", "4");
    const char *page = ASK("fleet_audit", "300");
    assert_memory_equal(page, "299 299 ", 8);
    assert_string_equal(strrchr(page, ' '), " 100");
}

RULES_MAIN()
